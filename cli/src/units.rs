//! Units in the values of settings: `retention.ms=7d`, `segment.bytes=256MiB`. Brokers take only plain numbers.

/// Returns a setting's value as a number if it has a unit that fits the key. Brokers judge all other values.
pub(crate) fn plain(key: &str, value: &str) -> String {
    let bytes = ottla_text::size::parse(value).filter(|_| key.ends_with(".bytes"));
    bytes.map_or_else(|| ottla_text::duration::in_setting(key, value), |bytes| bytes.to_string())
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
            assert_eq!(super::plain(key, value), expected);
        }
    }
}
