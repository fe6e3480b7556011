//! A cluster without volumes is backed up and deleted, and a new one is created from its backup.

use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::load::{await_names, kafka};
use ottla_test_end_to_end::namespace::{CLUSTER, condition};
use ottla_test_scenarios::records::{Door, Ledger};
use serde_json::{Value, json};

/// The store is a claim. Its marker file is mounted from the Secret, so that no pod has to create it.
const STORE: &str = r"
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: store}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Secret
metadata: {name: store}
stringData:
  store.properties: |
    storage.backend.class=FileSystemStorage
    storage.root=/mnt/store
";

fn create(namespace: &Namespace, annotations: &Value) -> Value {
    let pool = json!({
        "apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaNodePool",
        "metadata": {"name": "dual-role", "labels": {"strimzi.io/cluster": CLUSTER}},
        "spec": {"replicas": 1, "roles": ["controller", "broker"], "storage": {"type": "ephemeral"}},
    });
    let volumes = json!([
        {"name": "store", "persistentVolumeClaim": {"claimName": "store"}},
        {"name": "marker", "secret": {"secretName": "store"}},
    ]);
    let mounts = json!([{"name": "store", "mountPath": "/mnt/store"}, {"name": "marker", "mountPath": "/mnt/store/ottla-store"}]);
    let cluster = json!({
        "apiVersion": "kafka.strimzi.io/v1", "kind": "Kafka", "metadata": {"name": CLUSTER, "annotations": annotations},
        "spec": {"kafka": {
            "listeners": [{"name": "plain", "port": 9092, "type": "internal", "tls": false}],
            "config": {"offsets.topic.replication.factor": 1},
            "template": {"pod": {"volumes": volumes}, "kafkaContainer": {"volumeMounts": mounts}},
        }},
    });
    for manifest in [pool, cluster] {
        namespace.apply(&manifest.to_string()).unwrap();
    }
    namespace.wait_ready(&kafka()).unwrap()
}

fn is_true(kafka: &Value, kind: &str) -> bool {
    condition(kafka, kind).is_some_and(|condition| condition["status"] == "True")
}

#[test]
fn a_new_cluster_is_created_from_the_backup_of_a_deleted_one() {
    let namespace = Namespace::new("backup");
    namespace.apply(STORE).unwrap();
    create(&namespace, &json!({}));
    let (door, mut ledger) = (Door { driver: &namespace, kafka: kafka() }, Ledger::default());
    // The group reads only the new records if it still has its offsets.
    let mut write_and_read = || {
        await_names(&namespace);
        ledger.write(&door, "orders", 100).unwrap();
        ledger.read(&door, "orders", "early").unwrap();
    };
    write_and_read();
    namespace.ask(&["annotate", &kafka(), "ottla.io/backup-to=store"]).unwrap();
    namespace.wait(&kafka(), "backed up", |found| is_true(found, "BackedUp")).unwrap();

    namespace.ask(&["delete", &kafka(), "kafkanodepool/dual-role", "--cascade=foreground"]).unwrap();
    namespace.wait(&format!("pod/{CLUSTER}-dual-role-0"), "gone", Value::is_null).unwrap();
    assert!(is_true(&create(&namespace, &json!({"ottla.io/restore-from": "store"})), "Restored"));
    write_and_read();
    ledger.read(&door, "orders", "late").unwrap();
    namespace.discard().unwrap();
}
