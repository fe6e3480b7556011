//! The settings of Strimzi's quota plug-in.

use ottla_config::Warnings;
use ottla_config::broker::shared_quotas::{
    AVAILABLE_BYTES, AVAILABLE_RATIO, CLASS, EXCLUDED, FETCH, PLUGIN, PRODUCE, SharedQuotaConfig, read,
};

const ON: (&str, &str) = (CLASS, PLUGIN);
const INTERVAL: &str = "client.quota.callback.static.storage.check-interval";
const VALIDITY: &str = "client.quota.callback.static.throttle.factor.validity.duration";

/// Returns the settings, the errors, and the keys with warnings.
fn load(entries: &[(&str, &str)]) -> (SharedQuotaConfig, Vec<String>, Vec<String>) {
    let (mut problems, mut warnings) = (Vec::new(), Warnings::new());
    let config = read(&entries.iter().copied().collect(), &mut problems, &mut warnings);
    (config, problems.iter().map(ToString::to_string).collect(), warnings.into_iter().map(|one| one.key).collect())
}

#[test]
fn keys_that_are_left_without_the_plugin_limit_nothing() {
    assert_eq!(load(&[(PRODUCE, "5")]), (SharedQuotaConfig::default(), vec![], vec![PRODUCE.to_owned()]));
}

#[test]
fn a_volume_is_low_at_either_limit() {
    let config = load(&[ON, (AVAILABLE_BYTES, "50"), (AVAILABLE_RATIO, "0.1")]).0.free_space.unwrap();
    let volumes = [(100, 50), (100, 51), (1000, 100), (1000, 101)];
    assert_eq!(volumes.map(|(total, free)| config.is_low(total, free)), [true, false, true, false]);
    assert_eq!(load(&[ON, (AVAILABLE_BYTES, "50"), (INTERVAL, "0")]).0.free_space, None);
}

#[test]
fn an_error_names_the_key_the_value_and_the_rule() {
    for (key, value, rule) in [
        (PRODUCE, "NaN", "a number, at least 0"),
        (FETCH, "-1", "a number, at least 0"),
        (AVAILABLE_BYTES, "5Gi", "an integer, at least 0"),
        (AVAILABLE_RATIO, "10", "0 to 1"),
        (VALIDITY, "5m", "an ISO 8601 duration"),
        (EXCLUDED, "User:a;b", "User:name entries, separated by semicolons"),
    ] {
        let expected = format!("Invalid value {value} for configuration {key} (allowed: {rule})");
        assert_eq!(load(&[ON, (key, value)]).1, [expected]);
    }
}
