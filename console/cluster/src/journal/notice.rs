//! Compares two images of a cluster, and describes what changed, whoever changed it. It does no I/O.
//!
//! A change that is undone between two images is missed. Of a topic's settings, the image has only those behind the advice.

use std::collections::{BTreeMap, BTreeSet};

use ottla_advice::{count, list};
use ottla_vocabulary::NodeId;

use super::{Change, Difference, Subject, TOPIC};
use crate::image::{Image, Topic, TopicSettings};

/// The changes of single topics in one comparison. The rest are counted, so that a bulk change cannot fill the journal.
const TOPIC_CHANGES_MAX: usize = 50;

/// Returns the changes, causes before their effects.
pub(super) fn compare(before: &Image, after: &Image) -> Vec<Change> {
    // The image before the first round is empty.
    if before.brokers.is_empty() {
        return Vec::new();
    }
    let mut changes = brokers(before, after);
    let controller = |image: &Image| image.facts.quorum.known()?.value.leader;
    if let Some(new) = controller(after).filter(|new| controller(before) != Some(*new)) {
        changes.push(Change::new(Subject::Broker(new.0), format!("Node {new} became the active controller.")));
    }
    changes.extend(directories(before, after));
    changes.extend(placements(before, after));
    let mut of_topics = topics(before, after);
    changes.extend(of_topics.by_ref().take(TOPIC_CHANGES_MAX));
    let rest = of_topics.count();
    let text = format!("Made {} to topics, which are not listed.", count(rest, "more change"));
    changes.extend((0 < rest).then(|| Change::new(Subject::Cluster, text)));
    changes
}

fn brokers(before: &Image, after: &Image) -> Vec<Change> {
    let states = |image: &Image| image.brokers.iter().map(|one| (one.id, one.is_fenced)).collect::<BTreeMap<_, _>>();
    let (old, new) = (states(before), states(after));
    let changes = old.keys().chain(new.keys()).collect::<BTreeSet<_>>().into_iter().filter_map(|id| {
        let what = match (old.get(id), new.get(id)) {
            (None, Some(false)) => "joined the cluster",
            (Some(false), Some(true)) => "went away",
            (Some(true), Some(false)) => "came back",
            (Some(_), None) => "left the cluster",
            _ => return None,
        };
        Some(Change::new(Subject::Broker(id.0), format!("Broker {id} {what}.")))
    });
    changes.collect()
}

fn directories<'a>(before: &'a Image, after: &'a Image) -> impl Iterator<Item = Change> + 'a {
    after.directories.iter().map(|one| &one.facts).filter_map(|new| {
        let mut all = before.directories.iter().map(|one| &one.facts);
        let old = all.find(|old| old.broker == new.broker && old.path == new.path)?;
        let state = if new.is_offline { "failed" } else { "works again" };
        let what = format!("Log directory {} of broker {} {state}.", new.path, new.broker);
        (old.is_offline != new.is_offline).then(|| Change::new(Subject::Broker(new.broker.0), what))
    })
}

/// Counts the changes of leaders and replicas. It names no topic, since the subject is the cluster.
fn placements(before: &Image, after: &Image) -> Vec<Change> {
    let (mut from, mut to) = (BTreeSet::<NodeId>::new(), BTreeSet::<NodeId>::new());
    let mut led = BTreeMap::<NodeId, [usize; 2]>::new();
    let (mut moved, mut lost, mut regained, mut reassigned) = (0, 0, 0, 0);
    for (old, new) in after.topics.iter().filter_map(|new| Some((same(before, new)?, new))) {
        for (old, new) in old.partitions.iter().zip(&new.partitions).map(|(a, b)| (&a.placement, &b.placement)) {
            reassigned += usize::from(old.replicas != new.replicas);
            old.leader.into_iter().for_each(|id| led.entry(id).or_default()[0] += 1);
            new.leader.into_iter().for_each(|id| led.entry(id).or_default()[1] += 1);
            match (old.leader, new.leader) {
                (Some(old), Some(new)) if old != new => {
                    moved += 1;
                    from.insert(old);
                    to.insert(new);
                }
                (Some(_), None) => lost += 1,
                (None, Some(_)) => regained += 1,
                _ => {}
            }
        }
    }
    let named = |ids: &BTreeSet<NodeId>| format!("broker{} {}", if ids.len() == 1 { "" } else { "s" }, list(ids));
    let partitions = |number| count(number, "partition");
    let change = |number, what| (0 < number).then(|| Change::new(Subject::Cluster, what));
    // An election in the console records the same values, which shows that it is the cause.
    let led = led
        .iter()
        .map(|(id, [old, new])| Difference::new(format!("partitions led by broker {id}"), Some(old), Some(new)));
    let changes = [
        change(reassigned, format!("The replicas of {} changed.", partitions(reassigned))),
        change(
            moved,
            format!("The leadership of {} moved from {} to {}.", partitions(moved), named(&from), named(&to)),
        )
        .map(|change| change.with_differences(led)),
        change(lost, format!("{} lost the leader.", partitions(lost))),
        change(regained, format!("{} got a leader again.", partitions(regained))),
    ];
    changes.into_iter().flatten().collect()
}

fn topics<'a>(before: &'a Image, after: &'a Image) -> impl Iterator<Item = Change> + 'a {
    let change = |topic: &Topic, verb: &str| {
        Change::new(Subject::Topic(topic.name.to_string()), format!("{verb} topic {}.", topic.name))
    };
    let of_users = |image: &'a Image| image.topics.iter().filter(|topic| !topic.is_internal && &*topic.name != TOPIC);
    let deleted = of_users(before).filter(move |old| same(after, old).is_none()).map(move |old| change(old, "Deleted"));
    let others = of_users(after).flat_map(move |new| {
        let Some(old) = same(before, new) else { return [Some(change(new, "Created")), None] };
        let grown = (old.partitions.len() < new.partitions.len()).then(|| {
            let counts = Difference::new("partitions", Some(old.partitions.len()), Some(new.partitions.len()));
            change(new, "Added partitions to").with_differences([counts])
        });
        let changed = old.settings.zip(new.settings).filter(|(old, new)| old != new);
        [grown, changed.map(|pair| change(new, "Changed the settings of").with_differences(settings(pair)))]
    });
    deleted.chain(others.flatten())
}

/// Returns the topic in another image, unless it was deleted and created again.
fn same<'a>(image: &'a Image, topic: &Topic) -> Option<&'a Topic> {
    image.topic(&topic.name).filter(|other| other.id == topic.id)
}

fn settings((old, new): (TopicSettings, TopicSettings)) -> Vec<Difference> {
    let values = |one: TopicSettings| {
        let limit = |limit: Option<u128>| limit.map_or("-1".to_owned(), |limit| limit.to_string());
        [
            ("min.insync.replicas", one.in_sync_min.to_string()),
            ("unclean.leader.election.enable", one.allows_unclean_election.to_string()),
            ("compaction", if one.is_compacted { "on" } else { "off" }.to_owned()),
            ("retention.ms", limit(one.retention.map(|time| time.as_millis()))),
            ("retention.bytes", limit(one.retention_bytes.map(u128::from))),
            ("recompression", if one.recompresses { "on" } else { "off" }.to_owned()),
            ("remote.storage.enable", one.is_tiered.to_string()),
            ("ottla.import", one.is_importing.to_string()),
            ("diskless.enable", one.is_diskless.to_string()),
            ("segment.bytes", one.segment_bytes.to_string()),
        ]
    };
    // The image has no limits for a topic that is only compacted, although its keys keep their values.
    let is_known = |key: &str| old.is_compacted == new.is_compacted || !key.starts_with("retention.");
    let pairs = values(old).into_iter().zip(values(new)).filter(|((key, _), _)| is_known(key));
    pairs.map(|((key, old), (_, new))| Difference::new(key, Some(old), Some(new))).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use ottla_vocabulary::{TopicId, Uuid};

    use super::*;
    use crate::image::{Broker, Partition, Placement};

    fn topic(name: &str, id: u8, leaders: &[i32], in_sync_min: usize) -> Topic {
        let placement =
            |leader: &i32| Placement { leader: (0 <= *leader).then_some(NodeId(*leader)), ..Placement::default() };
        let partitions = leaders.iter().map(|leader| Partition::new(Arc::new(placement(leader))));
        let (id, settings) = (TopicId(Uuid([id; 16])), Some(TopicSettings { in_sync_min, ..TopicSettings::default() }));
        Topic { name: name.into(), id, partitions: partitions.collect(), settings, ..Topic::default() }
    }

    fn image(fenced: &[bool], topics: Vec<Topic>) -> Image {
        let broker =
            |(id, is_fenced): (i32, &bool)| Broker { id: NodeId(id), address: None, rack: None, is_fenced: *is_fenced };
        Image { brokers: (0..).zip(fenced).map(broker).collect(), topics, ..Image::default() }
    }

    #[test]
    fn causes_come_before_effects_and_the_first_image_is_no_change() {
        let before = image(&[false, false], vec![topic("a", 1, &[0, 1, 1], 1), topic("b", 2, &[1], 1)]);
        let after = image(&[false, true], vec![topic("a", 1, &[0, 0, -1, 0], 2), topic("b", 3, &[0], 1)]);
        let changes = compare(&before, &after);
        assert_eq!(
            changes.iter().map(|change| change.what.as_str()).collect::<Vec<_>>(),
            [
                "Broker 1 went away.",
                "The leadership of 1 partition moved from broker 1 to broker 0.",
                "1 partition lost the leader.",
                "Deleted topic b.",
                "Added partitions to topic a.",
                "Changed the settings of topic a.",
                "Created topic b.",
            ]
        );
        // New partitions do not count, such as that of the journal's own topic.
        assert_eq!(changes[1].differences[0], Difference::new("partitions led by broker 0", Some(1), Some(2)));
        assert_eq!(changes[5].differences, [Difference::new("min.insync.replicas", Some(1), Some(2))]);
        assert_eq!((compare(&Image::default(), &after), compare(&after, &after)), (vec![], vec![]));
    }

    #[test]
    fn a_bulk_change_is_counted() {
        let many = (100..400).map(|number| topic(&number.to_string(), 1, &[0], 1)).collect();
        let changes = compare(&image(&[false], vec![]), &image(&[false], many));
        assert_eq!(changes.len(), TOPIC_CHANGES_MAX + 1);
        assert_eq!(changes[TOPIC_CHANGES_MAX].what, "Made 250 more changes to topics, which are not listed.");
    }
}
