//! The broker's lifecycle in the cluster (registration, heartbeats, controlled shutdown) and its view of the metadata.
//!
//! The broker sends Kafka's requests to the active controller: in process if that is this node's, otherwise over the
//! network. `follow` replays the metadata log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use arc_swap::ArcSwap;
use ottla_commit_log::Files;
use ottla_commit_log::past_lives::PastLives;
use ottla_config::BrokerConfig;
use ottla_metadata::decide::heartbeat::HeartbeatReply;
use ottla_metadata::{Image, Metadata};
use ottla_vocabulary::{BrokerEpoch, Duration, Instant, Now, Offset, Uuid};
use ottla_waiting::{Disks, Lock, Watched, before};
use ottla_wire::broker_registration_request::{Feature, Listener};
use ottla_wire::controller_registration_request::{Feature as ControllerFeature, Listener as ControllerListener};
use ottla_wire::{
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest, BrokerRegistrationResponse,
    ControllerRegistrationRequest, ControllerRegistrationResponse, ErrorCode, Message,
};

use crate::assign::Assignments;
use crate::controller::{ActiveController, Controller, ControllerThread, Replied};
use crate::coordinator::Coordinators;
use crate::copy::Copying;
use crate::node::Identity;
use crate::peers::{PeerAnswer, Peers, Unanswered};
use crate::producer_ids::ProducerIds;
use crate::ranks;
use crate::replicas::Replicas;
use crate::telemetry::Telemetry;
use crate::transactions::TransactionParts;

/// The delay before a failed registration is retried.
const REGISTRATION_BACKOFF: Duration = Duration::from_millis(200);

/// The heartbeat interval of a broker that is still fenced at startup. New metadata triggers a heartbeat sooner.
const STARTING_INTERVAL: Duration = Duration::from_millis(50);

/// The heartbeat interval during a controlled shutdown.
const SHUTDOWN_INTERVAL: Duration = Duration::from_millis(10);

/// How long the broker's own requests wait for a commit before they are retried.
const OWN_TIMEOUT: Duration = Duration::from_secs(30);

/// The lifecycle state of a broker. The numbers are those of Kafka's BrokerState metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// The broker has not started.
    NotRunning = 0,
    /// The broker is registering and catching up with the metadata.
    Starting = 1,
    /// The broker serves requests.
    Running = 3,
    /// The broker is handing over its leaderships.
    PendingControlledShutdown = 6,
    /// The broker is closing its files.
    ShuttingDown = 7,
}

/// The broker's lifecycle state.
#[derive(Clone, Debug)]
pub(crate) struct Life {
    pub(crate) stage: Stage,
    /// Set while the broker is registered.
    pub(crate) epoch: Option<BrokerEpoch>,
    /// The controller has approved the shutdown.
    pub(crate) may_stop: bool,
    /// Why the committed metadata cannot be replayed, if it cannot.
    pub(crate) failure: Option<String>,
    /// The log directories that have failed since startup, and whether the controller has acknowledged each.
    pub(crate) offline: BTreeMap<Uuid, bool>,
    /// Why the broker must terminate, if it must.
    pub(crate) ending: Option<String>,
    /// The indexes of the log directories whose disks hang.
    pub(crate) hanging: BTreeSet<usize>,
    /// Whether this node's controller has yet to become a voter. Until then the quorum tolerates fewer failures.
    pub(crate) is_joining: bool,
}

/// The broker of this node.
#[derive(Debug)]
pub(crate) struct Broker<F: Files> {
    pub(crate) identity: Identity,
    pub(crate) config: Arc<ArcSwap<BrokerConfig>>,
    /// The published metadata. It is committed, and the local partitions already reflect it.
    pub(crate) image: Arc<ArcSwap<Image>>,
    /// The replay state behind the image, including its position in the metadata log.
    pub(crate) replayed: Lock<Metadata>,
    /// Its mark is the end offset of the image.
    pub(crate) life: Watched<Life>,
    pub(crate) incarnation: Uuid,
    /// One entry per log directory; `None` if any directory could not be opened.
    past_lives: Option<Vec<PastLives>>,
    pub(crate) controller: Arc<ControllerThread<F>>,
    pub(crate) replicas: Arc<Replicas<F>>,
    pub(crate) groups: Arc<Coordinators<F>>,
    pub(crate) telemetry: Telemetry,
    pub(crate) transactions: TransactionParts<F>,
    pub(crate) producer_ids: ProducerIds,
    pub(crate) copying: Copying,
    pub(crate) assignments: Assignments,
    /// The connection for registration and heartbeats. The controller treats its loss as a sign that the broker died,
    /// so no other request may use it and cause it to be dropped.
    lifeline: Peers,
    pub(crate) disks: Disks,
}

/// The parts that a [`Broker`] is assembled from.
pub(crate) struct Parts<F: Files> {
    pub(crate) identity: Identity,
    pub(crate) config: Arc<ArcSwap<BrokerConfig>>,
    pub(crate) image: Arc<ArcSwap<Image>>,
    pub(crate) incarnation: Uuid,
    pub(crate) past_lives: Option<Vec<PastLives>>,
    pub(crate) controller: Arc<ControllerThread<F>>,
    pub(crate) replicas: Arc<Replicas<F>>,
    pub(crate) groups: Arc<Coordinators<F>>,
}

impl<F: Files> Broker<F> {
    pub(crate) fn new(parts: Parts<F>) -> Arc<Broker<F>> {
        let Parts { identity, config, image, incarnation, past_lives, controller, replicas, groups } = parts;
        let is_joining = config.load().quorum.auto_join;
        let life = Life {
            stage: Stage::Starting,
            epoch: None,
            may_stop: false,
            failure: None,
            offline: BTreeMap::new(),
            ending: None,
            hanging: BTreeSet::new(),
            is_joining,
        };
        Arc::new_cyclic(|this| Broker {
            transactions: TransactionParts::new(this.clone(), &config.load(), &controller.peers, &replicas.disks),
            producer_ids: ProducerIds::new(),
            identity,
            config,
            image,
            replayed: Lock::new(ranks::REPLAYED, Metadata::default()),
            life: Watched::new(ranks::STANDING, life, Offset::ZERO),
            incarnation,
            past_lives,
            lifeline: controller.peers.another(),
            controller,
            telemetry: Telemetry::new(Arc::clone(&replicas.entropy)),
            copying: Copying::new(),
            assignments: Assignments::new(),
            disks: replicas.disks.clone(),
            replicas,
            groups,
        })
    }

    pub(crate) fn stage(&self) -> Stage {
        self.life.look(|life| life.stage)
    }

    fn now(&self) -> Instant {
        self.disks.runtime().now().instant
    }

    pub(crate) fn change(&self, act: impl FnOnce(&mut Life)) {
        let ((), woken) = self.life.turn(act);
        drop(woken);
    }

    /// Waits at most `timeout` until the image covers all offsets before `until`. Returns whether it does.
    pub(crate) async fn shows(&self, until: Offset, timeout: Duration) -> bool {
        let shown = self.life.until(Offset(until.0 - 1), |_, end| (until <= end).then_some(()));
        before(self.disks.sleep(timeout), shown).await.is_some()
    }

    /// Registers and sends heartbeats until the broker stops.
    pub(crate) async fn live(self: Arc<Self>) {
        let mut told = None; // a repeated error is logged only once
        while self.stage() != Stage::ShuttingDown {
            self.controller.is_led().await;
            match self.register().await {
                Ok(epoch) => {
                    told = None;
                    tracing::info!(epoch = epoch.0, "registered with the controller");
                    self.change(|life| life.epoch = Some(epoch));
                    self.send_heartbeats(epoch).await;
                    self.change(|life| life.epoch = None);
                }
                Err(code) => {
                    if told.replace(code) != Some(code) {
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
        self.ask_active_over(&self.lifeline, self.registration(), Controller::register_own, read).await
    }

    /// Sends heartbeats until the registration is no longer valid.
    async fn send_heartbeats(&self, epoch: BrokerEpoch) {
        let mut told = None;
        loop {
            let (sent, interval) = (self.now(), self.config.load().session.heartbeat_interval);
            let failed = self.life.look(|life| life.offline.len());
            let cordoned = self.cordoned_directories();
            let (request, asked) = (self.heartbeat(epoch), self.controller.active());
            let shown = Offset(request.current_metadata_offset + 1);
            let offline: Vec<Uuid> = request.offline_log_dirs.iter().collect();
            // The response may be delayed by a slow disk. The next heartbeat is still sent on time, or the session
            // would expire.
            let next = self.disks.runtime().sleep_until(sent + interval);
            let heard = async {
                let heard =
                    self.ask_active_over(&self.lifeline, request, Controller::heartbeat, read_heartbeat).await?;
                // The broker must know its leaderships before it reports itself as running.
                if self.stage() == Stage::Starting && !heard.is_fenced {
                    before(self.disks.sleep(OWN_TIMEOUT), self.wait_until_unfenced()).await;
                }
                Ok(heard)
            };
            match before(next, heard).await {
                None => continue,
                Some(Ok(heard)) => {
                    told = None;
                    self.on_heartbeat_reply(&heard, &offline);
                    if self.registered_without_directories() {
                        return;
                    }
                }
                Some(Err(ErrorCode::StaleBrokerEpoch | ErrorCode::BrokerIdNotRegistered)) => return,
                Some(Err(_)) if self.stage() == Stage::ShuttingDown => return,
                Some(Err(code)) if told.replace(code) != Some(code) => {
                    tracing::warn!("a heartbeat failed: {}", code.name());
                }
                Some(Err(_)) => {}
            }
            let stage = self.stage();
            let pause = match stage {
                Stage::Starting => interval.min(STARTING_INTERVAL),
                Stage::PendingControlledShutdown => interval.min(SHUTDOWN_INTERVAL),
                Stage::NotRunning | Stage::Running | Stage::ShuttingDown => interval,
            };
            // The next heartbeat is sent early when a starting broker has replayed more metadata, when the stage
            // changes, and when a log directory fails or is cordoned.
            let has_news = self.life.until(shown, |life, end| {
                let is_caught_up = stage == Stage::Starting && shown < end;
                let directories_changed = life.offline.len() != failed || self.cordoned_directories() != cordoned;
                (life.stage != stage || is_caught_up || directories_changed).then_some(())
            });
            // A new controller has not received any heartbeat yet.
            let calls = before(self.controller.moves_from(asked), has_news);
            before(self.disks.runtime().sleep_until(sent + pause), calls).await;
        }
    }

    /// Returns whether the registration is from before `metadata.version` had log directories. Until the broker registers
    /// again, the controller cannot tell which partitions a failed directory had.
    fn registered_without_directories(&self) -> bool {
        let image = self.image.load();
        let own = image.cluster.broker(self.identity.node_id);
        image.features.metadata_version().has_directories() && own.is_some_and(|own| own.directories.is_empty())
    }

    /// Waits until the image shows this broker as unfenced, which implies that it shows its leaderships too.
    async fn wait_until_unfenced(&self) {
        let is_unfenced = |_: &mut Life, _| {
            let image = self.image.load();
            image.cluster.broker(self.identity.node_id).is_some_and(|own| !own.fenced).then_some(())
        };
        self.life.until(Offset::ZERO, is_unfenced).await;
    }

    /// Sends a request to the active controller and waits until the reply is committed. `decide` handles the request if
    /// this node's controller is active; `read` decodes the response of a remote one.
    ///
    /// # Errors
    /// The controller's error code, or NETWORK_EXCEPTION if the outcome is unknown.
    pub(crate) async fn ask_active<Request: Message<'static> + Send + Sync + 'static, T: Send + 'static>(
        &self,
        request: Request,
        decide: impl FnOnce(&mut Controller<F>, &BrokerConfig, &Request, Now) -> Replied<T> + Send + 'static,
        read: impl FnOnce(&PeerAnswer) -> Result<Result<T, ErrorCode>, Unanswered>,
    ) -> Result<T, ErrorCode> {
        self.ask_active_over(&self.controller.peers, request, decide, read).await
    }

    async fn ask_active_over<Request: Message<'static> + Send + Sync + 'static, T: Send + 'static>(
        &self,
        peers: &Peers,
        request: Request,
        decide: impl FnOnce(&mut Controller<F>, &BrokerConfig, &Request, Now) -> Replied<T> + Send + 'static,
        read: impl FnOnce(&PeerAnswer) -> Result<Result<T, ErrorCode>, Unanswered>,
    ) -> Result<T, ErrorCode> {
        match self.controller.active() {
            ActiveController::Here => {
                let asked =
                    self.controller.ask(move |controller, config, now| decide(controller, config, &request, now));
                let (decided, saw) = asked.await.ok_or(ErrorCode::NotController)?;
                let (reply, saw) = (decided.map_err(|refusal| refusal.code)?, saw?);
                self.controller.committed(saw, OWN_TIMEOUT).await?;
                Ok(reply)
            }
            ActiveController::At(address) => {
                let asking = peers.ask(&address, &request, OWN_TIMEOUT);
                // A deposed controller may never respond.
                let moved = self.controller.moves_from(ActiveController::At(Arc::clone(&address)));
                let Some(answer) = before(moved, asking).await else { return Err(ErrorCode::NetworkException) };
                answer.and_then(|answer| read(&answer)).unwrap_or_else(|error| {
                    tracing::debug!(controller = %address, "ask {}: {error}", Request::NAME);
                    Err(ErrorCode::NetworkException)
                })
            }
            ActiveController::Nobody => Err(ErrorCode::NotController),
        }
    }

    /// Registers this node's controller, so that others learn what it supports and where it listens.
    pub(crate) async fn register_controller(self: Arc<Self>) {
        loop {
            self.controller.is_led().await;
            let request = controller_registration(&self.config.load(), self.incarnation, &self.image.load());
            let read = |answer: &PeerAnswer| {
                let response: ControllerRegistrationResponse<'_> = answer.read()?;
                Ok(accepted(response.error_code))
            };
            match self.ask_active(request, Controller::register_controller, read).await {
                Ok(()) => return,
                Err(ErrorCode::UnsupportedVersion) => {
                    // Retry once metadata.version supports controller registration.
                    let has_it = |_: &mut Life, _| {
                        let version = self.image.load().features.metadata_version();
                        version.has_controller_registration().then_some(())
                    };
                    self.life.until(Offset::ZERO, has_it).await;
                }
                Err(code) => {
                    tracing::debug!("register this controller: {}", code.name());
                    self.disks.sleep(REGISTRATION_BACKOFF).await;
                }
            }
        }
    }

    /// Registers this node's controller again whenever an administrator unregisters it while it is running.
    pub(crate) async fn keep_controller_registered(self: Arc<Self>) {
        let is_registered = |expected: bool| {
            let this = Arc::clone(&self);
            move |_: &mut Life, _| {
                let controllers = &this.image.load().cluster.controllers;
                (controllers.contains_key(&this.identity.node_id) == expected).then_some(())
            }
        };
        loop {
            self.life.until(Offset::ZERO, is_registered(true)).await;
            self.life.until(Offset::ZERO, is_registered(false)).await;
            Arc::clone(&self).register_controller().await;
        }
    }

    /// Handles the response to a heartbeat that reported the `offline` directories.
    fn on_heartbeat_reply(&self, heard: &HeartbeatReply, offline: &[Uuid]) {
        let is_news = |life: &Life| {
            (heard.should_shut_down && !life.may_stop)
                || (life.stage == Stage::Starting && !heard.is_fenced)
                || offline.iter().any(|id| life.offline.get(id) == Some(&false))
        };
        if self.life.look(is_news) {
            self.change(|life| {
                life.offline.extend(offline.iter().map(|id| (*id, true)));
                life.may_stop |= heard.should_shut_down;
                if life.stage == Stage::Starting && !heard.is_fenced {
                    life.stage = Stage::Running;
                }
            });
        }
    }

    fn registration(&self) -> BrokerRegistrationRequest<'static> {
        let (config, image) = (self.config.load(), self.image.load());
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
        // Directories that failed since startup are included: the next heartbeat takes their replicas offline.
        let directories = self.replicas.directories.iter().filter(|directory| directory.keeps_partitions);
        let directories: Vec<Uuid> = directories.filter_map(|directory| directory.id).collect();
        BrokerRegistrationRequest {
            broker_id: config.node_id.0,
            cluster_id: self.identity.cluster_id.clone().into(),
            incarnation_id: self.incarnation,
            listeners: listeners.collect(),
            features: features.collect(),
            rack: config.rack.clone().map(Into::into),
            is_migrating_zk_broker: false,
            log_dirs: directories.into(),
            previous_broker_epoch: self.former_epoch().map_or(-1, |epoch| epoch.0),
        }
    }

    /// Returns the previous broker epoch if no data was lost since, which keeps this broker's replicas eligible for
    /// leadership.
    fn former_epoch(&self) -> Option<BrokerEpoch> {
        let past_lives = self.past_lives.as_ref().filter(|_| !self.replicas.has_lost())?;
        let image = self.image.load();
        let known = image.cluster.broker(self.identity.node_id);
        let is_past = |epoch, incarnation| past_lives.iter().all(|lives| lives.contain(epoch, incarnation));
        match known {
            Some(known) if is_past(known.epoch, known.incarnation) => Some(known.epoch),
            // The local metadata may not contain that registration yet.
            _ => {
                let stopped = past_lives.first()?.stopped?;
                past_lives.iter().all(|lives| lives.stopped == Some(stopped)).then_some(stopped)
            }
        }
    }

    /// Returns the log directories that must not get new replicas.
    fn cordoned_directories(&self) -> BTreeSet<Uuid> {
        let config = self.config.load();
        let cordoned = self.replicas.directories.iter().filter(|one| one.keeps_partitions && one.is_cordoned(&config));
        cordoned.filter_map(|directory| directory.id).collect()
    }

    fn heartbeat(&self, epoch: BrokerEpoch) -> BrokerHeartbeatRequest<'static> {
        let image = self.image.load();
        let offline: Vec<Uuid> = match image.features.metadata_version().has_directories() {
            true => self.life.look(|life| life.offline.keys().copied().collect()),
            false => Vec::new(),
        };
        let cordoned = match image.features.metadata_version().has_cordoned_directories() {
            true => self.cordoned_directories(),
            false => BTreeSet::new(),
        };
        let known = image.cluster.broker(self.identity.node_id).and_then(|own| own.cordoned.as_ref());
        let known: BTreeSet<Uuid> = known.into_iter().flatten().copied().collect();
        BrokerHeartbeatRequest {
            cordoned_log_dirs: (cordoned != known).then(|| cordoned.into_iter().collect()),
            broker_id: self.identity.node_id.0,
            broker_epoch: epoch.0,
            current_metadata_offset: image.end.0 - 1,
            want_fence: self.must_hand_over(),
            want_shut_down: Stage::PendingControlledShutdown <= self.stage(),
            offline_log_dirs: offline.into(),
        }
    }
}

fn read_heartbeat(answer: &PeerAnswer) -> Result<Result<HeartbeatReply, ErrorCode>, Unanswered> {
    let response: BrokerHeartbeatResponse = answer.read()?;
    let reply = HeartbeatReply {
        is_caught_up: response.is_caught_up,
        is_fenced: response.is_fenced,
        should_shut_down: response.should_shut_down,
    };
    Ok(accepted(response.error_code).map(|()| reply))
}

/// Converts the error code of a response into a result.
pub(crate) fn accepted(code: i16) -> Result<(), ErrorCode> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        refused => Err(refused),
    }
}

/// Builds the registration request of this node's controller.
fn controller_registration(
    config: &BrokerConfig,
    incarnation: Uuid,
    image: &Image,
) -> ControllerRegistrationRequest<'static> {
    let listeners = config.listeners.advertised_controller.iter().map(|listener| ControllerListener {
        name: listener.endpoint.name.clone().into(),
        host: listener.endpoint.host.clone().into(),
        port: listener.endpoint.port,
        security_protocol: listener.protocol.code(),
    });
    let features = image.features.supported().into_iter().map(|(name, range)| ControllerFeature {
        name: name.into(),
        min_supported_version: range.min,
        max_supported_version: range.max,
    });
    ControllerRegistrationRequest {
        controller_id: config.node_id.0,
        incarnation_id: incarnation,
        zk_migration_ready: false,
        listeners: listeners.collect(),
        features: features.collect(),
    }
}
