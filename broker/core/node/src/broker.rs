//! The broker's lifecycle in the cluster (registration, heartbeats, controlled shutdown) and its view of the metadata.
//!
//! The broker sends Kafka's requests to the active controller: in process if that is this node's, otherwise over the
//! network. `session` registers and sends heartbeats, and `follow` replays the metadata log.

mod session;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use arc_swap::ArcSwap;
use ottla_commit_log::Files;
use ottla_commit_log::past_lives::PastLives;
use ottla_config::BrokerConfig;
use ottla_metadata::{Image, Metadata};
use ottla_vocabulary::{BrokerEpoch, Duration, Now, Offset, Uuid};
use ottla_waiting::{Disks, Lock, Watched, before};
use ottla_wire::controller_registration_request::{Feature as ControllerFeature, Listener as ControllerListener};
use ottla_wire::{ControllerRegistrationRequest, ControllerRegistrationResponse, ErrorCode, Message};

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

    pub(crate) fn change(&self, act: impl FnOnce(&mut Life)) {
        let ((), woken) = self.life.turn(act);
        drop(woken);
    }

    /// Waits at most `timeout` until the image covers all offsets before `until`. Returns whether it does.
    pub(crate) async fn shows(&self, until: Offset, timeout: Duration) -> bool {
        let shown = self.life.until(Offset(until.0 - 1), |_, end| (until <= end).then_some(()));
        before(self.disks.sleep(timeout), shown).await.is_some()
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
