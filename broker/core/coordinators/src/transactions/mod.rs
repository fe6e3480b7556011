//! Transactions on this node: the coordinators of the partitions of `__transaction_state` that it leads, and the requests between
//! coordinators and the leaders of partitions.
//!
//! `shard` adapts the crate `transactions` to the coordinator host. `enlist` asks a coordinator before a transaction's first write to a
//! partition, for `produce` and `offsets`. `markers` ends transactions in their partitions. Both reach other brokers through `batching`.

mod shard;

mod enlist;
mod offsets;
mod produce;

mod batching;
mod markers;

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use ottla_config::memory::Part;
use ottla_metadata::Image;
use ottla_peers::{ClusterView, Peers};
use ottla_replicas::Replicas;
use ottla_transactions::table::Table;
use ottla_transactions::{Reply, Request, Transaction, TransactionalId};
use ottla_vocabulary::{Duration, NodeId, PartitionIndex, Principal};
use ottla_waiting::{BoxFuture, Disks, LogLimit, Timer, all};
use ottla_wire::ErrorCode;

pub use self::enlist::Enlistment;
use self::markers::MarkerRequest;
use self::shard::{Context, HostedShard, Step};
use crate::batcher::Batcher;
use crate::host::{Host, some_at_a_time};
use crate::hosted::{Coordinator, Limits};
use crate::metrics::CoordinatorMetrics;
use crate::{GroupCoordinators, Pool, ProducerIds};

/// The topic in which the state of transactions is kept.
pub const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// How long a record or a marker may take to be committed before its sender is told to retry. The same as Kafka's default for the
/// records of groups.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// The state behind [`Transactions`], and the components that it calls.
#[derive(Debug)]
struct Shared {
    view: Arc<ClusterView>,
    replicas: Arc<Replicas>,
    groups: Arc<GroupCoordinators>,
    producer_ids: Arc<ProducerIds>,
    disks: Disks,
    coordinators: Host<HostedShard>,
    /// The limit for lines about producers. Some applications initialize one for each transaction.
    log_limit: LogLimit<200>,
    /// A fenced producer may retry without a pause, which must not crowd out the other lines.
    refusal_log_limit: LogLimit<200>,
    enlistments: Arc<Batcher<Enlistment>>,
    markers: Arc<Batcher<MarkerRequest>>,
    gauges: Arc<Gauges>,
    /// The memory for the partitions of open transactions. The ids get as much again.
    pool: Pool,
}

/// Totals over the coordinators of this node, which can be read while their locks are held for I/O.
#[derive(Debug, Default)]
struct Gauges {
    ids: AtomicUsize,
    ongoing: AtomicUsize,
    prepared: AtomicUsize,
    bytes: AtomicUsize,
    verification_failures: AtomicU64,
    verifications: Timer,
}

/// The metrics of the transactions that this node coordinates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionMetrics {
    /// Transactional ids.
    pub ids: usize,
    /// Open transactions.
    pub ongoing: usize,
    /// Transactions whose markers are being written.
    pub prepared: usize,
    /// An estimate of the memory of the ids.
    pub bytes: usize,
    /// The number of local writes that a coordinator did not confirm, since startup.
    pub verification_failures: u64,
}

/// The part of a node that serves transactions.
#[derive(Clone, Debug)]
pub struct Transactions {
    shared: Arc<Shared>,
}

impl Transactions {
    pub(crate) fn new(
        view: Arc<ClusterView>,
        replicas: Arc<Replicas>,
        groups: Arc<GroupCoordinators>,
        producer_ids: Arc<ProducerIds>,
        peers: &Peers,
        disks: Disks,
    ) -> Transactions {
        let (config, gauges) = (view.config(), Arc::<Gauges>::default());
        let buffer = ("transaction.state.log.load.buffer.size", config.transactions.load_buffer_bytes);
        let limits = Limits::new(&config, Part::Transactions, buffer, COMMIT_TIMEOUT);
        let context = |this: &Weak<Shared>| Context::new(Weak::clone(this), &config, Arc::clone(&gauges));
        let shared = Arc::new_cyclic(|this| Shared {
            coordinators: Host::new(context(this), limits, disks.clone()),
            log_limit: LogLimit::default(),
            refusal_log_limit: LogLimit::default(),
            enlistments: Batcher::new(peers.another(), disks.clone(), COMMIT_TIMEOUT),
            markers: Batcher::new(peers.another(), disks.clone(), COMMIT_TIMEOUT),
            gauges: Arc::clone(&gauges),
            pool: Pool::new(&view, Part::Transactions, 50),
            view,
            replicas,
            groups,
            producer_ids,
            disks,
        });
        Transactions { shared }
    }

    pub(crate) fn host(&self) -> &Host<HostedShard> {
        &self.shared.coordinators
    }

    /// Sends a request to the coordinator of a transactional id, and waits until its reply is committed. `client` is
    /// `None` if a broker asks on behalf of a producer.
    ///
    /// # Errors
    /// Kafka's code, when the id is not coordinated here or the request is refused.
    pub async fn handle(&self, id: &TransactionalId, request: Request, client: Option<Principal>) -> Reply {
        let coordinator = self.coordinator(id)?;
        let submit = |request| {
            let (id, client) = (id.clone(), client.clone());
            Arc::clone(&coordinator).submit(move |hosted, writer, to| {
                hosted.step(writer, |shard, step: &mut Step<'_, '_>| {
                    shard.on_request(step, &id, request, client, to);
                });
            })
        };
        let again = (!matches!(request, Request::Add { .. })).then(|| request.clone());
        let reply = match (submit(request).await?, again) {
            // The shard needed a producer id, and the broker's block was exhausted.
            (Err(ErrorCode::CoordinatorLoadInProgress), Some(request)) => {
                self.shared.producer_ids.wait_for_producer_ids().await?;
                submit(request).await?
            }
            (reply, _) => reply,
        };
        if reply.is_err_and(is_fatal) {
            coordinator.confirm_leadership().await?;
        }
        reply
    }

    /// Returns the state of each id.
    pub async fn describe(&self, ids: Vec<TransactionalId>) -> Vec<Result<Transaction, ErrorCode>> {
        let describe = |id: TransactionalId| {
            let coordinator = self.coordinator(&id);
            Box::pin(async move {
                let found = look(coordinator?, move |table| table.get(&id).cloned()).await?;
                found.ok_or(ErrorCode::TransactionalIdNotFound)
            }) as BoxFuture<Result<Transaction, ErrorCode>>
        };
        some_at_a_time(ids.into_iter().map(describe)).await
    }

    /// Applies `select` to all ids that this node coordinates, and collects the results.
    ///
    /// # Errors
    /// Kafka's code, while a coordinator is loading or cannot commit.
    pub async fn list<T: Send + 'static>(
        &self,
        select: impl Fn(&TransactionalId, &Transaction) -> Option<T> + Send + Sync + 'static,
    ) -> Result<Vec<T>, ErrorCode> {
        let select = Arc::new(select);
        let asked = self.shared.coordinators.every().into_iter().map(|coordinator| {
            let select = Arc::clone(&select);
            let list = move |table: &Table| table.iter().filter_map(|(id, one)| select(id, one)).collect();
            Box::pin(look(coordinator, list)) as BoxFuture<Result<Vec<T>, ErrorCode>>
        });
        let mut listed = Vec::new();
        for reply in all(asked.collect()).await {
            match reply {
                Ok(some) => listed.extend(some),
                // Its ids have moved to another broker, which lists them.
                Err(ErrorCode::NotCoordinator) => {}
                Err(code) => return Err(code),
            }
        }
        Ok(listed)
    }

    /// Returns the current metrics.
    pub fn metrics(&self) -> TransactionMetrics {
        let Gauges { ids, ongoing, prepared, bytes, verification_failures, .. } = self.shared.gauges.as_ref();
        let [ids, ongoing, prepared, bytes] =
            [ids, ongoing, prepared, bytes].map(|gauge| gauge.load(Ordering::Relaxed));
        let verification_failures = verification_failures.load(Ordering::Relaxed);
        TransactionMetrics { ids, ongoing, prepared, bytes, verification_failures }
    }

    /// Returns the states and the timers of the coordinators.
    pub fn coordinator_metrics(&self) -> CoordinatorMetrics {
        self.shared.coordinators.metrics()
    }

    /// Returns the timer of the requests that ask a coordinator to confirm a write.
    pub fn verifications(&self) -> &Timer {
        &self.shared.gauges.verifications
    }

    fn coordinator(&self, id: &TransactionalId) -> Result<Arc<Coordinator<HostedShard>>, ErrorCode> {
        let found = locate(&self.shared.view.image(), id);
        found.and_then(|(index, _)| self.shared.coordinators.at(index)).ok_or(ErrorCode::NotCoordinator)
    }
}

/// Returns whether a refusal can end a producer. A deposed coordinator must not send one, because it does not know the
/// producers and transactions of its successor.
fn is_fatal(code: ErrorCode) -> bool {
    use ErrorCode::{InvalidProducerIdMapping, InvalidTxnState, ProducerFenced, TransactionAbortable};
    matches!(code, InvalidProducerIdMapping | InvalidTxnState | ProducerFenced | TransactionAbortable)
}

/// Reads a coordinator's table, and returns the result once the state that it saw is committed.
async fn look<T: Send + 'static>(
    coordinator: Arc<Coordinator<HostedShard>>,
    read: impl FnOnce(&Table) -> T + Send + 'static,
) -> Result<T, ErrorCode> {
    coordinator.submit(|hosted, writer, to| writer.reply(to, read(hosted.table()))).await
}

/// Returns the partition of `__transaction_state` that keeps an id, and its leader; `None` while the topic does not exist.
fn locate(image: &Image, id: &TransactionalId) -> Option<(PartitionIndex, Option<NodeId>)> {
    crate::leadership::locate(image, TRANSACTIONS_TOPIC, id.as_str())
}
