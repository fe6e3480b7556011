//! Sizes as people type them and as the console prints them: `512 B`, `1.5 GiB`, `256Mi`, `10 MB` or `10 MiB/s`.

use crate::number;

/// The prefixes of the units, each 1,000 or 1,024 times the one before.
const PREFIXES: &str = "kmgtpe";

/// Reads a number of bytes, and rounds it to a whole one. Returns `None` without a unit, and for `10M` or `10 Mb`, which
/// mean different things in different tools.
pub fn parse(text: &str) -> Option<u64> {
    let (digits, written) = text.trim().split_at(text.trim().find(char::is_alphabetic)?);
    let unit = written.to_ascii_lowercase();
    let factor = match (PREFIXES.find(unit.get(..1)?), &unit[1..]) {
        _ if ["b", "byte", "bytes"].contains(&unit.as_str()) => 1,
        (Some(place), "i" | "ib") => 1024_u64.pow(place as u32 + 1),
        (Some(place), "b") if written == unit || written.ends_with('B') => 1000_u64.pow(place as u32 + 1),
        _ => return None,
    };
    number::times(digits, factor)
}

/// Reads bytes per second. The `/s` may be left out.
pub fn parse_rate(text: &str) -> Option<u64> {
    parse(text.trim().strip_suffix("/s").unwrap_or(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_needs_a_unit_with_one_meaning() {
        for (text, bytes) in [
            ("0 B", 0),
            ("1\u{202f}023\u{a0}B", 1023),
            ("1.5 GiB", 3 << 29),
            ("1,5gib", 3 << 29),
            ("256Mi", 256 << 20),
            ("10 MB", 10_000_000),
            ("1.1 KiB", 1126),
            ("7 EiB", 7 << 60),
        ] {
            assert_eq!((parse(text), parse_rate(&format!("{text}/s"))), (Some(bytes), Some(bytes)), "{text}");
        }
        for wrong in ["", "10", "10M", "10 Mb", "-1 B", "1,000 KiB", "16 EiB", "MiB", "1 MiB/s", "1 é", "1e3 B"] {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
    }
}
