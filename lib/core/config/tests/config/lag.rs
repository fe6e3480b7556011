//! The settings of the metrics of consumer lag.

use ottla_config::lag::{
    ENABLE, GROUP_EXCLUDE_REGEX, GROUP_REGEX, INTERVAL_MS, LagConfig, SHOW_ALL_OFFSETS, TOPIC_EXCLUDE_REGEX,
    TOPIC_REGEX,
};

fn read(entries: &[(&str, &str)]) -> (Option<LagConfig>, Vec<String>) {
    let mut problems = Vec::new();
    let config = LagConfig::read(&entries.iter().copied().collect(), &mut problems);
    (config, problems.into_iter().map(|problem| problem.key).collect())
}

#[test]
fn expressions_match_anywhere_and_exclusions_win() {
    let (config, _) =
        read(&[(ENABLE, "true"), (TOPIC_REGEX, "der"), (TOPIC_EXCLUDE_REGEX, "^old"), (GROUP_EXCLUDE_REGEX, "")]);
    let config = config.unwrap();
    assert_eq!(["orders", "old-orders", "bills"].map(|name| config.topics.admits(name)), [true, false, false]);
    assert!(config.groups.admits("any"));
}

#[test]
fn invalid_values_are_reported_even_while_the_metrics_are_off() {
    let (config, problems) = read(&[(GROUP_REGEX, "(a"), (SHOW_ALL_OFFSETS, "yes"), (INTERVAL_MS, "0")]);
    assert_eq!(config, None);
    assert_eq!(problems, [GROUP_REGEX, SHOW_ALL_OFFSETS, INTERVAL_MS]);
}
