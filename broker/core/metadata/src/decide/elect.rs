//! ElectLeaders, and the controller's automatic elections.

use std::collections::BTreeSet;

use ottla_vocabulary::{Duration, Instant, PartitionIndex};
use ottla_wire::ErrorCode;

use super::leadership::{Election, PartitionChange};
use super::{Context, Decision, Record, Refusal};
use crate::Sessions;
use crate::image::{Partition, Topic};

/// The maximum number of elections in one automatic round. The next round handles the rest.
pub const ELECTIONS_MAX: usize = 1000;
/// The time for which a broker runs before it gets its leaderships back. DNS caches and load balancers need about 30 s to find
/// a new pod.
const SETTLING: Duration = Duration::from_secs(35);

/// The results of elections, by topic.
pub type Elections = Vec<(String, Vec<(PartitionIndex, Result<(), Refusal>)>)>;

/// Elects the leaders of the given partitions, or of all for `None`. In the latter case the reply omits partitions that
/// need no election.
pub fn decide_elect_leaders(
    context: Context<'_>,
    asked: Option<&[(String, Vec<PartitionIndex>)]>,
    election: Election,
) -> Decision<Elections> {
    let (mut records, mut elections) = (Vec::new(), Elections::new());
    let mut elect = |topic: &str, index: PartitionIndex| {
        let record = elect_leader(context, topic, index, election);
        (index, record.map(|record| records.push(record)))
    };
    if let Some(asked) = asked {
        let mut named = BTreeSet::new();
        for (topic, indexes) in asked {
            let results = indexes.iter().map(|index| match named.insert((topic, *index)) {
                true => elect(topic, *index),
                false => (*index, Err(Refusal::of(ErrorCode::ElectionNotNeeded))),
            });
            elections.push((topic.clone(), results.collect()));
        }
    } else {
        let is_reported = |(_, result): &(PartitionIndex, Result<(), Refusal>)| {
            !matches!(result, Err(Refusal { code: ErrorCode::ElectionNotNeeded, .. }))
        };
        for topic in context.image.topics.sorted() {
            let results = topic.partitions.keys().map(|index| elect(topic.name.as_str(), *index)).filter(is_reported);
            let results: Vec<_> = results.collect();
            if !results.is_empty() {
                elections.push((topic.name.as_str().to_owned(), results));
            }
        }
    }
    Decision::new(records, elections)
}

/// Elects the leader of one partition: the preferred replica, or with [`Election::Unclean`] any live one.
///
/// # Errors
/// Kafka's error code if the partition is unknown, needs no election, or has no eligible replica.
pub fn elect_leader(
    context: Context<'_>,
    topic: &str,
    index: PartitionIndex,
    election: Election,
) -> Result<Record, Refusal> {
    let unknown = |what: String| Refusal::new(ErrorCode::UnknownTopicOrPartition, what);
    let known = context.image.topics.by_text(topic).ok_or_else(|| unknown(format!("No such topic as {topic}")))?;
    let partition = known.partition(index).ok_or_else(|| unknown(format!("No such partition as {topic}-{index}")))?;
    let needless = match election {
        Election::Preferred => partition.has_preferred_leader(),
        Election::Online | Election::Unclean => partition.leader.is_some(),
    };
    if needless {
        return Err(Refusal::of(ErrorCode::ElectionNotNeeded));
    }
    elected(context, known, index, partition, election).ok_or_else(|| {
        Refusal::of(match election {
            Election::Preferred => ErrorCode::PreferredLeaderNotAvailable,
            Election::Online | Election::Unclean => ErrorCode::EligibleLeadersNotAvailable,
        })
    })
}

/// Moves leaderships back to the preferred replicas, unless their brokers have only just started. The reply is whether
/// another round is needed.
pub fn decide_balance_leaders(context: Context<'_>, sessions: &Sessions, now: Instant) -> Decision<bool> {
    // A user who asks for more frequent checks wants leaderships back sooner.
    let settling = SETTLING.min(context.config.replication.leader_rebalance_interval);
    let is_due = |partition: &Partition| {
        let has_settled = |preferred| sessions.has_lasted(preferred, settling, now);
        !partition.has_preferred_leader() && partition.preferred_leader().is_some_and(has_settled)
    };
    let imbalanced = context.image.topics.partitions().filter(|(_, _, partition)| is_due(partition));
    let made = imbalanced
        .filter_map(|(topic, index, partition)| elected(context, topic, index, partition, Election::Preferred));
    let records: Vec<Record> = made.take(ELECTIONS_MAX).collect();
    let more = records.len() == ELECTIONS_MAX;
    Decision::new(records, more)
}

/// Elects leaders for leaderless partitions whose configuration allows an unclean election. The reply is whether
/// another round is needed.
pub fn decide_elect_unclean(context: Context<'_>) -> Decision<bool> {
    let leaderless = context.image.topics.partitions().filter(|(_, _, partition)| partition.leader.is_none());
    let changes = leaderless.map(|(topic, index, partition)| PartitionChange::new(context, topic, index, partition));
    let made = changes.filter(|change| change.election == Election::Unclean).filter_map(|change| change.record());
    let records: Vec<Record> = made.take(ELECTIONS_MAX).collect();
    let more = records.len() == ELECTIONS_MAX;
    Decision::new(records, more)
}

fn elected(
    context: Context<'_>,
    topic: &Topic,
    index: PartitionIndex,
    partition: &Partition,
    election: Election,
) -> Option<Record> {
    let mut change = PartitionChange::new(context, topic, index, partition);
    (change.election, change.is_forced) = (election, election == Election::Unclean);
    change.record()
}
