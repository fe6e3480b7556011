//! Listeners of local clusters: clients can trust the certificates in the status, and must authenticate where required.

use ottla_client::{Admin, Settings, Tls};
use ottla_test_local::Local;
use ottla_test_local::example::{KAFKA, consume, manifest, produce, start};

/// Returns the number of brokers, as reported through a listener.
async fn ask(address: &str, tls: Option<&Tls>) -> Result<usize, String> {
    let settings = Settings { tls: tls.cloned(), ..Settings::default() };
    let admin = Admin::connect(&[address.to_owned()], settings).await;
    let cluster = admin.map_err(|error| error.to_string())?.cluster().await;
    cluster.map(|cluster| cluster.brokers.len()).map_err(|error| error.to_string())
}

#[tokio::test]
async fn listeners_have_the_certificates_that_the_status_shows_and_ask_for_those_of_users() {
    let local = Local::new();
    let plain = "    - name: plain\n      port: 9092\n      type: internal\n      tls: false\n";
    let secured = "    - {name: guarded, port: 9094, type: loadbalancer, tls: true, authentication: {type: tls}}\n    \
                   - {name: tls, port: 9093, type: internal, tls: true}\n";
    let kafka = manifest("kafka.yaml");
    assert!(kafka.contains(plain));
    local.write("kafka.yaml", &kafka.replace(plain, secured)).unwrap();
    local.write("topic.yaml", &manifest("topic.yaml")).unwrap();
    start(&local);

    let status = ottla_test_scenarios::Driver::get(&local, KAFKA).unwrap()["status"]["listeners"].clone();
    let address = |place: usize| status[place]["bootstrapServers"].as_str().unwrap();
    let trusted = Tls::new(status[1]["certificates"][0].as_str().unwrap().as_bytes(), None).unwrap();
    assert_eq!(ask(address(1), Some(&trusted)).await, Ok(1));
    assert!(ask(address(1), None).await.is_err(), "in plaintext");
    assert!(ask(address(0), Some(&trusted)).await.is_err(), "without a certificate of a user");

    // The `ottla` commands use the operator's identity, so they can always connect.
    produce(&local, &[], 0..10);
    assert_eq!(consume(&local, &[]), (0..10).collect());
    local.end().unwrap();
}
