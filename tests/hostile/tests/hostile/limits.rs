//! The limits of docs/reference/hardening.md, observed from outside the broker's process.

use std::io::Write;
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};

use ottla_test_hostile::requests::{authenticate, create_topic, handshake};

use crate::broker::{Broker, TIMEOUT};

#[test]
fn unauthenticated_peers_cannot_hold_all_connections() {
    let broker = Broker::start("SASL_PLAINTEXT", "max.connections=10");
    let mut earlier = broker.log_in("alice");
    let _idle: Vec<_> = (0..15).map(|_| broker.connect()).collect();
    broker.log_in("alice");
    broker.wait_for_log("a limit on connections is reached, and this one had not authenticated yet");
    earlier.ask(&create_topic("still-connected")).unwrap();
}

#[test]
fn unfinished_logins_neither_fill_the_memory_nor_block_a_large_login() {
    let partial_frame = [&60_000_u32.to_be_bytes()[..], &[0; 48_000]].concat();
    // Three full TLS records of a ClientHello that announces 60 KiB.
    let partial_hello = [&[22, 3, 1, 64, 0, 1, 0, 240, 0][..], &[0; 16_380]].concat().repeat(3);
    for (protocol, bytes) in [("SASL_PLAINTEXT", partial_frame), ("SASL_SSL", partial_hello)] {
        let broker = Broker::start(protocol, "");
        let before = broker.peak_mebibytes();
        let stall = |_| {
            let mut socket = TcpStream::connect(&broker.server.bootstrap).unwrap();
            socket.write_all(&bytes).unwrap();
            socket
        };
        let _stalled: Vec<_> = (0..2000).map(stall).collect();
        broker.wait_for_log("the memory for unfinished logins is used up");
        let mut honest = broker.connect();
        honest.ask(&handshake("SCRAM-SHA-512", 1)).unwrap();
        honest.ask(&authenticate(&format!("n,,n=alice,r={}", "a".repeat(8000)), 2)).unwrap();
        let growth = broker.peak_mebibytes() - before;
        println!("{protocol}: 92 MiB of unfinished logins took {growth} MiB");
        assert!(growth <= 64);
    }
}

#[test]
fn the_broker_hides_its_files_from_other_users() {
    let broker = Broker::start("SASL_PLAINTEXT", "");
    for path in [broker.server.data.clone(), broker.server.data.join("meta.properties")] {
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o007, 0, "{}", path.display());
    }
}

#[test]
fn a_frame_over_64_kib_is_refused_before_login() {
    let broker = Broker::start("SASL_PLAINTEXT", "");
    let mut frame = create_topic("padded");
    frame.resize(65_537, 0);
    assert!(broker.connect().ask(&frame).is_err());
    broker.wait_for_log("a request must have 0 to 65536 bytes (got 65537)");
    broker.log_in("alice").ask(&frame).unwrap();
}

#[test]
fn new_connections_are_limited_to_the_configured_rates() {
    let broker = Broker::start("SASL_PLAINTEXT", "listener.name.plaintext.max.connection.creation.rate=2");
    let start = Instant::now();
    // They span three windows, of which the first may have begun already.
    (0..5).for_each(|_| drop(broker.log_in("alice")));
    assert!(Duration::from_secs(1) <= start.elapsed());

    let broker = Broker::start("SASL_PLAINTEXT", "ottla.max.connection.creation.rate.per.ip=2");
    while broker.connect().ask(&handshake("PLAIN", 1)).is_ok() {
        assert!(start.elapsed() < TIMEOUT);
    }
    broker.wait_for_log("its address exceeds ottla.max.connection.creation.rate.per.ip");
}
