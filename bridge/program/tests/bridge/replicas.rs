//! Several replicas, of which each request may reach any.

use ottla_harness::ports;

use crate::rig::{Bridge, Rig, TEXT, offsets, read_head};

/// Makes a group notice a killed member quickly.
const SESSION: &str = "kafka.consumer.session.timeout.ms=3000";

fn peers(ports: &[u16]) -> String {
    let peers = Vec::from_iter(ports.iter().map(|port| format!("127.0.0.1:{port}")));
    format!("bridge.peers={}", peers.join(","))
}

pub(crate) fn start_replicas<const COUNT: usize>(rig: &Rig) -> [Bridge; COUNT] {
    let ports = ports::free::<COUNT>().unwrap();
    ports.map(|port| rig.bridge_with(port, &peers(&ports), &[]))
}

#[test]
fn consumers_stay_reachable_and_their_names_taken_when_replicas_are_added() {
    let (rig, ports) = (Rig::start(""), ports::free::<3>().unwrap());
    let start = |index: usize| rig.bridge_with(ports[index], &peers(&ports), &[]);
    let settings = |number| format!(r#"{{"name":"c{number}"}}"#);
    let first = start(0);
    (0..10).for_each(|number| drop(first.consumer(&settings(number), "t")));
    let all = [first, start(1), start(2)];
    (10..20).for_each(|number| drop(all[number % 3].consumer(&settings(number), "t")));
    for number in 0..20 {
        let path = format!("/consumers/g/instances/c{number}");
        for bridge in &all {
            bridge.expect(409, "POST /consumers/g", &settings(number));
            bridge.expect(200, &format!("GET {path}/subscription"), "");
        }
        all[number % 3].expect(204, &format!("DELETE {path}"), "");
        all[(number + 1) % 3].expect(404, &format!("DELETE {path}"), "");
    }
}

#[test]
fn a_killed_replica_skips_no_record() {
    let (rig, ports) = (Rig::start("group.min.session.timeout.ms=100"), ports::free::<2>().unwrap());
    let properties = format!("{}\n{SESSION}\nkafka.consumer.auto.commit.interval.ms=0", peers(&ports));
    let [mut owner, other] = ports.map(|port| rig.bridge_with(port, &properties, &[]));
    owner.send("t", 0..6);
    let path = owner.consumer(r#"{"format":"text"}"#, "t");
    assert_eq!(offsets(&other.read(TEXT, &path, "max_bytes=100", 2)), [0, 1]);

    // This is a replica that gets a response, and is killed before it passes it on.
    let headers = format!("accept: {TEXT}\r\nottla-forwarded: true\r\n");
    let (_, head) = read_head(&mut owner.open(&format!("GET {path}/records?max_bytes=100"), &headers, ""));
    assert!(head.contains("ottla-receipt"), "{head}");
    assert_eq!(offsets(&other.read(TEXT, &path, "max_bytes=100", 2)), [2, 3]);

    owner.process.kill().unwrap();
    crate::rig::until("the consumer is gone", || other.call_as(TEXT, &format!("GET {path}/records"), "").0 == 404);
    let successor = other.consumer(r#"{"format":"text","auto.offset.reset":"latest"}"#, "t");
    assert_eq!(offsets(&other.read(TEXT, &successor, "", 3)), [3, 4, 5], "the client never came back from 3");
}
