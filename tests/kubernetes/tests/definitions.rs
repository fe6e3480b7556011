//! Installing the CRDs, and the operator with CRDs that are not those of its release: Strimzi's, or older ones of ours.
//!
//! This is a separate test binary, because CRDs are cluster-wide. Every test binary starts by installing ours.

mod definitions {
    mod beside_strimzi;
}

use std::sync::{Mutex, MutexGuard, PoisonError};

use ottla_crds::Kind;
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};
use ottla_test_kubernetes::{api_server, checkout, documents};
use serde_json::{Value, json};

/// The status fields that Strimzi's CRD lacks.
const OWN_FIELDS: [&str; 2] = ["phase", "readyBrokers"];

/// Lets one test at a time change the definitions.
fn take_turn() -> MutexGuard<'static, ()> {
    static TURN: Mutex<()> = Mutex::new(());
    TURN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Argo CD applies in this way by default, and so do pipelines that install Strimzi.
#[test]
fn a_client_side_apply_installs_and_upgrades_the_definitions() {
    let (server, _turn) = (api_server(), take_turn());
    let folder = checkout().join("charts/ottla/crds");
    // The definitions that are installed come from a server-side apply.
    server.run(&["apply", "--dry-run=server", "--validate=false", "-f", &folder.to_string_lossy()]);
    // A copy in another group is new, and leaves the resources of other tests alone.
    let mut largest = documents(&folder.join("kafkas.yaml")).remove(0);
    (largest["metadata"]["name"], largest["spec"]["group"]) =
        (json!("kafkas.copied.strimzi.io"), json!("copied.strimzi.io"));
    let created = server.try_run(&["apply", "--dry-run=server", "--validate=false", "-f", "-"], &largest.to_string());
    assert!(created.as_ref().is_ok_and(|said| said.contains(" created")), "{created:?}");
}

#[test]
fn a_definition_that_lacks_fields_of_a_status_costs_only_those() {
    let (server, _turn) = (api_server(), take_turn());
    let ours = documents(&checkout().join("crds/yaml/kafkas.yaml")).remove(0);
    let mut theirs = ours.clone();
    for version in theirs["spec"]["versions"].as_array_mut().expect("there are versions") {
        version.as_object_mut().expect("it is an object").remove("additionalPrinterColumns");
        let fields = &mut version["schema"]["openAPIV3Schema"]["properties"]["status"]["properties"];
        let fields = fields.as_object_mut().expect("the fields are listed");
        OWN_FIELDS.iter().for_each(|field| drop(fields.remove(*field).expect("it is ours")));
    }
    let namespace = server.namespace("definitions");
    server.apply(&theirs);
    server.apply_cluster(&namespace);
    eventually("the definition holds", || {
        let patch = json!({"status": {"phase": "x"}}).to_string();
        let arguments = ["patch", "kafka/my-cluster", "--subresource=status", "--type=merge", "--dry-run=server"];
        let end = ["--namespace", &namespace, "--output=json", "--patch", &patch];
        let patched: Value = serde_json::from_str(&server.run(&[&arguments[..], &end].concat())).expect("it is JSON");
        patched["status"]["phase"].is_null()
    });
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let settings = [
        ("STRIMZI_NAMESPACE", namespace.as_str()),
        ("STRIMZI_OPERATOR_NAMESPACE", &namespace),
        ("STRIMZI_LEADER_ELECTION_ENABLED", "false"),
    ];
    let operator = Operator::start(&kubeconfig, &namespace, &settings);
    for resource in ["kafka/my-cluster", "kafkanodepool/dual-role"] {
        eventually("the status is written", || {
            let (kind, name) = resource.split_once('/').expect("both are named");
            server.get(&namespace, kind, name)["status"]["conditions"][0]["reason"] == "Creating"
        });
    }
    drop(operator);
    let status = server.get(&namespace, "kafka", "my-cluster")["status"].clone();
    assert!(OWN_FIELDS.iter().all(|field| status[*field].is_null()), "somebody has installed our definition: {status}");
    server.apply(&ours);
}

#[test]
fn the_operator_works_without_optional_definitions_and_notices_when_they_arrive() {
    let (server, _turn) = (api_server(), take_turn());
    let namespace = server.namespace("optional");
    let missing = [
        Kind::KafkaAccess,
        Kind::KafkaConnectS2I,
        Kind::KafkaMirrorMaker,
        Kind::KafkaBridge,
        Kind::SchemaRegistry,
        Kind::Schema,
    ];
    for kind in missing {
        server.run(&["delete", &format!("crd/{}.{}", kind.plural(), kind.group())]);
        let path = format!("/apis/{}/{}", kind.api_version(), kind.plural());
        eventually("the kind is gone", || server.try_run(&["get", "--raw", &path], "").is_err());
    }
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let operator = Operator::start(&kubeconfig, &namespace, &[("STRIMZI_LEADER_ELECTION_ENABLED", "false")]);
    let gets_status = |version: &str, kind: &str, spec: Value| {
        server.apply(&json!({"apiVersion": version, "kind": kind, "metadata": {"name": "a", "namespace": namespace}, "spec": spec}));
        eventually("the resource has a status", || {
            server.get(&namespace, kind, "a")["status"]["conditions"].is_array()
        });
    };
    for kind in missing {
        let line = format!("{} resources are not served", kind.name());
        eventually("the missing kind is logged", || operator.log().contains(&line));
    }
    gets_status("kafka.strimzi.io/v1", "KafkaUser", json!({}));
    gets_status("kafka.strimzi.io/v1beta2", "KafkaConnect", json!({"bootstrapServers": "a:9092"}));

    for kind in missing {
        server.apply(&documents(&checkout().join(format!("crds/yaml/{}.yaml", kind.plural())))[0]);
    }
    server.await_definitions();
    gets_status("access.strimzi.io/v1alpha1", "KafkaAccess", json!({"kafka": {"name": "absent"}}));
    gets_status("kafka.strimzi.io/v1beta2", "KafkaConnectS2I", json!({"bootstrapServers": "b:9092"}));
    gets_status("kafka.strimzi.io/v1alpha1", "KafkaBridge", json!({"bootstrapServers": "b:9092"}));
    gets_status("ottla.io/v1alpha1", "Schema", json!({"registry": "absent"}));
}
