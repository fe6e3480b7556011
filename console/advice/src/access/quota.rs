//! Writes and reads limits, and says what a new quota would do to clients.

use std::collections::BTreeMap;

use ottla_authorization::{Operation, Resource};
use ottla_text::{number, size};

use super::{Activity, Authorizer};
use crate::{Severity, words};

const PRODUCED: &str = "producer_byte_rate";
const CONSUMED: &str = "consumer_byte_rate";

/// Returns a limit with its unit, such as "10 MiB/s".
pub fn quota_text(key: &str, value: f64) -> String {
    match key {
        PRODUCED | CONSUMED => format!("{}/s", words::bytes(value)),
        _ => format!("{value} {}", unit(key)).trim_end().to_owned(),
    }
}

/// Reads a limit as [`quota_text`] writes it. Only a byte rate must have its unit, because the others have just one.
pub fn read_quota(key: &str, text: &str) -> Option<f64> {
    let value = match key {
        PRODUCED | CONSUMED => size::parse_rate(text)? as f64,
        _ => number::ungrouped(text.trim().strip_suffix(unit(key)).unwrap_or(text)).trim().parse().ok()?,
    };
    (value.is_finite() && 0.0 < value).then_some(value)
}

fn unit(key: &str) -> &'static str {
    match key {
        "request_percentage" => "%",
        "controller_mutation_rate" => "partitions/s",
        "connection_creation_rate" => "connections/s",
        _ => "",
    }
}

/// Returns the consequence of setting a quota, or of removing it. Brokers do not report the traffic of a user, so the
/// traffic of the topics that it may use serves as the upper bound. `user` is a principal with the rules that apply to it.
pub fn inspect_quota(
    key: &str,
    limit: Option<f64>,
    user: Option<(&str, &Authorizer)>,
    activity: &Activity,
) -> (Severity, String) {
    let Some(limit) = limit else {
        return (Severity::Note, format!("Without this {key}, the next less specific quota applies, if there is one."));
    };
    let each = format!("{} on each broker", quota_text(key, limit));
    let (operation, verb) = match key {
        PRODUCED => (Operation::Write, "written to"),
        CONSUMED => (Operation::Read, "read from"),
        "controller_mutation_rate" => {
            return (Severity::Note, format!("Requests above {each} are refused until later."));
        }
        "connection_creation_rate" => {
            return (Severity::Note, format!("Connections above {each} are delayed or closed."));
        }
        _ => return (Severity::Note, format!("Requests above {each} are delayed, not refused.")),
    };
    let may = |name: &str| user.is_none_or(|(user, rules)| rules.allows(user, operation, Resource::Topic(name)));
    let (mut total, mut busy, mut is_measured) = (0.0, Vec::new(), true);
    let mut readers: BTreeMap<&str, f64> = BTreeMap::new();
    for topic in activity.groups.iter().filter(|group| group.has_members).flat_map(|group| &group.topics) {
        *readers.entry(topic).or_default() += 1.0;
    }
    for topic in &activity.topics {
        is_measured &= topic.bytes_per_second.is_some();
        let Some(inflow) = topic.bytes_per_second.filter(|rate| 0.0 < *rate && may(&topic.name)) else { continue };
        let rate =
            if operation == Operation::Write { inflow } else { inflow * readers.get(&*topic.name).unwrap_or(&0.0) };
        total += rate;
        busy.extend((0.0 < rate).then_some(&topic.name));
    }
    let rule = format!("Traffic above {each} is delayed, not refused.");
    match words::bytes(total) {
        total_text if limit < total => (
            Severity::Look,
            format!("{rule} That may happen now: {total_text}/s are {verb} {}.", words::named("topic", busy)),
        ),
        _ if !is_measured => (Severity::Unknown, format!("{rule} The present traffic has not been measured yet.")),
        _ if busy.is_empty() => (Severity::Note, format!("{rule} The topics concerned have no such traffic now.")),
        total_text => {
            (Severity::Note, format!("{rule} Now {total_text}/s are {verb} the topics concerned, which fits."))
        }
    }
}
