//! The commands that brokers send: registrations, heartbeats, directory assignments and requests for producer ids.

use ottla_metadata::decide::{assign_directories, fence, heartbeat, producer_ids, register, unregister};
use ottla_metadata::held::{self, HeldLog};
use ottla_vocabulary::{BrokerEpoch, Duration, NodeId, Uuid};
use ottla_wire::assign_replicas_to_dirs_request::{DirectoryData, PartitionData, TopicData};
use ottla_wire::broker_registration_request::{Feature, Listener};
use ottla_wire::{AssignReplicasToDirsRequest, BrokerHeartbeatRequest, BrokerRegistrationRequest, ErrorCode};

use super::{Command, Controller, id};

impl Controller {
    pub(super) fn register_controller(&mut self, command: &Command<'_>) -> Vec<String> {
        let features =
            self.features.iter().map(|(name, (min, max))| ottla_wire::controller_registration_request::Feature {
                name: name.clone().into(),
                min_supported_version: *min,
                max_supported_version: *max,
            });
        let (controller_id, features) = (command.about_node().0, features.collect());
        let request = ottla_wire::ControllerRegistrationRequest { controller_id, features, ..Default::default() };
        self.act(|context, _, _| register::decide_register_controller(context, &request), |()| vec![])
    }

    /// Closes a broker's heartbeat connection.
    pub(super) fn disconnected(&mut self, command: &Command<'_>) -> Vec<String> {
        self.sessions.expire_early(command.about_node(), Duration::from_millis(500), self.now);
        vec![]
    }

    pub(super) fn register(&mut self, command: &Command<'_>) -> Vec<String> {
        let node = command.about_node();
        let directories = command.option("dirs").map_or(vec![id(100 + node.0 as u8)], |dirs| {
            dirs.split('+')
                .filter_map(|dir| dir.parse().ok())
                .map(|number| if number == 0 { Uuid::ZERO } else { id(number) })
                .collect()
        });
        let feature = |(name, (min, max)): (&String, &(i16, i16))| Feature {
            name: name.clone().into(),
            min_supported_version: *min,
            max_supported_version: *max,
        };
        let request = BrokerRegistrationRequest {
            broker_id: node.0,
            cluster_id: command.option("cluster").unwrap_or("cluster").to_owned().into(),
            incarnation_id: id(command.number("life", 1)),
            listeners: vec![Listener { name: "PLAINTEXT".into(), host: "h".into(), port: 9092, security_protocol: 0 }]
                .into(),
            features: if command.has("no-features") {
                vec![].into()
            } else {
                self.features.iter().map(feature).collect()
            },
            rack: command.option("rack").map(|rack| rack.to_owned().into()),
            is_migrating_zk_broker: false,
            log_dirs: directories.into(),
            previous_broker_epoch: command.number("previous", -1),
            // `holds=t` lists partition 0 of that topic, which has records unless the command says `empty`.
            held_topics: command.option("holds").map(|name| {
                let log = HeldLog { has_records: !command.has("empty"), is_damaged: command.has("damaged") };
                vec![held::encode(name, &[(ottla_vocabulary::PartitionIndex(0), log)].into())].into()
            }),
        };
        let (end, now) = (self.harness.end(), self.now);
        self.act(
            |context, sessions, _| register::decide_register_broker(context, sessions, &request, true, end, now),
            |epoch| vec![format!("epoch {}", epoch.0)],
        )
    }

    pub(super) fn epoch_of(&self, node: NodeId, command: &Command<'_>) -> BrokerEpoch {
        let known = self.harness.state.image().cluster.broker(node).map_or(-1, |broker| broker.epoch.0);
        BrokerEpoch(command.number("epoch", known))
    }

    pub(super) fn heartbeat(&mut self, command: &Command<'_>) -> Vec<String> {
        let node = command.about_node();
        let epoch = self.epoch_of(node, command);
        let offline = command.option("offline").unwrap_or_default();
        let request = BrokerHeartbeatRequest {
            broker_id: node.0,
            broker_epoch: epoch.0,
            current_metadata_offset: command.number("offset", self.harness.end().0 - 1),
            want_fence: command.has("want-fence"),
            want_shut_down: command.has("want-shutdown"),
            offline_log_dirs: offline.split('+').filter_map(|dir| dir.parse().ok()).map(id).collect(),
            cordoned_log_dirs: command
                .option("cordoned")
                .map(|dirs| dirs.split('+').filter_map(|dir| dir.parse().ok()).map(id).collect()),
            ..BrokerHeartbeatRequest::default()
        };
        let offset = ottla_vocabulary::Offset(request.current_metadata_offset);
        self.sessions.on_heartbeat(self.harness.state.image(), node, epoch, offset, self.now);
        self.act(
            |context, sessions, _| heartbeat::decide_heartbeat(context, sessions, &request),
            |reply| {
                let words = [
                    if reply.is_caught_up { "caught up" } else { "behind" },
                    if reply.is_fenced { "fenced" } else { "unfenced" },
                    if reply.should_shut_down { "may go down" } else { "stays" },
                ];
                vec![words.join(", ")]
            },
        )
    }

    /// `assign 1 partition=t-0 dir=5`
    pub(super) fn assign(&mut self, command: &Command<'_>) -> Vec<String> {
        let node = command.about_node();
        let (topic, index) = command.option("partition").and_then(|text| text.rsplit_once('-')).expect("a partition");
        let known = self.harness.state.image().topics.by_text(topic).map_or(id(255), |topic| topic.id.0);
        let partitions = vec![PartitionData { partition_index: index.parse().expect("a partition") }].into();
        let topics = vec![TopicData { topic_id: known, partitions }].into();
        let request = AssignReplicasToDirsRequest {
            broker_id: node.0,
            broker_epoch: self.epoch_of(node, command).0,
            directories: vec![DirectoryData { id: id(command.number("dir", 0)), topics }].into(),
        };
        self.act(
            |context, _, _| assign_directories::decide_assign_directories(context, &request),
            |response| {
                let topics =
                    response.directories.iter().flat_map(|directory| directory.topics.iter().collect::<Vec<_>>());
                let partitions = topics.flat_map(|topic| topic.partitions.iter().collect::<Vec<_>>());
                partitions.map(|answer| ErrorCode::from(answer.error_code).name().to_owned()).collect()
            },
        )
    }

    pub(super) fn fence_stale(&mut self) -> Vec<String> {
        let mut fenced = Vec::new();
        loop {
            let now = self.now;
            match self.decide(|context, sessions, _| fence::decide_fence_stale(context, sessions, now)) {
                Some(broker) => {
                    self.sessions.forget(broker);
                    fenced.push(format!("over: the session of broker {broker}"));
                }
                None => return fenced,
            }
        }
    }

    pub(super) fn unregister(&mut self, command: &Command<'_>) -> Vec<String> {
        let node = command.about_node();
        self.act(|context, _, _| unregister::decide_unregister_broker(context, node), |()| vec![])
    }

    pub(super) fn producer_ids(&mut self, command: &Command<'_>) -> Vec<String> {
        let node = command.about_node();
        let epoch = self.epoch_of(node, command);
        self.act(
            |context, _, _| producer_ids::decide_allocate_producer_ids(context, node, epoch),
            |block| vec![format!("ids from {}, {}", block.first.0, block.count)],
        )
    }
}
