//! Records pass through each type of external listener. Cluster IPs and node ports are real; the test provides the load
//! balancers and routers.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use ottla_test_clients::{Client, Record, client};
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::edge::{DOMAIN, Router, balance, new_address};
use ottla_test_end_to_end::kubernetes::{checkout, kubernetes, run};
use ottla_test_end_to_end::load::{TOPIC, kafka, uids};
use ottla_test_end_to_end::namespace::process_of;
use ottla_test_kubernetes::operator::eventually;
use ottla_test_kubernetes::{documents, foreign_definition, with_hosts};
use serde_json::{Value, json};

/// The Services or routes of a listener: one for each of three brokers, and one for bootstrapping.
const ENTRANCES: usize = 4;
/// The number of records that are written through each listener.
const RECORDS: usize = 30;

/// Waits until the cluster has settled with `count` open listeners, and returns its status.
fn await_listeners(namespace: &Namespace, count: usize) -> Value {
    let is_settled = |found: &Value| {
        let status = &found["status"];
        let open = status["listeners"].as_array().into_iter().flatten().filter(|each| each["bootstrapServers"] != "");
        status["phase"] == "Ready" && status["readyBrokers"] == "3/3" && open.count() == count
    };
    namespace.wait(&kafka(), &format!("ready with {count} listeners"), is_settled).unwrap()["status"].take()
}

/// Writes to every partition through a listener from the status, and reads these and the `earlier` records back. With a
/// router, clients can resolve only the router's names.
fn round_trip(listener: &Value, authority: Option<&str>, router: Option<&Router>, earlier: usize) {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str, text: &str| {
        fs::write(folder.path().join(name), text).unwrap();
        folder.path().join(name)
    };
    let command = |client: Client| {
        let mut command = client.command().unwrap();
        command.envs(authority.map(|pem| ("CLIENT_AUTHORITY", file("ca.crt", pem))));
        match router {
            Some(router) => with_hosts(&command, &file("hosts", &router.hosts)),
            None => kubernetes().within(&command),
        }
    };
    let [name, bootstrap] = ["name", "bootstrapServers"].map(|field| listener[field].as_str().unwrap());
    let record = |key: usize| Record { key: Some(key.to_string()), value: Some(name.to_owned()), ..Record::default() };
    let records: Vec<Record> = (0..RECORDS).map(record).collect();
    client::produce(command(Client::Librdkafka), bootstrap, "my-topic", "none", &records).unwrap();
    let mut read = client::consume(command(Client::Franz), bootstrap, "my-topic", name, earlier + RECORDS).unwrap();
    read.retain(|record| record.value.as_deref() == Some(name));
    let partitions: BTreeSet<_> = read.iter().map(|record| record.partition).collect();
    assert_eq!((read.len(), partitions.len()), (RECORDS, 3), "{name}");
}

fn create_topic(namespace: &Namespace) {
    namespace.apply(TOPIC).unwrap();
    namespace.wait_ready("kafkatopic/my-topic").unwrap();
}

/// Asserts that nodes load renewed keys without a restart, and that each container can decrypt only its own.
fn renew_isolated_keys(namespace: &Namespace) {
    let before = uids(namespace);
    // The present certificates expire within this renewal period.
    namespace.patch(&kafka(), &json!({"spec": {"clusterCa": {"validityDays": 800, "renewalDays": 400}}})).unwrap();
    let pods = [0, 1, 2].map(|node| format!("my-cluster-dual-role-{node}"));
    for name in &pods {
        let is_renewed = |pod: &Value| pod["metadata"]["annotations"]["strimzi.io/cluster-ca-cert-generation"] == "1";
        let pod = namespace.wait(&format!("pod/{name}"), "renewed", is_renewed).unwrap();
        // The image has no shell.
        let folder = format!("/proc/{}/root", process_of(&pod).unwrap());
        assert_eq!(fs::read_dir(format!("{folder}/etc/ottla-key")).unwrap().count(), 1);
        let password = format!("file:{folder}/etc/ottla-key/password");
        for holder in &pods {
            let key = format!("{folder}/etc/ottla-certificates/{holder}.pem");
            let read = run(Command::new("openssl").args(["pkey", "-noout", "-in", &key, "-passin", &password]));
            assert_eq!(read.is_ok(), holder == name, "{name} reads the key of {holder}: {read:?}");
        }
    }
    assert_eq!(uids(namespace), before);
}

#[test]
fn records_pass_through_cluster_ips_node_ports_load_balancers_and_ingresses() {
    let (namespace, address) = (Namespace::new("listeners"), new_address());
    let shared = json!({"sharedAddressPortTemplate": "9200 + {nodeId}", "bootstrap": {"loadBalancerIP": address}});
    let hosts = json!({"hostTemplate": "broker-{nodeId}.kafka.test", "bootstrap": {"host": "any.kafka.test"}});
    for mut document in documents(&checkout().join("deploy/examples/kafka-three-brokers.yaml")) {
        if document["kind"] == "Kafka" {
            document["spec"]["kafka"]["config"]["group.initial.rebalance.delay.ms"] = json!(0);
            document["spec"]["kafka"]["listeners"] = json!([
                {"name": "clusterip", "port": 9101, "type": "cluster-ip", "tls": true},
                {"name": "nodeport", "port": 9102, "type": "nodeport", "tls": false},
                {"name": "balanced", "port": 9103, "type": "loadbalancer", "tls": false},
                {"name": "shared", "port": 9104, "type": "loadbalancer", "tls": true, "configuration": shared},
                {"name": "ingress", "port": 9105, "type": "ingress", "tls": true, "configuration": hosts},
            ]);
        }
        namespace.apply(&document.to_string()).unwrap();
    }
    let _balancers = balance(&namespace, 2 * ENTRANCES).unwrap();
    let router = Router::for_ingresses(&namespace, ENTRANCES).unwrap();
    let status = await_listeners(&namespace, 5);
    assert_eq!(status["listeners"][3]["bootstrapServers"], format!("{address}:9104"));
    assert!(!status["conditions"].to_string().contains("Listener"), "{status:#}");
    create_topic(&namespace);
    for (index, listener) in status["listeners"].as_array().unwrap().iter().enumerate() {
        let router = (listener["name"] == "ingress").then_some(&router);
        round_trip(listener, listener["certificates"][0].as_str(), router, index * RECORDS);
    }
    renew_isolated_keys(&namespace);
    namespace.discard().unwrap();
}

/// Returns `kafka-full.yaml`, scaled down to fit on one machine.
fn full_manifest() -> Value {
    let mut manifest = documents(&checkout().join("tests/manifests/kafka-full.yaml")).remove(0);
    let part = &mut manifest["spec"]["kafka"];
    part["resources"] =
        json!({"requests": {"memory": "64Mi", "cpu": "50m"}, "limits": {"memory": "512Mi", "cpu": "1"}});
    part["storage"]["size"] = json!("1Gi");
    // The route has no authentication, and no KafkaUser can give rights to anonymous clients.
    part["authorization"]["superUsers"] = json!(["ANONYMOUS"]);
    manifest
}

/// Creates `my-secret` with a certificate for the router's hosts, and returns the authority that signed it.
fn create_certificate(namespace: &Namespace, folder: &Path) -> String {
    let openssl = |arguments: &str| {
        let words = "req -x509 -newkey rsa:2048 -noenc -days 90".split(' ').chain(arguments.split(' '));
        run(Command::new("openssl").args(words).current_dir(folder)).unwrap();
    };
    openssl("-subj /CN=authority -keyout ca.key -out ca.crt");
    openssl(&format!(
        "-subj /CN=kafka -keyout my-key.key -out my-certificate.crt -CA ca.crt -CAkey ca.key \
         -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:*.{DOMAIN}"
    ));
    let [key, certificate] =
        ["my-key.key", "my-certificate.crt"].map(|name| format!("--from-file={}", folder.join(name).display()));
    namespace.ask(&["create", "secret", "generic", "my-secret", &key, &certificate]).unwrap();
    fs::read_to_string(folder.join("ca.crt")).unwrap()
}

#[test]
fn the_full_manifest_is_ready_without_routes_and_serves_its_route_once_there_is_a_router() {
    let (namespace, folder) = (Namespace::new("full"), tempfile::tempdir().unwrap());
    // An earlier run may have left the CRD behind.
    namespace.ask(&["delete", "crd/routes.route.openshift.io", "--ignore-not-found"]).unwrap();
    let authority = create_certificate(&namespace, folder.path());
    namespace.apply(&full_manifest().to_string()).unwrap();
    let status = await_listeners(&namespace, 2);
    let warning = status["conditions"].as_array().unwrap().iter().find(|each| each["reason"] == "ListenerNotOpened");
    let expected =
        "listener external is not opened: spec.kafka.listeners[2].type is route, and this Kubernetes has no kind Route";
    assert!(
        warning.is_some_and(|warning| warning["type"] == "Warning" && warning.to_string().contains(expected)),
        "{status:#}"
    );
    create_topic(&namespace);
    round_trip(&status["listeners"][0], None, None, 0);

    let before = uids(&namespace);
    namespace.apply(&foreign_definition("route.openshift.io", "Route").to_string()).unwrap();
    eventually("routes are served", || namespace.ask(&["get", "routes"]).is_ok());
    // CRDs are not watched, so trigger a reconciliation instead of waiting for the periodic one.
    namespace.ask(&["annotate", &kafka(), "example.com/routes=installed"]).unwrap();
    let router = Router::for_routes(&namespace, ENTRANCES).unwrap();
    namespace.wait(&kafka(), "restarted", |_| uids(&namespace).is_disjoint(&before)).unwrap();
    let status = await_listeners(&namespace, 3);
    assert!(!status["conditions"].to_string().contains("Listener"), "{status:#}");
    // Clients trust only the authority of `my-secret`.
    round_trip(&status["listeners"][2], Some(&authority), Some(&router), RECORDS);
    namespace.discard().unwrap();
}
