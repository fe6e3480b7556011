//! A KafkaTopic is pruned under load, traced, applied again and restored, and the volume of its broker grows.

use std::ops::Range;
use std::process::Command;
use std::time::{Duration, Instant};

use ottla_harness::process;
use ottla_test_clients::client::consume;
use ottla_test_clients::{Client, Record};
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{feed, kubernetes, run};
use ottla_test_end_to_end::load::{await_names, kafka, uids};

/// The volume is a folder on the disk of this machine, which may be nearly full. Nothing enforces its size.
const CLUSTER: &str = r"
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: dual-role, labels: {strimzi.io/cluster: my-cluster}}
spec: {replicas: 1, roles: [controller, broker], storage: {type: persistent-claim, size: 2Mi, deleteClaim: true}}
---
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: my-cluster}
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    config: {auto.create.topics.enable: false, ottla.audit.enable: true, ottla.trash.disk.used.percent.max: 100}
  entityOperator: {topicOperator: {}}
";

const ORDERS: &str = r"
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: shop-orders, labels: {strimzi.io/cluster: my-cluster}}
spec: {topicName: orders, partitions: 1, config: {retention.ms: 3600000}}
";
const RESOURCE: &str = "kafkatopic/shop-orders";
/// The number of records that the load sends at once.
const BATCH: usize = 5;

/// Returns values of 10 kB each.
fn values(numbers: Range<usize>) -> Vec<Option<String>> {
    numbers.map(|number| Some(format!("{number:010000}"))).collect()
}

#[test]
fn a_pruned_topic_comes_back_with_the_offsets_of_its_group_and_a_full_volume_grows() {
    let namespace = Namespace::new("safety-net");
    namespace.apply(CLUSTER).unwrap();
    let cluster = namespace.wait_ready(&kafka()).unwrap();
    let bootstrap = cluster["status"]["listeners"][0]["bootstrapServers"].as_str().unwrap();
    await_names(&namespace);
    let pods = uids(&namespace);

    prune_and_restore(&namespace, bootstrap);

    let pool = "kafkanodepool/dual-role";
    namespace.ask(&["annotate", pool, "ottla.io/storage-max=1Gi"]).unwrap();
    let claim = "pvc/data-my-cluster-dual-role-0";
    namespace.wait(claim, "larger", |found| found["spec"]["resources"]["requests"]["storage"] == "3Mi").unwrap();
    // The provisioner never expands a volume.
    namespace.wait(&kafka(), "warned", |found| found["status"].to_string().contains("asks for 3Mi")).unwrap();
    assert_eq!(namespace.get(pool).unwrap()["spec"]["storage"]["size"], "2Mi");
    assert_eq!(uids(&namespace), pods);
    namespace.discard().unwrap();
}

fn prune_and_restore(namespace: &Namespace, bootstrap: &str) {
    let program = process::built("ottla").unwrap();
    let ottla = |arguments: &[&str]| {
        run(kubernetes().within(Command::new(&program).args(arguments).args(["--bootstrap-server", bootstrap])))
    };
    let await_output = |arguments: &[&str], is_so: &dyn Fn(&str) -> bool| {
        let what = format!("reported by {arguments:?}");
        namespace.wait(RESOURCE, &what, |_| ottla(arguments).is_ok_and(|said| said.lines().any(is_so))).unwrap();
    };
    let write = |numbers: Range<usize>| {
        let records = Vec::from_iter(values(numbers).into_iter().map(|value| Record { value, ..Record::default() }));
        namespace.produce(bootstrap, "orders", &records).unwrap();
    };
    let read = |numbers: Range<usize>| {
        let java = kubernetes().within(&Client::Java.command().unwrap());
        let records = consume(java, bootstrap, "orders", "billing", numbers.len()).unwrap();
        assert!(records.into_iter().map(|record| record.value).eq(values(numbers)), "the group reads other records");
    };
    namespace.apply(ORDERS).unwrap();
    namespace.wait_ready(RESOURCE).unwrap();
    write(0..100);
    read(0..100);
    write(100..200);

    // A batch that is in flight at the deletion may otherwise be retried for two minutes.
    let mut producer = Command::new("timeout");
    producer.arg("30").arg(&program).args(["produce", "orders", "--bootstrap-server", bootstrap]);
    let prune = || drop(namespace.ask(&["delete", RESOURCE, "--wait=false"]).unwrap());
    let acknowledged = write_until_deleted(&mut kubernetes().within(&producer), 200, prune);
    let author = format!("KafkaTopic {}/shop-orders", namespace.name());
    await_output(&["topics", "list", "--deleted"], &|line: &str| line.contains("orders"));
    await_output(&["audit", "--topic", "orders"], &|line: &str| line.contains("Deleted") && line.contains(&author));

    namespace.apply(ORDERS).unwrap();
    namespace.wait_ready(RESOURCE).unwrap();
    ottla(&["topics", "restore", "orders"]).unwrap();
    namespace.wait_ready(RESOURCE).unwrap();
    let end = ottla(&["consume", "orders", "--end"]).unwrap().lines().count();
    // The last batch may have been written without an acknowledgement.
    assert!((acknowledged..=acknowledged + BATCH).contains(&end), "{end} of {acknowledged} records are back");
    write(end..end + 10);
    read(100..end + 10);
}

/// Writes the values from `first` on, and calls `prune` after one batch. The operator deletes the topic seconds later, which
/// ends the load. Returns the first number that was not acknowledged.
fn write_until_deleted(producer: &mut Command, first: usize, prune: impl Fn()) -> usize {
    let deadline = Instant::now() + Duration::from_secs(120);
    let mut next = first;
    loop {
        let lines = Vec::from_iter(values(next..next + BATCH).into_iter().flatten());
        if let Err(error) = feed(producer, &lines.join("\n")) {
            assert!(first < next, "the load never ran: {error:#}");
            return next;
        }
        if next == first {
            prune();
        }
        assert!(Instant::now() < deadline, "the topic is not deleted");
        next += BATCH;
    }
}
