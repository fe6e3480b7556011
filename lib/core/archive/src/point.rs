//! Combines the last backup before a point in time with the first one after it.
//!
//! The earlier backup decides: the later one has already seen the deletions and the compaction that the restore is meant
//! to undo. It only contributes the records that were written between the two.

use std::collections::BTreeSet;

use crate::manifest::{Commit, Group, Log, Manifest, Topic};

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
    plan.topics.values_mut().for_each(append_tails);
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
            log.inspect(|log| commit.offset = commit.offset.min(log.settled).max(log.start)).is_some()
        });
    }
    plan.groups.retain(|_, group| !group.commits.is_empty());
    plan
}

fn append_tails(topic: &mut Topic) {
    topic.logs.iter_mut().for_each(|log| log.chunks.append(&mut log.tail));
}

fn add_topic(plan: &mut Manifest, name: &str, mut later: Topic) {
    append_tails(&mut later);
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
            plan.warnings.push(format!("{name}-{number}: offsets {} to {} are in no backup", log.end, next.start - 1));
        }
        // The later copy replaces the tail, because it also has the transactions that were open.
        log.chunks.extend(log.tail.drain(..).filter(|chunk| chunk.end <= next.start));
        log.chunks.extend(next.chunks.into_iter().filter(|chunk| log.end < chunk.end));
    }
    if added.iter().any(existed) {
        topic.logs.extend(added);
    }
}
