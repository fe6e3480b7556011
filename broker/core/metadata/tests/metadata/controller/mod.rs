//! A controller for scenarios, driven by text commands: an image with its log, sessions, a clock and random numbers.
//!
//! A command consists of a verb, a subject, and options of the form `name=value`. Lists are comma-separated.

mod acls;
mod bounds;
mod brokers;
mod tokens;

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_config::{BrokerConfig, Properties};
use ottla_metadata::decide::configs::{ConfigChange, Operation};
use ottla_metadata::decide::features::{FeatureUpdate, UpgradeType};
use ottla_metadata::decide::leadership::Election;
use ottla_metadata::decide::{
    Decision, Outcome, activate, alter_partition, configs, create_partitions, create_topics, delete_topics, elect,
    features, reassign, scram,
};
use ottla_metadata::image::{Features, LeaderRecovery, Partition, Resource, ResourceType};
use ottla_metadata::snapshot::{Quorum, image_records, read_snapshot, write_snapshot};
use ottla_metadata::{Context, Delta, Metadata, Record, Refusal, Sessions, SnapshotId, bootstrap, record_bytes};
use ottla_replicated::harness::Harness;
use ottla_vocabulary::{Duration, Instant, NodeId, PartitionIndex, Timestamp, Uuid};
use ottla_wire::MetadataRecord;
use ottla_wire::alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion};
use ottla_wire::create_partitions_request::{CreatePartitionsAssignment, CreatePartitionsTopic};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};

use crate::show::{self, refusal};

const SESSION: Duration = Duration::from_secs(9);

pub(crate) struct Controller {
    harness: Harness<Metadata>,
    sessions: Sessions,
    config: BrokerConfig,
    now: Instant,
    dice: u64,
    features: BTreeMap<String, (i16, i16)>,
}

/// A parsed command.
struct Command<'a> {
    verb: &'a str,
    about: &'a str,
    options: Vec<(&'a str, &'a str)>,
}

impl<'a> Command<'a> {
    fn parse(line: &'a str) -> Command<'a> {
        let mut words = line.split_whitespace();
        let verb = words.next().unwrap_or_default();
        let mut about = "";
        let mut options = Vec::new();
        for (place, word) in words.enumerate() {
            match word.split_once('=') {
                None if place == 0 => about = word,
                Some((name, value)) => options.push((name, value)),
                None => options.push((word, "")),
            }
        }
        Command { verb, about, options }
    }

    fn option(&self, name: &str) -> Option<&'a str> {
        self.options.iter().find(|(own, _)| *own == name).map(|(_, value)| *value)
    }

    fn number<N: core::str::FromStr>(&self, name: &str, otherwise: N) -> N {
        self.option(name).map_or(otherwise, |text| text.parse().unwrap_or_else(|_| panic!("{name}={text}")))
    }

    fn has(&self, name: &str) -> bool {
        self.option(name).is_some()
    }

    fn about_node(&self) -> NodeId {
        NodeId(self.about.parse().expect("the number of a node"))
    }

    /// Parses `a.b:1,c:2` into names and values.
    fn pairs(&self, name: &str) -> Vec<(String, String)> {
        let list = self.option(name).unwrap_or_default().split(',').filter(|entry| !entry.is_empty());
        let pairs = list.map(|entry| entry.split_once(':').unwrap_or((entry, "")));
        // A command is split at spaces, so `␣` stands for a space inside a value.
        pairs.map(|(name, value)| (name.into(), value.replace('␣', " "))).collect()
    }

    /// Parses `1+2/3+4` into the replicas of two partitions.
    fn assignments(&self) -> Option<Vec<Vec<i32>>> {
        let numbers = |list: &str| list.split('+').filter_map(|number| number.parse().ok()).collect();
        Some(self.option("assign")?.split('/').map(numbers).collect())
    }
}

/// Returns the id that a scenario abbreviates with a small number.
fn id(number: u8) -> Uuid {
    Uuid([number; 16])
}

fn owned(bytes: Vec<u8>) -> MetadataRecord<'static> {
    MetadataRecord::from_bytes(Box::leak(bytes.into_boxed_slice())).expect("what was written can be read")
}

impl Controller {
    pub(crate) fn new() -> Controller {
        let file = "process.roles=broker,controller
            node.id=1
            delegation.token.secret.key=secret
            listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
            controller.listener.names=CONTROLLER
            controller.quorum.bootstrap.servers=127.0.0.1:9093
            num.partitions=2
            default.replication.factor=1
            log.retention.hours=24";
        let file = Properties::parse(file).expect("a good file");
        let (config, _) = BrokerConfig::load(&file).expect("a good configuration");
        let through_bytes = |record: &Record| {
            let finalized = ottla_metadata::image::MetadataVersion::LATEST;
            owned(record_bytes(record, finalized))
        };
        let now = Instant::from_millis(0);
        let harness = Harness::new(Metadata::default(), through_bytes);
        let sessions = Sessions::begin(harness.state.image(), SESSION, now);
        let supported = Features::default().supported();
        let features = supported.into_iter().map(|(name, range)| (name, (range.min, range.max))).collect();
        Controller { harness, sessions, config, now, dice: 42, features }
    }

    /// Returns the settings of a topic, as `key=value` with spaces between them.
    pub(crate) fn settings(&self, topic: &str) -> String {
        let settings = self.harness.state.image().configs.properties(&Resource::topic(topic));
        Vec::from_iter(settings.iter().map(|(name, value)| format!("{name}={value}"))).join(" ")
    }

    /// Returns the first partition of a topic.
    pub(crate) fn partition(&self, topic: &str) -> Arc<Partition> {
        let topic = self.harness.state.image().topics.by_text(topic).expect("a topic");
        Arc::clone(topic.partition(PartitionIndex(0)).expect("a partition"))
    }

    /// Performs one command, and returns the lines of its transcript.
    pub(crate) fn perform(&mut self, line: &str) -> Vec<String> {
        let command = Command::parse(line);
        let before = self.harness.state.published().clone();
        let from = self.harness.log.len();
        let reply = match command.verb {
            "activate" => self.activate(&command),
            "support" => self.support(&command),
            "file" => self.file(&command),
            "after" => self.after(&command),
            "register" => self.register(&command),
            "register-controller" => self.register_controller(&command),
            "heartbeat" => self.heartbeat(&command),
            "assign" => self.assign(&command),
            "fence-stale" => self.fence_stale(),
            "unregister" => self.unregister(&command),
            "create-topic" => self.create_topic(&command),
            "create-partitions" => self.create_partitions(&command),
            "delete-topic" => self.delete_topic(&command),
            "create-acl" => self.create_acl(&command),
            "delete-acl" => self.delete_acl(&command),
            "alter" => self.alter(&command),
            "replace" => self.replace(&command),
            "elect" => self.elect(&command),
            "elect-all" => self.elect_all(&command),
            "reassign" => self.reassign(&command),
            "in-sync" => self.in_sync(&command),
            "balance" => self.balance(),
            "producer-ids" => self.producer_ids(&command),
            "feature" => self.feature(&command),
            "scram" => self.scram(&command),
            "disconnected" => self.disconnected(&command),
            "begin-leadership" => self.begin_leadership(),
            "show" => return show::image(self.harness.state.image(), command.about),
            verb => panic!("there is no command {verb}"),
        };
        self.check_snapshot();
        let mut answer: Vec<String> = self.harness.log[from..].iter().map(show::record).collect();
        answer.extend(show::delta(&Delta::between(&before, self.harness.state.published())));
        answer.extend(reply);
        answer
    }

    fn decide<Reply>(&mut self, decide: impl FnOnce(Context<'_>, &Sessions, &mut u64) -> Decision<Reply>) -> Reply {
        let Controller { harness, sessions, config, dice, .. } = self;
        harness.perform(|metadata| {
            let (image, used_percents) = (metadata.image(), sessions.used_percents());
            let context = Context {
                image,
                config,
                cluster_id: "cluster",
                kraft_version: 1,
                used_percents,
                memory_limits: sessions.memory_limits(),
            };
            decide(context, sessions, dice)
        })
    }

    fn act<Reply>(
        &mut self,
        decide: impl FnOnce(Context<'_>, &Sessions, &mut u64) -> Outcome<Reply>,
        shown: impl FnOnce(Reply) -> Vec<String>,
    ) -> Vec<String> {
        match self.decide(decide) {
            Ok(reply) => shown(reply),
            Err(refused) => vec![refusal(&refused)],
        }
    }

    fn activate(&mut self, command: &Command<'_>) -> Vec<String> {
        let asked = command.pairs("features").into_iter().map(|(name, level)| (name, level.parse().expect("a level")));
        // No decision of the controller depends on this feature, and its record would move all offsets in the scripts.
        let asked: Vec<_> = [("transaction.version".to_owned(), 0)].into_iter().chain(asked).collect();
        let records: Vec<Record> = match bootstrap::bootstrap_records(&asked) {
            Ok(records) => records,
            Err(error) => return vec![format!("error: {error}")],
        };
        self.decide(|context, _, _| activate::decide_activate(context, &records, false));
        vec![]
    }

    /// Sets the range that registering nodes claim for a feature, and optionally finalizes a level as Apache Kafka
    /// would have.
    fn support(&mut self, command: &Command<'_>) -> Vec<String> {
        let max = command.number("max", 0);
        self.features.insert(command.about.to_owned(), (0, max));
        if command.has("finalized") {
            let record = ottla_wire::FeatureLevelRecord {
                name: command.about.to_owned().into(),
                feature_level: command.number("finalized", 0),
            };
            self.decide(|_, _, _| Decision::new(vec![record.into()], ()));
        }
        vec![]
    }

    fn file(&mut self, command: &Command<'_>) -> Vec<String> {
        let mut file = self.config.layers.file.clone();
        for (name, value) in &command.options {
            match *value {
                "unset" => drop(file.remove(name)),
                _ => file.set(*name, *value),
            }
        }
        self.config = BrokerConfig::load(&file).expect("a good configuration").0;
        vec![]
    }

    fn after(&mut self, command: &Command<'_>) -> Vec<String> {
        let millis = command.about.strip_suffix("ms").and_then(|text| text.parse().ok()).expect("a time in ms");
        self.now = self.now + Duration::from_millis(millis);
        vec![]
    }

    fn begin_leadership(&mut self) -> Vec<String> {
        self.sessions = Sessions::begin(self.harness.state.image(), SESSION, self.now);
        vec![]
    }

    /// `scram delete=alice:1 set=bob:1,carol:2 iterations=4096`: user names with mechanism codes.
    fn scram(&mut self, command: &Command<'_>) -> Vec<String> {
        let named = |option: &str| {
            command.pairs(option).into_iter().map(|(user, code)| (user, code.parse().expect("a number")))
        };
        let deletions =
            named("delete").map(|(name, mechanism)| ScramCredentialDeletion { name: name.into(), mechanism });
        let upsertions = named("set").map(|(name, mechanism)| ScramCredentialUpsertion {
            name: name.into(),
            mechanism,
            iterations: command.number("iterations", 4096),
            salt: b"salt".into(),
            salted_password: b"salted".into(),
            ..Default::default()
        });
        let (deletions, upsertions): (Vec<_>, Vec<_>) = (deletions.collect(), upsertions.collect());
        let results =
            self.decide(|context, _, _| scram::decide_alter_scram_credentials(context, &deletions, &upsertions));
        let shown =
            |result: Result<(), Refusal>| result.map_or_else(|refused| refusal(&refused), |()| "done".to_owned());
        results.into_iter().map(|(user, result)| format!("{user}: {}", shown(result))).collect()
    }

    fn create_topic(&mut self, command: &Command<'_>) -> Vec<String> {
        let assignments = command.assignments();
        let config = |(name, value): (String, String)| CreatableTopicConfig {
            name: name.into(),
            value: Some(value).filter(|value| value != "null").map(Into::into),
        };
        let first: i32 = command.number("first", 0);
        let topic = CreatableTopic {
            name: command.about.to_owned().into(),
            num_partitions: command.number("partitions", -1),
            replication_factor: command.number("rf", -1),
            assignments: (first..)
                .zip(assignments.unwrap_or_default())
                .map(|(partition_index, ids)| CreatableReplicaAssignment { partition_index, broker_ids: ids.into() })
                .collect(),
            configs: command.pairs("configs").into_iter().map(config).collect(),
        };
        let validate = command.has("validate");
        let shown = command.has("show-configs");
        self.act(
            |context, _, dice| {
                let mut random = || next(dice);
                let topics = if command.has("twice") { vec![topic.clone(), topic] } else { vec![topic] };
                create_topics::decide_create_topics(
                    context,
                    &topics,
                    validate,
                    &|_| shown,
                    &mut random,
                    &mut |_| Ok(()),
                )
            },
            |results| results.iter().flat_map(show::created).collect(),
        )
    }

    fn create_partitions(&mut self, command: &Command<'_>) -> Vec<String> {
        let assignment = |ids: Vec<i32>| CreatePartitionsAssignment { broker_ids: ids.into() };
        let topic = CreatePartitionsTopic {
            name: command.about.to_owned().into(),
            count: command.number("count", 0),
            assignments: command.assignments().map(|lists| lists.into_iter().map(assignment).collect()),
        };
        let validate = command.has("validate");
        self.act(
            |context, _, dice| {
                create_partitions::decide_create_partitions(
                    context,
                    &[topic],
                    validate,
                    &mut || next(dice),
                    &mut |_| Ok(()),
                )
            },
            |replies| show::each(&replies),
        )
    }

    fn delete_topic(&mut self, command: &Command<'_>) -> Vec<String> {
        let known = self.harness.state.image().topics.by_text(command.about).map(|topic| topic.id);
        let ids = [known.unwrap_or(ottla_vocabulary::TopicId(id(255)))];
        self.act(
            |context, _, _| delete_topics::decide_delete_topics(context, &ids, &mut |_| Ok(())),
            |replies| show::each(&replies),
        )
    }

    fn alter(&mut self, command: &Command<'_>) -> Vec<String> {
        let mut changes = Vec::new();
        for (verb, rest) in &command.options {
            let (name, value) = rest.split_once(':').unwrap_or((rest, ""));
            let operation = match *verb {
                "set" => Operation::Set(value.replace('+', ",")),
                "append" => Operation::Append(value.replace('+', ",")),
                "subtract" => Operation::Subtract(value.replace('+', ",")),
                "delete" => Operation::Delete,
                _ => continue,
            };
            changes.push(ConfigChange { name: name.to_owned(), operation });
        }
        let resources = [(resource(command.about), changes)];
        let (validate, direct) = (command.has("validate"), command.has("direct"));
        let replies = self
            .decide(|context, _, _| configs::decide_incremental_alter_configs(context, &resources, validate, !direct));
        show::each(&replies)
    }

    fn replace(&mut self, command: &Command<'_>) -> Vec<String> {
        let resources = [(resource(command.about), command.pairs("configs").into_iter().collect())];
        let replies = self.decide(|context, _, _| configs::decide_alter_configs(context, &resources, false, true));
        show::each(&replies)
    }

    fn elect(&mut self, command: &Command<'_>) -> Vec<String> {
        let (topic, index) = command.about.rsplit_once('-').expect("a partition");
        let index = PartitionIndex(index.parse().expect("a partition"));
        let election = if command.has("unclean") { Election::Unclean } else { Election::Preferred };
        let reply: Result<(), Refusal> =
            self.decide(|context, _, _| match elect::elect_leader(context, topic, index, election) {
                Ok(record) => Decision::new(vec![record], Ok(())),
                Err(refused) => Decision::reply(Err(refused)),
            });
        show::each(&[reply])
    }

    fn elect_all(&mut self, command: &Command<'_>) -> Vec<String> {
        let election = if command.has("unclean") { Election::Unclean } else { Election::Preferred };
        let elections = self.decide(|context, _, _| elect::decide_elect_leaders(context, None, election));
        let results = elections.into_iter().flat_map(|(topic, results)| {
            results
                .into_iter()
                .map(move |(index, result)| format!("{topic}-{index}: {}", show::each(&[result]).concat()))
        });
        results.collect()
    }

    /// `reassign t-0 to=3+4`; without `to` it cancels the reassignment.
    fn reassign(&mut self, command: &Command<'_>) -> Vec<String> {
        let (topic, index) = command.about.rsplit_once('-').expect("a partition");
        let index = PartitionIndex(index.parse().expect("a partition"));
        let replicas =
            command.option("to").map(|to| to.split('+').filter_map(|id| id.parse().ok()).map(NodeId).collect());
        let one = reassign::Reassignment { topic, index, replicas, rate_max: None };
        let asked = if command.has("twice") { vec![one.clone(), one] } else { vec![one] };
        let replies =
            self.decide(|context, _, _| reassign::decide_reassign(context, &asked, !command.has("same-factor")));
        show::each(&replies)
    }

    /// `in-sync t-0 isr=1+2`: the leader asks for this ISR.
    fn in_sync(&mut self, command: &Command<'_>) -> Vec<String> {
        let (topic, index) = command.about.rsplit_once('-').expect("a partition");
        let index = PartitionIndex(index.parse().expect("a partition"));
        let image = self.harness.state.image();
        let topic = image.topics.by_text(topic).expect("a topic");
        let partition = topic.partition(index).expect("a partition");
        let leader = partition.leader.expect("a leader");
        let isr = command.option("isr").unwrap_or_default().split('+').filter_map(|id| id.parse().ok());
        let asked = alter_partition::InSync {
            topic: topic.id,
            index,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: isr.map(|id| (NodeId(id), None)).collect(),
            recovery: LeaderRecovery::Recovered,
        };
        let epoch = image.cluster.broker(leader).expect("a broker").epoch;
        self.act(
            |context, _, _| alter_partition::decide_alter_partition(context, leader, epoch, &[asked]),
            |replies| {
                replies
                    .into_iter()
                    .map(|reply| reply.map_or_else(|code| code.name().to_owned(), |_| "done".to_owned()))
                    .collect()
            },
        )
    }

    fn balance(&mut self) -> Vec<String> {
        let now = self.now;
        let more = self.decide(|context, sessions, _| elect::decide_balance_leaders(context, sessions, now));
        if more { vec!["more is left".to_owned()] } else { vec![] }
    }

    fn feature(&mut self, command: &Command<'_>) -> Vec<String> {
        let upgrade = match () {
            () if command.has("safe") => UpgradeType::SafeDowngrade,
            () if command.has("unsafe") => UpgradeType::UnsafeDowngrade,
            () if command.has("strange") => UpgradeType::from_code(9),
            () => UpgradeType::Upgrade,
        };
        let update = FeatureUpdate { name: command.about.to_owned(), level: command.number("to", 0), upgrade };
        let validate = command.has("validate");
        let voters = command.option("voters").unwrap_or("1").split(',');
        let voters: Vec<NodeId> = voters.map(|id| NodeId(id.parse().expect("the number of a node"))).collect();
        self.act(|context, _, _| features::decide_update_features(context, &voters, &[update], validate), |()| vec![])
    }

    /// Checks that the image survives a round trip through a snapshot.
    fn check_snapshot(&self) {
        let image = self.harness.state.published();
        let id = SnapshotId { end: image.end, epoch: image.epoch };
        let quorum = Quorum { last_record: Timestamp(5), kraft_version: 1, voters: None };
        let mut bytes = Vec::new();
        let mut sink = |batch: &[u8]| {
            bytes.extend_from_slice(batch);
            Ok::<_, ottla_records::BuildError>(())
        };
        write_snapshot(id, image_records(image), image, &quorum, Timestamp(9), &mut sink)
            .expect("a snapshot is written");
        let (read, read_quorum) = read_snapshot(id, &bytes).expect("a snapshot is read");
        assert_eq!(read_quorum, quorum);
        let records = |image| image_records(image).collect::<Vec<_>>();
        assert_eq!(records(read.image()), records(image), "the image survives a snapshot");
    }
}

fn resource(text: &str) -> Resource {
    let (kind, name) = text.split_once('/').expect("topic/NAME, broker/ID, group/NAME or metrics/NAME");
    let kind = match kind {
        "topic" => ResourceType::TOPIC,
        "broker" => ResourceType::BROKER,
        "group" => ResourceType::GROUP,
        "metrics" => ResourceType::CLIENT_METRICS,
        _ => ResourceType(99),
    };
    Resource::new(kind, name)
}

pub(crate) fn next(state: &mut u64) -> u64 {
    *state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
    *state ^ (*state >> 29)
}
