//! A broker's volume is a tmpfs that grows with its claim. The test stands in for the storage driver.

use std::ops::Range;

use ottla_harness::small_disk::SmallDisk;
use ottla_test_clients::Record;
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::load::{await_names, kafka, uids};
use serde_json::{Value, json};

const MANIFEST: &str = r"
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: growth}
provisioner: kubernetes.io/no-provisioner
allowVolumeExpansion: true
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: growth}
spec: {storageClassName: growth, accessModes: [ReadWriteOnce], capacity: {storage: 256Mi}, hostPath: {path: FOLDER}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: dual-role, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: persistent-claim, class: growth, size: 256Mi}}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: my-cluster}
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    config: {ottla.trash.retention.ms: 3600000, ottla.trash.disk.used.percent.max: 100}
  entityOperator: {topicOperator: {}}
";
const POOL: &str = "kafkanodepool/dual-role";
const CLAIM: &str = "pvc/data-my-cluster-dual-role-0";
const TOPIC: &str = "kafkatopic/my-topic";

/// Returns eight records for each mebibyte, in ascending order.
fn records(mebibytes: Range<usize>) -> Vec<Record> {
    let values = (8 * mebibytes.start..8 * mebibytes.end).map(|number| format!("{number:08}").repeat(16 << 10));
    values.map(|value| Record { value: Some(value), ..Record::default() }).collect()
}

fn request(claim: &Value) -> &Value {
    &claim["spec"]["resources"]["requests"]["storage"]
}

#[test]
#[ignore = "cargo xtask long safety-net"]
fn a_volume_grows_with_its_records_but_not_with_its_trash() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("volume");
    let disk = SmallDisk::mount(&path, "256m").unwrap();
    std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o777)).unwrap();
    let namespace = Namespace::new("growth");
    let remove_volume =
        || namespace.ask(&["delete", "pv/growth", "storageclass/growth", "--ignore-not-found"]).unwrap();
    remove_volume();
    namespace.apply(&MANIFEST.replace("FOLDER", path.to_str().unwrap())).unwrap();
    let cluster = namespace.wait_ready(&kafka()).unwrap();
    let bootstrap = cluster["status"]["listeners"][0]["bootstrapServers"].as_str().unwrap();
    await_names(&namespace);
    let pods = uids(&namespace);
    let write = |mebibytes: Range<usize>| {
        namespace.apply_example("topic.yaml").unwrap();
        namespace.wait_ready(TOPIC).unwrap();
        namespace.produce(bootstrap, "my-topic", &records(mebibytes)).unwrap();
    };

    write(0..30);
    namespace.ask(&["delete", TOPIC]).unwrap();
    // A KafkaTopic that returns at once would keep its topic.
    let folders = || std::fs::read_dir(path.join("kafka-log0")).unwrap().map(|entry| entry.unwrap().file_name());
    let has_trash = |_: &Value| folders().any(|name| name.to_string_lossy().ends_with("-delete"));
    namespace.wait(CLAIM, "with trash", has_trash).unwrap();
    write(0..170);
    let space = rustix::fs::statvfs(&path).unwrap();
    assert!(4 * space.f_bavail < space.f_blocks, "with its trash, the volume must be over 75% full");
    namespace.ask(&["annotate", POOL, "ottla.io/storage-max=512Mi"]).unwrap();
    // The operator notes the use of a claim when it has decided against growing it.
    let is_judged = |claim: &Value| {
        claim["metadata"]["annotations"]["ottla.io/used-bytes"].is_string() || request(claim) != "256Mi"
    };
    assert_eq!(request(&namespace.wait(CLAIM, "judged", is_judged).unwrap()), "256Mi");

    // The second write would not fit into the first size, and the second step ends at the maximum.
    for (mebibytes, size) in [(170..196, "384Mi"), (196..300, "512Mi")] {
        write(mebibytes);
        namespace.wait(CLAIM, size, |claim| request(claim) == size).unwrap();
        disk.resize(&size.replace("Mi", "m")).unwrap();
        let status = json!({"status": {"capacity": {"storage": size}}}).to_string();
        namespace.ask(&["patch", CLAIM, "--subresource=status", "--type=merge", "--patch", &status]).unwrap();
    }
    let written = records(0..300);
    let mut read = namespace.consume(bootstrap, "my-topic", "checkers", written.len()).unwrap();
    read.sort();
    assert!(read.iter().map(|one| &one.value).eq(written.iter().map(|one| &one.value)), "other records were read");
    assert_eq!(namespace.get(POOL).unwrap()["spec"]["storage"]["size"], "256Mi");
    assert_eq!(uids(&namespace), pods);
    namespace.ask(&["delete", TOPIC]).unwrap();
    namespace.remove().unwrap();
    remove_volume();
}
