//! Tests the rulings of Open Policy Agent. Each check runs on a stand-in or on the node's own evaluator, and in
//! `cargo xtask long opa` on the real server.

use ottla_authorization::policy::Ruling;
use ottla_external::Services;
use ottla_harness::opa::Opa;
use ottla_harness::pages;
use ottla_test_provider::{Provider, is_rerun, rerun_with};
use serde_json::json;

use crate::policies::{opa, reads};
use crate::{eventually, start};

const RULE: &str = "kafka/authz/allow";
/// Only alice has a defined result. Two rules disagree about the topic `disputed`, which is an error in Rego.
const POLICY: &str = r#"package kafka.authz
orders := {"resourceType": "TOPIC", "name": "orders", "patternType": "LITERAL", "unknown": false}
allow := is_reading_orders if {
    input.requestContext.principal == {"principalType": "User", "name": "alice"}
    is_reading_orders := input.action == {"operation": "READ", "resourcePattern": orders}
}
allow := true if input.action.resourcePattern.name == "disputed"
"#;
const ALLOW_ALL: &str = "package kafka.authz\nallow := true\n";

/// Returns the services of two nodes whose decisions outlast a test. The second has `allow.on.error`.
async fn strict_and_lenient(url: &str) -> [Services; 2] {
    let strict = opa(url) + "opa.authorizer.cache.expire.after.seconds=3600\n";
    [start(&strict).await.unwrap(), start(&(strict + "opa.authorizer.allow.on.error=true")).await.unwrap()]
}

/// Checks the rulings of [`POLICY`].
async fn check_rulings(nodes: &[Services; 2]) {
    for services in nodes {
        // A client can cause this error by its choice of a name, so the error must never allow a request.
        assert_eq!(reads(services, "alice", "disputed").await, Ruling::Deny("OpaPolicyError"));
        assert_eq!(services.failures().len(), 1);
        for (user, topic, allows) in [("alice", "orders", true), ("alice", "wages", false), ("bob", "orders", false)] {
            assert_eq!(reads(services, user, topic).await, Ruling::of(allows, "OpaPolicy"));
        }
        assert!(services.failures().is_empty(), "{services:?}");
    }
}

/// Checks the rulings while the server is down, after [`check_rulings`].
async fn check_outage([strict, lenient]: &[Services; 2]) {
    assert_eq!(reads(strict, "alice", "orders").await, Ruling::Allow("OpaPolicy"));
    assert_eq!(reads(lenient, "alice", "wages").await, Ruling::Deny("OpaPolicy"));
    assert_eq!(reads(strict, "carol", "orders").await, Ruling::Deny("OpaUnavailable"));
    assert_eq!(reads(lenient, "carol", "orders").await, Ruling::Allow("OpaUnavailable"));
}

/// Checks that decisions were cached and failures were not, once the server is back and allows everything.
async fn check_return([strict, _]: &[Services; 2]) {
    assert_eq!(reads(strict, "alice", "wages").await, Ruling::Deny("OpaPolicy"));
    assert_eq!(reads(strict, "carol", "orders").await, Ruling::Allow("OpaPolicy"));
    assert_eq!(reads(strict, "alice", "disputed").await, Ruling::Allow("OpaPolicy"));
}

/// Checks the policy that the pages show. `load` returns the URL of its rule.
async fn check_guide(load: impl FnOnce(&str) -> String) {
    let blocks: Vec<_> = pages::blocks().unwrap().into_iter().filter(|block| block.language == "rego").collect();
    assert_eq!(blocks.len(), 1, "every policy in the pages needs its cases here");
    let services = start(&opa(&load(&blocks[0].text))).await.unwrap();
    for (user, allows) in [("alice", true), ("bob", false)] {
        assert_eq!(reads(&services, user, "alice-orders").await, Ruling::of(allows, "OpaPolicy"));
    }
}

#[tokio::test]
async fn opa_decides_and_an_outage_denies_unless_that_is_waived() {
    let provider = Provider::start(None);
    provider.serve("/allow", |request| {
        let input = &request.json()["input"];
        if input["action"]["resourcePattern"]["name"] == "disputed" {
            return (500, json!({"code": "internal_error", "errors": [{"code": "eval_conflict_error"}]}));
        }
        let is_alice = input["requestContext"]["principal"] == json!({"principalType": "User", "name": "alice"});
        let pattern = json!({"resourceType": "TOPIC", "name": "orders", "patternType": "LITERAL", "unknown": false});
        let is_allowed = input["action"] == json!({"operation": "READ", "resourcePattern": pattern});
        (200, if is_alice { json!({"result": is_allowed}) } else { json!({}) })
    });
    let nodes = strict_and_lenient(&provider.url("/allow")).await;
    check_rulings(&nodes).await;
    provider.serve("/allow", |_| (503, json!({"result": true})));
    check_outage(&nodes).await;
    provider.serve("/allow", |_| (200, json!({"result": true})));
    check_return(&nodes).await;
}

#[tokio::test]
async fn by_default_a_decision_lasts_twenty_seconds_or_through_an_outage() {
    let provider = Provider::start(None);
    let url = provider.url("/allow");
    let (usual, chosen) = (opa(&url), opa(&url) + "opa.authorizer.cache.expire.after.seconds=20");
    let (usual, chosen) = (start(&usual).await.unwrap(), start(&chosen).await.unwrap());
    let (allowed, denied) = (Ruling::Allow("OpaPolicy"), Ruling::Deny("OpaPolicy"));
    for (status, result, expected) in [
        (200, true, [allowed, allowed]),
        (503, false, [allowed, Ruling::Deny("OpaUnavailable")]),
        (200, false, [denied, denied]),
    ] {
        provider.serve("/allow", move |_| (status, json!({ "result": result })));
        assert_eq!([reads(&usual, "alice", "orders").await, reads(&chosen, "alice", "orders").await], expected);
        // A clock that stayed paused would jump to the timeouts of the calls.
        tokio::time::pause();
        tokio::time::advance(std::time::Duration::from_secs(20)).await;
        tokio::time::resume();
    }
}

#[tokio::test]
async fn an_outage_keeps_even_a_rarely_used_decision_but_only_for_an_hour() {
    let provider = Provider::start(None);
    let services = start(&opa(&provider.url("/allow"))).await.unwrap();
    let (allowed, unavailable) = (Ruling::Allow("OpaPolicy"), Ruling::Deny("OpaUnavailable"));
    for (status, expected, minutes) in
        [(200, allowed, 5), (503, allowed, 45), (503, allowed, 10), (503, unavailable, 0)]
    {
        provider.serve("/allow", move |_| (status, json!({ "result": true })));
        assert_eq!(reads(&services, "alice", "orders").await, expected);
        tokio::time::pause();
        tokio::time::advance(std::time::Duration::from_secs(60 * minutes)).await;
        tokio::time::resume();
    }
}

#[tokio::test]
async fn a_proxy_cannot_make_a_policy_server_seem_down() {
    if !is_rerun() {
        rerun_with("opa::a_proxy_cannot_make_a_policy_server_seem_down", &[("HTTP_PROXY", "socks5://unsupported")]);
        return;
    }
    let provider = Provider::start(None);
    provider.serve("/allow", |_| (200, json!({"result": false})));
    // Only the resolver recognizes this form of the loopback address.
    let [_, lenient] = strict_and_lenient(&provider.url("/allow").replace("127.0.0.1", "127.1")).await;
    assert_eq!(reads(&lenient, "alice", "wages").await, Ruling::Deny("OpaPolicy"));
}

#[tokio::test]
async fn a_policy_file_rules_like_a_server() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let load = |policy: &str| {
        std::fs::write(&file, policy).unwrap();
        format!("file://{}#{RULE}", file.path().display())
    };
    check_rulings(&strict_and_lenient(&load(POLICY)).await).await;
    check_guide(load).await;
}

#[tokio::test]
#[ignore = "part of `cargo xtask long opa`"]
async fn the_real_server_rules_like_its_stand_in() {
    let mut server = Opa::new(None).unwrap();
    let url = server.url(RULE);
    server.start(POLICY).unwrap();
    let nodes = strict_and_lenient(&url).await;
    check_rulings(&nodes).await;
    let forgetful = start(&(opa(&url) + "opa.authorizer.cache.expire.after.seconds=1")).await.unwrap();
    assert_eq!(reads(&forgetful, "bob", "orders").await, Ruling::Deny("OpaPolicy"));
    server.stop();
    check_outage(&nodes).await;
    server.start(ALLOW_ALL).unwrap();
    check_return(&nodes).await;
    eventually(async || reads(&forgetful, "bob", "orders").await == Ruling::Allow("OpaPolicy")).await;

    // A URL that names a package, or no rule at all, allows nothing.
    for rule in ["kafka/authz", "kafka/authz/alow"] {
        for services in &strict_and_lenient(&server.url(rule)).await {
            assert_eq!(reads(services, "alice", "orders").await, Ruling::Deny("OpaPolicy"));
        }
    }
    check_guide(|policy| server.start(policy).map(|()| url).unwrap()).await;
    println!("result: rulings, errors in a policy, the cache and an outage are as with the stand-in");
}
