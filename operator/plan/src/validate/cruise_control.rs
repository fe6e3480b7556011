//! Reads `spec.cruiseControl.brokerCapacity` and `spec.cruiseControl.config`.
//!
//! A wrong value is a warning, and its default applies. It concerns only rebalances, so it must not hold up other
//! changes to the cluster.

use core::fmt::Display;

use ottla_balance::{Capacity, Dimension, Goal, Goals, Limits, Strategy};
use ottla_model::document::{Place, setting_text};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::quantity;
use ottla_vocabulary::NodeId;

use crate::cruise_control::{Balancing, cpu_micros, why_unsupported};
use crate::settings::KeyPattern;

/// Cruise Control's thresholds for its distribution goals, each with the dimensions that it applies to.
const THRESHOLDS: [(&str, &[Dimension]); 6] = [
    ("cpu.balance.threshold", &[Dimension::Cpu]),
    ("disk.balance.threshold", &[Dimension::Disk]),
    ("network.inbound.balance.threshold", &[Dimension::BytesIn, Dimension::LeaderBytesIn]),
    ("network.outbound.balance.threshold", &[Dimension::BytesOut]),
    ("replica.count.balance.threshold", &[Dimension::Replicas]),
    ("leader.replica.count.balance.threshold", &[Dimension::Leaders]),
];

/// Parts of the keys that tune how Cruise Control collects samples, caches proposals, and connects to brokers.
const UNNEEDED: [&str; 14] = [
    "sampl",
    "metrics.window",
    "metric.reporter",
    "metric.fetchers",
    "min.valid.partition.ratio",
    "user.task",
    "proposal.expiration.ms",
    "proposal.precompute",
    "execution.progress.check",
    "metadata.max.age.ms",
    "buffer.bytes",
    "connections.max.idle.ms",
    "reconnect.backoff",
    "request.timeout.ms",
];

/// Reads the section. The capacities and directories of the brokers are completed later.
pub(super) fn read(section: &Place<'_>, findings: &mut Findings) -> Balancing {
    let mut balancing = Balancing { is_enabled: section.enter().is_present(), ..Balancing::default() };
    let capacity = section.field("brokerCapacity").enter();
    balancing.common_capacity = read_capacity(&capacity, findings);
    for element in capacity.field("overrides").enter().elements() {
        let own = read_capacity(&element, findings);
        for place in element.field("brokers").enter().elements() {
            let Some(id) = place.whole().and_then(|id| i32::try_from(id).ok()).map(NodeId) else { continue };
            if *balancing.capacities.entry(id).or_insert(own) != own {
                warn(&place, format!("a broker may have one override (got {id} again); the first is used"), findings);
            }
        }
    }
    let config = section.field("config").enter();
    read_goals(&config, &mut balancing, findings);
    balancing.limits = read_limits(&config, findings);
    let strategies = |text: &str| names(text).map(Strategy::parse).collect::<Result<_, _>>().map_err(without_field);
    balancing.strategies =
        setting(&config, "default.replica.movement.strategies", strategies, findings).unwrap_or_default();
    balancing.throttle = setting(&config, "default.replication.throttle", positive, findings).map(|rate| rate as u64);
    let pattern =
        |text: &str| KeyPattern::read(text).map_err(|_| format!("must be a regular expression (got \"{text}\")"));
    balancing.excluded = setting(&config, "topics.excluded.from.partition.movement", pattern, findings).flatten();
    for (_, place) in config.fields().into_iter().filter(|(key, _)| UNNEEDED.iter().any(|part| key.contains(part))) {
        place.take();
        let why = "brokers measure their load themselves, and proposals are computed on demand";
        findings.note(&Subject::Kafka, format!("{} is not needed: {why}", place.path()));
    }
    balancing
}

fn read_capacity(place: &Place<'_>, findings: &mut Findings) -> Capacity {
    let mut read = |field: &str, example: &str, parse: fn(&str) -> Option<u64>| {
        let place = place.field(field);
        let text = place.text()?;
        let capacity = parse(text);
        if capacity.is_none() {
            warn(&place, format!("must be above 0, such as {example} (got \"{text}\"); it is not used"), findings);
        }
        capacity
    };
    Capacity {
        bytes_in: read("inboundNetwork", "10MiB/s", bytes_per_second),
        bytes_out: read("outboundNetwork", "10MiB/s", bytes_per_second),
        cpu_micros: read("cpu", "500m", cpu_micros),
    }
}

fn bytes_per_second(text: &str) -> Option<u64> {
    let amount = text.strip_suffix("B/s")?;
    // Kubernetes writes 1000 as k, and Strimzi as K.
    let amount = amount.strip_suffix('K').map_or_else(|| amount.to_owned(), |number| format!("{number}k"));
    quantity::parse(&amount).map(|bytes| bytes as u64).filter(|bytes| 0 < *bytes)
}

fn read_goals(config: &Place<'_>, balancing: &mut Balancing, findings: &mut Findings) {
    let mut read = |key: &str| {
        let parse = |text: &str| names(text).map(Goal::parse).collect::<Result<Goals, _>>().map_err(without_field);
        let goals = setting(config, key, parse, findings)?;
        for why in goals.iter().filter_map(why_unsupported) {
            findings.warn(&Subject::Kafka, Reason::UnsupportedFields, format!("{}: {why}", config.field(key).path()));
        }
        Some(goals)
    };
    let is_listed = |goals: &Goals| goals.iter().next().is_some();
    let (allowed, default) = (read("goals").filter(is_listed), read("default.goals").filter(is_listed));
    let hard = read("hard.goals");
    balancing.allowed_goals = allowed.unwrap_or(balancing.allowed_goals);
    balancing.default_goals = default.or(allowed).unwrap_or_default();
    // As in Strimzi, network capacity is no hard goal unless the user has said what it is.
    let capacities = || balancing.capacities.values().chain([&balancing.common_capacity]);
    let is_hard = |goal: &Goal| match goal {
        Goal::NetworkInboundCapacity => capacities().any(|capacity| capacity.bytes_in.is_some()),
        Goal::NetworkOutboundCapacity => capacities().any(|capacity| capacity.bytes_out.is_some()),
        other => other.is_hard(),
    };
    balancing.hard_goals = hard.unwrap_or_else(|| balancing.allowed_goals.iter().filter(is_hard).collect());
}

fn read_limits(config: &Place<'_>, findings: &mut Findings) -> Limits {
    let mut limits = Limits::default();
    for (key, limit) in [
        ("max.replicas.per.broker", &mut limits.replicas_per_broker),
        ("num.concurrent.partition.movements.per.broker", &mut limits.moves_per_broker),
        ("num.concurrent.intra.broker.partition.movements", &mut limits.directory_moves_per_broker),
        ("num.concurrent.leader.movements", &mut limits.leader_moves),
        ("max.num.cluster.partition.movements", &mut limits.moves_per_cluster),
    ] {
        *limit = setting(config, key, positive, findings).unwrap_or(*limit);
    }
    if let Some(full) = setting(config, "disk.capacity.threshold", |text| percent(text, 1, 100), findings) {
        let margin = limits.disk_full_percent - limits.disk_relieved_percent;
        (limits.disk_full_percent, limits.disk_relieved_percent) = (full, full.saturating_sub(margin));
        limits.disk_evacuation_percent = limits.disk_evacuation_percent.max(full);
    }
    for (key, dimensions) in THRESHOLDS {
        let Some(threshold) = setting(config, key, |text| percent(text, 100, 1000), findings) else { continue };
        for index in dimensions.iter().map(|dimension| *dimension as usize) {
            limits.balanced_percent[index] = threshold - 100;
            limits.skewed_percent[index] = limits.skewed_percent[index].max(2 * (threshold - 100));
        }
    }
    limits
}

/// Reads one key of `config`. An error of `parse` says the rule and the value.
fn setting<T>(
    config: &Place<'_>,
    key: &str,
    parse: impl Fn(&str) -> Result<T, String>,
    findings: &mut Findings,
) -> Option<T> {
    let place = config.field(key);
    let value = place.take()?;
    let text = setting_text(value).unwrap_or_else(|| value.to_string());
    parse(text.trim()).map_err(|why| warn(&place, format!("{why}; the default is used"), findings)).ok()
}

fn positive(text: &str) -> Result<usize, String> {
    text.parse().ok().filter(|number| 0 < *number).ok_or_else(|| format!("must be at least 1 (got {text})"))
}

/// Parses a ratio, and returns it in percent.
fn percent(text: &str, least: u32, most: u32) -> Result<u32, String> {
    let percent = text.parse::<f64>().ok().map(|ratio| (ratio * 100.0).round() as u32);
    let [from, to] = [least, most].map(|bound| f64::from(bound) / 100.0);
    percent
        .filter(|percent| (least..=most).contains(percent))
        .ok_or_else(|| format!("must be from {from} to {to} (got {text})"))
}

fn names(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|name| !name.is_empty())
}

/// Returns the message of an error without the field of a KafkaRebalance that it starts with.
fn without_field(error: impl Display) -> String {
    let text = format!("{error}");
    text.split_once(": ").map_or(text.as_str(), |(_, rest)| rest).to_owned()
}

fn warn(place: &Place<'_>, message: impl Display, findings: &mut Findings) {
    findings.warn(&Subject::Kafka, Reason::CruiseControl, format!("{}: {message}", place.path()));
}
