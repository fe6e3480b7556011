//! Keeps a partition's producers within the [budget](crate::producer_budget): grants memory to new ones, and forgets idle ones.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_commit_log::Log;
use ottla_commit_log::producer_state::ProducerState;
use ottla_records::BatchHeader;
use ottla_vocabulary::{Duration, Instant, Now, Principal, ProducerId};
use ottla_waiting::Charge;

use super::{LogState, Partition};
use crate::admission::{Doubt, Reason};
use crate::producer_budget::{Grant, PRODUCER_BYTES, ProducerBudget};

/// No producer is forgotten sooner. It is far more than the default delivery timeouts of Java and librdkafka.
pub(crate) const IDLE_MIN: Duration = Duration::from_secs(900);

/// The time that producers without a delivery timeout get for their retries after an outage.
const RETRY_TIME: Duration = Duration::from_secs(180);

/// The memory of a replica's producers.
#[derive(Debug)]
pub(super) struct ProducerMemory {
    pub(super) budget: Arc<ProducerBudget>,
    charge: Charge,
    /// The producers that have come to this leader. Empty without a memory limit. Each pays for its own doubt, so that no
    /// flood can displace it, and a new grant begins with a new doubt.
    grants: BTreeMap<ProducerId, (Grant, Doubt)>,
    has_refused: bool,
    /// When the partition was last seen to be unavailable for retries.
    unavailable_at: Instant,
}

impl ProducerMemory {
    pub(super) fn new(budget: &Arc<ProducerBudget>) -> ProducerMemory {
        ProducerMemory {
            budget: Arc::clone(budget),
            charge: budget.usage.charge(0),
            grants: BTreeMap::new(),
            has_refused: false,
            unavailable_at: Instant::default(),
        }
    }

    /// Returns the doubt about a producer, if this partition has refused any for lack of memory. It cannot remember which.
    pub(super) fn doubt(&mut self, producer: ProducerId) -> Option<&mut Doubt> {
        if self.has_refused { Some(&mut self.grants.get_mut(&producer)?.1) } else { None }
    }
}

impl LogState {
    /// Updates the memory that the replica's producers count for.
    pub(super) fn count_producers(&mut self) {
        let count = self.log.producers().producers().len().max(self.producers.grants.len());
        self.producers.charge.resize(count as u64 * PRODUCER_BYTES + self.guards.bytes());
    }

    /// Releases the grants of the producers that the log does not know, and all grants of a former leader.
    pub(super) fn release_grants(&mut self, is_leader: bool) {
        let is_ample = self.producers.budget.is_ample();
        self.producers.grants.retain(|producer, (grant, _)| {
            grant.of_reserve.take_if(|_| is_ample);
            is_leader && self.log.producers().get(*producer).is_some()
        });
        self.count_producers();
    }

    /// Charges the user for a producer that has no grant yet. Fails if the producer is new, and its user has no memory left.
    pub(super) fn grant_memory(
        &mut self,
        header: &BatchHeader,
        principal: Option<&Principal>,
        replicas: usize,
        now: Instant,
    ) -> Result<(), Reason> {
        let (memory, producer) = (&mut self.producers, header.producer_id);
        if !header.has_producer_id() || !memory.budget.is_limited() || memory.grants.contains_key(&producer) {
            return Ok(());
        }
        let is_new = self.log.producers().get(producer).is_none();
        let Some(grant) = memory.budget.grant(principal, replicas, is_new, now) else {
            memory.has_refused = true;
            return Err(Reason::ProducerMemory);
        };
        memory.grants.insert(producer, (grant, Doubt::NONE));
        self.count_producers();
        Ok(())
    }
}

impl Partition {
    /// Forgets the producers that have been idle for this long, unless an outage may have kept them from retrying.
    ///
    /// A producer without a delivery timeout may retry even later. A partition within its fair share is spared that risk.
    pub(crate) fn forget_idle_producers(&self, idle: Duration, fair_share: usize, now: Now) {
        let settings = self.settings.load();
        let _woken = self.log.with(|slot| {
            let state = slot.as_mut()?;
            let status = self.status();
            let role = status.role;
            if role.leader.is_none() || role.in_sync < settings.in_sync_min.min(role.in_sync_cap) {
                state.producers.unavailable_at = now.instant;
            }
            let may_be_retried = now.instant < state.producers.unavailable_at.max(role.elected_at) + RETRY_TIME;
            let is_spared = settings.keeps_producers || status.producers * role.replicas <= fair_share;
            let idle_ms = if may_be_retried || is_spared { i64::MAX } else { idle.as_millis() as i64 };
            if let Err(error) = state.log.forget_idle_producers(now.wall, idle_ms) {
                tracing::error!(partition = %self.name, "replace the snapshot of the producers: {error}");
                self.directory().health.on_refusal(&error);
            }
            state.release_grants(role.is_leader);
            let remaining = state.log.producers().producers().len();
            (status.producers != remaining).then(|| self.show(state).1)
        });
    }

    /// Returns the producers, if a copy in another directory has collected far more.
    pub(crate) fn producers_for_copy(&self, count_of_copy: usize) -> Option<ProducerState> {
        /// So few are not worth the lock.
        const COUNT_MIN: usize = 1000;
        if count_of_copy < COUNT_MIN || count_of_copy < 2 * self.status().producers {
            return None;
        }
        self.with_log(|log| log.producers().clone())
    }

    /// Keeps a replica that catches up from collecting all the producers that its leader has forgotten.
    pub(super) fn forget_past_producers(&self, log: &mut Log, now: Now) {
        if self.directory().producers.is_exceeded() {
            let settings = self.settings.load();
            let idle_ms = if settings.keeps_producers {
                settings.log.producer_expiration_ms
            } else {
                IDLE_MIN.as_millis() as i64
            };
            log.forget_past_producers(now.wall, idle_ms);
        }
    }
}
