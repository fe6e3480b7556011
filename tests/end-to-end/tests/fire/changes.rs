//! Changes of the manifests. Each takes the number of its round, so that it differs from the one before.

use anyhow::Result;
use ottla_test_end_to_end::load::kafka;
use ottla_test_end_to_end::namespace::CLUSTER;
use serde_json::{Value, json};

use crate::system::{EXTRA_POOL, MIRROR, System};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Change {
    /// A setting that needs a rolling restart.
    StaticSetting,
    DynamicSetting,
    /// A further listener is added or removed.
    Listener,
    /// A fourth broker is added and filled, or emptied and removed.
    Scale,
    /// A setting of a topic in use, and a further topic that is created or deleted.
    Topic,
    /// The quota of the clients' user, and a further user that is created or deleted.
    User,
    /// A new certificate for the cluster CA, and so for all nodes.
    RenewAuthority,
    /// A setting that restarts the mirror's tasks.
    Mirror,
}

impl Change {
    pub(crate) const ALL: [Change; 8] = [
        Change::StaticSetting,
        Change::DynamicSetting,
        Change::Listener,
        Change::Scale,
        Change::Topic,
        Change::User,
        Change::RenewAuthority,
        Change::Mirror,
    ];

    pub(crate) fn apply(self, system: &System, round: usize) -> Result<()> {
        let namespace = &system.namespace;
        let edit = |resource: &str, spec: Value| namespace.patch(resource, &json!({"spec": spec}));
        match self {
            Change::StaticSetting => edit(&kafka(), json!({"kafka": {"config": {"num.partitions": round + 2}}})),
            Change::DynamicSetting => edit(&kafka(), json!({"kafka": {"config": {"max.connections": round + 9000}}})),
            Change::Listener => {
                let mut listeners = namespace.get(&kafka())?["spec"]["kafka"]["listeners"].take();
                let listeners = listeners.as_array_mut().unwrap();
                if listeners.pop_if(|listener| listener["name"] == "further").is_none() {
                    listeners.push(json!({"name": "further", "port": 9095, "type": "internal", "tls": true}));
                }
                edit(&kafka(), json!({"kafka": {"listeners": listeners}}))
            }
            Change::Scale => {
                let is_empty = namespace.get(EXTRA_POOL)?["spec"]["replicas"] == 0;
                edit(EXTRA_POOL, json!({"replicas": u8::from(is_empty)}))
            }
            Change::Topic => {
                edit("kafkatopic/orders", json!({"config": {"segment.ms": round + 5001}}))?;
                create_or_delete(system, "KafkaTopic", &json!({"partitions": 4, "replicas": 3}))
            }
            Change::User => {
                edit("kafkauser/shop", json!({"quotas": {"producerByteRate": round + 10_000_000}}))?;
                create_or_delete(system, "KafkaUser", &json!({"authentication": {"type": "scram-sha-512"}}))
            }
            Change::RenewAuthority => {
                let secret = format!("secret/{CLUSTER}-cluster-ca-cert");
                namespace.ask(&["annotate", "--overwrite", &secret, "strimzi.io/force-renew=true"]).map(drop)
            }
            Change::Mirror => {
                let mut mirrors = namespace.get(MIRROR)?["spec"]["mirrors"].take();
                mirrors[0]["sourceConnector"]["config"]["sync.topic.configs.interval.seconds"] = json!(round + 61);
                edit(MIRROR, json!({"mirrors": mirrors}))
            }
        }
    }
}

fn create_or_delete(system: &System, kind: &str, spec: &Value) -> Result<()> {
    let (namespace, resource) = (&system.namespace, format!("{}/further", kind.to_lowercase()));
    if !namespace.get(&resource)?.is_null() {
        return namespace.ask(&["delete", &resource, "--wait=false", "--ignore-not-found"]).map(drop);
    }
    let metadata = json!({"name": "further", "labels": {"strimzi.io/cluster": CLUSTER}});
    let manifest = json!({"apiVersion": "kafka.strimzi.io/v1", "kind": kind, "metadata": metadata, "spec": spec});
    namespace.apply(&manifest.to_string())
}
