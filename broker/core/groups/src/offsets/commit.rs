//! OffsetCommit: accepted from a member of the current generation, or from anyone if the group has no members.

use ottla_replicated::Decision;
use ottla_vocabulary::{Duration, LeaderEpoch, Now, Timestamp};
use ottla_wire::ErrorCode;

use crate::group::{Group, State};
use crate::record::Record;
use crate::request::{Commit, Committed, OffsetCommit, Partition, Reply};
use crate::shard::{Purpose, Shard};

impl<To> Shard<To> {
    pub(crate) fn commit_offsets(&mut self, now: Now, request: OffsetCommit, to: To) {
        let Decision { records, reply } = self.decide_commit(now, request).map(Reply::OffsetCommit);
        if records.is_empty() {
            self.reply(to, reply);
        } else {
            self.out(now).append(records, Purpose::Answer { to, reply, failed });
        }
    }

    /// Validates a commit, and returns its records and a code for each partition. For a TxnOffsetCommit the caller appends the
    /// records as part of the transaction and passes them to [`Shard::replay_pending`].
    pub fn decide_commit(&mut self, now: Now, request: OffsetCommit) -> Decision<Record, Vec<(Partition, ErrorCode)>> {
        if let Err(error) = self.check_commit(&request) {
            return Decision::reply(request.offsets.into_iter().map(|(partition, _)| (partition, error)).collect());
        }
        // A commit also counts as a heartbeat.
        self.with_group(now, &request.who.group, |group, out| group.restart_session(&request.who.member, out));
        // Despite its name, Kafka's limit counts the UTF-16 units of a Java string, not bytes.
        let metadata_units_max = self.settings.offset_metadata_bytes_max;
        let mut records = Vec::new();
        let mut answers = Vec::with_capacity(request.offsets.len());
        for (partition, commit) in request.offsets {
            if metadata_units_max < commit.metadata.encode_utf16().count() {
                answers.push((partition, ErrorCode::OffsetMetadataTooLarge));
                continue;
            }
            records.push(Record::Offset {
                group: request.who.group.clone(),
                topic: partition.topic.clone(),
                partition: partition.partition,
                committed: Some(committed(now, request.retention, &partition, commit)),
            });
            answers.push((partition, ErrorCode::None));
        }
        if request.is_transactional {
            // These records do not come back through `on_appended`, where all others are counted.
            self.reporter.add_records(&records, false);
            self.reporter.touch(now.instant);
        }
        Decision::new(records, answers)
    }

    fn check_commit(&self, request: &OffsetCommit) -> Result<(), ErrorCode> {
        let who = &request.who;
        if self.shares.contains_key(&who.group) {
            return Err(ErrorCode::GroupIdNotFound);
        }
        if let Some(group) = self.streams.get(&who.group) {
            return group.check_commit(request);
        }
        if let Some(group) = self.consumers.get(&who.group) {
            return group.check_commit(&self.cluster, request);
        }
        match self.groups.get(&who.group) {
            Some(group) => group.check_commit(request),
            // A consumer with manually assigned partitions needs no group.
            None if who.generation < 0 => Ok(()),
            // A group that only has offsets has no members.
            None if self.offsets.contains_key(&who.group) || self.pending.has_group(&who.group) => {
                Err(ErrorCode::UnknownMemberId)
            }
            None if request.knows_group_not_found => Err(ErrorCode::GroupIdNotFound),
            None => Err(ErrorCode::IllegalGeneration),
        }
    }
}

impl<To> Group<To> {
    fn check_commit(&self, request: &OffsetCommit) -> Result<(), ErrorCode> {
        let who = &request.who;
        if who.generation < 0 && self.state == State::Empty {
            return Ok(());
        }
        let is_non_member = who.generation < 0 && who.member.as_str().is_empty() && who.instance.is_none();
        if is_non_member {
            // Producers from before KIP-447 do not know the consumer's membership.
            return if request.is_transactional { Ok(()) } else { Err(ErrorCode::UnknownMemberId) };
        }
        self.check(who)?;
        // Between the join and the assignment, no member owns any partition.
        let is_unassigned = self.state == State::CompletingRebalance && !request.is_transactional;
        if is_unassigned { Err(ErrorCode::RebalanceInProgress) } else { Ok(()) }
    }
}

fn committed(now: Now, retention: Option<Duration>, partition: &Partition, commit: Commit) -> Committed {
    let expiry = |retention: Duration| {
        Timestamp(now.wall.0.saturating_add(i64::try_from(retention.as_millis()).unwrap_or(i64::MAX)))
    };
    let (Commit { offset, leader_epoch, metadata }, topic_id) = (commit, partition.topic_id);
    // No request version has both a retention and a leader epoch.
    let leader_epoch = retention.map_or(leader_epoch, |_| LeaderEpoch::NONE);
    Committed { offset, leader_epoch, metadata, at: now.wall, expires: retention.map(expiry), topic_id }
}

/// Builds the reply for a failed append, in which none of the offsets were stored.
fn failed(reply: &Reply, error: ErrorCode) -> Reply {
    match reply {
        Reply::OffsetCommit(answers) => {
            Reply::OffsetCommit(answers.iter().map(|(partition, _)| (partition.clone(), error)).collect())
        }
        other => other.clone(),
    }
}
