//! Compares formats and names with what the classes of connect-mirror 4.3.2 have printed for the same input.

use ottla_mirroring::formats::{Checkpoint, KeyValue, OffsetSync, heartbeat};
use ottla_mirroring::{Settings, offsets};
use ottla_vocabulary::{Offset, Timestamp};

use crate::config;

fn hex((key, value): &KeyValue) -> String {
    [key, value].map(|bytes| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>()).join(" ")
}

#[test]
fn records_have_the_bytes_of_java() {
    let sync = OffsetSync { partition: ("orders".into(), 7), source: Offset(4_000_000_000), target: Offset(12) };
    let record = sync.encode();
    assert_eq!(hex(&record), "00066f726465727300000007 00000000ee6b2800000000000000000c");
    assert_eq!(OffsetSync::decode(&record.0, &record.1), Some(sync));
    assert_eq!(OffsetSync::decode(&record.0, &record.1[1..]), None);

    let (group, partition, metadata) = ("grüppe".into(), ("a.orders".into(), 7), "meta".into());
    let checkpoint = Checkpoint { group, partition, source: Offset(100), target: Offset(42), metadata };
    let record = checkpoint.encode();
    let value = "00000000000000000064000000000000002a00046d657461";
    assert_eq!(hex(&record), format!("00076772c3bc7070650008612e6f726465727300000007 {value}"));
    assert_eq!(Checkpoint::decode(&record.0, &record.1), Some(checkpoint));

    assert_eq!(hex(&heartbeat("a", "b", Timestamp(1_700_000_000_123))), "000161000162 00000000018bcfe5687b");
    let partition = offsets::source_partition("a", &("orders".into(), 7));
    assert_eq!(partition.to_string(), r#"{"cluster":"a","partition":7,"topic":"orders"}"#);
}

#[test]
fn topics_get_the_names_that_java_gives_them() {
    let check = |policy: &str, expected: &str| {
        let class = format!("replication.policy.class=org.apache.kafka.connect.mirror.{policy}ReplicationPolicy");
        let settings = Settings::parse(&config(&format!("source.cluster.alias=a\ntarget.cluster.alias=b\n{class}")));
        for (topic, name) in expected.split_whitespace().map(|case| case.split_once('=').unwrap()) {
            let found = settings.as_ref().unwrap().mirrored_name(topic);
            assert_eq!(found.as_deref().unwrap_or("-"), name, "{topic} with {policy}");
        }
    };
    let both = "heartbeats=a.heartbeats b.heartbeats=- c.heartbeats=a.c.heartbeats my-heartbeats=a.my-heartbeats
        mm2-x.internal=- c.checkpoints.internal=- __x=- .x=- x.replica=-";
    check("Default", both);
    check("Identity", both);
    check("Default", "orders=a.orders b.orders=- c.b.orders=- orders.b=a.orders.b b.=a.b. x.internal=a.x.internal");
    check("Identity", "orders=orders b.orders=b.orders c.b.orders=c.b.orders b.=b. x.internal=x.internal");
}
