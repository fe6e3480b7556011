//! Every client library writes and reads over mutual TLS, and is authorized by the name in its certificate.

use std::time::{Duration, Instant};

use ottla_harness::certificates::Certificates;
use ottla_harness::process::Process;
use ottla_test_clients::{Broker, Record, client};

/// There are no ACLs, so a client can do something only if its principal is the subject of its certificate.
const PROPERTIES: &str = "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL
ssl.client.auth=required
group.initial.rebalance.delay.ms=0
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:CN=client;User:CN=broker";

const REFUSAL: &str =
    "kafka.authorizer.logger: Connection is Refused from host = 127.0.0.1: the peer has no certificate";

#[test]
fn every_library_writes_and_reads_over_tls_and_only_with_a_certificate() {
    let folder = tempfile::tempdir().unwrap();
    let certificates = Certificates::create(folder.path()).unwrap();
    let mut properties = certificates.broker_properties();
    properties.extend(PROPERTIES.lines().map(str::to_owned));
    let broker = Broker::start_separate(&folder.path().join("broker-data"), &properties).unwrap();

    // Many TLS records for each request and answer, and still less than the largest batch.
    let records: Vec<Record> = (0..40)
        .map(|number| Record {
            key: Some(format!("{number:03}")),
            value: Some(format!("{number} ").repeat(7000)),
            ..Record::default()
        })
        .collect();
    for who in client::ALL {
        let command = || {
            let mut command = who.command().unwrap();
            command.env("CLIENT_AUTHORITY", &certificates.authority).env("CLIENT_IDENTITY", &certificates.client);
            command
        };
        let topic = format!("{who:?}");
        client::produce(command(), broker.bootstrap(), &topic, "none", &records).unwrap();
        let mut read = client::consume(command(), broker.bootstrap(), &topic, &topic, records.len()).unwrap();
        read.sort();
        assert!(
            read.iter().map(Record::content).eq(records.iter().map(Record::content)),
            "{who:?}: {} records",
            read.len()
        );

        if matches!(broker, Broker::Ottla(_)) {
            // Some libraries retry forever, so the test checks the broker's log.
            let (mut command, before) = (command(), broker.log().len());
            command.env_remove("CLIENT_IDENTITY").args(["consume", broker.bootstrap(), &topic, "guests", "1"]);
            let guest = Process::start("a guest", &mut command, &folder.path().join("guest.log")).unwrap();
            let deadline = Instant::now() + Duration::from_secs(60);
            while !broker.log()[before..].contains(REFUSAL) {
                assert!(Instant::now() < deadline, "{who:?}: {}", guest.output());
                std::thread::sleep(Duration::from_millis(50));
            }
        }
    }
}
