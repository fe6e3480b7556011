//! The plan for copying a registry, and the settings and the pace of its client.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_mirror::schemas::catalogue::{Schema, Step, Version};
use ottla_mirror::schemas::pace::Pace;
use ottla_mirror::schemas::{Catalogue, Registry};
use serde_json::{Map, Value, json};
use tokio::time::Instant;

/// Parses versions such as `a 1 7 int b`: the subject, the number, the id, the text and the referenced subjects. A
/// negative number marks a deleted version.
fn catalogue(text: &str) -> Catalogue {
    let versions = text.split_terminator(", ").map(|entry| {
        let words: Vec<&str> = entry.split(' ').collect();
        let number: i32 = words[1].parse().unwrap();
        let id: i32 = words[2].parse().unwrap();
        let used: Value = words[4..].iter().map(|name| json!({"name": name, "subject": name, "version": 1})).collect();
        let schema: Schema = serde_json::from_value(json!({"id": id, "schema": words[3], "references": used})).unwrap();
        ((words[0].to_owned(), number.abs()), Version { schema: Arc::new(schema), is_deleted: number < 0 })
    });
    Catalogue { versions: versions.collect(), configs: BTreeMap::new() }
}

#[test]
fn a_rule_encrypts_even_if_its_mode_is_unknown() {
    let config = |executor| {
        json!({"defaultRuleSet": {"domainRules": [{"type": executor, "mode": "LATER"}]}}).as_object().cloned()
    };
    let configs = BTreeMap::from([("a".to_owned(), config("ENCRYPT")), ("b".to_owned(), config("CEL"))]);
    assert_eq!(Catalogue { configs, ..catalogue("") }.encrypting(), ["the configuration of \"a\""]);
}

#[test]
fn references_come_first_and_nothing_is_overwritten() {
    for (source, target, expected, conflicts) in [
        ("a 1 1 x b, b -1 2 y", "", "+b-b+a", 0),
        ("a 1 1 x, b 1 1 x", "a 1 1 x, own 1 2 y", "+b", 0),
        ("a -1 1 x, b 1 2 y", "a 1 1 x, b -1 2 y", "-a+b", 0),
        (":.c:a 1 1 x b, :.c:b 1 2 y", "a 1 1 z", "+:.c:b+:.c:a", 0),
        ("a 1 1 x, b 1 2 y", "own -1 1 z", "+b", 1),
        ("a 1 1 x, b 1 2 y a", "a 1 3 x", "", 2),
        ("a 1 1 x", "a 1 1 x, a -2 2 y, a 3 3 z", "", 1),
        ("a 1 1 x a", "", "", 1),
    ] {
        let plan = catalogue(source).plan(&catalogue(target));
        let steps = plan.steps.iter().map(|step| match step {
            Step::Import((subject, _), _) => format!("+{subject}"),
            Step::Delete((subject, _)) => format!("-{subject}"),
            Step::Configure(scope, _) => format!("={scope}"),
        });
        assert_eq!(steps.collect::<String>(), expected, "{source}");
        assert_eq!(plan.conflicts.len(), conflicts, "{source}");
    }
}

#[test]
fn a_configuration_that_the_source_lacks_stays_only_with_a_subject_of_the_target() {
    let mut source = catalogue("both 1 1 x");
    let mut target = catalogue("both 1 1 x, own 1 2 y");
    source.configs.extend(["alias", "both", "own"].map(|name| (name.to_owned(), None)));
    target.configs.extend(["alias", "both", "own", "unread"].map(|name| (name.to_owned(), Some(Map::new()))));
    let expected = ["alias", "both"].map(|name| format!("the registries' configurations of {name:?} differ"));
    assert_eq!(source.compare(&target).missing, expected);
}

#[test]
fn unusable_settings_are_refused_without_quoting_a_secret() {
    for (url, certificates, expected) in [
        ("http://me:hush@127.0.0.1:1", None, "no credentials"),
        ("127.0.0.1:1", None, "must start with"),
        ("https://127.0.0.1:1", Some("hush"), "cannot use the certificates"),
    ] {
        let error = Registry::new(url, Some("me:hush"), certificates).unwrap_err();
        assert!(error.contains(expected) && !error.contains("hush"), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn requests_are_spaced_and_slow_down_after_throttling() {
    let pace = Pace::new(20);
    let millis = async |requests: usize| {
        let began = Instant::now();
        futures::future::join_all((0..requests).map(|_| pace.wait())).await;
        began.elapsed().as_millis()
    };
    tokio::time::sleep(Duration::from_secs(60)).await;
    assert_eq!(millis(21).await, 1000);
    pace.on_response(true);
    assert_eq!(millis(11).await, 2000);
    (0..100).for_each(|_| pace.on_response(false));
    pace.wait().await;
    assert_eq!(millis(20).await, 1000);
}
