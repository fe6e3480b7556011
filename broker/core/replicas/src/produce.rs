//! Appends a produced batch to its partition, and waits until it can be acknowledged.

mod outcome;
mod parked;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use futures_channel::oneshot;
use ottla_config::memory::{LIMIT, Part};
use ottla_parcels::Pointer;
use ottla_records::compression::memory::{QUICK_BYTES_MAX, USUAL_BYTES_MAX};
use ottla_records::{BatchView, Decompressor, HEADER_BYTES};
use ottla_vocabulary::{Duration, Now, PartitionIndex, Principal, TopicId, TopicPartition};
use ottla_waiting::backlog::Waiting;
use ottla_waiting::{Work, before};
use ottla_wire::ErrorCode;
use parking_lot::Mutex;

pub use self::outcome::Produced;
use self::outcome::{Stage, Uncommitted};
use crate::counts::TopicCount;
use crate::partition::{Acks, Admission, Appended, CommitWatch, NotWritten, Partition, Written};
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
    pub admission: Admission,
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

/// Counts the decompressed bytes of one request beyond a normal compression ratio. Each batch has its own limit, but a
/// request can hold thousands of batches and would keep a thread busy for minutes.
#[derive(Clone, Debug)]
pub struct Expansion(Option<Arc<Expanded>>);

#[derive(Debug, Default)]
struct Expanded {
    bytes: AtomicU64,
    /// Ends with the last slow batch so far.
    last_slow: Mutex<Option<oneshot::Receiver<()>>>,
}

impl Expansion {
    /// A batch may grow by this factor without being counted.
    const USUAL_FACTOR: u64 = 20;
    /// Beyond this total, batches are rejected with a retriable error. With acks=0 they are lost, like all rejected
    /// batches.
    const BYTES_MAX: u64 = 256 << 20;

    /// Creates the counter of one request. A request without compressed batches needs none, which saves an allocation.
    pub fn new(has_compressed_batch: bool) -> Expansion {
        Expansion(has_compressed_batch.then(Arc::default))
    }

    fn count(&self, batch: &[u8], output_bytes: u64) {
        let Some(total) = &self.0 else { return };
        total.bytes.fetch_add(output_bytes.saturating_sub(Self::USUAL_FACTOR * batch.len() as u64), Ordering::Relaxed);
    }

    /// Returns whether a batch should be validated by [`Work::Decompress`].
    fn is_slow(&self, partition: &Partition, batch: &[u8]) -> bool {
        let Some(total) = &self.0 else { return false };
        let Ok(batch) = BatchView::parse(batch) else { return false };
        let target = partition.settings.load().rules.compression;
        let is_recompressed = target.is_some_and(|target| batch.header().attributes.codec() != Ok(target.codec));
        let work = batch.cost().output_bytes * if is_recompressed { 8 } else { 1 };
        QUICK_BYTES_MAX < work.max(total.bytes.load(Ordering::Relaxed))
    }

    /// Waits for the request's earlier slow batches, so that requests take turns. Later ones wait until the result is dropped.
    async fn take_turn(&self) -> oneshot::Sender<()> {
        let (turn, ended) = oneshot::channel();
        let previous = self.0.as_ref().and_then(|total| total.last_slow.lock().replace(ended));
        if let Some(previous) = previous {
            let _dropped = previous.await;
        }
        turn
    }

    fn check(&self) -> Result<(), NotWritten> {
        if self.0.as_ref().is_none_or(|total| total.bytes.load(Ordering::Relaxed) < Self::BYTES_MAX) {
            return Ok(());
        }
        let message = format!(
            "The batches before this one in the request decompress to more than {} bytes. Send it again.",
            Self::BYTES_MAX
        );
        Err(NotWritten { message: Some(message), ..ErrorCode::RequestTimedOut.into() })
    }
}

/// Counts a produce request while it waits.
#[derive(Debug)]
pub struct WaitingProduce(Arc<AtomicUsize>);

impl Drop for WaitingProduce {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Replicas {
    /// Counts a produce request as waiting until the result is dropped.
    pub fn begin_waiting(&self) -> WaitingProduce {
        self.waiting_produces.fetch_add(1, Ordering::Relaxed);
        WaitingProduce(Arc::clone(&self.waiting_produces))
    }

    /// Returns whether batches wait beyond the budget of the backlogs or the store. A connection whose produce is not appended yet must
    /// then keep the memory of that request reserved, which holds producers back.
    pub fn has_backlog_overflow(&self) -> bool {
        self.directories.iter().any(|directory| directory.health.backlog.has_overflow())
            || self.view.usage(Part::Store).budget() < self.view.usage(Part::Store).bytes()
    }

    /// Appends a batch. The result is ready immediately, unless the disk is slow, a schema id is unknown, or the batch
    /// must be parked, synced or replicated first.
    pub fn produce(
        self: &Arc<Self>,
        topic: TopicId,
        index: PartitionIndex,
        batch: &[u8],
        options: &ProduceOptions,
        now: Now,
    ) -> Produced {
        match self.get(topic, index) {
            Ok(partition) if options.acks == Acks::None && partition.is_held_for(batch) => {
                self.park_batch(partition, batch, options, now)
            }
            Ok(partition) => self.produce_to(partition, batch, options, now),
            Err(code) => Produced::now(Err(code.into())),
        }
    }

    fn produce_to(
        self: &Arc<Self>,
        partition: Arc<Partition>,
        batch: &[u8],
        options: &ProduceOptions,
        now: Now,
    ) -> Produced {
        let appended =
            partition.now(&self.disks, |_| self.append(&partition, batch, options, false, Work::Serve, now)).flatten();
        let needs_schemas = matches!(appended, Some(Ok(None)));
        let appended = appended.and_then(Result::transpose);
        let waits = |appended: &Appended| match options.acks {
            Acks::None => false,
            Acks::Leader => !partition.is_accepted(appended.last_offset) || partition.delays_followers(),
            Acks::All => !partition.is_committed(appended.last_offset, appended.led_since),
        };
        match appended {
            Some(Ok(appended)) if !waits(&appended) => {
                self.record_latency(now);
                return Produced::now(Ok(appended.written));
            }
            Some(Ok(appended)) if lacks_only_commit(&partition, &appended, options) => {
                let batch = Uncommitted {
                    replicas: Arc::clone(self),
                    watch: CommitWatch::new(partition, appended),
                    arrived: now.instant,
                    deadline: now.instant + options.timeout,
                };
                return Produced { is_appended: true, is_appended_later: None, stage: Stage::Uncommitted(batch) };
            }
            Some(Err(refused)) => return Produced::now(Err(refused)),
            Some(Ok(_)) | None => {}
        }
        // From here on, the batch is no longer borrowed from the request frame.
        let appended = match appended {
            Some(appended) => Ok(appended),
            None => match partition.hold(batch, options.acks, now.instant) {
                Some(waiting) => Err(waiting),
                None => return Produced::now(Err(ErrorCode::RequestTimedOut.into())), // waiting would end in the same error
            },
        };
        let (is_appended, waits_for_store) = (appended.is_ok(), partition.delays_followers());
        let is_appended_later = (!is_appended).then(Arc::<AtomicBool>::default);
        let (this, options, flag) = (Arc::clone(self), options.clone(), is_appended_later.clone());
        let stage = Stage::Other(Box::pin(async move {
            let is_overflow = appended.as_ref().is_err_and(Waiting::is_overflow);
            let own_work_max = if is_overflow { OWN_WORK_MIN } else { options.timeout.max(OWN_WORK_MIN) };
            let appended = async {
                match appended {
                    Ok(appended) => appended,
                    // Boxed, so that batches that only wait for their commit stay small.
                    Err(waiting) => Box::pin(this.append_later(&partition, waiting, &options, needs_schemas))
                        .await
                        .inspect(|_| flag.iter().for_each(|flag| flag.store(true, Ordering::Relaxed))),
                }
            };
            let written = this.acknowledge(&partition, appended, &options, own_work_max, now).await;
            // The time in the store says nothing about the load of this broker.
            if !waits_for_store {
                this.record_latency(now);
            }
            written
        }));
        Produced { is_appended, is_appended_later, stage }
    }

    /// Waits until a batch is as safe as its producer has asked, or its time is up.
    async fn acknowledge(
        &self,
        partition: &Arc<Partition>,
        appended: impl Future<Output = Result<Appended, NotWritten>>,
        options: &ProduceOptions,
        own_work_max: Duration,
        arrived: Now,
    ) -> Result<Written, NotWritten> {
        let within = |timeout: Duration| self.disks.runtime().sleep_until(arrived.instant + timeout);
        let accepted = async {
            let appended = appended.await?;
            if options.acks == Acks::Leader
                || (options.acks == Acks::All && !partition.is_accepted(appended.last_offset))
            {
                partition.accepted(appended.last_offset, appended.led_since).await?;
            }
            Ok::<_, NotWritten>(appended)
        };
        let appended = match options.acks {
            // A timeout would close the connection and lose the batches behind this one. As in Kafka, the producer is
            // held back instead, for as long as its connection may be idle.
            Acks::None => accepted.await?,
            Acks::Leader | Acks::All => {
                let deadline = async { within(own_work_max).await };
                before(deadline, accepted).await.ok_or(ErrorCode::RequestTimedOut)??
            }
        };
        if options.acks == Acks::All {
            let committed = partition.committed(appended.last_offset, appended.led_since);
            before(within(options.timeout), committed).await.ok_or(ErrorCode::RequestTimedOut)??;
        } else if options.acks == Acks::Leader && partition.delays_followers() {
            // Every planned change of the leader would otherwise lose the records that wait for their parcel.
            let delay_max = self.diskless_delay_max();
            let committed = partition.committed(appended.last_offset, appended.led_since);
            before(within(options.timeout.min(delay_max)), committed).await.transpose()?;
        }
        Ok(appended.written)
    }

    /// Tells the throttle of moves how long a batch took.
    fn record_latency(&self, arrived: Now) {
        self.moves.produces.record(self.disks.runtime().now().instant.since(arrived.instant));
    }

    /// Appends once the log is open, and once the registry's topic has been read if the batch has an unknown schema id.
    async fn append_later(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        batch: Waiting,
        options: &ProduceOptions,
        needs_schemas: bool,
    ) -> Result<Appended, NotWritten> {
        partition.opened().await;
        let batch = Arc::new(batch);
        if !needs_schemas && let Some(appended) = self.append_on_disk(partition, &batch, options, false).await? {
            return Ok(appended);
        }
        if let Err(why) = self.read_schemas().await {
            partition.counts.produce_failed(batch.len() as u64, ErrorCode::NotEnoughReplicas);
            let topic = &self.view.config().ottla.schemas.topic;
            let message = format!("Schema ids cannot be validated, because the topic {topic} cannot be read: {why}.");
            // Every client retries this code, without asking for metadata.
            return Err(NotWritten { message: Some(message), ..ErrorCode::NotEnoughReplicas.into() });
        }
        let appended = self.append_on_disk(partition, &batch, options, true).await?;
        Ok(appended.expect("a batch waits for schemas only once"))
    }

    async fn append_on_disk(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        batch: &Arc<Waiting>,
        options: &ProduceOptions,
        has_read_schemas: bool,
    ) -> Result<Option<Appended>, NotWritten> {
        let attempt = |work| {
            let (this, of, batch, options) =
                (Arc::clone(self), Arc::clone(partition), Arc::clone(batch), options.clone());
            let acks = options.acks;
            let append = move || this.append(&of, &batch, &options, has_read_schemas, work, this.disks.runtime().now());
            match acks {
                // With acks=0 the producer may disconnect before the batch is written.
                Acks::None => self.disks.later(partition.disk(), work, append),
                // A batch must not be written after its producer has received a timeout.
                Acks::Leader | Acks::All => self.disks.run_cancellable(partition.disk(), work, append),
            }
        };
        if !options.expansion.is_slow(partition, batch)
            && let Some(appended) = attempt(Work::Serve).await
        {
            return appended;
        }
        let _turn = if options.acks == Acks::None { None } else { Some(options.expansion.take_turn().await) };
        attempt(Work::Decompress).await.expect("these threads have no cutoff")
    }

    /// Returns `None` if the batch is too slow to decompress for this kind of work.
    fn append(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        batch: &[u8],
        options: &ProduceOptions,
        has_read_schemas: bool,
        work: Work,
        now: Now,
    ) -> Option<Result<Option<Appended>, NotWritten>> {
        // A stand-in's delivery bypasses the checks of the Produce handler.
        if partition.name.topic.as_str() == ottla_audit::TOPIC {
            return Some(Err(ErrorCode::InvalidTopicException.into()));
        }
        if work != Work::Decompress && options.expansion.is_slow(partition, batch) {
            return None;
        }
        let fits = if work == Work::Decompress { self.check_memory(partition, batch) } else { Ok(()) };
        if let Err(refused) = fits.and_then(|()| options.expansion.check()) {
            return Some(Err(refused));
        }
        self.with_decompressor(|decompressor| {
            decompressor.set_cutoff(if work == Work::Decompress { u64::MAX } else { QUICK_BYTES_MAX });
            let conversion = converted_records(partition, batch).map(|records| (records, self.disks.runtime().now()));
            let output_before = decompressor.output_bytes();
            let appended = partition.produce(self, batch, options, has_read_schemas, now, decompressor);
            let output_bytes = decompressor.output_bytes() - output_before;
            options.expansion.count(batch, output_bytes);
            if matches!(appended, Ok(Some(_))) {
                self.count_codecs(partition, batch, output_bytes, conversion);
            }
            (!decompressor.is_cut_off()).then_some(appended)
        })
    }

    /// Counts the work of codecs on an appended batch. A conversion has its number of records and its start.
    fn count_codecs(&self, partition: &Partition, batch: &[u8], output_bytes: u64, conversion: Option<(u64, Now)>) {
        if let Some((records, began)) = conversion {
            partition.counts.add(TopicCount::Conversions, records);
            // Kafka counts the batch that it reads and the one that it writes. Our conversion decompresses twice.
            let bytes = (output_bytes + 2 * HEADER_BYTES as u64).max(2 * batch.len() as u64);
            let took = self.disks.runtime().now().instant.since(began.instant);
            self.counts.on_codec_used(bytes, took.as_micros() as u64);
        } else if 0 < output_bytes {
            self.counts.on_codec_used(output_bytes + HEADER_BYTES as u64, 0);
        }
    }

    /// Refuses a batch that could be neither validated nor compacted within the memory limit.
    fn check_memory(&self, partition: &Partition, batch: &[u8]) -> Result<(), NotWritten> {
        // Compaction maps all keys of a batch at once, and any topic may be compacted later.
        const KEY_BYTES: u64 = 20;
        let Ok(view) = BatchView::parse(batch) else { return Ok(()) };
        let bytes = view.cost().memory_bytes.max(KEY_BYTES * view.header().records_count.max(0) as u64);
        let bytes_max = self.view.usage(Part::Decompression).budget().saturating_mul(2).max(USUAL_BYTES_MAX);
        if bytes <= bytes_max {
            return Ok(());
        }
        self.view.usage(Part::Decompression).count_refusal();
        partition.counts.produce_failed(batch.len() as u64, ErrorCode::MessageTooLarge);
        let message = format!(
            "{LIMIT}: processing a batch may take {bytes_max} bytes of memory (got {bytes}); send smaller batches, or \
             use a lower compression level"
        );
        Err(NotWritten { message: Some(message), ..ErrorCode::MessageTooLarge.into() })
    }

    fn with_decompressor<T>(&self, act: impl FnOnce(&mut Decompressor) -> T) -> T {
        // A decompressor that a compression bomb has inflated is dropped.
        const RETAINED_BYTES_MAX: usize = 1 << 20;
        let mut decompressor = self.decompressors.take();
        let done = act(&mut decompressor);
        if decompressor.kept_bytes() <= RETAINED_BYTES_MAX {
            self.decompressors.give(decompressor);
        }
        done
    }
}

/// Returns whether one wait for the commit suffices. A commit implies the leader's sync, but that may have a later deadline.
fn lacks_only_commit(partition: &Partition, appended: &Appended, options: &ProduceOptions) -> bool {
    options.acks == Acks::All
        && !partition.delays_followers()
        && (OWN_WORK_MIN <= options.timeout || partition.is_accepted(appended.last_offset))
}

/// Returns the number of a batch's records if its topic demands another codec.
fn converted_records(partition: &Partition, batch: &[u8]) -> Option<u64> {
    let settings = partition.settings.load();
    let target = settings.rules.compression.filter(|_| !settings.imports)?;
    let header = *BatchView::parse(batch).ok()?.header();
    (header.attributes.codec() != Ok(target.codec)).then_some(header.records_count as u64)
}
