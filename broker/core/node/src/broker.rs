//! The broker's lifecycle in the cluster (registration, heartbeats, controlled shutdown).
//!
//! `session` registers and sends heartbeats, and `follow` replays the metadata log.

mod session;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_commit_log::past_incarnations::PastIncarnations;
use ottla_controller::ControllerThread;
use ottla_coordinators::Coordinators;
use ottla_metadata::Metadata;
use ottla_peers::{ClusterView, Peers};
use ottla_replicas::Replicas;
use ottla_vocabulary::{Duration, Uuid};
use ottla_waiting::{Disks, Lock, Watched};

use crate::audit::marker::Marker;
use crate::telemetry::Telemetry;

/// The delay before a failed registration is retried.
const REGISTRATION_BACKOFF: Duration = Duration::from_millis(200);

/// The lifecycle state of a broker. The numbers are those of Kafka's BrokerState metric.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// The broker has not started.
    NotRunning = 0,
    /// The broker is registering and catching up with the metadata.
    #[default]
    Starting = 1,
    /// The broker serves requests.
    Running = 3,
    /// The broker is handing over its leaderships.
    PendingControlledShutdown = 6,
    /// The broker is closing its files.
    ShuttingDown = 7,
}

/// The broker's lifecycle state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Life {
    pub(crate) stage: Stage,

    /// The controller has approved the shutdown.
    pub(crate) may_stop: bool,
    /// The log directories that have failed since startup, and whether the controller has acknowledged each.
    pub(crate) offline: BTreeMap<Uuid, bool>,
    /// Why the broker must terminate, if it must.
    pub(crate) ending: Option<String>,
    /// The indexes of the log directories whose disks hang.
    pub(crate) hanging: BTreeSet<usize>,
}

/// The broker of this node.
#[derive(Debug)]
pub(crate) struct Broker {
    pub(crate) view: Arc<ClusterView>,
    /// The replay state behind the image, including its position in the metadata log.
    pub(crate) replayed: Lock<Metadata>,
    /// Its mark is the end offset of the image.
    pub(crate) life: Watched<Life>,

    /// One entry per log directory; `None` if any directory could not be opened.
    pub(crate) past_incarnations: Option<Vec<PastIncarnations>>,
    pub(crate) controller: Arc<ControllerThread>,
    pub(crate) replicas: Arc<Replicas>,
    pub(crate) coordinators: Coordinators,
    pub(crate) telemetry: Telemetry,

    /// The connection for registration and heartbeats. The controller treats its loss as a sign that the broker died,
    /// so no other request may use it and cause it to be dropped.
    pub(crate) heartbeat_peers: Peers,
    pub(crate) audit_peers: Peers,
    /// `None` if this node sends no events to the audit topic.
    pub(crate) audit_marker: Option<Marker>,
    pub(crate) disks: Disks,
}

impl Broker {
    pub(crate) fn stage(&self) -> Stage {
        self.life.read(|life| life.stage)
    }

    pub(crate) fn change(&self, act: impl FnOnce(&mut Life)) {
        drop(self.life.update_and_wake(act));
    }
}
