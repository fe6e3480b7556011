//! The objects of each release of Strimzi, as far as they differ in anything that an adoption reads or removes.

use k8s_openapi::ByteString;
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_pki::Certificate;
use serde_json::{Value, json};

use crate::support::strimzi::{Strimzi, VOTERS};
use crate::support::{assert_same, shown};

/// A major and a minor version of Strimzi.
type Release = (u8, u8);

/// One release of each shape, with a version of Kafka that it supports. 0.47 is like 0.46, and 1.0 and 1.1 like 1.2.
const SHAPES: [(Release, &str); 7] = [
    ((0, 45), "3.9.1"),
    ((0, 46), "4.0.0"),
    ((0, 48), "4.1.0"),
    ((0, 49), "4.0.1"),
    ((0, 50), "4.1.1"),
    ((0, 51), "4.2.0"),
    ((1, 2), "4.3.1"),
];

/// Rewrites the objects of a cluster as a release has them.
fn shaped(mut cluster: Strimzi, release: Release, kafka: &str) -> Strimzi {
    cluster.kafka.spec.json_mut()["kafka"]["version"] = json!(kafka);
    if release < (0, 48) {
        [names::NODE_POOLS, names::KRAFT].into_iter().for_each(|key| cluster.annotate(key, "enabled"));
    }
    let world = cluster.namespace.world.clone();
    let set_version = |pod: &mut Value| pod["metadata"]["annotations"]["strimzi.io/kafka-version"] = json!(kafka);
    for (key, _) in world.iter() {
        cluster.namespace.edit(key.clone(), |body| match key.kind {
            ObjectKind::Pod => set_version(body),
            ObjectKind::StrimziPodSet => {
                body["apiVersion"] =
                    json!(if release < (0, 49) { "core.strimzi.io/v1beta2" } else { "core.strimzi.io/v1" });
                body["spec"]["pods"].as_array_mut().unwrap().iter_mut().for_each(set_version);
            }
            ObjectKind::ConfigMap => {
                let text = &mut body["data"]["server.config"];
                *text = text.as_str().unwrap().replace(VOTERS, &voters(release)).into();
            }
            _ => {}
        });
    }
    let empty = json!({"metadata": {"labels": {names::CLUSTER: "my-cluster"}}, "data": {}});
    for (pod, _) in world.pods() {
        let key = ObjectKind::Secret.named(if release < (0, 46) { "my-cluster-kafka-brokers" } else { pod });
        let mut secret = cluster.namespace.world.get(&key).unwrap_or(&empty).clone();
        secret["data"][format!("{pod}.crt")] = json!(ByteString(cluster.namespace.keystores[pod][1].clone()));
        cluster.add(key, secret);
    }
    if (0, 50) <= release {
        cluster.add(ObjectKind::Secret.named("my-cluster-trustbundle"), empty);
    }
    cluster.ask("false");
    cluster
}

fn voters(release: Release) -> String {
    let domain = if release < (0, 51) { ".cluster.local" } else { "" };
    [0, 1, 2].map(|id| format!("{id}@my-cluster-a-{id}.my-cluster-kafka-brokers.streams.svc{domain}:9090")).join(",")
}

/// Returns the names in the certificate that Ottla has issued to a node.
fn certified(cluster: &Strimzi, pool: &str, id: i32) -> Vec<String> {
    let entry = names::keystore(&names::pod("my-cluster", pool, id));
    let pem = cluster.namespace.entry(&names::pool_certificates("my-cluster", pool), &entry);
    Certificate::read_all(&pem).unwrap()[0].names.iter().map(ToString::to_string).collect()
}

#[test]
fn the_cluster_of_each_release_is_adopted_returned_and_confirmed() {
    let start = Strimzi::with_listener("nodeport");
    for (release, kafka) in SHAPES {
        let mut cluster = shaped(start.clone(), release, kafka);
        let before = shown(&cluster.namespace.world);
        let progress = cluster.ask("true");
        assert!(progress.starts_with("Adopted 5 of 5"), "{release:?}: {progress}");
        assert!(super::configuration(&cluster).contains(&voters(release)), "{release:?}");
        let is_dialled = |name: &String| voters(release).contains(&format!("0@{name}:"));
        assert!(certified(&cluster, "a", 0).iter().any(is_dialled), "{release:?}: voters check the host name");
        assert!(certified(&cluster, "b", 3).contains(&"192.0.2.0".to_owned()), "{release:?}: so do clients");

        let mut back = cluster.clone();
        back.ask("false");
        assert_same(&shown(&back.namespace.world), &before, &format!("{release:?}"));
        cluster.finish();
        let left = cluster.namespace.world.iter().find(|(_, body)| Meta::of(body).is_strimzis());
        assert_eq!(left.map(|(key, _)| key), None, "{release:?}");
    }
}

#[test]
fn an_older_kafka_and_an_unfinished_migration_from_zookeeper_are_obstacles() {
    let start = Strimzi::new();
    let progress = shaped(start.clone(), (0, 45), "3.8.1").ask("true");
    assert!(progress.contains("must run Kafka 3.9 to 4.4 (got 3.8.1)"), "{progress}");
    let mut cluster = shaped(start, (0, 45), "3.9.1");
    cluster.namespace.edit(ObjectKind::ConfigMap.named("my-cluster-a-0"), |body| {
        let text = &mut body["data"]["server.config"];
        *text = format!("{}\nzookeeper.connect=my-cluster-zookeeper-client:2181", text.as_str().unwrap()).into();
    });
    assert!(cluster.ask("true").starts_with("Blocked: the cluster uses ZooKeeper"));
}
