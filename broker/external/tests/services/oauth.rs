//! Tests key rotation, failing providers, introspection and rejected settings.

use std::sync::atomic::{AtomicU32, Ordering};

use ottla_config::Properties;
use ottla_oauth::Rejection;
use ottla_test_provider::{
    CLIENT_SECRET, Key, PROXIED_HOST, Provider, claims, is_rerun, now, rerun_with, start_proxy, with,
};
use ottla_vocabulary::{SaslMechanism, Secret, Timestamp};
use serde_json::json;

use crate::{config, eventually, kafka, log_in, start, strimzi};

fn by_keys(provider: &Provider, more: &str) -> String {
    strimzi(&format!(
        "oauth.jwks.endpoint.uri='{}' oauth.jwks.refresh.min.pause.seconds=0 {more}",
        provider.url("/keys")
    ))
}

#[tokio::test]
async fn the_first_token_of_a_new_key_is_accepted_and_a_withdrawn_key_is_not() {
    let (provider, next) = (Provider::start(None), Key::new("second"));
    let services = start(&by_keys(&provider, "")).await.unwrap();
    assert_eq!(log_in(&services, &provider.token("alice")).await.unwrap(), "alice");
    provider.publish(&next);
    assert_eq!(log_in(&services, &next.sign(&claims("bob"))).await.unwrap(), "bob");
    assert!(matches!(log_in(&services, &provider.token("alice")).await, Err(Rejection::Invalid(_))));
}

#[tokio::test]
async fn a_provider_is_reached_through_the_proxy_of_the_environment() {
    if !is_rerun() {
        let test = "oauth::a_provider_is_reached_through_the_proxy_of_the_environment";
        rerun_with(test, &[("HTTP_PROXY", &start_proxy())]);
        return;
    }
    let provider = Provider::start(None);
    let at = |host| by_keys(&provider, "").replace("127.0.0.1", host);
    let services = start(&at(PROXIED_HOST)).await.unwrap();
    assert_eq!(log_in(&services, &provider.token("alice")).await.unwrap(), "alice");
    let refusal = start(&at("other.invalid")).await.unwrap_err();
    assert!(refusal.contains("add the host to NO_PROXY"), "{refusal}");
}

#[tokio::test]
async fn a_fresh_token_is_accepted_by_a_node_whose_clock_is_slightly_behind() {
    let (provider, issued) = (Provider::start(None), now());
    let services = start(&by_keys(&provider, "")).await.unwrap();
    let token = Secret::new(provider.key.sign(&with(claims("alice"), &json!({"nbf": issued}))));
    for (seconds_behind, is_accepted) in [(0, true), (1, true), (30, true), (31, false)] {
        let clock = Timestamp((issued - seconds_behind) * 1000);
        let result = services.authenticate("CLIENTS", SaslMechanism::OAuthBearer, (None, &token), clock).await;
        assert_eq!(result.is_ok(), is_accepted, "{seconds_behind} s behind");
    }
}

#[tokio::test]
async fn forged_key_ids_share_a_download() {
    let provider = Provider::start(None);
    let services = start(&by_keys(&provider, "")).await.unwrap();
    let forged: Vec<String> = (0..100).map(|number| Key::new(&number.to_string()).sign(&claims("mallory"))).collect();
    let results = futures::future::join_all(forged.iter().map(|token| log_in(&services, token))).await;
    assert!(results.iter().all(Result::is_err));
    assert!(services.health().values().all(|health| health.calls < 10), "{services:?}");
}

#[tokio::test]
async fn a_provider_that_is_down_lets_nobody_in_until_it_is_back() {
    let provider = Provider::start(None);
    provider.serve("/keys", |_| (503, json!({})));
    let refusal = start(&by_keys(&provider, "")).await.unwrap_err();
    for part in ["listener CLIENTS", "oauth.jwks.endpoint.uri (http://127.0.0.1:", "503", "oauth.fail.fast=false"] {
        assert!(refusal.contains(part), "{refusal}");
    }
    let services = start(&by_keys(&provider, "oauth.fail.fast=false")).await.unwrap();
    let is_failing = || services.health().values().any(|health| health.error.is_some());
    assert!(
        matches!(log_in(&services, &provider.token("alice")).await, Err(Rejection::Unavailable(_))) && is_failing()
    );
    provider.publish(&provider.key);
    assert!(log_in(&services, &provider.token("alice")).await.is_ok() && !is_failing());
}

#[tokio::test]
async fn keys_outlast_an_outage_until_they_expire() {
    let provider = Provider::start(None);
    let lasting = start(&by_keys(&provider, "oauth.jwks.refresh.seconds=1")).await.unwrap();
    let expiring =
        start(&by_keys(&provider, "oauth.jwks.refresh.seconds=1 oauth.jwks.expiry.seconds=2")).await.unwrap();
    provider.serve("/keys", |_| (200, json!({"maintenance": true})));
    let token = provider.token("alice");
    eventually(async || {
        log_in(&expiring, &token).await.is_err() && lasting.health().values().all(|one| one.error.is_some())
    })
    .await;
    assert!(log_in(&lasting, &token).await.is_ok());
}

#[tokio::test]
async fn introspection_uses_the_current_secret_and_falls_back_to_other_names() {
    let (provider, secret) = (Provider::start(None), tempfile::NamedTempFile::new().unwrap());
    let options = format!(
        "oauth.introspection.endpoint.uri='{}' oauth.userinfo.endpoint.uri='{}' oauth.client.id=broker \
         oauth.client.secret.location='{}' oauth.username.claim=\"['user'].['name']\" oauth.username.prefix=u- \
         oauth.fallback.username.claim=client_id oauth.fallback.username.prefix=c- oauth.http.retries=1",
        provider.url("/introspect"),
        provider.url("/user"),
        secret.path().display()
    );
    let services = start(&strimzi(&options)).await.unwrap();
    provider.register("a+&=", &with(claims("1"), &json!({"user": {"name": "alice"}, "client_id": "web"})));
    provider.register("b", &with(claims("2"), &json!({"client_id": "shop"})));
    provider.register("c", &claims("3"));
    let calls = AtomicU32::new(0);
    provider.serve("/user", move |request| match calls.fetch_add(1, Ordering::Relaxed) {
        0 => (502, json!({})),
        _ => (200, json!({"user": {"name": request.authorization}})),
    });
    assert!(matches!(log_in(&services, "b").await, Err(Rejection::Unavailable(why)) if why.contains("401")));
    std::fs::write(&secret, format!("{CLIENT_SECRET}\n")).unwrap();
    for (token, user) in [("a+&=", "u-alice"), ("b", "c-shop"), ("c", "u-Bearer c")] {
        assert_eq!(log_in(&services, token).await.unwrap(), user);
    }
}

#[test]
fn settings_that_could_let_too_many_in_are_refused() {
    let with_keys = |more: &str| strimzi(&format!("oauth.jwks.endpoint.uri='https://a/keys' {more}"));
    for (properties, expected) in [
        ("sasl.enabled.mechanisms=OAUTHBEARER".to_owned(), "sasl.oauthbearer.jwks.endpoint.url is not set"),
        (
            kafka("file:///keys"),
            "oauthbearer.sasl.oauthbearer.jwks.endpoint.url must be a URL that begins with https://",
        ),
        (kafka("https://a:hunter2@b/"), "must not contain a user name or password"),
        (kafka("https://a/") + "sasl.oauthbearer.expected.audience=", "allow.unverified.audience=true"),
        (strimzi(""), "oauth.jwks.endpoint.uri or oauth.introspection.endpoint.uri must be set"),
        (with_keys("oauth.check.audiance=true"), "oauth.check.audiance is not supported"),
        (with_keys("oauth.check.audience=true"), "oauth.client.id must be set to the expected audience"),
        (with_keys("oauth.check.audience=yes"), "must be true or false (got \"yes\")"),
        (with_keys("oauth.allowed.algorithms='RS256,HS256'"), "(got \"HS256\")"),
        (with_keys("oauth.custom.claim.check='@.a = 1'"), "expected an operator or the end at position 5"),
        (with_keys("oauth.custom.claim.check='@..a'"), "expected the name of a claim"),
        (with_keys(&format!("oauth.custom.claim.check='{}'", "(".repeat(100_000))), "expected less nesting"),
        (with_keys("oauth.jwks.expiry.seconds=10"), "must be greater than oauth.jwks.refresh.seconds (got 10 and 300)"),
    ] {
        let refusal = config(&properties).unwrap_err();
        assert!(refusal.contains(expected) && !refusal.contains("hunter2"), "{refusal}");
    }
}

#[test]
fn the_provider_cannot_be_changed_at_run_time() {
    let running = config(&strimzi("oauth.jwks.endpoint.uri='https://a/'")).unwrap();
    let change = |text: &str| running.with_dynamic(Properties::new(), Properties::parse(text).unwrap());
    assert!(change("log.retention.ms=1").is_ok());
    let refusal = change(&strimzi("oauth.jwks.endpoint.uri='https://evil/'")).unwrap_err().to_string();
    assert!(refusal.contains("cannot be changed dynamically"), "{refusal}");
}

#[tokio::test]
async fn an_added_listener_may_use_a_provider_of_the_file_with_its_own_rules() {
    let provider = Provider::start(None);
    let running = config(&by_keys(&provider, "")).unwrap();
    let services = start(&by_keys(&provider, "")).await.unwrap();
    let add = |oauth: String| {
        let listeners = "listeners=NODES://a:1,CLIENTS://a:2,ADDED://a:4\nlistener.security.protocol.map=\
                         NODES:PLAINTEXT,CLIENTS:SASL_PLAINTEXT,ADDED:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n";
        let text = listeners.to_owned() + &oauth.replace(".clients.", ".added.");
        running.with_dynamic(Properties::new(), Properties::parse(&text).unwrap())
    };
    let refusal = add(strimzi("oauth.jwks.endpoint.uri='https://evil/'")).unwrap_err().to_string();
    assert!(refusal.contains("must name the provider exactly as"), "{refusal}");
    let (token, now) = (Secret::new(provider.token("alice")), Timestamp(now() * 1000));
    let at_added = || services.authenticate("ADDED", SaslMechanism::OAuthBearer, (None, &token), now);
    services.reconfigure(&add(by_keys(&provider, "")).unwrap().0).await.unwrap();
    assert_eq!(at_added().await.unwrap().user, "alice");
    let stricter = add(by_keys(&provider, "oauth.check.audience=true oauth.client.id=another")).unwrap().0;
    services.reconfigure(&stricter).await.unwrap();
    assert!(matches!(at_added().await, Err(Rejection::Invalid(_))));
    services.reconfigure(&running).await.unwrap();
    assert!(matches!(at_added().await, Err(Rejection::Unavailable(_))));
    assert_eq!(log_in(&services, token.reveal()).await.unwrap(), "alice");
}
