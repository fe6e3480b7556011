//! Submits a produced batch to its [admission](crate::admission), and waits until it can be acknowledged.

mod outcome;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ottla_config::memory::Part;
use ottla_parcels::Pointer;
use ottla_vocabulary::{Duration, Instant, Now, PartitionIndex, Principal, TopicId, TopicPartition};
use ottla_waiting::before;
use ottla_wire::ErrorCode;

pub use self::outcome::Produced;
use self::outcome::{Stage, Uncommitted};
use crate::admission::{Attempt, Expansion, Met, Need, NotWritten, Obstacle, Queued, Reason, park};
use crate::partition::{Acks, Appended, CommitWatch, Partition, Verification, Written};
use crate::replicas::Replicas;

/// The least time that a request gets for its work on this broker. In Kafka a request's timeout bounds only the wait for
/// other replicas, so clients may send zero. Much more would keep batches in memory for a hanging disk.
pub const OWN_WORK_MIN: Duration = Duration::from_secs(5);

/// The options of a produce request.
#[derive(Clone, Debug)]
pub struct ProduceOptions {
    /// The request version, which determines the valid batch formats.
    pub version: i16,
    /// The user whose share of memory a new producer takes. Batches without one count as one user's.
    pub principal: Option<Principal>,
    /// When a batch is acknowledged.
    pub acks: Acks,
    /// How long to wait for that. A batch that is never acknowledged waits for its disk without a timeout.
    pub timeout: Duration,
    /// The condition for a transactional batch, which the crate `coordinators` sets.
    pub verification: Verification,
    /// Shared by all batches of the request.
    pub expansion: Expansion,
    /// The client may have sent earlier batches to a stand-in, even before this broker knows that the topic is diskless.
    pub is_routed: bool,
    /// Set if a stand-in has relayed the request.
    pub relayed: Option<Arc<BTreeMap<TopicPartition, Relayed>>>,
}

/// What a stand-in knows about a batch.
#[derive(Clone, Copy, Debug)]
pub struct Relayed {
    /// Its place in a parcel, from which the followers get it too.
    pub pointer: Option<Pointer>,
    /// The stand-in has refused or lost its producer's first batch.
    pub follows_refusal: bool,
}

/// Counts a produce request while it waits.
#[derive(Debug)]
pub struct WaitingProduce {
    _counted: Arc<()>,
}

impl Replicas {
    /// Counts a produce request as waiting until the result is dropped.
    pub fn begin_waiting(&self) -> WaitingProduce {
        WaitingProduce { _counted: Arc::clone(&self.waiting_produces) }
    }

    /// Returns whether batches wait beyond the budget of the backlogs or the store. A connection whose produce is not appended yet must
    /// then keep the memory of that request reserved, which slows producers down.
    pub fn has_backlog_overflow(&self) -> bool {
        self.directories.iter().any(|directory| directory.health.backlog.has_overflow())
            || self.env.view.usage(Part::Store).budget() < self.env.view.usage(Part::Store).bytes()
    }

    /// Counts a batch that is refused before it reaches its partition.
    pub fn refuse(&self, refusal: impl Into<NotWritten>) -> Produced {
        Produced::now(Err(self.admission.refuse(refusal)))
    }

    /// Appends a batch. The result is ready immediately, unless the batch must wait for its append, its sync or its commit.
    pub fn produce(
        self: &Arc<Self>,
        topic: TopicId,
        index: PartitionIndex,
        batch: &[u8],
        options: &ProduceOptions,
        now: Now,
    ) -> Produced {
        match self.get(topic, index) {
            Ok(partition) => self.submit(partition, batch, options, Met::default(), now),
            Err(code) => self.refuse(code),
        }
    }

    pub(crate) fn submit(
        self: &Arc<Self>,
        partition: Arc<Partition>,
        batch: &[u8],
        options: &ProduceOptions,
        met: Met,
        now: Now,
    ) -> Produced {
        let attempt = Attempt { replicas: self, partition: &partition, batch, options, met, now };
        let deadlines = Deadlines::of(options, now.instant);
        match attempt.admit() {
            Ok(appended) => self.on_appended(partition, appended, deadlines),
            Err(Obstacle::Refuse(refusal)) => Produced::now(Err(refusal)),
            Err(Obstacle::Wait(Need::Release)) => park(&attempt),
            Err(Obstacle::Wait(need)) => match partition.copy_to_backlog(batch, options.acks, now.instant) {
                Some(batch) => {
                    let queued = Queued { replicas: Arc::clone(self), partition, batch, options: options.clone() };
                    self.append_later(queued, need, deadlines)
                }
                None => self.refuse(Reason::BacklogFull),
            },
        }
    }

    fn on_appended(self: &Arc<Self>, partition: Arc<Partition>, appended: Appended, deadlines: Deadlines) -> Produced {
        let Deadlines { acks, arrived, own_work, commit } = deadlines;
        let is_acknowledged = match acks {
            Acks::None => true,
            Acks::Leader => partition.is_accepted(appended.last_offset) && !partition.delays_followers(),
            Acks::All => partition.is_committed(appended.last_offset, appended.led_since),
        };
        if is_acknowledged {
            self.record_latency(arrived);
            return Produced::now(Ok(appended.written));
        }
        // A commit implies the leader's sync, so one wait suffices unless the sync has a later deadline.
        let lacks_only_commit = acks == Acks::All
            && !partition.delays_followers()
            && (own_work <= commit || partition.is_accepted(appended.last_offset));
        let replicas = Arc::clone(self);
        let stage = if lacks_only_commit {
            let watch = CommitWatch::new(partition, appended);
            Stage::Uncommitted(Uncommitted { replicas, watch, arrived, deadline: commit })
        } else {
            Stage::Other(Box::pin(async move { replicas.acknowledge(&partition, Ok(appended), deadlines).await }))
        };
        Produced { is_appended: true, is_appended_later: None, stage }
    }

    fn append_later(self: &Arc<Self>, queued: Queued, need: Need, mut deadlines: Deadlines) -> Produced {
        if queued.batch.is_overflow() {
            deadlines.own_work = deadlines.arrived + OWN_WORK_MIN;
        }
        let is_appended = Arc::<AtomicBool>::default();
        let (this, partition, flag) = (Arc::clone(self), Arc::clone(&queued.partition), Arc::clone(&is_appended));
        let outcome = async move {
            let appended = this.own_work(deadlines, Box::pin(Arc::new(queued).admit(need))).await;
            let appended = appended.unwrap_or_else(|| Err(this.admission.refuse(Reason::TimedOut)));
            flag.store(appended.is_ok(), Ordering::Relaxed);
            this.acknowledge(&partition, appended, deadlines).await
        };
        Produced { is_appended_later: Some(is_appended), ..Produced::later(outcome) }
    }

    /// Waits until a batch is as safe as its producer has asked, or its time is up.
    async fn acknowledge(
        &self,
        partition: &Arc<Partition>,
        appended: Result<Appended, NotWritten>,
        deadlines: Deadlines,
    ) -> Result<Written, NotWritten> {
        let (acks, waits_for_store) = (deadlines.acks, partition.delays_followers());
        let acknowledged = async {
            let Appended { written, last_offset, led_since } = appended?;
            if acks == Acks::Leader || (acks == Acks::All && !partition.is_accepted(last_offset)) {
                let accepted = self.own_work(deadlines, partition.accepted(last_offset, led_since)).await;
                accepted.ok_or(ErrorCode::RequestTimedOut)??;
            }
            let committed_by = |deadline| {
                before(self.env.disks.runtime().sleep_until(deadline), partition.committed(last_offset, led_since))
            };
            if acks == Acks::All {
                committed_by(deadlines.commit).await.ok_or(ErrorCode::RequestTimedOut)??;
            } else if acks == Acks::Leader && partition.delays_followers() {
                // Every planned change of the leader would otherwise lose the records that wait for their parcel.
                committed_by(deadlines.commit.min(deadlines.arrived + self.diskless_delay_max())).await.transpose()?;
            }
            Ok(written)
        };
        let outcome = acknowledged.await;
        // The time in the store says nothing about the load of this broker.
        if !waits_for_store {
            self.record_latency(deadlines.arrived);
        }
        outcome
    }

    /// Runs this broker's own work on a batch. Returns `None` if its time is up.
    async fn own_work<T>(&self, deadlines: Deadlines, work: impl Future<Output = T>) -> Option<T> {
        let deadline = async {
            if deadlines.acks == Acks::None {
                // A timeout would close the connection and lose the batches behind this one. As in Kafka, the producer
                // waits instead, for as long as its connection may be idle.
                std::future::pending::<()>().await;
            }
            self.env.disks.runtime().sleep_until(deadlines.own_work).await;
        };
        before(deadline, work).await
    }

    /// Tells the throttle of moves how long a batch took.
    fn record_latency(&self, arrived: Instant) {
        self.moves.produces.record(self.env.now().instant.since(arrived));
    }
}

/// The deadlines of a batch.
#[derive(Clone, Copy, Debug)]
struct Deadlines {
    acks: Acks,
    arrived: Instant,
    /// For its append and its sync.
    own_work: Instant,
    commit: Instant,
}

impl Deadlines {
    fn of(options: &ProduceOptions, arrived: Instant) -> Deadlines {
        let (own_work, commit) = (arrived + options.timeout.max(OWN_WORK_MIN), arrived + options.timeout);
        Deadlines { acks: options.acks, arrived, own_work, commit }
    }
}
