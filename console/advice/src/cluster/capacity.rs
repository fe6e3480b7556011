//! Findings about what runs out: disks, certificates, and the headroom of the busiest broker.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::Timestamp;

use super::{Certificate, ClusterFacts, Directory, Growth, Skew, TopicSettings};
use crate::report::{Finding, Kind, Seen, Severity, Since};
use crate::words::{self, DAY, agreeing, bytes, duration, named, seconds_between};

/// The share of a volume from which it is reported even if it does not grow.
pub(crate) const NEARLY_FULL: f64 = 0.9;

/// A volume that will be full within this many seconds needs a look, and within a day it needs action.
pub const FILLING_SOON: f64 = 14.0 * DAY;

/// How long before its end a certificate is reported, and from when on that is urgent.
const CERTIFICATE_WARNING: f64 = 14.0 * DAY;
const CERTIFICATE_URGENT: f64 = 2.0 * DAY;

pub(super) fn inspect(facts: &ClusterFacts, now: Timestamp) -> impl Iterator<Item = Finding> {
    let findings =
        [offline(facts), full(facts, now), expiring(&facts.certificates, now), facts.skew.known().and_then(skew)];
    findings.into_iter().flatten()
}

fn offline(facts: &ClusterFacts) -> Option<Finding> {
    let failed: Vec<_> = facts.directories.iter().filter(|one| one.value.is_offline).collect();
    let brokers = named("broker", failed.iter().map(|one| one.value.broker).collect::<BTreeSet<_>>());
    let texts = [
        format!("{} offline on {brokers}.", agreeing(failed.len(), ["A log directory is", "Log directories are"])),
        "A broker takes a log directory offline when its disk fails, hangs or is full.".to_owned(),
        "The broker's log has the error. Repair or replace the disk, and restart the broker.".to_owned(),
    ];
    let listed =
        failed.iter().map(|one| one.fact(format!("{} of broker {} is offline", one.value.path, one.value.broker)));
    (!failed.is_empty()).then(|| Finding::new(Kind::DirectoryOffline, Severity::ActNow, texts).with(listed))
}

fn full(facts: &ClusterFacts, now: Timestamp) -> Option<Finding> {
    let mut filling: Vec<(f64, f64, &Seen<Directory>)> = (facts.directories.iter())
        .filter_map(|one| {
            let (total, free) = one.value.space.filter(|(total, _)| 0 < *total)?;
            let settings = |topic: &str| facts.topics.known()?.value.get(topic)?.settings;
            let (used, left) =
                (1.0 - free as f64 / total as f64, seconds_until_full(&one.value, settings, FILLING_SOON));
            (left.is_some() || NEARLY_FULL <= used).then_some((left.unwrap_or(f64::INFINITY), used, one))
        })
        .collect();
    filling.sort_by(|a, b| a.0.total_cmp(&b.0).then(b.1.total_cmp(&a.1)));
    let (left, used, worst) = *filling.first()?;
    let place = format!("The volume of {} on broker {}", worst.value.path, worst.value.broker);
    let (severity, what, why) = if left.is_finite() {
        let mut rates: BTreeMap<&str, f64> = BTreeMap::new();
        worst.value.growing.iter().for_each(|one| *rates.entry(&one.topic).or_default() += one.bytes_per_second);
        let busiest = rates.into_iter().max_by(|a, b| a.1.total_cmp(&b.1));
        let busiest = busiest.map(|(topic, rate)| format!(" Topic {topic} writes most, {}/s.", bytes(rate)));
        let (at, measured) =
            (words::time(words::after(worst.as_of, left), now), duration(worst.value.measured_over.as_secs_f64()));
        let what = format!(
            "{place} will be full in {}, at {at}, if writes continue as in the last {measured}.",
            duration(left)
        );
        let severity = if left < DAY { Severity::ActNow } else { Severity::Look };
        (severity, what, format!("Retention will not free space in time.{}", busiest.unwrap_or_default()))
    } else {
        (
            Severity::Look,
            format!("{place} is {:.0}% full.", used * 100.0),
            "A full volume takes its replicas offline.".to_owned(),
        )
    };
    let remedy = "Enlarge the volume, shorten the retention of its largest topics (`ottla log-dirs`), or move replicas away (`ottla balance`).";
    let listed = filling.iter().map(|(_, _, one)| {
        let (Directory { broker, path, growing, .. }, (total, free)) =
            (&one.value, one.value.space.unwrap_or_default());
        let rate = bytes(growing.iter().fold(0.0, |sum, one| sum + one.bytes_per_second));
        one.fact(format!(
            "{path} of broker {broker}: {} of {} free, {rate}/s written",
            bytes(free as f64),
            bytes(total as f64)
        ))
    });
    Some(Finding::new(Kind::DiskFull, severity, [what, why, remedy.to_owned()]).with(listed))
}

/// Returns when a volume will be full, if that is within `seconds_max`. Takes the retention of its topics into account.
pub fn seconds_until_full(
    directory: &Directory,
    settings: impl Fn(&str) -> Option<TopicSettings>,
    seconds_max: f64,
) -> Option<f64> {
    let free = directory.space?.1 as f64;
    let replicas: Vec<(f64, f64)> =
        directory.growing.iter().map(|one| (one.bytes_per_second, room(settings(&one.topic), one))).collect();
    let is_full = |seconds: f64| free < replicas.iter().map(|(rate, room)| (rate * seconds).min(*room)).sum();
    let (mut early, mut late) = (0.0, seconds_max);
    if !is_full(late) {
        return None;
    }
    while 0.5 < late - early {
        let middle = (early + late) / 2.0;
        (early, late) = if is_full(middle) { (early, middle) } else { (middle, late) };
    }
    Some(late)
}

/// Returns how much a replica can grow until retention deletes as much as is written. It is 0 if no limit is known: the
/// size that compaction or tiering leaves cannot be told from the writes.
fn room(settings: Option<TopicSettings>, replica: &Growth) -> f64 {
    let Some(settings) = settings.filter(|settings| !settings.is_compacted && !settings.is_tiered) else { return 0.0 };
    let by_time = settings.retention.map_or(f64::INFINITY, |time| time.as_secs_f64() * replica.bytes_per_second);
    let by_size = settings.retention_bytes.map_or(f64::INFINITY, |bytes| bytes as f64);
    // Only whole segments are deleted.
    (by_time.min(by_size) + settings.segment_bytes as f64 - replica.bytes as f64).max(0.0)
}

fn expiring(certificates: &[Seen<Certificate>], now: Timestamp) -> Option<Finding> {
    let left = |one: &Seen<Certificate>| seconds_between(now, one.value.expires);
    let mut ending: Vec<_> = certificates.iter().filter(|one| left(one) < CERTIFICATE_WARNING).collect();
    ending.sort_by_key(|one| one.value.expires);
    let first = *ending.first()?;
    let Certificate { subject, expires, .. } = &first.value;
    let state =
        if left(first) <= 0.0 { "has expired".to_owned() } else { format!("expires in {}", duration(left(first))) };
    let texts = [
        format!("The certificate of {subject} {state}."),
        "Clients and nodes refuse to connect to a broker whose certificate has expired.".to_owned(),
        "Renew it. The operator renews its own certificates, unless maintenance windows or your own CA prevent that."
            .to_owned(),
    ];
    let listed = ending.iter().map(|one| {
        let Certificate { subject, broker, expires } = &one.value;
        one.fact(format!("broker {broker} presents {subject}, valid until {}", words::date_and_time(*expires)))
    });
    let severity = if left(first) < CERTIFICATE_URGENT { Severity::ActNow } else { Severity::Look };
    let since = (left(first) <= 0.0).then(|| Since { at: *expires, event: "when it expired".to_owned() });
    Some(Finding::new(Kind::CertificateExpiry, severity, texts).since(since).with(listed))
}

fn skew(seen: &Seen<Skew>) -> Option<Finding> {
    let lines = seen
        .value
        .iter()
        .map(|one| format!("broker {} has {}% of its share of {}", one.broker, one.percent, one.dimension));
    let texts = [
        format!("The load is uneven: {}.", lines.clone().next()?),
        "The busiest broker reaches its limits while others have room.".to_owned(),
        "`ottla balance` shows which moves would help. On Kubernetes, create a KafkaRebalance.".to_owned(),
    ];
    Some(Finding::new(Kind::Skew, Severity::Look, texts).with(lines.map(|line| seen.fact(line))))
}
