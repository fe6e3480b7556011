//! The broker's session with the active controller: registration, heartbeats and the controlled shutdown.

mod unanswered;

use std::collections::BTreeSet;
use std::sync::Arc;

use ottla_controller::{Controller, OWN_TIMEOUT};
use ottla_metadata::decide::heartbeat::HeartbeatReply;
use ottla_metadata::held::{self, HeldLog};
use ottla_metadata::image::{Image, directory};
use ottla_peers::{PeerAnswer, PeerError, accepted};
use ottla_replicas::Folders;
use ottla_vocabulary::{BrokerEpoch, Duration, Instant, Offset, TopicPartition, Uuid};
use ottla_waiting::before;
use ottla_wire::broker_registration_request::{Feature, HeldTopic, Listener};
use ottla_wire::{
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest, BrokerRegistrationResponse, ErrorCode,
};

use self::unanswered::Unanswered;
use super::{Broker, Life, REGISTRATION_BACKOFF, Stage};

/// The heartbeat interval of a broker that is still fenced at startup. New metadata triggers a heartbeat sooner.
const STARTING_INTERVAL: Duration = Duration::from_millis(50);

/// The heartbeat interval during a controlled shutdown.
const SHUTDOWN_INTERVAL: Duration = Duration::from_millis(10);

/// The least time between two heartbeats if the connection is lost. It stays well below the time that the controller
/// gives a broker to reconnect, and keeps a proxy that closes every connection from causing a flood.
const RECONNECT_INTERVAL: Duration = Duration::from_millis(100);

impl Broker {
    /// Registers and sends heartbeats until the broker stops.
    pub(crate) async fn live(self: Arc<Self>) {
        let mut logged = None; // a repeated error is logged only once
        while self.stage() != Stage::ShuttingDown {
            self.controller.is_led().await;
            match self.register().await {
                Ok(epoch) => {
                    logged = None;
                    tracing::info!(epoch = epoch.0, "registered with the controller");
                    self.replicas.folders.on_registered();
                    self.view.set_broker_epoch(Some(epoch));
                    self.send_heartbeats(epoch).await;
                    self.view.set_broker_epoch(None);
                }
                Err(code) => {
                    if logged.replace(code) != Some(code) {
                        tracing::warn!("the controller refused the registration: {}", code.name());
                    }
                    self.disks.sleep(REGISTRATION_BACKOFF).await;
                }
            }
        }
    }

    async fn register(&self) -> Result<BrokerEpoch, ErrorCode> {
        let read = |answer: &PeerAnswer| {
            let response: BrokerRegistrationResponse = answer.read()?;
            Ok(accepted(response.error_code).map(|()| BrokerEpoch(response.broker_epoch)))
        };
        self.controller
            .call_active_over(&self.heartbeat_peers, self.registration(), Controller::register_own, read)
            .await
    }

    /// Sends heartbeats until the registration is no longer valid.
    async fn send_heartbeats(&self, epoch: BrokerEpoch) {
        let (mut logged, mut unanswered) = (None, Unanswered::new());
        'heartbeats: loop {
            let (sent, interval) = (self.now(), self.view.config().session.heartbeat_interval);
            let failed = self.life.read(|life| life.offline.len());
            let cordoned = self.cordoned_directories();
            let (request, asked) = (self.heartbeat(epoch), self.controller.active());
            let shown = Offset(request.current_metadata_offset + 1);
            unanswered.push(self.send_heartbeat(request));
            let mut has_broken = false;
            loop {
                // The response may be delayed by a slow disk. The next heartbeat is still sent on time, or the session
                // would expire.
                let next = self.disks.runtime().sleep_until(sent + interval);
                let Some((result, is_newest)) = before(next, unanswered.next()).await else { continue 'heartbeats };
                match result {
                    Ok(()) if self.registered_without_directories() => return,
                    Ok(()) => logged = None,
                    Err(ErrorCode::StaleBrokerEpoch | ErrorCode::BrokerIdNotRegistered) => return,
                    Err(_) if self.stage() == Stage::ShuttingDown => return,
                    Err(code) if logged.replace(code) != Some(code) => {
                        tracing::warn!("a heartbeat failed: {}", code.name());
                        has_broken = code == ErrorCode::NetworkException;
                    }
                    Err(_) => {}
                }
                if is_newest {
                    break;
                }
            }
            let stage = self.stage();
            let pause = match stage {
                Stage::Starting => interval.min(STARTING_INTERVAL),
                Stage::PendingControlledShutdown => interval.min(SHUTDOWN_INTERVAL),
                _ if has_broken => interval.min(RECONNECT_INTERVAL),
                Stage::NotRunning | Stage::Running | Stage::ShuttingDown => interval,
            };
            // The next heartbeat is sent early when a starting broker has replayed more metadata, when the stage
            // changes, and when a log directory fails or is cordoned.
            let has_update = self.life.until(shown, |life, end| {
                let is_caught_up = stage == Stage::Starting && shown < end;
                let directories_changed = life.offline.len() != failed || self.cordoned_directories() != cordoned;
                (life.stage != stage || is_caught_up || directories_changed).then_some(())
            });
            // A new controller has not received any heartbeat yet.
            let calls = before(self.controller.moves_from(asked), has_update);
            before(self.heartbeat_is_due(sent, pause), calls).await;
        }
    }

    async fn send_heartbeat(&self, request: BrokerHeartbeatRequest<'static>) -> Result<(), ErrorCode> {
        let (peers, offline) = (&self.heartbeat_peers, Vec::from_iter(&request.offline_log_dirs));
        let reply = self.controller.call_active_over(peers, request, Controller::heartbeat, read_heartbeat).await?;
        // The broker must know its leaderships before it reports itself as running.
        if self.stage() == Stage::Starting && !reply.is_fenced {
            before(self.disks.sleep(OWN_TIMEOUT), self.wait_until_unfenced()).await;
        }
        self.on_heartbeat_reply(&reply, &offline);
        Ok(())
    }

    /// Completes a pause after the last heartbeat, or sooner if its connection is closed. The controller takes that for
    /// the death of this broker.
    async fn heartbeat_is_due(&self, sent: Instant, pause: Duration) {
        let runtime = self.disks.runtime();
        if before(runtime.sleep_until(sent + pause), self.heartbeat_peers.loses_connection()).await.is_some() {
            runtime.sleep_until(sent + pause.min(RECONNECT_INTERVAL)).await;
        }
    }

    /// Returns whether the registration is from before `metadata.version` had log directories. Until the broker registers
    /// again, the controller cannot tell which partitions a failed directory had.
    fn registered_without_directories(&self) -> bool {
        let image = self.view.image();
        let own = image.cluster.broker(self.view.identity.node_id);
        image.features.metadata_version().has_directories() && own.is_some_and(|own| own.directories.is_empty())
    }

    /// Waits until the image shows this broker as unfenced, which implies that it shows its leaderships too.
    async fn wait_until_unfenced(&self) {
        let is_unfenced = |_: &mut Life, _| {
            let image = self.view.image();
            image.cluster.broker(self.view.identity.node_id).is_some_and(|own| !own.fenced).then_some(())
        };
        self.life.until(Offset::ZERO, is_unfenced).await;
    }

    /// Handles the response to a heartbeat that reported the `offline` directories.
    fn on_heartbeat_reply(&self, reply: &HeartbeatReply, offline: &[Uuid]) {
        let is_new = |life: &Life| {
            (reply.should_shut_down && !life.may_stop)
                || (life.stage == Stage::Starting && !reply.is_fenced)
                || offline.iter().any(|id| life.offline.get(id) == Some(&false))
        };
        if self.life.read(is_new) {
            self.change(|life| {
                life.offline.extend(offline.iter().map(|id| (*id, true)));
                life.may_stop |= reply.should_shut_down;
                if life.stage == Stage::Starting && !reply.is_fenced {
                    life.stage = Stage::Running;
                }
            });
        }
    }

    fn registration(&self) -> BrokerRegistrationRequest<'static> {
        let (config, image) = (self.view.config(), self.view.image());
        let listeners = config.listeners.advertised_broker.iter().map(|listener| Listener {
            name: listener.endpoint.name.clone().into(),
            host: listener.endpoint.host.clone().into(),
            port: listener.endpoint.port,
            security_protocol: listener.protocol.code(),
        });
        let features = image.features.supported().into_iter().map(|(name, range)| Feature {
            name: name.into(),
            min_supported_version: range.min,
            max_supported_version: range.max,
        });
        let diskless = self.replicas.courier().map(|_| Feature {
            name: ottla_stand_ins::choice::FEATURE.into(),
            min_supported_version: 0,
            max_supported_version: 1,
        });
        // Directories that failed since startup are included: the next heartbeat takes their replicas offline.
        let directories = self.replicas.directories().iter().filter(|directory| directory.keeps_partitions);
        let directories: Vec<Uuid> = directories.filter_map(|directory| directory.id).collect();
        BrokerRegistrationRequest {
            broker_id: config.node_id.0,
            cluster_id: self.view.identity.cluster_id.clone().into(),
            incarnation_id: self.view.incarnation,
            listeners: listeners.collect(),
            features: features.chain(diskless).collect(),
            rack: config.rack.clone().map(Into::into),
            is_migrating_zk_broker: false,
            log_dirs: directories.into(),
            previous_broker_epoch: self.former_epoch().map_or(-1, |epoch| epoch.0),
            held_topics: self.replicas.folders.surviving().map(|logs| held_topics(logs, &self.replicas.folders).into()),
        }
    }

    /// Returns the previous broker epoch if no data was lost since, which keeps this broker's replicas eligible for
    /// leadership.
    fn former_epoch(&self) -> Option<BrokerEpoch> {
        let past_incarnations = self.past_incarnations.as_ref().filter(|_| !self.replicas.folders.has_lost())?;
        let image = self.view.image();
        if self.lacks_a_directory(&image) {
            return None;
        }
        let known = image.cluster.broker(self.view.identity.node_id);
        let is_past = |epoch, incarnation| past_incarnations.iter().all(|lives| lives.contain(epoch, incarnation));
        match known {
            Some(known) if is_past(known.epoch, known.incarnation) => Some(known.epoch),
            // The local metadata may not contain that registration yet.
            _ => {
                let stopped = past_incarnations.first()?.stopped?;
                past_incarnations.iter().all(|lives| lives.stopped == Some(stopped)).then_some(stopped)
            }
        }
    }

    /// Returns whether a replica is on record in a directory that is no longer in `log.dirs`. That replica starts empty,
    /// and the remaining directories know nothing of the loss.
    fn lacks_a_directory(&self, image: &Image) -> bool {
        let (own, directories) = (self.view.identity.node_id, self.replicas.directories());
        let is_present = |id: Uuid| directories.iter().any(|one| one.keeps_partitions && one.id == Some(id));
        let mut recorded = image.topics.partitions().filter_map(|(_, _, partition)| partition.directory_of(own));
        recorded.any(|id| !directory::is_reserved(id) && !is_present(id))
    }

    /// Returns the log directories that must not get new replicas.
    fn cordoned_directories(&self) -> BTreeSet<Uuid> {
        let config = self.view.config();
        let cordoned =
            self.replicas.directories().iter().filter(|one| one.keeps_partitions && one.is_cordoned(&config));
        cordoned.filter_map(|directory| directory.id).collect()
    }

    fn heartbeat(&self, epoch: BrokerEpoch) -> BrokerHeartbeatRequest<'static> {
        let image = self.view.image();
        let offline: Vec<Uuid> = match image.features.metadata_version().has_directories() {
            true => self.life.read(|life| life.offline.keys().copied().collect()),
            false => Vec::new(),
        };
        let cordoned = match image.features.metadata_version().has_cordoned_directories() {
            true => self.cordoned_directories(),
            false => BTreeSet::new(),
        };
        let known = image.cluster.broker(self.view.identity.node_id).and_then(|own| own.cordoned.as_ref());
        let known: BTreeSet<Uuid> = known.into_iter().flatten().copied().collect();
        BrokerHeartbeatRequest {
            cordoned_log_dirs: (cordoned != known).then(|| cordoned.into_iter().collect()),
            broker_id: self.view.identity.node_id.0,
            broker_epoch: epoch.0,
            current_metadata_offset: image.end.0 - 1,
            want_fence: self.replicas.must_hand_over(&self.life.read(|life| life.hanging.clone())),
            want_shut_down: Stage::PendingControlledShutdown <= self.stage(),
            offline_log_dirs: offline.into(),
            disk_used_percent: self
                .replicas
                .folders
                .used_percent()
                .and_then(|used| i8::try_from(used).ok())
                .unwrap_or(-1),
            memory_limit: self.view.config().ottla.memory_limit.unwrap_or(0).cast_signed(),
        }
    }

    fn now(&self) -> Instant {
        self.disks.runtime().now().instant
    }
}

fn held_topics(found: BTreeSet<TopicPartition>, folders: &Folders) -> Vec<HeldTopic<'static>> {
    let (with_records, damaged) = (folders.with_records(), folders.damaged());
    let log = |one: &TopicPartition| {
        (one.partition, HeldLog { has_records: with_records.contains(one), is_damaged: damaged.contains(one) })
    };
    let found = Vec::from_iter(found);
    let topics = found.chunk_by(|one, next| one.topic == next.topic);
    topics.map(|same| held::encode(same[0].topic.as_str(), &same.iter().map(log).collect())).collect()
}

fn read_heartbeat(answer: &PeerAnswer) -> Result<Result<HeartbeatReply, ErrorCode>, PeerError> {
    let response: BrokerHeartbeatResponse = answer.read()?;
    let reply = HeartbeatReply {
        is_caught_up: response.is_caught_up,
        is_fenced: response.is_fenced,
        should_shut_down: response.should_shut_down,
    };
    Ok(accepted(response.error_code).map(|()| reply))
}
