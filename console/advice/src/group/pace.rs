//! The reasons why a group that does read is behind: a quota, the number of its members, or their speed.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{NodeId, Timestamp};

use super::Quota;
use super::measure::{Group, Partition, Rates, waiting_since};
use crate::report::{Finding, Kind, Lead, Severity};
use crate::words::{self, bytes, count, duration, number, subject};

/// The rates, as shares of a quota, that count as reading at that quota. Brokers average over several seconds, and the
/// size of records is an estimate. A much higher rate shows that the quota does not apply.
const AT_QUOTA: std::ops::Range<f64> = 0.7..1.5;

/// How much faster than the inflow a group must read to count as catching up. Less is within the measuring error.
const CATCHING_UP: f64 = 1.05;

pub(super) fn inspect(group: &Group<'_>, now: Timestamp) -> Vec<Finding> {
    let Some(moving) = group.select(|one| one.is_behind && one.advances()) else { return Vec::new() };
    // More members with the same client id would share the quota.
    let limit = quota(group, &moving).or_else(|| member_count(group, &moving));
    limit.into_iter().chain([rates(group, &moving, now)]).map(|one| one.since(waiting_since(&moving))).collect()
}

impl Quota {
    /// Returns whether the quota can apply to a client id. Brokers do not tell which user a member is.
    pub(super) fn may_apply_to(&self, client_id: &str) -> bool {
        self.client_id.as_ref().and_then(Option::as_deref).is_none_or(|own| own == client_id)
    }
}

pub(super) fn describe(quota: &Quota) -> String {
    let entities = [("user", &quota.user), ("client id", &quota.client_id)].into_iter().filter_map(|(kind, name)| {
        Some(name.as_ref()?.as_ref().map_or(format!("the default {kind}"), |name| format!("{kind} {name}")))
    });
    format!("consumer_byte_rate={} for {}", quota.bytes_per_second, words::list(entities))
}

fn quota(group: &Group<'_>, moving: &[&Partition<'_>]) -> Option<Finding> {
    let quotas = group.facts.quotas.known()?;
    let reading = quotas.value.iter().flat_map(|quota| {
        // Each broker meters on its own. Without a client id in the rule, all clients of a user share the quota.
        let mut meters: BTreeMap<(NodeId, Option<&str>), f64> = BTreeMap::new();
        for one in moving {
            let (Some((_, member)), Some(rates), Some(unread)) = (one.reader, one.rates, one.unread) else { continue };
            if quota.may_apply_to(&member.client_id) {
                let client = quota.client_id.as_ref().map(|_| member.client_id.as_str());
                *meters.entry((one.position.leader, client)).or_default() += rates.read * unread.bytes_per_record;
            }
        }
        meters.into_iter().map(move |(meter, rate)| (quota, meter, rate))
    });
    let at_quota = reading.filter(|(quota, _, rate)| AT_QUOTA.contains(&(rate / quota.bytes_per_second)));
    // A rule without a user applies for certain, unless one with a user overrides it.
    let (quota, (broker, client), rate) = at_quota.min_by_key(|(quota, ..)| quota.user.is_some())?;
    let reader = client.map_or("The group".to_owned(), |id| format!("Client id {id}"));
    let texts = [
        format!("A quota of {}/s probably throttles the group.", bytes(quota.bytes_per_second)),
        format!("{reader} reads about {}/s from broker {broker}, which matches this quota.", bytes(rate)),
        "The consumers' metric fetch-throttle-time-avg can confirm it. Raise the quota with `ottla quotas`, or in the KafkaUser.".to_owned(),
    ];
    Some(
        Finding::new(Kind::Quota, Severity::Look, texts)
            .about(Lead::Quota(quota.user.clone(), quota.client_id.clone()))
            .with([quotas.fact(describe(quota))])
            .with(group.describe(moving)),
    )
}

fn member_count(group: &Group<'_>, moving: &[&Partition<'_>]) -> Option<Finding> {
    let members = &group.facts.latest.value.members;
    let partitions: usize = members.values().map(|member| member.partitions.len()).sum();
    let idle = members.values().filter(|member| member.partitions.is_empty()).count();
    let busy: BTreeSet<&str> = moving.iter().filter_map(|one| Some(one.reader?.0)).collect();
    let texts = if partitions < members.len() && 0 < partitions {
        [
            format!("More members will not help: {} no partition already.", subject(idle, "member", ["has", "have"])),
            format!("Each partition has one reader, and the group has only {}.", count(partitions, "partition")),
            "Make the consumers faster, or add partitions. New partitions get only new records, and change where keys go.".to_owned(),
        ]
    } else if busy.len() == members.len() && members.len() < moving.len() && !members.is_empty() {
        [
            format!("Up to {} would help.", count(moving.len() - members.len(), "more member")),
            format!(
                "Every member has a backlog, and {} {} that are behind.",
                subject(members.len(), "member", ["reads", "share"]),
                count(moving.len(), "partition")
            ),
            "Start more consumers, unless they all wait for the same system, such as a database.".to_owned(),
        ]
    } else {
        return None;
    };
    Some(Finding::new(Kind::MemberCount, Severity::Look, texts).with([group.state()]).with(group.describe(moving)))
}

fn rates(group: &Group<'_>, moving: &[&Partition<'_>], now: Timestamp) -> Finding {
    let of = |one: &Partition<'_>| one.rates.unwrap_or_default();
    let compare = |partitions: &[&Partition<'_>]| {
        let sum = |rate: fn(Rates) -> f64| number(partitions.iter().map(|one| rate(of(one))).sum());
        let (read, written, watched) = (sum(|rates| rates.read), sum(|rates| rates.written), duration(group.watched));
        format!(
            "Over {watched}, it read {read} records/s on {}, while {written}/s arrived.",
            count(partitions.len(), "partition")
        )
    };
    // A fast partition does not make up for a slow one.
    let slow: Vec<&Partition<'_>> =
        moving.iter().copied().filter(|one| of(one).read <= of(one).written * CATCHING_UP).collect();
    if !slow.is_empty() {
        let remedy =
            "Make the processing of each record faster, or spread the records over more partitions and members.";
        let texts = ["At this pace, the group never catches up.".to_owned(), compare(&slow), remedy.to_owned()];
        return Finding::new(Kind::TooSlow, Severity::Look, texts).with(group.describe(&slow));
    }
    let left = moving.iter().map(|one| one.lag as f64 / (of(one).read - of(one).written)).fold(0.0, f64::max);
    let is_all = moving.len() == group.partitions.iter().filter(|one| one.is_behind).count();
    let scope = if is_all { "" } else { " on the partitions that move" };
    let at = words::time(words::after(group.facts.latest.as_of, left), now);
    let what = format!("At this pace, the group catches up{scope} in {}, by {at}.", duration(left));
    // Several moves by a tool look like the commits of a consumer that assigns partitions to itself.
    let remedy = if group.facts.latest.value.members.is_empty() {
        "The group has no members. If a tool has moved its offsets, start its consumers. Otherwise wait."
    } else {
        "Wait."
    };
    Finding::new(Kind::CatchingUp, Severity::Note, [what, compare(moving), remedy.to_owned()])
        .with(group.describe(moving))
}
