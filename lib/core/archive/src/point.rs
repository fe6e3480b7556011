//! Combines the last backup before a point in time with the first one after it.
//!
//! The earlier backup decides: the later one has already seen the deletions and the compaction that the restore is meant
//! to undo. It only contributes the records that were written between the two.

use std::collections::BTreeSet;

use ottla_records::{BatchError, BatchView, batches};

use crate::manifest::{Chunk, Commit, Group, Log, Manifest, Topic};

/// Returns everything that a restore to `time` reads. Consecutive chunks may overlap.
pub fn plan(earlier: Manifest, later: Option<Manifest>, time: i64) -> Manifest {
    let mut plan = Manifest { time, ..earlier };
    let later = later.unwrap_or_default();
    let known = BTreeSet::from_iter(plan.chunks());
    if !later.groups.is_empty() && later.chunks().any(|chunk| chunk.has_markers && !known.contains(chunk)) {
        plan.warnings.push(
            "the groups get the offsets of the earlier backup, so exactly-once applications may repeat records; to avoid \
             that, restore to the time of a backup"
                .to_owned(),
        );
    }
    let lacks = later.warnings.iter().filter(|warning| !plan.warnings.contains(warning));
    let lacks = Vec::from_iter(lacks.map(|warning| format!("in the later backup, {warning}")));
    plan.warnings.extend(lacks);
    for (name, topic) in later.topics {
        add_topic(&mut plan, &name, topic);
    }
    // A group that was first seen later would otherwise follow `auto.offset.reset`, which by default skips everything.
    for (id, Group { is_share, commits }) in later.groups {
        let group = plan.groups.entry(id).or_insert(Group { is_share, commits: Vec::new() });
        let known: BTreeSet<_> = group.commits.iter().map(|commit| (commit.topic.clone(), commit.partition)).collect();
        let new = commits.into_iter().filter(|commit| !known.contains(&(commit.topic.clone(), commit.partition)));
        group.commits.extend(new.map(|commit| Commit { offset: 0, metadata: String::new(), ..commit }));
    }
    for group in plan.groups.values_mut() {
        group.commits.retain_mut(|commit| {
            let log = plan.topics.get(&commit.topic).and_then(|topic| topic.logs.get(commit.partition as usize));
            // With `read_uncommitted`, a group may have passed an open transaction.
            log.inspect(|log| commit.offset = commit.offset.min(log.settled.max(log.decided)).max(log.start)).is_some()
        });
    }
    plan.groups.retain(|_, group| !group.commits.is_empty());
    plan
}

/// Returns the chunks of a planned log in order, each with those to [`merge`] up to its end. The tail has records that the
/// brokers have since removed, and the later chunks have the transactions that were open.
pub fn steps(log: &Log) -> Vec<(&Chunk, Vec<&Chunk>)> {
    let mut steps = Vec::new();
    for chunk in log.chunks.iter().chain(&log.tail) {
        if log.tail.is_empty() || chunk.end <= log.end {
            steps.push((chunk, vec![chunk]));
        } else {
            let sources = [&log.tail, &log.chunks].map(|list| list.iter().find(|other| chunk.end <= other.end));
            steps.push((chunk, sources.into_iter().flatten().collect()));
        }
    }
    steps.sort_by_key(|(chunk, _)| chunk.end);
    steps
}

/// Returns the batches before `end`, by offset. Two versions of a batch keep the order of their chunks.
pub fn merge(chunks: &[Vec<u8>], end: i64) -> Result<Vec<BatchView<'_>>, BatchError> {
    let mut merged = chunks.iter().flat_map(|bytes| batches(bytes)).collect::<Result<Vec<_>, _>>()?;
    merged.retain(|batch| batch.header().base_offset.0 < end);
    merged.sort_by_key(|batch| batch.header().base_offset);
    Ok(merged)
}

fn add_topic(plan: &mut Manifest, name: &str, mut later: Topic) {
    later.logs.iter_mut().for_each(|log| log.chunks.append(&mut log.tail));
    later.logs.iter_mut().for_each(|log| (log.settled, log.decided) = (log.start, 0));
    // Kafka does not record when a topic or a partition was created, so its first record decides.
    let existed =
        |log: &Log| log.chunks.first().and_then(|chunk| chunk.first_time).is_some_and(|first| first <= plan.time);
    let known = plan.topics.get(name).filter(|topic| topic.id == later.id);
    let has_new_gap = |(number, next): (usize, &Log)| {
        let end = known.and_then(|topic| topic.logs.get(number)).map_or(0, |log| log.end);
        let is_unrecorded = later.effective.is_empty() && later.tombstone_ms.is_some();
        end < if is_unrecorded { next.end } else { next.gap_end }
    };
    if later.logs.iter().enumerate().any(has_new_gap) {
        plan.warnings.push(format!(
            "topic {name} may have been compacted between two backups, so keys that were changed or deleted meanwhile can have \
             their earlier state; to avoid that, restore to the time of a backup"
        ));
    }
    let Some(topic) = plan.topics.get_mut(name).filter(|topic| topic.id == later.id) else {
        if later.logs.iter().any(existed) && plan.topics.insert(name.to_owned(), later).is_some() {
            plan.warnings.push(format!("topic {name} was recreated between two backups, and the new one is restored; for the old one, restore to the time of the earlier backup"));
            plan.rewind(|commit| commit.topic == name);
        }
        return;
    };
    for (key, old) in &topic.effective {
        if let Some(new) = later.effective.get(key).filter(|new| *new != old) {
            plan.warnings.push(format!(
                "topic {name}: {key} changed from {old} to {new} between two backups; the earlier value counts"
            ));
        }
    }
    let added = later.logs.split_off(topic.logs.len().min(later.logs.len()));
    for (number, (log, next)) in topic.logs.iter_mut().zip(later.logs).enumerate() {
        if log.truncated_at != next.truncated_at {
            plan.warnings
                .push(format!("{name}-{number} was truncated between two backups, so it ends with the earlier one"));
            continue;
        }
        // The earlier copy was empty, and a new leader has reused its offsets.
        if next.start < log.start && log.chunks.is_empty() {
            *log = next;
            continue;
        }
        if log.end < next.start {
            let unless = if log.tail.is_empty() { "" } else { ", unless they were committed before the earlier one" };
            plan.warnings.push(format!(
                "{name}-{number}: offsets {} to {} are in no backup{unless}",
                log.end,
                next.start - 1
            ));
        }
        // Unless the brokers have removed records, the later copy has the whole tail.
        if next.start.max(next.gap_end) <= log.end {
            log.tail.clear();
        }
        log.chunks.extend(next.chunks.into_iter().filter(|chunk| log.end < chunk.end));
    }
    if added.iter().any(existed) {
        topic.logs.extend(added);
    }
}
