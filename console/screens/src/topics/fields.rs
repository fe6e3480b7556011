//! Reads the fields of the forms. They take whatever the page prints, and no number whose unit would have to be guessed.

use ottla_console_cluster::Problem;
use ottla_text::number::ungrouped;
use ottla_text::{duration, size};

/// The most keys in one change, which the journal can still list.
const KEYS_MAX: usize = 50;

/// Refuses more settings than one change may have.
pub(super) fn check_keys(count: usize) -> Result<(), Problem> {
    let rule = format!("must have at most {KEYS_MAX} keys");
    let problem = || Problem::invalid("values", &rule, &count.to_string(), "Set the others later.");
    (count <= KEYS_MAX).then_some(()).ok_or_else(problem)
}

/// Reads a field that is empty or a positive number.
pub(super) fn count<T: TryFrom<u32>>(field: &str, text: &str) -> Result<Option<T>, Problem> {
    if text.trim().is_empty() {
        return Ok(None);
    }
    let number = ungrouped(text.trim()).parse::<u32>().ok().filter(|number| 0 < *number);
    let problem = || Problem::invalid(field, "must be a positive whole number", text, "Correct it.");
    number.and_then(|one| T::try_from(one).ok()).map(Some).ok_or_else(problem)
}

/// Returns the value of a setting as the brokers take it. They judge the values that are neither durations nor sizes.
pub(super) fn setting(key: &str, typed: &str) -> Result<String, Problem> {
    let text = ungrouped(typed.trim());
    let (number, rule, remedy) = if key.ends_with(".ms") {
        // The largest values are beyond the range of a duration.
        let exact = text.strip_suffix("ms").and_then(|digits| digits.trim().parse().ok());
        let whole = duration::parse(&text).filter(|duration| duration.subsec_nanos() % 1_000_000 == 0);
        let remedy = "Write it like 12 hours or 30 days. Months and years have no fixed length.";
        (exact.or_else(|| whole?.as_millis().try_into().ok()), "must be a duration with its unit", remedy)
    } else if key.ends_with(".bytes") {
        (size::parse(&text), "must be a size with its unit", "Write it like 512 MiB or 1.5 GiB.")
    } else {
        return Ok(typed.to_owned());
    };
    match text.to_lowercase().as_str() {
        "no limit" if ["retention.ms", "retention.bytes"].contains(&key) => Ok("-1".to_owned()),
        "no limit" => Ok(i64::MAX.to_string()),
        "0" | "-1" | "-2" => Ok(text),
        _ => number.map(|number| number.to_string()).ok_or_else(|| Problem::invalid(key, rule, typed, remedy)),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_setting_takes_what_the_page_prints_and_needs_its_unit() {
        for (key, typed, expected) in [
            ("retention.ms", "1.5 days", Some("129600000")),
            ("retention.ms", "1\u{202f}204\u{a0}days 3\u{a0}h", Some("104036400000")),
            ("retention.ms", "No limit", Some("-1")),
            ("retention.ms", "-1", Some("-1")),
            ("flush.ms", "no limit", Some("9223372036854775807")),
            ("flush.ms", "9223372036854775807 ms", Some("9223372036854775807")),
            ("retention.bytes", "1.5\u{a0}GiB", Some("1610612736")),
            ("retention.bytes", "1048588 B", Some("1048588")),
            ("min.insync.replicas", "2", Some("2")),
            ("retention.ms", "7", None),
            ("retention.ms", "1 month", None),
            ("retention.ms", "1 GiB", None),
            ("retention.bytes", "7", None),
        ] {
            assert_eq!(super::setting(key, typed).ok().as_deref(), expected, "{key}={typed}");
        }
    }
}
