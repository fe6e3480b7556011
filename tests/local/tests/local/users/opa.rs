//! Clusters whose manifests name Open Policy Agent: a stand-in, or the real server in `cargo xtask long opa`.

use ottla_client::{Admin, Settings};
use ottla_harness::certificates::Certificates;
use ottla_harness::opa::Opa;
use ottla_harness::pages;
use ottla_test_local::Local;
use ottla_test_local::example::{KAFKA, consume, produce};
use ottla_test_local::local::wait;
use ottla_test_provider::Provider;
use ottla_test_scenarios::Driver;
use serde_json::json;

use super::external::{create, is_denied, listener, resource, secret, start};

const RULE: &str = "kafka/authz/allow";
/// Allows a request only if it has every field that the guide lists.
const ALL_FIELDS: &str = r#"package kafka.authz
allow if {
    input.action.operation in {"READ", "DESCRIBE"}
    input.action.resourcePattern == {"resourceType": "TOPIC", "name": "my-topic", "patternType": "LITERAL", "unknown": false}
    context := input.requestContext
    context.principal == {"principalType": "User", "name": "my-topic"}
    startswith(context.clientAddress, "/127.")
    context.listenerName == "AT9092-9092"
    context.securityProtocol == "SASL_PLAINTEXT"
    is_string(context.header.name.clientId)
    is_number(context.header.name.requestApiKey)
    is_number(context.header.name.requestApiVersion)
}
"#;

/// Checks a cluster whose policy allows only the name `open`.
async fn check_audit(url: &str) {
    let local = Local::new();
    let plain = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    let addresses = start(&local, &json!({"listeners": [plain], "authorization": {"type": "opa", "url": url}}), &[]);
    let mut admin = Admin::connect(&addresses, Settings::default()).await.unwrap();
    create(&mut admin, "open").await.unwrap();
    assert!(is_denied(create(&mut admin, "closed").await));
    let line = "Topic:LITERAL:closed for request = CreateTopics with resourceRefCount = 1 based on rule OpaPolicy";
    wait("the denial is logged", || Ok(local.diagnosis().contains(line).then_some(()))).unwrap();
    local.end().unwrap();
}

#[tokio::test]
async fn open_policy_agent_authorizes_and_the_audit_log_names_it() {
    let provider = Provider::start(None);
    provider.serve("/allow", |request| {
        (200, json!({"result": request.json()["input"]["action"]["resourcePattern"]["name"] == "open"}))
    });
    check_audit(&provider.url("/allow")).await;
}

#[tokio::test]
#[ignore = "part of `cargo xtask long opa`"]
async fn the_real_server_authorizes_like_its_stand_in() {
    let mut opa = Opa::new(None).unwrap();
    opa.start("package kafka.authz\nallow if input.action.resourcePattern.name == \"open\"\n").unwrap();
    check_audit(&opa.url(RULE)).await;
}

#[test]
#[ignore = "part of `cargo xtask long opa`"]
fn the_policy_of_the_guide_holds_and_an_outage_spares_super_users_and_cached_decisions() {
    let (local, folder) = (Local::new(), tempfile::tempdir().unwrap());
    let certificates = Certificates::create(folder.path()).unwrap();
    let mut opa = Opa::new(Some(&certificates.broker)).unwrap();
    opa.start(&pages::blocks().unwrap().into_iter().find(|block| block.language == "rego").unwrap().text).unwrap();
    let scram = json!({"type": "scram-sha-512"});
    let trusted = json!([{"secretName": "opa", "certificate": "ca.crt"}]);
    let kafka = json!({
        "listeners": [listener(9092, &scram)],
        "authorization": {"type": "opa", "url": opa.url(RULE), "superUsers": ["admin"], "tlsTrustedCertificates": trusted},
    });
    // The policy lets users read the topics that start with their names.
    let users = ["admin", "my", "my-topic", "other"];
    let mut others = users.map(|name| resource("KafkaUser", name, &json!({"authentication": scram}))).to_vec();
    others.push(secret("opa", &json!({"ca.crt": std::fs::read_to_string(&certificates.authority).unwrap()})));
    let addresses = start(&local, &kafka, &others);
    let logins = users.map(|name| {
        local.await_condition(&format!("kafkauser/{name}"), "Ready", "").unwrap();
        local.state().join(format!("default/users/{name}/client.properties")).display().to_string()
    });
    let [admin, early, late, other] = logins
        .each_ref()
        .map(|login| ["--bootstrap-server", addresses[0].as_str(), "--command-config", login.as_str()]);
    let check_denied = |command: &[&str], way: &[&str]| {
        let refusal = String::from_utf8(local.run(&[command, way].concat()).unwrap().stderr).unwrap();
        assert!(refusal.contains("uthorization failed"), "{command:?} {way:?}: {refusal}");
    };
    let (creating, reading) = (["topics", "create", "my-topic"], ["consume", "my-topic", "--end"]);

    check_denied(&creating, &early);
    local.said(&[&creating[..], &admin].concat()).unwrap();
    produce(&local, &admin, 0..10);
    assert_eq!(consume(&local, &early), (0..10).collect());
    check_denied(&reading, &other);

    opa.stop();
    produce(&local, &admin, 10..20);
    assert_eq!(consume(&local, &early), (0..20).collect());
    check_denied(&reading, &late);
    let warning = "reports that opa.authorizer.url";
    local.await_condition(KAFKA, "Warning", warning).unwrap();

    opa.start(ALL_FIELDS).unwrap();
    assert_eq!(consume(&local, &late), (0..20).collect());
    wait("the warning is gone", || Ok((!Driver::get(&local, KAFKA)?.to_string().contains(warning)).then_some(())))
        .unwrap();
    local.end().unwrap();
    println!(
        "result: a cluster follows the guide's policy over HTTPS, and serves super users and cached decisions in an outage"
    );
}
