//! A partition on one of the two clusters: its leader, its request in flight, and its failures.

use ottla_client::ClientError;
use ottla_client::relay::{Relay, Route};
use ottla_mirroring::PartitionName;
use ottla_vocabulary::NodeId;
use tokio::time::Instant;

use crate::Context;
use crate::report::Failure;

/// A partition on one of the clusters.
pub(super) struct Side {
    pub(super) name: PartitionName,
    /// The attempt that failures on this side are reported as.
    pub(super) attempt: String,
    pub(super) route: Option<Route>,
    /// The broker that has a request for the partition.
    pub(super) asked: Option<NodeId>,
    /// Whether the partition waits for a lookup of leaders.
    pub(super) has_failed: bool,
    /// When the current series of failures began.
    pub(super) failing_since: Option<Instant>,
}

impl Side {
    pub(super) fn new(name: PartitionName, verb: &str, cluster: &str) -> Side {
        let attempt = format!("{verb} partition {} of topic {} in {cluster}", name.1, name.0);
        Side { name, attempt, route: None, asked: None, has_failed: true, failing_since: None }
    }

    pub(super) fn leader(&self) -> Option<NodeId> {
        self.route.as_ref().map(|route| route.leader)
    }

    pub(super) fn has_failed(&self) -> bool {
        self.has_failed
    }

    /// Ends a request. Returns `false` if the partition no longer waits for this broker.
    pub(super) fn end_request(&mut self, broker: NodeId) -> bool {
        self.asked.take_if(|asked| *asked == broker).is_some()
    }

    pub(super) fn is_ready(&self) -> bool {
        !self.has_failed && self.asked.is_none() && self.route.is_some()
    }

    pub(super) fn begin_request(&mut self) -> Route {
        self.asked = self.leader();
        self.route.clone().expect("a partition that is ready has a route")
    }

    /// Takes the result of a lookup. A request to a broker that has lost the partition is no longer waited for.
    pub(super) fn follow(&mut self, relay: &Relay) -> Result<(), ClientError> {
        let route = relay.route(&self.name);
        self.has_failed = route.is_err();
        self.route = None;
        let route = self.route.insert(route?);
        self.asked.take_if(|asked| *asked != route.leader);
        Ok(())
    }

    pub(super) fn report(&mut self, context: &Context, failure: Failure) {
        self.failing_since.get_or_insert_with(Instant::now);
        context.report.fail(&self.attempt, failure);
    }

    pub(super) fn report_error(&mut self, context: &Context, error: &ClientError) {
        self.fail(context, Failure::of(&self.attempt, error));
    }

    /// Reports a failure, and makes no request until the next lookup of leaders.
    pub(super) fn fail(&mut self, context: &Context, failure: Failure) {
        self.has_failed = true;
        self.report(context, failure);
    }

    pub(super) fn resolve(&mut self, context: &Context) {
        if self.failing_since.take().is_some() {
            context.report.resolve(&self.attempt);
        }
    }
}
