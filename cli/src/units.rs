//! Units in the values of settings: `retention.ms=7d`, `segment.bytes=256MiB`. Brokers take only plain numbers.

use ottla_advice::access::read_limit;

/// Returns a setting's value as a number if it has a unit that fits the key. Brokers judge all other values.
pub(crate) fn plain(key: &str, value: String) -> String {
    let text = value.trim();
    let number = match key.rsplit('.').next() {
        _ if text.parse::<f64>().is_ok() => None,
        Some("ms") => Some(ottla_text::duration::in_setting(key, &value)),
        Some("bytes") => read_limit(text).map(|bytes| format!("{bytes:.0}")),
        _ => None,
    };
    number.unwrap_or(value)
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_unit_that_fits_the_key_is_converted() {
        for (key, value, expected) in [
            ("retention.ms", "7d", "604800000"),
            ("retention.ms", "2 hours", "7200000"),
            ("retention.ms", "-1", "-1"),
            ("retention.ms", "1MiB", "1MiB"),
            ("retention.bytes", "1.5GiB", "1610612736"),
            ("retention.bytes", "9223372036854775807", "9223372036854775807"),
            ("log.retention.hours", "7d", "7d"),
        ] {
            assert_eq!(super::plain(key, value.to_owned()), expected);
        }
    }
}
