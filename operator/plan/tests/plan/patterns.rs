//! The regular expressions that users bring from Strimzi.

use ottla_plan::allow_list::{Process, setting};
use ottla_plan::settings::KeyPattern;

/// Strimzi's default label exclusion patterns.
const OF_STRIMZI: [&str; 2] =
    ["^app.kubernetes.io/(?!part-of).*", "(^app.kubernetes.io/(?!part-of).*|^kustomize.toolkit.fluxcd.io.*)"];

#[test]
fn patterns_match_whole_keys_and_invalid_ones_are_rejected() {
    let pattern = KeyPattern::read("team/.*|tier").unwrap().unwrap();
    assert!(pattern.matches("team/a") && pattern.matches("tier") && !pattern.matches("my-tier"));
    assert!(OF_STRIMZI.iter().all(|text| matches!(KeyPattern::read(text), Ok(None))));
    assert!(["(", "a)|(b", "(?!a))|(b", r"(a)\2", r"a\h"].iter().all(|text| KeyPattern::read(text).is_err()));
}

#[test]
fn patterns_have_lookaround_and_backreferences() {
    let long = "a".repeat(244);
    for (pattern, matched, other) in [
        ("^(?!keep-).*", "logs", "keep-logs"),
        (r"(?i)(?!KEEP\b)[\w-]+", "keeper", "keep-logs"),
        (".*(?<!-keep|-old)", &format!("{long}-logs"), &format!("{long}-keep")),
        ("((?!keep).)*", &format!("{long}-logs"), &format!("{long}-keep")),
        (r"(\w+)\.\1", "eu.eu", "eu.eu2"),
    ] {
        let parsed = KeyPattern::new(pattern).unwrap();
        assert_eq!((parsed.matches(matched), parsed.matches(other)), (true, false), "{pattern}");
    }
}

#[test]
fn a_name_that_would_take_exponential_time_is_left_alone() {
    let pattern = KeyPattern::new(r"(a|aa)+\1b").unwrap();
    assert!(!pattern.matches("aaaaacb") && pattern.matches(&format!("{}cb", "a".repeat(200))));
}

#[test]
fn only_entries_with_lookaround_are_replaced_by_names() {
    let of_bridge = |entry: &str| setting(&["a.*".to_owned(), entry.to_owned()], Process::Bridge);
    let commits = "kafka_consumer_consumer_coordinator_metrics_commit";
    assert_eq!(of_bridge("(?!.*latency).*_commit.*"), format!("a.*,{commits}"));
    assert_eq!(of_bridge("b, (?=x)y"), "a.*,b,none");
    assert_eq!(of_bridge(".*_commit.*"), "a.*,.*_commit.*");
    assert_eq!(of_bridge("b["), "a.*,b[");
}
