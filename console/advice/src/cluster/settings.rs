//! Findings about topics that promise less than their owners may think. They apply only to clusters of several brokers.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::NodeId;

use super::{Broker, ClusterFacts, Topic};
use crate::report::{Finding, Kind, Seen, Severity};
use crate::words::subject;

/// A weakness: the test that finds it in a topic and describes the topic, and the words about it.
struct Rule {
    find: fn(&Topic, &BTreeMap<NodeId, Broker>) -> Option<String>,
    verbs: [&'static str; 2],
    what: &'static str,
    why: &'static str,
    remedy: &'static str,
}

const RULES: [Rule; 6] = [
    Rule {
        find: |topic, _| (factor(topic) == 1).then(|| "replication factor 1".to_owned()),
        verbs: ["has", "have"],
        what: "only one replica",
        why: "Such a partition is offline whenever its broker restarts, and is lost with its disk.",
        remedy: "Raise the replication factor, with `spec.replicas` of the KafkaTopic or with `ottla reassign`.",
    },
    Rule {
        find: |topic, _| (3 <= factor(topic) && topic.settings?.in_sync_min == 1).then(|| copies(topic))?,
        verbs: ["accepts", "accept"],
        what: "writes with acks=all that only one broker has",
        why: "With min.insync.replicas=1, a leader acknowledges alone once its followers have fallen behind.",
        remedy: "Set min.insync.replicas to 2.",
    },
    Rule {
        find: |topic, _| (2..=topic.settings?.in_sync_min).contains(&factor(topic)).then(|| copies(topic))?,
        verbs: ["refuses", "refuse"],
        what: "writes with acks=all whenever one broker restarts",
        why: "min.insync.replicas demands all replicas.",
        remedy: "Raise the replication factor above min.insync.replicas.",
    },
    Rule {
        find: |topic, _| {
            topic.settings?.allows_unclean_election.then(|| "unclean.leader.election.enable=true".to_owned())
        },
        verbs: ["allows", "allow"],
        what: "unclean leader elections",
        why: "A replica that lacks acknowledged records may become the leader, and those records are then lost.",
        remedy: "Set unclean.leader.election.enable to false, unless availability matters more than the records.",
    },
    Rule {
        find: in_one_rack,
        verbs: ["has", "have"],
        what: "partitions whose replicas are all in one rack",
        why: "The loss of that rack takes them offline, although the cluster has other racks.",
        remedy: "`ottla balance` spreads replicas over the racks.",
    },
    Rule {
        find: |topic, _| {
            let found = topic.settings.filter(|settings| settings.is_diskless && settings.recompresses);
            found.map(|_| "diskless.enable=true, and compression.type is not producer".to_owned())
        },
        verbs: ["is", "are"],
        what: "diskless and may recompress batches",
        why: "If a producer is routed to its zone and uses another codec, its batches are uploaded twice and wait twice.",
        remedy: "Set compression.type to producer on the topic, and choose the codec in the producers.",
    },
];

pub(super) fn inspect(facts: &ClusterFacts) -> Vec<Finding> {
    let (Some(brokers), Some(topics)) = (facts.brokers.known(), facts.topics.known()) else { return Vec::new() };
    let findings = RULES.iter().filter(|_| 1 < brokers.value.len()).filter_map(|rule| {
        let weak = topics.value.iter().filter_map(|(name, topic)| Some((name, (rule.find)(topic, &brokers.value)?)));
        let weak: Vec<_> = weak.map(|(name, detail)| topics.fact(format!("{name}: {detail}"))).collect();
        let what = format!("{} {}.", subject(weak.len(), "topic", rule.verbs), rule.what);
        let texts = [what, rule.why.to_owned(), rule.remedy.to_owned()];
        (!weak.is_empty()).then(|| Finding::new(Kind::WeakSettings, Severity::Note, texts).with(weak))
    });
    findings.chain(single_rack(brokers)).collect()
}

fn single_rack(seen: &Seen<BTreeMap<NodeId, Broker>>) -> Option<Finding> {
    let brokers = &seen.value;
    let racks: BTreeSet<Option<&str>> = brokers.values().map(|broker| broker.rack.as_deref()).collect();
    let rack = racks.first().copied().flatten().filter(|_| racks.len() == 1 && 1 < brokers.len())?;
    let texts = [
        format!("All {} brokers are in rack {rack}.", brokers.len()),
        "The loss of that rack takes every partition offline.".to_owned(),
        "Move some brokers to other racks; `ottla balance` then spreads the replicas.".to_owned(),
    ];
    let facts = brokers.keys().map(|id| seen.fact(format!("broker {id}: rack {rack}")));
    Some(Finding::new(Kind::WeakSettings, Severity::Note, texts).with(facts))
}

fn factor(topic: &Topic) -> usize {
    topic.partitions.iter().map(|partition| partition.replicas.len()).min().unwrap_or(0)
}

fn copies(topic: &Topic) -> Option<String> {
    Some(format!("replication factor {}, min.insync.replicas={}", factor(topic), topic.settings?.in_sync_min))
}

fn in_one_rack(topic: &Topic, brokers: &BTreeMap<NodeId, Broker>) -> Option<String> {
    let rack = |id: &NodeId| brokers.get(id)?.rack.as_deref();
    let racks: BTreeSet<&str> = brokers.keys().filter_map(rack).collect();
    topic.partitions.iter().enumerate().filter(|_| 1 < racks.len()).find_map(|(number, partition)| {
        let (first, others) = partition.replicas.split_first().filter(|(_, others)| !others.is_empty())?;
        let name = rack(first)?;
        others.iter().all(|id| rack(id) == Some(name)).then(|| format!("partition {number} is only in rack {name}"))
    })
}
