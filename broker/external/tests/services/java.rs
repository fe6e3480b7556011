//! Comparisons with the validators of Apache Kafka and Strimzi.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use ottla_config::broker::oauth::ALGORITHMS;
use ottla_config::claims::ClaimCheck;
use ottla_harness::java::{Jars, compiled};
use ottla_oauth::jwt::{Jwt, KeySet};
use ottla_test_provider::{Key, Provider, claims, encode, now, with};
use serde_json::{Value, json};

use crate::{kafka, log_in, start, strimzi};

fn oracle(lines: &[String]) -> Vec<String> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/services/OAuthOracle.java");
    let mut command = compiled(Jars::OAuth, &[source], "OAuthOracle").unwrap();
    let mut java = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    java.stdin.take().unwrap().write_all(lines.join("\n").as_bytes()).unwrap();
    let output = java.wait_with_output().unwrap();
    let answers: Vec<String> = String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect();
    assert_eq!(answers.len(), lines.len(), "{}", String::from_utf8_lossy(&output.stderr));
    answers
}

#[test]
#[ignore = "needs java"]
fn signatures_of_every_algorithm_are_verified() {
    let answers = oracle(&ALGORITHMS.map(|algorithm| format!("sign\t{algorithm}\t{{\"sub\":\"a\"}}")));
    for (algorithm, answer) in ALGORITHMS.into_iter().zip(answers) {
        let (key, token) = answer.split_once('\t').unwrap();
        let verify = |token: &str, changes: Value| {
            let keys = json!({"keys": [with(serde_json::from_str(key).unwrap(), &changes)]});
            KeySet::read(&keys, false).unwrap().verify(&Jwt::parse(token, &[algorithm]).unwrap()).ok()
        };
        assert_eq!(verify(token, json!({})), Some(json!({"sub": "a"})), "{algorithm}");
        let forged = token.replace(&encode(r#"{"sub":"a"}"#), &encode(r#"{"sub":"b"}"#));
        let wrong = [(&*forged, json!({})), (token, json!({"use": "enc"})), (token, json!({"alg": "RSA-OAEP"}))];
        assert_eq!(wrong.map(|(token, changes)| verify(token, changes)), [None, None, None], "{algorithm}");
    }
}

#[test]
#[ignore = "needs java"]
fn claim_checks_mean_what_they_mean_in_strimzi() {
    let claims = json!({"name": "al-ice", "level": 9, "code": "9", "ok": true, "no": false, "none": null, "empty": [],
        "aud": ["kafka", "web"], "realm-access": {"roles": ["admin"]}, "https://x.y/z": "web"});
    let paths = [
        "name",
        "level",
        "code",
        "ok",
        "no",
        "none",
        "missing",
        "empty",
        "aud",
        "aud[0]",
        "realm-access.roles",
        "['https://x.y/z']",
    ];
    let tests = [
        "",
        "== 'al-ice'",
        "==\"kafka\"",
        "!= 'web'",
        "== 9",
        "== '9'",
        "== true",
        "== null",
        "!= null",
        "> 8.5",
        "<=9",
        "< 'b'",
        "in ['web', 9]",
        "nin ['web', 'x']",
        "in []",
        "in @.aud",
        "anyof ['admin', 'web']",
        "noneof ['admin']",
        "subsetof ['admin', 'x']",
        "contains 'web'",
        "=~ /al-.+/",
        "=~ /l-.+/",
        "=~ /KAF.*|\\d/i",
    ];
    let mut simple: Vec<String> = paths.iter().flat_map(|path| tests.map(|test| format!("@.{path} {test}"))).collect();
    simple.extend(
        paths
            .iter()
            .flat_map(|path| [format!("'web' in @.{path}"), format!("'web' nin @.{path}"), format!("!@.{path}")]),
    );
    let forms = |one: &String| {
        [one.clone(), format!("!({one})"), format!("{one} || @.ok"), format!("@.missing && @.ok || ({one}) && @.name")]
    };
    let queries: Vec<String> = simple.iter().flat_map(forms).collect();
    let answers = oracle(&queries.iter().map(|query| format!("check\t{query}\t{claims}")).collect::<Vec<_>>());
    let differs = |(query, answer): &(&String, &String)| {
        ClaimCheck::parse(query).unwrap().accepts(&claims).to_string() != **answer
    };
    let different: Vec<String> =
        queries.iter().zip(&answers).filter(differs).map(|(query, answer)| format!("{query}: {answer}")).collect();
    assert!(different.is_empty(), "Strimzi says:\n{}", different.join("\n"));
    assert!(["true", "false"].iter().all(|kind| 300 < answers.iter().filter(|answer| answer == kind).count()));
}

#[tokio::test]
#[ignore = "needs java"]
async fn tokens_are_judged_as_by_kafka_and_strimzi() {
    let provider = Provider::start(None);
    let changed = |changes: Value| provider.key.sign(&with(claims("alice"), &changes));
    let cases = [
        ("valid", provider.token("alice")),
        ("one audience", changed(json!({"aud": "kafka"}))),
        ("other audience", changed(json!({"aud": "kafka2"}))),
        ("no audience", changed(json!({"aud": null}))),
        ("other issuer", changed(json!({"iss": "https://issuer.example.com/"}))),
        ("no issuer", changed(json!({"iss": null}))),
        ("expired", changed(json!({"exp": now() - 600, "iat": now() - 900}))),
        ("no expiry", changed(json!({"exp": null}))),
        ("not valid yet", changed(json!({"nbf": now() + 900}))),
        ("no time of issue", changed(json!({"iat": null}))),
        ("no subject", changed(json!({"sub": null}))),
        ("refresh token", changed(json!({"typ": "Refresh"}))),
        ("no type", changed(json!({"typ": null}))),
        ("type under its other name", changed(json!({"typ": null, "token_type": "Bearer"}))),
        ("foreign key", Key::new("first").sign(&claims("alice"))),
        ("critical header", provider.key.sign_with(&json!({"crit": ["x"], "x": 1}), &claims("alice"))),
        ("unsigned", format!("{}.{}.", encode(r#"{"alg":"none"}"#), encode(claims("alice").to_string()))),
    ];
    let url = provider.url("/keys");
    let options = format!("oauth.jwks.endpoint.uri='{url}' oauth.client.id=kafka oauth.check.audience=true");
    let mut differences = Vec::new();
    for (name, properties) in [("kafka", kafka(&url)), ("strimzi", strimzi(&options))] {
        let services = start(&properties).await.unwrap();
        let answers = oracle(&cases.each_ref().map(|(_, token)| format!("{name}\t{url}\t{token}")));
        assert_eq!(answers[0], "alice");
        for ((case, token), theirs) in cases.iter().zip(answers) {
            if log_in(&services, token).await.unwrap_or("-".to_owned()) != theirs {
                differences.push(format!("{case}: {name} says {theirs}"));
            }
        }
    }
    // docs/reference/authentication.md lists them.
    assert_eq!(differences, ["no time of issue: kafka says -", "not valid yet: strimzi says alice"]);
}
