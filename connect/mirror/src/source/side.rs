//! A partition on one of the two clusters: its leader, its request in flight, and its failures.
//!
//! With `client.rack`, the source's leader may name a follower to fetch from. A follower is trusted only for batches: one
//! that lags may call a valid position out of range or diverged, and acting on that would skip or repeat records.
//!
//! Batches with holes are fetched again from the leader. A follower that compacts first may lack a tombstone that the
//! leader still has, and the audit could only report that loss.

use std::time::Duration;

use ottla_client::ClientError;
use ottla_client::relay::{Found, Relay, Route};
use ottla_mirroring::PartitionName;
use ottla_mirroring::audit::has_holes;
use ottla_vocabulary::{NodeId, Offset};
use tokio::time::Instant;

use crate::Context;
use crate::report::Failure;

/// After this time the leader is asked again, because the follower may have dropped out of sync.
const FOLLOWER_AGE_MAX: Duration = Duration::from_secs(60);
/// The same while it returns no batches, as it does when it is cut off from its leader.
pub const FOLLOWER_QUIET_MAX: Duration = Duration::from_secs(10);
/// The timeout for a follower's response.
const FOLLOWER_SILENCE_MAX: Duration = Duration::from_secs(5);
/// Fetches omit the rack for this time after a follower has failed. The leader would name the same one again.
const RACK_PAUSE: Duration = Duration::from_secs(30);

/// The replica that the leader has named.
struct Follower {
    broker: NodeId,
    named: Instant,
    quiet_since: Instant,
}

/// A partition on one of the clusters.
pub struct Side {
    pub(super) name: PartitionName,
    /// The attempt that failures on this side are reported as.
    pub(super) attempt: String,
    /// The leader, as of the last lookup.
    pub route: Option<Route>,
    /// The broker that has a request for the partition.
    pub(super) asked: Option<NodeId>,
    /// The offset at which the latest fetch began.
    pub(super) fetch_offset: Offset,
    /// Whether the partition waits for a lookup of leaders.
    pub(super) has_failed: bool,
    /// When the current series of failures began.
    pub(super) failing_since: Option<Instant>,
    follower: Option<Follower>,
    follower_failed: Option<Instant>,
}

impl Side {
    /// Creates a side that waits for its first lookup. `verb` and `cluster` describe its attempts in messages.
    pub fn new(name: PartitionName, verb: &str, cluster: &str) -> Side {
        let attempt = format!("{verb} partition {} of topic {} in {cluster}", name.1, name.0);
        Side {
            name,
            attempt,
            route: None,
            asked: None,
            fetch_offset: Offset::ZERO,
            has_failed: true,
            failing_since: None,
            follower: None,
            follower_failed: None,
        }
    }

    pub(super) fn leader(&self) -> Option<NodeId> {
        self.route.as_ref().map(|route| route.leader)
    }

    /// Returns the broker for the next request.
    pub fn broker(&self) -> Option<NodeId> {
        self.follower.as_ref().map(|follower| follower.broker).or(self.leader())
    }

    /// Returns whether a fetch of this partition may name the rack.
    pub fn accepts_follower(&self) -> bool {
        self.follower_failed.is_none_or(|failed| RACK_PAUSE <= failed.elapsed())
    }

    /// Chooses the replica after a fetch, whose result is `None` for an error. Returns whether the result may be used.
    pub fn choose_replica(&mut self, found: Option<&Found>) -> bool {
        let now = Instant::now();
        match (&mut self.follower, found) {
            (None, Some(Found::Batches(fetched))) => {
                self.follower =
                    fetched.preferred_replica.map(|broker| Follower { broker, named: now, quiet_since: now });
                self.follower.is_none()
            }
            (None, _) => true,
            (Some(follower), Some(Found::Batches(fetched)))
                if fetched.preferred_replica.is_none() && !has_holes(fetched.batches(), self.fetch_offset) =>
            {
                if fetched.batches().next().is_some() {
                    follower.quiet_since = now;
                }
                true
            }
            (Some(_), _) => {
                self.avoid_follower();
                false
            }
        }
    }

    /// Returns to the leader for a while. A late response of the follower must not pass for the leader's.
    fn avoid_follower(&mut self) {
        if self.follower.take().is_some() {
            self.follower_failed = Some(Instant::now());
            self.asked = None;
        }
    }

    /// Returns to the leader if the follower is silent or due for a check, or if the route `has_changed`.
    pub fn check_follower(&mut self, relay: &Relay, has_changed: bool) {
        let Some(Follower { broker, named, quiet_since }) = self.follower else { return };
        if relay.is_lent_for(broker, FOLLOWER_SILENCE_MAX) {
            self.avoid_follower();
        } else if has_changed || FOLLOWER_AGE_MAX <= named.elapsed() || FOLLOWER_QUIET_MAX <= quiet_since.elapsed() {
            self.follower = None;
            self.asked = None;
        }
    }

    pub(super) fn has_failed(&self) -> bool {
        self.has_failed
    }

    /// Ends a request. Returns `false` if the partition no longer waits for this broker.
    pub fn end_request(&mut self, broker: NodeId) -> bool {
        self.asked.take_if(|asked| *asked == broker).is_some()
    }

    pub(super) fn is_ready(&self) -> bool {
        !self.has_failed && self.asked.is_none() && self.route.is_some()
    }

    /// Begins a request for a partition that is ready, and returns its route.
    pub fn begin_request(&mut self) -> Route {
        self.asked = self.broker();
        self.route.clone().expect("a partition that is ready has a route")
    }

    /// Takes the result of a lookup. A request to a broker that has lost the partition is no longer waited for.
    pub(super) fn follow(&mut self, relay: &Relay) -> Result<(), ClientError> {
        let route = relay.route(&self.name);
        self.has_failed = route.is_err();
        self.check_follower(relay, route.as_ref().ok() != self.route.as_ref());
        self.route = None;
        self.route = Some(route?);
        self.asked = self.asked.filter(|asked| Some(*asked) == self.broker());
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
        self.avoid_follower();
        self.report(context, failure);
    }

    pub(super) fn resolve(&mut self, context: &Context) {
        if self.failing_since.take().is_some() {
            context.report.resolve(&self.attempt);
        }
    }
}
