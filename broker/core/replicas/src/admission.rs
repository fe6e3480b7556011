//! The one way into a partition for produced batches, whether they come from a client, a stand-in or a queue's dead letters.
//!
//! `Attempt::admit` appends a batch, names a `Need` to wait for, or refuses the batch for a [`Reason`]. Its last step,
//! `Partition::append`, runs under the log's lock, and also takes the batches that brokers build themselves.

mod expansion;
mod order;
mod parked;
mod reason;
mod validate;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use ottla_commit_log::NewBatch;
use ottla_peers::Peers;
use ottla_records::Decompressor;
use ottla_vocabulary::Now;
use ottla_waiting::backlog::Waiting;
use ottla_waiting::{LogLimit, Shelves, Usage, Work};

pub use self::expansion::Expansion;
pub(crate) use self::order::Doubt;
pub use self::order::{OpeningBatch, ProducerOrder};
pub(crate) use self::parked::park;
pub use self::reason::{NotWritten, REASONS, Reason};
use crate::partition::{Acks, Appended, Partition, Source};
use crate::produce::ProduceOptions;
use crate::replicas::Replicas;
use crate::schema_log::SchemaLog;

/// A producer can send bad batches faster than the lines can be written, and a full disk refuses every retry of every
/// partition. This limit is enough to show several faulty producers.
pub(crate) type RefusalLog = LogLimit<50>;

/// The state that the admission of batches shares among all partitions of a broker.
#[derive(Debug)]
pub struct Admission {
    /// Keeps batches from overtaking refused ones.
    pub order: ProducerOrder,
    pub(crate) schema_log: SchemaLog,
    decompressors: Shelves<Decompressor>,
    parked: Arc<Usage>,
    refusals: [AtomicU64; REASONS.len()],
    log: RefusalLog,
}

impl Admission {
    pub(crate) fn new(producers: &Arc<Usage>, peers: Peers, processors: usize) -> Admission {
        Admission {
            order: ProducerOrder::new(producers),
            schema_log: SchemaLog::new(peers),
            decompressors: Shelves::new(processors),
            parked: Arc::default(),
            refusals: [const { AtomicU64::new(0) }; REASONS.len()],
            log: RefusalLog::default(),
        }
    }

    /// Counts a refusal, and returns it.
    pub fn refuse(&self, refusal: impl Into<NotWritten>) -> NotWritten {
        let refusal = refusal.into();
        self.refusals[refusal.reason as usize].fetch_add(1, Ordering::Relaxed);
        refusal
    }

    /// Returns the number of refusals for a reason since startup.
    pub fn refusals(&self, reason: Reason) -> u64 {
        self.refusals[reason as usize].load(Ordering::Relaxed)
    }
}

/// Why an attempt has not appended its batch.
pub(crate) enum Obstacle {
    Wait(Need),
    Refuse(NotWritten),
}

impl From<NotWritten> for Obstacle {
    fn from(refusal: NotWritten) -> Obstacle {
        Obstacle::Refuse(refusal)
    }
}

/// Something that a batch waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Need {
    /// The end of a migration's hold. Only batches with acks=0 wait for it, because other producers retry.
    Release,
    /// An open log, and a thread that may block on its disk.
    Disk,
    /// A thread for slow decompression.
    Decompressor,
    /// The latest schemas of the registry.
    Schemas,
}

/// The needs that are met for a batch. An attempt never names these again, so every wait makes progress.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Met {
    release: bool,
    disk: bool,
    decompressor: bool,
    schemas: bool,
}

/// One attempt to append a batch.
pub(crate) struct Attempt<'a> {
    pub(crate) replicas: &'a Arc<Replicas>,
    pub(crate) partition: &'a Arc<Partition>,
    pub(crate) batch: &'a [u8],
    pub(crate) options: &'a ProduceOptions,
    pub(crate) met: Met,
    pub(crate) now: Now,
}

impl Attempt<'_> {
    /// Appends the batch, or returns why it must wait or is refused.
    pub(crate) fn admit(&self) -> Result<Appended, Obstacle> {
        let Attempt { replicas, partition, batch, options, met, .. } = *self;
        let appended = if partition.name.topic.as_str() == ottla_audit::TOPIC {
            Err(Obstacle::Refuse(Reason::InternalTopic.into()))
        } else if !met.release && options.acks == Acks::None && partition.is_held_for(batch) {
            Err(Obstacle::Wait(Need::Release))
        } else if !met.decompressor && options.expansion.is_slow(partition, batch) {
            Err(Obstacle::Wait(Need::Decompressor))
        } else if met.disk {
            self.append()
        } else {
            partition.now(&replicas.env.disks, |_| self.append()).unwrap_or(Err(Obstacle::Wait(Need::Disk)))
        };
        match appended {
            Err(Obstacle::Refuse(refusal)) => Err(Obstacle::Refuse(self.report(refusal))),
            appended => appended,
        }
    }

    fn append(&self) -> Result<Appended, Obstacle> {
        let Attempt { replicas, partition, batch, options, now, .. } = *self;
        let validated = self.validate()?;
        let source = Source::Producer {
            options,
            order: &replicas.admission.order,
            origin: validated.origin,
            is_unchanged: validated.batch.is_unchanged(),
        };
        let new = NewBatch { header: validated.batch.header, records: &validated.batch.records };
        let appended = partition.append(&replicas.env.disks, new, source, now)?;
        partition.directory().health.backlog.on_progress();
        partition.counts.produced(batch.len() as u64, validated.batch.header.records_count as u64);
        self.count_codecs(&validated);
        Ok(appended)
    }

    /// Counts and logs a refusal of the batch, and returns it.
    fn report(&self, refusal: NotWritten) -> NotWritten {
        let Attempt { replicas, partition, batch, now, .. } = *self;
        partition.counts.produce_failed(batch.len() as u64, refusal.code);
        // The administrator who must find a faulty client reads the broker's log, not the client's. Refusals without a
        // message, such as those after a change of the leader, are routine, and so are those of a migration.
        if let Some(message) = &refusal.message
            && refusal.reason != Reason::Held
        {
            replicas.admission.log.write(now.instant, |omitted_before| {
                tracing::info!(partition = %partition.name, omitted_before, "refused a batch: {message}");
            });
        }
        replicas.admission.refuse(refusal)
    }
}

/// A batch that was copied out of its request, because it must wait for its disk, a decompressor or schemas.
pub(crate) struct Queued {
    pub(crate) replicas: Arc<Replicas>,
    pub(crate) partition: Arc<Partition>,
    pub(crate) batch: Waiting,
    pub(crate) options: ProduceOptions,
}

impl Queued {
    /// Waits for one need after the other, until the batch is appended or refused.
    pub(crate) async fn admit(self: Arc<Self>, mut need: Need) -> Result<Appended, NotWritten> {
        let Queued { replicas, partition, options, .. } = &*self;
        // A batch that waited for a release here would keep the migration's imports out of the backlog.
        let mut met = Met { release: true, disk: true, ..Met::default() };
        partition.opened().await;
        loop {
            met.decompressor |= need == Need::Decompressor;
            if need == Need::Schemas {
                let read = replicas.read_schemas().await;
                read.map_err(|why| self.attempt(met).report(Reason::SchemasUnreadable.with(why)))?;
                met.schemas = true;
            }
            let work = if met.decompressor { Work::Decompress } else { Work::Serve };
            let this = Arc::clone(&self);
            let admit = move || this.attempt(met).admit();
            let admitted = if options.acks == Acks::None {
                // The producer may disconnect before the batch is written.
                replicas.env.disks.later(partition.disk(), work, admit).await
            } else {
                let _turn = if met.decompressor { Some(options.expansion.take_turn().await) } else { None };
                // The batch must not be written after its producer has received a timeout.
                replicas.env.disks.run_cancellable(partition.disk(), work, admit).await
            };
            match admitted {
                Ok(appended) => return Ok(appended),
                Err(Obstacle::Refuse(refusal)) => return Err(refusal),
                Err(Obstacle::Wait(next)) => need = next,
            }
        }
    }

    fn attempt(&self, met: Met) -> Attempt<'_> {
        let Queued { replicas, partition, batch, options } = self;
        Attempt { replicas, partition, batch, options, met, now: replicas.env.now() }
    }
}
