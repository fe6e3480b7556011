//! The results of the rules for the nodes, the listeners and the configuration of a cluster.

use core::ops::Deref;
use std::collections::{BTreeMap, BTreeSet};

use ottla_model::ObjectKey;
use ottla_vocabulary::NodeId;

use super::{Authorization, Departing, Listener, ListenerType, Node, Pool, Spec};

/// A cluster as it should be now. It dereferences to its [`Spec`], for all that needs no decision.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) spec: Spec,
    pub(crate) nodes: Nodes,
    pub(crate) listeners: Listeners,
    /// The configuration that all nodes share.
    pub(crate) config: BTreeMap<String, String>,
    /// The rules that name the nodes' metrics.
    pub(crate) metrics_rules: Option<String>,
    /// The zones of the machines' addresses, if a listener looks clients up in them.
    pub(crate) address_zones: Option<String>,
    /// The settings of an earlier Kafka on the same claims, without which topics could keep less.
    pub(crate) inherited_retention: BTreeMap<String, String>,
}

/// The nodes that belong to a cluster now, including those that are leaving.
#[derive(Debug, Default)]
pub(crate) struct Nodes {
    /// The pools, sorted by name.
    pub(crate) pools: Vec<Pool>,
    /// The running nodes of deleted pools. They hold data and votes until other nodes have taken over.
    pub(crate) departing: Vec<Departing>,
    /// The leaving brokers that the balancer is to empty.
    pub(crate) draining: BTreeSet<NodeId>,
    /// The brokers that take no new replicas.
    pub(crate) cordoned: BTreeSet<NodeId>,
    /// The pods that a restart would leave without the broker role, and that are not known to be empty.
    pub(crate) possibly_occupied: BTreeSet<String>,
}

/// The ways by which clients get into a cluster now.
#[derive(Debug, Default)]
pub(crate) struct Listeners {
    /// The open listeners.
    pub(crate) open: Vec<Listener>,
    /// The listeners that stay closed until something arrives, such as addresses. Their Services and routes are already
    /// created.
    pub(crate) awaited: Vec<Listener>,
    /// The wanted routes, and earlier ones that still exist.
    pub(crate) routes: BTreeSet<ObjectKey>,
    /// The authorization settings. Without them, every request is allowed.
    pub(crate) authorization: Option<Authorization>,
    /// The CA certificates that clients must trust, in PEM format.
    pub(crate) trusted: Vec<String>,
    /// The id of the passwords of each pool that has encrypted keys.
    pub(crate) password_ids: BTreeMap<String, String>,
}

/// The state of the restore of a new cluster from a backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Restore {
    /// The resource asks for none.
    #[default]
    Unwanted,
    /// It has not finished, and clients must stay away.
    Running,
    /// It has finished, or the cluster has served without one.
    Ended,
}

impl Deref for Cluster {
    type Target = Spec;

    fn deref(&self) -> &Spec {
        &self.spec
    }
}

impl Cluster {
    /// Returns the console's listener. It is closed while all others are, which may be for lack of an authorizer.
    pub(crate) fn console_listener(&self) -> Option<&Listener> {
        self.console.as_ref().filter(|_| !self.listeners.open.is_empty()).map(|console| &console.listener)
    }

    /// Returns the listeners for clients, followed by the console's.
    pub(crate) fn served_listeners(&self) -> impl Iterator<Item = &Listener> {
        self.listeners.open.iter().chain(self.console_listener())
    }

    /// Returns the dynamic settings of all listeners, as broker configuration.
    pub(crate) fn listener_settings(&self) -> BTreeMap<String, String> {
        let of_listener = |listener: &Listener| {
            let prefix = listener.prefix();
            let settings = listener.settings.iter();
            settings.map(|(key, value)| (format!("{prefix}{key}"), value.clone())).collect::<Vec<_>>()
        };
        self.listeners.open.iter().flat_map(of_listener).collect()
    }

    /// Returns whether any broker advertises an address that is not derived from its pod name.
    pub(crate) fn has_own_addresses(&self) -> bool {
        let has_own = |listener: &Listener| listener.kind != ListenerType::Internal || !listener.advertised.is_empty();
        self.platform.machine().is_none() && self.listeners.open.iter().any(has_own)
    }
}

impl Nodes {
    /// Iterates over the nodes of all pools.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Node> {
        self.pools.iter().flat_map(|pool| &pool.nodes)
    }

    /// Iterates over the nodes of all pools, each with its pool.
    pub(crate) fn with_pools(&self) -> impl Iterator<Item = (&Pool, &Node)> {
        self.pools.iter().flat_map(|pool| pool.nodes.iter().map(move |node| (pool, node)))
    }

    /// Iterates over the brokers of all pools.
    pub(crate) fn brokers(&self) -> impl Iterator<Item = &Node> {
        self.pools.iter().filter(|pool| pool.is_broker).flat_map(|pool| &pool.nodes)
    }

    /// Iterates over the brokers that are not leaving.
    pub(crate) fn staying_brokers(&self) -> impl Iterator<Item = &Node> {
        let pools = self.pools.iter().filter(|pool| pool.is_broker && !pool.drops_broker_role);
        pools.flat_map(|pool| &pool.nodes[..pool.wanted])
    }

    /// Returns the number of brokers, including those of deleted pools.
    pub(crate) fn broker_count(&self) -> usize {
        self.brokers().count() + self.departing.iter().filter(|node| node.is_broker).count()
    }

    /// Returns the number of controllers, including those of deleted pools.
    pub(crate) fn controller_count(&self) -> usize {
        let departing = self.departing.iter().filter(|node| node.is_controller).count();
        self.with_pools().filter(|(pool, _)| pool.is_controller).count() + departing
    }

    /// Returns the number of nodes, including those of deleted pools.
    pub(crate) fn node_count(&self) -> usize {
        self.iter().count() + self.departing.len()
    }
}

impl Listeners {
    /// Closes the listeners for which `is_open` returns false. Their Services and routes are kept, so that their
    /// addresses survive.
    pub(crate) fn keep_open(&mut self, mut is_open: impl FnMut(&mut Listener) -> bool) {
        self.awaited.extend(self.open.extract_if(.., |listener| !is_open(listener)));
    }
}
