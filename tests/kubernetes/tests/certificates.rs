//! Certificate authorities in the Secrets of a real API server, where field ownership decides whether a field can be
//! removed.

mod certificates {
    mod adoption;
    mod cert_manager;
}

use ottla_pki::{Authority, PrivateKey, Renewal, Role, Secret, Term, Wanted};
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::{Kubectl, api_server, foreign_definition};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

const ENVIRONMENT: [(&str, &str); 2] =
    [("STRIMZI_LEADER_ELECTION_ENABLED", "false"), ("STRIMZI_FULL_RECONCILIATION_INTERVAL_MS", "2000")];

fn apply_cluster(server: &Kubectl, namespace: &str, field: &str, authority: &Value) {
    server.apply_example(namespace, "kafka-ephemeral.yaml", |kafka| kafka["spec"][field] = authority.clone());
}

fn start(server: &Kubectl, namespace: &str) -> impl Fn() -> Operator {
    let kubeconfig = service_account(server, namespace, Some(&[namespace]));
    let namespace = namespace.to_owned();
    move || {
        let environment = [&ENVIRONMENT[..], &[("STRIMZI_NAMESPACE", namespace.as_str())]].concat();
        Operator::start(&kubeconfig, &namespace, &environment)
    }
}

fn secret(server: &Kubectl, namespace: &str, name: &str) -> Option<Value> {
    Some(server.find(namespace, &format!("secret/{name}"))).filter(|secret| !secret.is_null())
}

#[test]
fn a_request_on_a_secret_is_fulfilled_once_and_removed_and_nothing_is_written_without_need() {
    let server = api_server();
    let namespace = server.namespace("authority");
    apply_cluster(server, &namespace, "clientsCa", &json!({}));
    let start = start(server, &namespace);
    let operator = start();
    let name = "my-cluster-clients-ca-cert";
    let find = || secret(server, &namespace, name).unwrap_or_default();
    eventually("the authority is there", || find()["data"]["ca.crt"].is_string());
    let first = find();
    let written = |log: &str| log.matches(&format!("apply    Secret {name}")).count();
    assert!(!operator.log().contains("PRIVATE KEY") && written(&operator.log()) == 1, "{}", operator.log());
    drop(operator);

    server.run(&["--namespace", &namespace, "annotate", "secret", name, "strimzi.io/force-renew=true"]);
    // A newly started operator reads everything.
    let operator = start();
    let annotations = || find()["metadata"]["annotations"].clone();
    eventually("the request is gone", || annotations()["strimzi.io/force-renew"].is_null());
    assert_eq!(annotations()["strimzi.io/ca-cert-generation"], "1");
    assert_ne!(find()["data"]["ca.crt"], first["data"]["ca.crt"]);
    assert_eq!(written(&operator.log()), 2, "one write fulfils the request, and one removes it:\n{}", operator.log());
    drop(operator);

    let version = find()["metadata"]["resourceVersion"].clone();
    let operator = start();
    eventually("it has looked at the cluster", || {
        let metrics = operator.get("/metrics");
        let mut lines =
            metrics.lines().filter(|line| line.starts_with("strimzi_reconciliations_total{kind=\"Kafka\","));
        lines.any(|line| !line.ends_with(" 0") && !line.ends_with(" 1"))
    });
    assert_eq!(find()["metadata"]["resourceVersion"], version);
}

#[test]
fn an_authority_that_the_user_brings_is_named_when_it_is_missing_and_never_made() {
    let server = api_server();
    let namespace = server.namespace("brought");
    apply_cluster(server, &namespace, "clientsCa", &json!({"generateCertificateAuthority": false}));
    let _operator = start(server, &namespace)();
    let node_certificates = || secret(server, &namespace, "my-cluster-dual-role-node-certs");
    eventually("nodes have certificates", || node_certificates().is_some());
    let status = || server.get(&namespace, "kafka", "my-cluster")["status"].to_string();
    eventually("the missing Secret is named", || status().contains("Secret my-cluster-clients-ca-cert, entry ca.crt"));
    assert!(secret(server, &namespace, "my-cluster-clients-ca").is_none());
}

fn now() -> Timestamp {
    Timestamp(std::time::UNIX_EPOCH.elapsed().expect("it is after 1970").as_millis() as i64)
}

/// Returns the settings of a CA whose issuer and Secret are both named `company`.
fn signed_by_company() -> Value {
    let manager =
        json!({"issuerRef": {"name": "company"}, "caCert": {"secretName": "company", "certificate": "ca.crt"}});
    json!({"type": "cert-manager", "generateCertificateAuthority": false, "certManager": manager})
}

/// Gives the operator the rights that the chart's `certManager: true` gives.
fn allow_certificates(server: &Kubectl, namespace: &str) {
    server.apply(&json!({
        "apiVersion": "rbac.authorization.k8s.io/v1",
        "kind": "Role",
        "metadata": {"name": "issuing", "namespace": namespace},
        "rules": [{"apiGroups": ["cert-manager.io"], "resources": ["certificates"], "verbs": ["get", "create", "patch", "delete"]}],
    }));
    let account = format!("--serviceaccount={namespace}:operator");
    server.run(&["--namespace", namespace, "create", "rolebinding", "issuing", "--role=issuing", &account]);
}

/// Checks the life of a cluster's Certificates. `define` installs their CRD, and `issue` has them issued.
fn check_requests(server: &Kubectl, namespace: &str, define: impl FnOnce(), issue: impl FnOnce(&[Value])) {
    apply_cluster(server, namespace, "clusterCa", &signed_by_company());
    let _operator = start(server, namespace)();
    let status = || server.get(namespace, "kafka", "my-cluster")["status"].to_string();
    eventually("the missing right is named", || status().contains("set certManager: true in the operator's chart"));

    define();
    allow_certificates(server, namespace);
    let requests = || server.list(namespace, "certificates.cert-manager.io", "strimzi.io/cluster");
    eventually("it waits for cert-manager", || status().contains("waiting for cert-manager to issue"));
    eventually("the node and the operator have asked", || requests().len() == 2);
    issue(&requests());
    eventually("it waits no more", || !status().contains("cert-manager"));
    assert_eq!(server.get(namespace, "statefulset", "my-cluster-dual-role")["spec"]["replicas"], 1);
    assert!(secret(server, namespace, "my-cluster-cluster-ca").is_none());

    apply_cluster(server, namespace, "clusterCa", &json!({"type": "strimzi"}));
    eventually("the Certificates are deleted", || requests().is_empty());
}

/// A stand-in for an issuer of cert-manager.
struct Issuer {
    authority: Authority,
    namespace: String,
}

impl Issuer {
    /// Creates a CA, and publishes its certificate in a Secret.
    fn new(namespace: &str, secret: &str) -> Issuer {
        let nothing =
            Authority::read(Role::Cluster, &Secret::default(), &Secret::default(), Vec::new()).expect("nothing");
        let term = Term::new(3650, 30).expect("a term");
        let authority = nothing.execute(&Renewal::Create, term, now(), PrivateKey::sample).expect("a key");
        let issuer = Issuer { authority, namespace: namespace.to_owned() };
        issuer.store(secret, &json!({"ca.crt": issuer.authority.truststore()}));
        issuer
    }

    fn store(&self, name: &str, data: &Value) {
        let metadata = json!({"name": name, "namespace": self.namespace});
        api_server().apply(&json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data}));
    }

    /// Writes the Secret of a Certificate.
    fn issue(&self, request: &Value) {
        let spec = &request["spec"];
        let text = |value: &Value| value.as_str().expect("a text").to_owned();
        let names = spec["dnsNames"].as_array().into_iter().flatten().map(|name| text(name).parse().expect("a name"));
        let wanted = Wanted { common_name: text(&spec["commonName"]), names: names.collect() };
        let key = PrivateKey::sample().expect("a key");
        let term = Term::new(365, 30).expect("a term");
        let signer = self.authority.signer(now()).expect("it is new");
        let issued = match spec["subject"]["organizations"][0].is_null() {
            true => signer.issue_to_user(&wanted.common_name, key, term, now()).expect("it signs"),
            false => signer.issue(&wanted, key, term, now()).expect("it signs"),
        };
        self.store(&text(&spec["secretName"]), &json!({"tls.crt": issued.chain[0].pem(), "tls.key": issued.key.pem()}));
    }
}

fn define(server: &Kubectl, group: &str, kind: &str) {
    server.apply(&foreign_definition(group, kind));
    let resource = format!("{}s.{group}", kind.to_lowercase());
    eventually("the kind is served", || server.try_run(&["get", &resource], "").is_ok());
}

#[test]
fn certificates_are_requested_from_cert_manager_and_deleted_when_it_signs_no_more() {
    let server = api_server();
    let namespace = server.namespace("issuer");
    let issuer = Issuer::new(&namespace, "company");
    let install = || define(server, "cert-manager.io", "Certificate");
    check_requests(server, &namespace, install, |requests| requests.iter().for_each(|request| issuer.issue(request)));
}
