//! The adoption of a Strimzi cluster whose certificates cert-manager issues.

use super::*;
use crate::support::strimzi::Strimzi;

const NODE: &str = "my-cluster-b-3";

/// Returns a cluster whose CA belongs to an issuer. As in Strimzi, a Certificate has no labels, and may have no owner.
fn cluster() -> (Strimzi, Issuer) {
    let mut cluster = Strimzi::new();
    let [certificate, key] =
        [CERTIFICATE, KEY].map(|name| Secret { data: cluster.namespace.data(name), ..Secret::named(name) });
    let issuer = Issuer(Authority::read(Role::Cluster, &certificate, &key, Vec::new()).unwrap());
    cluster.kafka.spec.json_mut()["clusterCa"] = settings();
    let namespace = &mut cluster.namespace;
    namespace.world.remove(&secret(KEY));
    namespace
        .edit(secret(CERTIFICATE), |copy| copy["metadata"]["annotations"]["strimzi.io/ca-key-generation"] = json!("0"));
    publish(namespace, &[&issuer]);
    let body = json!({"metadata": {"name": NODE, "uid": "theirs", "generation": 1}, "spec": {
        "issuerRef": {"name": "company", "kind": "ClusterIssuer", "group": "cert-manager.io"},
        "secretName": format!("{NODE}-cm"),
        "commonName": "my-cluster-kafka",
        "dnsNames": ["my-cluster-kafka-bootstrap"],
    }});
    namespace.world.insert(Object { key: ObjectKind::Certificate.named(NODE), body });
    issuer.issue(namespace);
    (cluster, issuer)
}

#[test]
fn nodes_wait_for_their_certificates_and_can_return_or_be_confirmed() {
    let (mut cluster, issuer) = cluster();
    let of_strimzi =
        |cluster: &Strimzi| [CERTIFICATE, "my-cluster-cluster-operator-certs"].map(|name| cluster.namespace.data(name));
    let before = of_strimzi(&cluster);
    let progress = cluster.ask("true");
    assert!(progress.contains("Secret my-cluster-a-0-cm does not exist yet"), "{progress}");
    assert_eq!(cluster.adopted().len(), 0);
    issuer.issue(&mut cluster.namespace);
    let progress = cluster.ask("true");
    assert!(progress.starts_with("Adopted 5 of 5"), "{progress}");

    let mut back = cluster.clone();
    publish(&mut back.namespace, &[&Issuer::new()]);
    assert!(back.ask("true").starts_with("Blocked: spec.clusterCa.certManager.caCert must have the CAs"));
    assert_eq!(back.ask("false"), "");
    assert_eq!(back.namespace.world.of_kind(ObjectKind::Certificate).count(), 0);
    assert_eq!(of_strimzi(&back), before);

    cluster.finish();
    let namespace = &cluster.namespace;
    assert!(namespace.keystores[NODE][1].ends_with(&namespace.data(&format!("{NODE}-cm"))["tls.crt"]));
    assert_eq!(namespace.data(CERTIFICATE)["ca.crt"], before[0]["ca.crt"]);
    check_mutual_trust(namespace);
}

#[test]
fn adopted_nodes_have_isolated_keys_and_a_return_deletes_them() {
    let (mut cluster, issuer) = cluster();
    cluster.ask("true");
    issuer.issue(&mut cluster.namespace);
    let progress = cluster.ask("true");
    assert!(progress.starts_with("Adopted 5 of 5"), "{progress}");
    isolation::check(&cluster.namespace);

    let mut back = cluster.clone();
    assert_eq!(back.ask("false"), "");
    for name in ottla_model::names::pool_secrets("my-cluster", "b") {
        assert!(back.namespace.world.get(&secret(&name)).is_none(), "{name}");
    }

    let passwords = cluster.namespace.data("my-cluster-b-node-passwords");
    cluster.finish();
    isolation::check(&cluster.namespace);
    assert_eq!(cluster.namespace.data("my-cluster-b-node-passwords"), passwords);
}

#[test]
fn a_clients_ca_is_adopted_with_its_user_operator() {
    let mut cluster = Strimzi::new();
    let bundle = cluster.namespace.data("my-cluster-clients-ca-cert")["ca.crt"].clone();
    store(&mut cluster.namespace, "company-ca", [("bundle.pem".to_owned(), bundle)].into());
    let spec = cluster.kafka.spec.json_mut();
    spec["clientsCa"] = settings();
    spec["kafka"]["listeners"][1]["authentication"] = json!({"type": "tls"});
    spec["entityOperator"] = json!({"userOperator": {}});
    cluster.finish();
    assert_eq!(cluster.adopted().len(), 5);
}
