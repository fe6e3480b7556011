//! Numbers, times and lists as they appear in sentences.

use std::fmt::Display;

use ottla_vocabulary::Timestamp;

use crate::PartitionName;

/// The names that a sentence lists. The rest are counted.
const NAMES_MAX: usize = 4;

/// The seconds of a day.
pub(crate) const DAY: f64 = 86_400.0;

/// Returns a number with its noun, such as "1 partition" or "3 partitions".
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", agreeing(number, ["", "s"]))
}

/// Returns a number with its noun and a verb that agrees, such as "1 partition has" or "3 partitions have".
pub(crate) fn subject(number: usize, noun: &str, verbs: [&str; 2]) -> String {
    format!("{} {}", count(number, noun), agreeing(number, verbs))
}

/// Returns the singular or the plural of a word.
pub(crate) fn agreeing(number: usize, [one, many]: [&str; 2]) -> &str {
    if number == 1 { one } else { many }
}

/// Returns "a", "a and b" or "a, b, c, d and 7 more".
pub fn list(names: impl IntoIterator<Item = impl Display>) -> String {
    let mut names = names.into_iter();
    let mut shown: Vec<String> = names.by_ref().take(NAMES_MAX).map(|name| name.to_string()).collect();
    let rest = names.count();
    shown.extend((0 < rest).then(|| format!("{rest} more")));
    match shown.split_last() {
        None => "none".to_owned(),
        Some((last, [])) => last.clone(),
        Some((last, others)) => format!("{} and {last}", others.join(", ")),
    }
}

/// Returns a noun with names, such as "broker 1" or "brokers 1 and 2".
pub(crate) fn named(noun: &str, names: impl IntoIterator<Item = impl Display, IntoIter: ExactSizeIterator>) -> String {
    let names = names.into_iter();
    format!("{noun}{} {}", agreeing(names.len(), ["", "s"]), list(names))
}

/// Returns Kafka's name of a partition, such as `orders-3`.
pub(crate) fn partition((topic, number): &PartitionName) -> String {
    format!("{topic}-{number}")
}

/// Returns a name as one word of a shell command.
pub fn quoted(name: &str) -> String {
    let is_plain = name.chars().all(|one| one.is_ascii_alphanumeric() || "._-".contains(one));
    if is_plain && !name.is_empty() { name.to_owned() } else { format!("'{}'", name.replace('\'', r"'\''")) }
}

/// Returns the seconds from one time to another.
pub(crate) fn seconds_between(from: Timestamp, to: Timestamp) -> f64 {
    to.0.saturating_sub(from.0) as f64 / 1000.0
}

/// Returns the time that is some seconds later.
pub(crate) fn after(from: Timestamp, seconds: f64) -> Timestamp {
    Timestamp(from.0.saturating_add((seconds * 1000.0) as i64))
}

/// Returns a duration in at most two units, such as "4 min 12 s".
pub fn duration(seconds: f64) -> String {
    let seconds = seconds.round() as u64;
    let (large, small, unit) = match seconds {
        0..60 => return format!("{seconds} s"),
        60..3600 => (format!("{} min", seconds / 60), seconds % 60, "s"),
        3600..172_800 => (format!("{} h", seconds / 3600), seconds % 3600 / 60, "min"),
        _ => (format!("{} days", seconds / 86_400), seconds % 86_400 / 3600, "h"),
    };
    if small == 0 { large } else { format!("{large} {small} {unit}") }
}

/// Returns a size, such as "1.5 GiB".
pub(crate) fn bytes(bytes: f64) -> String {
    let units = ["B", "KiB", "MiB", "GiB", "TiB"];
    let step = (1..units.len()).take_while(|step| 1024_f64.powi(*step as i32) <= bytes).count();
    format!("{} {}", number(bytes / 1024_f64.powi(step as i32)), units[step])
}

/// Returns a number with one decimal if it is small.
pub(crate) fn number(value: f64) -> String {
    if value < 10.0 { format!("{}", (value * 10.0).round() / 10.0) } else { format!("{value:.0}") }
}

/// Converts a time. Producers choose timestamps, so those beyond the calendar become its end.
pub(crate) fn calendar(time: Timestamp) -> jiff::Timestamp {
    jiff::Timestamp::from_millisecond(time.0.max(0)).unwrap_or(jiff::Timestamp::MAX)
}

pub(crate) fn date_and_time(time: Timestamp) -> String {
    calendar(time).strftime("%Y-%m-%d %H:%M:%S UTC").to_string()
}

/// Returns a time, with its date unless that is the date of `now`.
pub(crate) fn time(time: Timestamp, now: Timestamp) -> String {
    let day = |time: Timestamp| time.0.div_euclid(DAY as i64 * 1000);
    if day(time) == day(now) { calendar(time).strftime("%H:%M:%S UTC").to_string() } else { date_and_time(time) }
}
