//! Decides how a cluster is recovered from its PersistentVolumes, after its resources or its whole namespace were
//! deleted. `ottla recover` carries the steps out. See docs/internals/design/lifecycle.md#recovery-from-volumes.
//!
//! While a cluster runs, each node keeps a `record` of it on its volume. `volumes` finds the volumes and renders the
//! objects through which they are read. [`plan`] turns their [`Contents`] into claims and manifests.

pub(crate) mod record;
mod volumes;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use ottla_model::{Object, ObjectKind, names};
use serde_json::{Value, json};

use self::record::{PoolRecord, Record};
pub use self::volumes::{Candidate, READER_PATH, RECOVERING, ReaderSettings, find};

/// The volume of a claim whose data was not found. It does not exist, so the node does not start. With an empty volume, the
/// node could lead the partitions that it led last, and the other replicas would drop their records. The operator gives it
/// new disks on request, once that is safe.
const MISSING_VOLUME: &str = "missing-after-recovery";

/// The identity of a formatted volume, and the record on it.
#[derive(Clone, Debug)]
pub struct Contents {
    /// The id of its cluster.
    pub cluster_id: String,
    /// The id of its node.
    pub node_id: i32,
    /// When the record was written, in milliseconds.
    kept_at: i64,
    record: Option<Record>,
}

/// The objects that bring a cluster back.
#[derive(Clone, Debug, Default)]
pub struct Recovery {
    /// All claims of the cluster. Those that exist need only the labels and annotations.
    pub claims: Vec<Object>,
    /// The pods that lack a volume. They stay pending.
    pub missing: BTreeSet<String>,
    /// The pools, followed by the Kafka resource. Empty if they were too large to keep.
    pub manifests: Vec<Value>,
    /// Whether `userOperator` was left out, because it would remove every user whose KafkaUser is gone.
    pub omits_user_operator: bool,
}

impl Contents {
    /// Parses the output of `ottla-broker volume`. Returns `None` for a volume that was never formatted.
    pub fn parse(text: &str) -> Option<Contents> {
        let (head, kept) = text.split_once("\n\n").unwrap_or((text, ""));
        let field = |key: &str| head.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
        Some(Contents {
            cluster_id: field("cluster.id")?.to_owned(),
            node_id: field("node.id")?.parse().ok()?,
            kept_at: field("kept.at").and_then(|text| text.parse().ok()).unwrap_or(0),
            record: serde_json::from_str(kept).ok(),
        })
    }
}

/// Plans the recovery of a cluster. `found` has the contents of the volumes, by claim.
///
/// # Errors
/// If the volumes have no record, or belong to different clusters or nodes.
pub fn plan(cluster: &str, namespace: &str, found: &BTreeMap<String, Contents>) -> Result<Recovery, String> {
    let records = found.values().filter_map(|contents| Some((contents, contents.record.as_ref()?)));
    let mut records: Vec<(&Contents, &Record)> = records.filter(|(_, record)| record.describes(cluster)).collect();
    records.sort_by_key(|(contents, _)| Reverse(contents.kept_at));
    let Some(&(Contents { cluster_id, .. }, newest)) = records.first() else {
        return Err(format!(
            "no volume has a record of Kafka {cluster}; they belong to another cluster, or were last used by Strimzi or by \
             an earlier release"
        ));
    };
    if let Some((other, _)) = records.iter().find(|(contents, _)| contents.cluster_id != *cluster_id) {
        return Err(format!(
            "the volumes must belong to one cluster (got the ids {cluster_id} and {}); leave out those of the other with --skip",
            other.cluster_id
        ));
    }
    if newest.namespace != namespace {
        return Err(format!(
            "--namespace: must be {}, because the metadata log has the controllers' addresses there (got {namespace})",
            newest.namespace
        ));
    }
    let mut recovery = Recovery::default();
    let mut pools: BTreeMap<&String, &PoolRecord> = newest.pools.iter().collect();
    // The nodes of a deleted pool may still have had replicas and votes. Their own records describe that pool.
    for pod in &newest.departing {
        let earlier =
            records.iter().flat_map(|(_, record)| &record.pools).find(|(_, pool)| pool.nodes.contains_key(pod));
        match earlier {
            Some((name, pool)) => drop(pools.entry(name).or_insert(pool)),
            None => drop(recovery.missing.insert(pod.clone())),
        }
    }
    for pool in pools.values() {
        recovery.add_claims(pool, cluster_id, found)?;
    }
    recovery.add_manifests(newest, &pools);
    Ok(recovery)
}

impl Recovery {
    /// Adds the claims of a pool. Missing ones are included, because the operator takes the nodes' ids from the claims.
    fn add_claims(
        &mut self,
        pool: &PoolRecord,
        cluster_id: &str,
        found: &BTreeMap<String, Contents>,
    ) -> Result<(), String> {
        for (pod, id) in &pool.nodes {
            for mut claim in pool.claims.iter().cloned() {
                let name = names::claim(claim.metadata.name.as_deref().unwrap_or_default(), pod);
                match found.get(&name) {
                    None => {
                        claim.spec.get_or_insert_default().volume_name = Some(MISSING_VOLUME.to_owned());
                        self.missing.insert(pod.clone());
                    }
                    Some(contents) if contents.cluster_id == cluster_id && contents.node_id == *id => {}
                    Some(other) => {
                        return Err(format!(
                            "the volume of {name} must belong to node {id} of cluster {cluster_id} (got node {} of {}); leave \
                             it out with --skip",
                            other.node_id, other.cluster_id
                        ));
                    }
                }
                claim.metadata.name = Some(name);
                claim.metadata.annotations.get_or_insert_default().insert(names::NODE_ID.to_owned(), id.to_string());
                self.claims.push(Object::new(ObjectKind::PersistentVolumeClaim, &claim));
            }
        }
        Ok(())
    }

    fn add_manifests(&mut self, newest: &Record, pools: &BTreeMap<&String, &PoolRecord>) {
        let of_pools: Option<Vec<_>> = pools.values().map(|pool| pool.manifest.clone()).collect();
        let (Some(mut kafka), Some(of_pools)) = (newest.manifest.clone(), of_pools) else { return };
        let operators = kafka.spec.json_mut().get_mut("entityOperator").and_then(Value::as_object_mut);
        self.omits_user_operator = operators.and_then(|operators| operators.remove("userOperator")).is_some();
        match (of_pools.as_slice(), kafka.spec.json_mut().get_mut("kafka").and_then(Value::as_object_mut)) {
            ([only], Some(part)) if !newest.has_pools => {
                part.extend(["replicas", "storage"].map(|field| (field.to_owned(), only.spec.json()[field].clone())));
            }
            _ => self.manifests.extend(of_pools.iter().map(|pool| json!(pool))),
        }
        self.manifests.push(json!(kafka));
    }
}
