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
            log.inspect(|log| commit.offset = commit.offset.min(log.settled).max(log.start)).is_some()
        });
    }
    plan.groups.retain(|_, group| !group.commits.is_empty());
    plan
}

fn add_topic(plan: &mut Manifest, name: &str, mut later: Topic) {
    later.logs.iter_mut().for_each(|log| (log.settled, log.decided) = (log.start, 0));
    // Kafka does not record when a topic or a partition was created, so its first record decides.
    let existed =
        |log: &Log| log.chunks.first().and_then(|chunk| chunk.first_time).is_some_and(|first| first <= plan.time);
    let Some(topic) = plan.topics.get_mut(name).filter(|topic| topic.id == later.id) else {
        if later.logs.iter().any(existed) && plan.topics.insert(name.to_owned(), later).is_some() {
            plan.warnings.push(format!("topic {name} was recreated between two backups, and the new one is restored; for the old one, restore to the time of the earlier backup"));
            let commits = plan.groups.values_mut().flat_map(|group| &mut group.commits);
            commits
                .filter(|commit| commit.topic == name)
                .for_each(|commit| (commit.offset, commit.metadata) = (0, String::new()));
        }
        return;
    };
    let added = later.logs.split_off(topic.logs.len().min(later.logs.len()));
    for (number, (log, next)) in topic.logs.iter_mut().zip(later.logs).enumerate() {
        if log.truncated_at != next.truncated_at {
            plan.warnings
                .push(format!("{name}-{number} was truncated between two backups, so it ends with the earlier one"));
            continue;
        }
        if log.end < next.start {
            plan.warnings.push(format!("{name}-{number}: offsets {} to {} are in no backup", log.end, next.start - 1));
        }
        log.chunks.extend(next.chunks.into_iter().filter(|chunk| log.end < chunk.end));
    }
    if added.iter().any(existed) {
        topic.logs.extend(added);
    }
}
