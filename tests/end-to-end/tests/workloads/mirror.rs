//! A KafkaMirrorMaker2 in pods, between two clusters with TLS and logins, on both runtimes.

use std::collections::BTreeSet;
use std::ops::Range;

use ottla_test_clients::Record;
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::namespace::condition;
use serde_json::Value;

const MIRROR: &str = "kafkamirrormaker2/my";
const WORKER: &str = "my-mirrormaker2-0";

fn bootstrap(namespace: &Namespace, cluster: &str) -> String {
    format!("{cluster}-kafka-bootstrap.{}.svc:9092", namespace.name())
}

fn write(namespace: &Namespace, numbers: Range<usize>) {
    let record = |number: usize| Record { key: Some(number.to_string()), ..Record::default() };
    let records: Vec<Record> = numbers.map(record).collect();
    namespace.produce(&bootstrap(namespace, "east"), "orders", &records).unwrap();
}

/// Reads on in the target, and checks that the next records are exactly these.
fn check_mirrored(namespace: &Namespace, numbers: Range<usize>) {
    let read = namespace.consume(&bootstrap(namespace, "west"), "east.orders", "readers", numbers.len()).unwrap();
    let read: BTreeSet<usize> = read.iter().map(|record| record.key.as_ref().unwrap().parse().unwrap()).collect();
    assert_eq!(read, numbers.collect());
}

/// Waits until a worker of this runtime runs both connectors, and serves their metrics.
fn await_runtime(namespace: &Namespace, runtime: &str, image: &str) {
    let is_ready = |found: &Value| {
        let pod = namespace.get(&format!("pod/{WORKER}")).unwrap();
        let is_up = |it: &Value| condition(it, "Ready").is_some_and(|ready| ready["status"] == "True");
        let has_image = pod["spec"]["containers"][0]["image"].as_str().is_some_and(|it| it.contains(image));
        found["status"]["runtime"] == runtime && is_up(found) && has_image && is_up(&pod)
    };
    let mirror = namespace.wait(MIRROR, &format!("ready on {runtime}"), is_ready).unwrap();
    assert_eq!(mirror["status"]["connectors"].as_array().map(Vec::len), Some(2), "{mirror:#}");
    let has_metrics = |_: &Value| namespace.metrics(WORKER).unwrap().contains("kafka_connect_mirror_");
    namespace.wait(MIRROR, "serving metrics", has_metrics).unwrap();
}

#[test]
fn a_native_mirror_is_switched_to_java_and_no_record_is_lost_or_repeated() {
    let namespace = Namespace::new("mirror");
    namespace.apply(include_str!("mirror.yaml")).unwrap();
    namespace.wait_ready("kafkatopic/orders").unwrap();
    write(&namespace, 0..100);
    await_runtime(&namespace, "native", "/mirror:");
    check_mirrored(&namespace, 0..100);

    namespace.ask(&["annotate", MIRROR, "ottla.io/runtime=java"]).unwrap();
    write(&namespace, 100..200);
    await_runtime(&namespace, "java", "/connect:");
    write(&namespace, 200..300);
    check_mirrored(&namespace, 100..300);
    namespace.discard().unwrap();
}
