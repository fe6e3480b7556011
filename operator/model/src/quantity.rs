//! Kubernetes quantities such as `10Gi`, `0.5` and `500m`. Users write them in many forms and the API server normalizes
//! them, so they are compared by value.

use serde_json::Value;

/// Parses a quantity into its base unit. Returns `None` if the text is not a quantity.
pub fn parse(text: &str) -> Option<f64> {
    const SUFFIXES: [(&str, f64); 16] = [
        ("Ki", 1024.0),
        ("Mi", 1_048_576.0),
        ("Gi", 1_073_741_824.0),
        ("Ti", 1_099_511_627_776.0),
        ("Pi", 1_125_899_906_842_624.0),
        ("Ei", 1_152_921_504_606_846_976.0),
        ("n", 1e-9),
        ("u", 1e-6),
        ("m", 1e-3),
        ("k", 1e3),
        ("M", 1e6),
        ("G", 1e9),
        ("T", 1e12),
        ("P", 1e15),
        ("E", 1e18),
        ("", 1.0),
    ];
    // `1e3` has no suffix and matches the last row; `1E` has the suffix `E`.
    let (digits, factor) = SUFFIXES.iter().find_map(|(suffix, factor)| Some((text.strip_suffix(suffix)?, *factor)))?;
    let plain = |letter: char| letter.is_ascii_digit() || matches!(letter, '.' | '+' | '-' | 'e' | 'E');
    if digits.is_empty() || !digits.chars().all(plain) {
        return None;
    }
    digits.parse::<f64>().ok().map(|number| number * factor).filter(|number| number.is_finite())
}

/// Returns whether two strings are equal quantities. Like the API server, it rounds up to thousandths.
pub fn same(left: &str, right: &str) -> bool {
    match (parse(left), parse(right)) {
        (Some(left), Some(right)) => {
            (left - right).abs() <= left.abs().max(right.abs()) * 1e-9 || up(left * 1000.0) == up(right * 1000.0)
        }
        _ => false,
    }
}

/// Returns the larger of two quantities, or the first if they are equal.
pub fn larger<'a>(one: &'a str, other: &'a str) -> &'a str {
    if parse(one) < parse(other) && !same(one, other) { other } else { one }
}

/// Rounds a quantity up to the resource's resolution, as Kubernetes would: thousandths for CPU, whole numbers
/// otherwise. A quantity that needs no rounding is returned as written.
pub fn rounded(resource: &str, text: &str) -> String {
    let (parts, suffix) = if resource == "cpu" { (1000.0, "m") } else { (1.0, "") };
    match parse(text).map(|number| number * parts) {
        Some(number) if 1e-6 < (up(number) - number).abs() => format!("{:.0}{suffix}", up(number)),
        _ => text.to_owned(),
    }
}

/// Rounds up, ignoring floating-point error just above an integer.
fn up(number: f64) -> f64 {
    (number - 1e-6).ceil()
}

/// Returns a quantity as a string. Manifests may write it as a string or as a number.
pub fn text(value: &Value) -> Option<String> {
    let text = crate::document::plain_text(value)?;
    parse(&text).map(|_| text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_are_compared_by_value() {
        for (left, right) in [
            ("1", "1000m"),
            ("0.5", "500m"),
            ("0.0625", "63m"),
            ("0.1", "100m"),
            ("1e300", "1e300"),
            ("1Gi", "1024Mi"),
            ("1e3", "1k"),
            ("64Gi", "64Gi"),
            ("1E", "1000P"),
        ] {
            assert!(same(left, right), "{left} {right}");
        }
        for (left, right) in [
            ("0.0625", "62m"),
            ("1e999", "1e999"),
            ("1G", "1Gi"),
            ("1", "1001m"),
            ("", ""),
            ("x", "x"),
            ("infinity", "infinity"),
            ("NaN", "NaN"),
        ] {
            assert!(!same(left, right), "{left} {right}");
        }
    }

    #[test]
    fn what_is_too_fine_is_rounded_up_and_the_rest_stays_as_written() {
        for (resource, text, expected) in [
            ("cpu", "0.0625", "63m"),
            ("cpu", "0.5", "0.5"),
            ("cpu", "0.1", "0.1"),
            ("cpu", "62500u", "63m"),
            ("cpu", "2", "2"),
            ("memory", "0.5", "1"),
            ("memory", "1.5Gi", "1.5Gi"),
            ("memory", "1.3Gi", "1395864372"),
            ("memory", "1500m", "2"),
            ("storage", "100Gi", "100Gi"),
            ("storage", "8Ei", "8Ei"),
            ("cpu", "much", "much"),
        ] {
            assert_eq!(rounded(resource, text), expected, "{resource} {text}");
        }
    }
}
