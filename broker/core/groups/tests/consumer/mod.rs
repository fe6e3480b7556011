//! The commands and the output of scripts about consumer groups, and the cluster whose topics they subscribe to.
//!
//! Partitions are written `t-0,t-1`. In the output, `t-0@2` is a partition with the member epoch in which it was assigned.

mod settle;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_groups::consumer::change::{Change, Held, PartitionId, Partitions};
use ottla_groups::consumer::describe::Description;
use ottla_groups::consumer::request::{Answer, Heartbeat, JOIN, Refusal, Resolved};
use ottla_groups::settings::MigrationPolicy;
use ottla_groups::{Action, Pattern, Record, Reply, Request};
use ottla_metadata::Metadata;
use ottla_replicated::Machine;
use ottla_vocabulary::{Duration, GroupId, MemberId, PartitionIndex, TopicId, Uuid};
use ottla_wire::{
    ConfigRecord, ConsumerProtocolAssignment, ConsumerProtocolSubscription, Message, MetadataRecord, PartitionRecord,
    RegisterBrokerRecord, RemoveTopicRecord, TopicRecord, consumer_protocol_assignment, consumer_protocol_subscription,
};

use crate::{World, list};

/// The `name=value` words of a command.
pub(crate) struct Words<'a>(pub(crate) &'a [&'a str]);

impl Words<'_> {
    pub(crate) fn get(&self, name: &str) -> Option<String> {
        self.0.iter().find_map(|word| word.strip_prefix(name)?.strip_prefix('=')).map(str::to_owned)
    }

    pub(crate) fn number(&self, name: &str) -> Option<i32> {
        self.get(name).map(|text| text.parse().unwrap())
    }

    pub(crate) fn names(&self, name: &str) -> Option<BTreeSet<String>> {
        self.get(name).map(|text| text.split(',').filter(|one| !one.is_empty()).map(str::to_owned).collect())
    }

    pub(crate) fn group(&self) -> String {
        self.get("group").unwrap_or("g".to_owned())
    }

    fn heartbeat(&self) -> Heartbeat {
        let epoch = self.number("epoch").unwrap();
        let owned = self.names("owned").or((epoch == JOIN).then(BTreeSet::new));
        Heartbeat {
            group: GroupId::new(&self.group()),
            member: MemberId::new(&self.get("member").unwrap()),
            epoch,
            instance: self.get("instance"),
            rack: self.get("rack"),
            client_id: "c".to_owned(),
            client_host: "/127.0.0.1".to_owned(),
            rebalance_timeout_ms: self.number("rebalance").or((epoch == JOIN).then_some(300_000)),
            topics: self.names("topics"),
            pattern: self.get("regex"),
            assignor: self.get("assignor"),
            owned: owned.map(|owned| {
                owned.iter().map(|one| split(one)).map(|(topic, index)| (id_of(topic), PartitionIndex(index))).collect()
            }),
            resolved: None,
        }
    }

    /// Returns the subscription of a classic consumer, if the join names `topics`.
    pub(crate) fn subscription(&self) -> Option<Vec<u8>> {
        let owned = self.names("owned").unwrap_or_default();
        let owned = owned.iter().map(|one| split(one)).map(|(topic, index)| {
            consumer_protocol_subscription::TopicPartition { topic: topic.into(), partitions: vec![index].into() }
        });
        let topics = self.names("topics")?.into_iter().map(Into::into).collect();
        let subscription =
            ConsumerProtocolSubscription { topics, owned_partitions: owned.collect(), ..Default::default() };
        Some([vec![0, 1], subscription.to_bytes(1).unwrap()].concat())
    }

    /// Returns the bytes of an assignment in a sync. One of the form `t-0+t-1` is encoded as consumers do it.
    pub(crate) fn assignment(&self, text: &str) -> Vec<u8> {
        if !self.0.contains(&"encoded") {
            return text.as_bytes().to_vec();
        }
        let partitions = text.split('+').filter(|one| !one.is_empty()).map(split).map(|(topic, index)| {
            consumer_protocol_assignment::TopicPartition { topic: topic.into(), partitions: vec![index].into() }
        });
        let user_data = self.get("user-data").map(|data| data.into_bytes().into());
        let assignment = ConsumerProtocolAssignment { assigned_partitions: partitions.collect(), user_data };
        [vec![0, 1], assignment.to_bytes(1).unwrap()].concat()
    }
}

/// Returns a cluster with the brokers 1 to 3 in the racks `r1` to `r3`.
pub(crate) fn cluster() -> Metadata {
    let mut metadata = Metadata::default();
    for broker_id in 1..=3 {
        let rack = Some(format!("r{broker_id}").into());
        change(&mut metadata, RegisterBrokerRecord { broker_id, rack, ..Default::default() });
    }
    metadata
}

fn change<'a>(metadata: &mut Metadata, record: impl Into<MetadataRecord<'a>>) {
    let offset = metadata.image().end;
    metadata.replay(offset, &record.into()).unwrap();
    metadata.advance(offset.next(), metadata.image().epoch);
}

impl World {
    /// Runs a command about consumer groups or the cluster. Returns false for any other command.
    pub(crate) fn obey_consumer(&mut self, words: &Words<'_>) -> bool {
        match words.0[0] {
            "heartbeat" => self.heartbeat(words.heartbeat()),
            "describe-consumers" => {
                self.requests += 1;
                let request = Request::ConsumerDescribe { group: GroupId::new(&words.group()) };
                let actions = self.shard.on_request(self.now, request, format!("describe#{}", self.requests));
                self.act(actions);
            }
            "topic" => self.grow_topic(words.0[1], words.number("partitions").unwrap()),
            "delete-topic" => change(&mut self.metadata, RemoveTopicRecord { topic_id: id_of(words.0[1]).0 }),
            "record-bytes-max" => self.shard.set_record_bytes_max(words.0[1].parse().unwrap()),
            "group-config" => {
                let (name, value) = words.0[1].split_once('=').unwrap();
                let (resource_name, value) = (words.group().into(), Some(value.into()));
                change(&mut self.metadata, ConfigRecord { resource_type: 32, resource_name, name: name.into(), value });
            }
            "broker-config" => {
                let config = &mut self.settings.consumer;
                match words.0[1].split_once('=').unwrap() {
                    ("max.size", size) => config.size_max = size.parse().unwrap(),
                    ("assignment.interval.ms", millis) => {
                        config.assignment_interval.default = Duration::from_millis(millis.parse().unwrap());
                    }
                    ("migration.policy", "disabled") => config.migration_policy = MigrationPolicy::Disabled,
                    ("migration.policy", "upgrade") => config.migration_policy = MigrationPolicy::Upgrade,
                    other => panic!("no setting {other:?}"),
                }
            }
            _ => return false,
        }
        self.observe();
        true
    }

    pub(crate) fn observe(&mut self) {
        self.shard.observe(&Arc::new(self.metadata.image().clone()), &self.settings.consumer);
    }

    /// Creates a topic or adds partitions to it. Partition *n* has its only replica on broker *n* % 3 + 1.
    fn grow_topic(&mut self, name: &str, partitions: i32) {
        let (topic_id, known) = (id_of(name).0, self.metadata.image().topics.by_text(name));
        let Some(known) = known.map(|topic| topic.partitions.len() as i32) else {
            change(&mut self.metadata, TopicRecord { name: name.into(), topic_id });
            return self.grow_topic(name, partitions);
        };
        for partition_id in known..partitions {
            let leader = partition_id % 3 + 1;
            let (replicas, isr) = (vec![leader].into(), vec![leader].into());
            change(
                &mut self.metadata,
                PartitionRecord { partition_id, topic_id, replicas, isr, leader, ..Default::default() },
            );
        }
    }

    /// Sends a heartbeat, and resolves its regular expression if the shard asks for that, as the API does.
    fn heartbeat(&mut self, heartbeat: Heartbeat) {
        self.requests += 1;
        let to = format!("heartbeat#{}", self.requests);
        let ask = |world: &mut World, heartbeat| {
            world.shard.on_request(world.now, Request::ConsumerHeartbeat(Box::new(heartbeat)), to.clone())
        };
        let mut actions = ask(self, heartbeat.clone());
        if let [Action::Reply { reply: Reply::ConsumerHeartbeat(Answer::Resolve(pattern)), .. }] = actions.as_slice() {
            self.happened.push(format!("resolve {pattern}"));
            let image = self.metadata.image();
            let topics =
                Pattern::compile(pattern).unwrap().select(image.topics.iter().map(|topic| topic.name.as_str()));
            let topics = topics.unwrap().into_iter().map(str::to_owned).collect();
            let resolved = Some(Resolved { pattern: pattern.clone(), topics, image_end: image.end });
            actions = ask(self, Heartbeat { resolved, ..heartbeat });
        }
        self.act(actions);
    }

    /// Checks that the log replays to the same state however far it is compacted, with or without its tombstones.
    pub(crate) fn check_compaction(&self) {
        if !self.transactional.is_empty() {
            return;
        }
        let live: Vec<Record> = self.shard.live_records().collect();
        let encoded: Vec<_> = self.log.iter().map(|record| record.to_bytes().unwrap()).collect();
        for (clean, keeps_tombstones) in (0..=self.log.len()).flat_map(|clean| [(clean, true), (clean, false)]) {
            let last: BTreeMap<_, _> = encoded[..clean].iter().map(|(key, _)| key).zip(0..).collect();
            let stays = |at: &usize| {
                clean <= *at || (last[&encoded[*at].0] == *at && (keeps_tombstones || encoded[*at].1.is_some()))
            };
            let compacted: Vec<Record> = (0..self.log.len()).filter(stays).map(|at| self.log[at].clone()).collect();
            assert_eq!(self.replay(&compacted).live_records().collect::<Vec<_>>(), live, "compacted up to {clean}");
        }
    }
}

/// The id of a topic is its name, padded.
pub(crate) fn id_of(name: &str) -> TopicId {
    TopicId(Uuid(std::array::from_fn(|at| name.as_bytes().get(at).copied().unwrap_or(b' '))))
}

fn split(partition: &str) -> (&str, i32) {
    let (topic, index) = partition.rsplit_once('-').unwrap();
    (topic, index.parse().unwrap())
}

pub(crate) fn show_partition((topic, index): &PartitionId) -> String {
    format!("{}-{index}", String::from_utf8_lossy(&topic.0.0).trim_end())
}

pub(crate) fn show_partitions(partitions: &Partitions) -> String {
    partitions.iter().map(show_partition).collect::<Vec<_>>().join(",")
}

fn show_held(held: &Held) -> String {
    held.iter().map(|(partition, epoch)| format!("{}@{epoch}", show_partition(partition))).collect::<Vec<_>>().join(",")
}

/// Decodes the assignment of a classic consumer, if the bytes are one.
pub(crate) fn show_assignment(bytes: &[u8]) -> Option<String> {
    let assignment = ConsumerProtocolAssignment::from_bytes(bytes.strip_prefix(&[0, 1])?, 1).ok()?;
    let mut partitions = Vec::new();
    for topic in &assignment.assigned_partitions {
        partitions.extend(topic.partitions.iter().map(|index| format!("{}-{index}", topic.topic)));
    }
    Some(partitions.join("+"))
}

pub(crate) fn show_refusal(refusal: &Refusal) -> String {
    format!("{:?}{}", refusal.code, refusal.message.as_ref().map(|message| format!(": {message}")).unwrap_or_default())
}

pub(crate) fn show_answer(answer: &Answer) -> String {
    match answer {
        Answer::Accepted(accepted) => {
            let assignment = accepted.assignment.as_ref().map(|one| format!(" assignment=[{}]", show_partitions(one)));
            format!(
                "epoch={} interval={}{}",
                accepted.epoch,
                accepted.interval.as_millis(),
                assignment.unwrap_or_default()
            )
        }
        Answer::Refused(refusal) => show_refusal(refusal),
        Answer::Resolve(pattern) => format!("resolve {pattern}"),
    }
}

pub(crate) fn show_description(group: &Result<Description, Refusal>) -> String {
    let group = match group {
        Ok(group) => group,
        Err(refusal) => return show_refusal(refusal),
    };
    let members = list(&group.members, |one| {
        format!(
            "{}@{} has [{}] target [{}]",
            one.member,
            one.epoch,
            show_partitions(&one.assignment),
            show_partitions(&one.target)
        )
    });
    format!(
        "{:?} epoch={} target-epoch={} {}: {members}",
        group.state,
        group.epoch,
        group.target_epoch,
        group.assignor.name()
    )
}

pub(crate) fn show_change(change: &Change) -> String {
    let names = |names: &BTreeSet<String>| Vec::from_iter(names.clone()).join(",");
    let (key, value) = match change {
        Change::Epoch(value) => ("epoch".to_owned(), value.map(|one| one.epoch.to_string())),
        Change::LegacyTopics(value) => ("legacy topics".to_owned(), value.as_ref().map(|_| String::new())),
        Change::TargetEpoch(value) => ("target epoch".to_owned(), value.map(|one| one.epoch.to_string())),
        Change::Target(id, value) => {
            (format!("target of {id}"), value.as_ref().map(|one| format!("[{}]", show_partitions(one))))
        }
        Change::Pattern(text, value) => {
            (format!("regex {text}"), value.as_ref().map(|one| format!("[{}]", names(&one.topics))))
        }
        Change::Member(id, value) => {
            let value = value.as_ref().map(|one| {
                let classic = if one.classic.is_some() { " classic" } else { "" };
                format!("[{}]{}{classic}", names(&one.topics), one.pattern)
            });
            (format!("member {id}"), value)
        }
        Change::Current(id, value) => {
            let value = value.as_ref().map(|one| {
                let revoking = if one.revoking.is_empty() {
                    String::new()
                } else {
                    format!(" revoking [{}]", show_held(&one.revoking))
                };
                format!("epoch={} {:?} [{}]{revoking}", one.epoch, one.state, show_held(&one.assigned))
            });
            (format!("current of {id}"), value)
        }
    };
    format!("{key} {}", value.as_deref().unwrap_or("forgotten"))
}
