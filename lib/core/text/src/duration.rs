//! Durations as people type them: `90s`, `1h30m`, `7 days`, `1.5 days` or `PT2H`. A day has 24 hours.

use std::time::Duration;

use jiff::{Span, SpanRelativeTo};

use crate::number;

const DAY_MILLIS: u64 = 86_400_000;

/// Reads a duration. Returns `None` for a number without a unit, a negative duration, months and years.
pub fn parse(text: &str) -> Option<Duration> {
    // A comma may be a decimal sign, which would turn `1,000 ms` into one millisecond.
    if text.split(',').skip(1).any(|after| after.bytes().take_while(u8::is_ascii_digit).count() == 3) {
        return None;
    }
    let text = normalized(text)?;
    // The console prints an estimate as "about 4 h".
    let text = text.strip_prefix("about ").unwrap_or(&text);
    // Only hours and smaller units may have a fraction in a span.
    for (names, days) in [(["days", "day", "d"], 1), (["weeks", "week", "w"], 7)] {
        if let Some(millis) = names.iter().find_map(|name| number::times(text.strip_suffix(name)?, days * DAY_MILLIS)) {
            return Some(Duration::from_millis(millis));
        }
    }
    let span: Span = text.parse().ok()?;
    span.to_duration(SpanRelativeTo::days_are_24_hours()).and_then(Duration::try_from).ok()
}

/// Returns the value of a Kafka setting as brokers take it: a duration such as `7d` becomes milliseconds if the key ends
/// with `.ms`. Any other value is left for the brokers to judge.
pub fn in_setting(key: &str, value: &str) -> String {
    let duration = parse(value).filter(|duration| key.ends_with(".ms") && duration.subsec_nanos() % 1_000_000 == 0);
    duration.map_or_else(|| value.to_owned(), |duration| duration.as_millis().to_string())
}

/// Returns a text in lower case, with single spaces between its words. Returns `None` if it has the unit `M`, which means
/// months in some tools and minutes in others: the wrong guess could delete months of records.
pub(crate) fn normalized(text: &str) -> Option<String> {
    let mut words = text.split(|letter: char| letter.is_whitespace() || letter == '.');
    let is_ambiguous = words.any(|word| word.trim_matches(|letter: char| !letter.is_alphabetic()) == "M");
    (!is_ambiguous)
        .then(|| number::ungrouped(text).split_whitespace().collect::<Vec<_>>().join(" ").to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forms_in_the_table_are_read() {
        let cases = include_str!("../tests/durations.txt").lines().filter_map(|line| line.split_once(" => "));
        assert!(20 < cases.clone().count());
        for (typed, expected) in cases {
            let expected = if expected == "unchanged" { typed } else { expected };
            assert_eq!(in_setting("retention.ms", typed), expected, "{typed}");
        }
    }

    #[test]
    fn only_settings_in_milliseconds_are_converted() {
        assert_eq!(in_setting("client.id", "7d"), "7d");
    }
}
