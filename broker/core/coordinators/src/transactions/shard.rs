//! A shard of the crate `transactions` in a coordinator: its log is the partition, its markers go to [`super::markers`].

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use ottla_config::BrokerConfig;
use ottla_metadata::image::features::TRANSACTION_VERSION;
use ottla_transactions::record::{read_owner, write_owner};
use ottla_transactions::table::{Counts, Table, bytes_of_partitions};
use ottla_transactions::{
    Ending, Host, Producer, ProducerEvent, Record, Reply, Settings, Shard, State, TransactionVersion, TransactionalId,
};
use ottla_vocabulary::{Instant, Now, Offset, Principal, ProducerId};
use ottla_waiting::{Charge, Lease, Priority, clipped};
use ottla_wire::ErrorCode;

use super::{Gauges, Shared, Transactions};
use crate::hosted::Hosted;
use crate::load::{Entry, Kind, Replayed};
use crate::pool::Share;
use crate::writer::{NewRecord, To, Writer};

/// The most memory for the transactional ids of a cluster, divided among the partitions of `__transaction_state`. It holds about 750,000 ids.
const IDS_BYTES_MAX: usize = 256 << 20;

/// The state shared by all shards of a node.
#[derive(Debug)]
pub(crate) struct Context {
    /// Weak, because it owns the shards.
    shared: Weak<Shared>,
    settings: Settings,
    gauges: Arc<Gauges>,
}

impl Context {
    pub(super) fn new(shared: Weak<Shared>, config: &BrokerConfig, gauges: Arc<Gauges>) -> Context {
        let settings = Settings {
            timeout_check_interval: config.transactions.timeout_check_interval,
            id_expiration: config.transactions.id_expiration,
            id_expiration_check_interval: config.transactions.id_expiration_check_interval,
            marker_wait: config.transactions.add_wait_max,
            bytes_max: IDS_BYTES_MAX / config.transactions.partitions as usize,
        };
        Context { shared, settings, gauges }
    }
}

/// The transactional ids of one partition.
#[derive(Debug)]
pub(crate) struct HostedShard {
    shard: Shard<To<Reply>>,
    shared: Weak<Shared>,
    gauges: Arc<Gauges>,
    /// This shard's share of the gauges.
    counted: Counts,
    /// `None` until the shard starts.
    memory: Option<Memory>,
}

#[derive(Debug)]
struct Memory {
    share: Share,
    ids: Charge,
    /// The partitions of each open transaction.
    leases: BTreeMap<TransactionalId, Lease>,
}

impl HostedShard {
    pub(super) fn table(&self) -> &Table {
        self.shard.table()
    }

    /// Runs a function on the shard. Returns `None` if the broker is gone.
    pub(super) fn step<T>(
        &mut self,
        writer: &Writer<'_, Self>,
        act: impl FnOnce(&mut Shard<To<Reply>>, &mut Step<'_, '_>) -> T,
    ) -> Option<T> {
        let shared = self.shared.upgrade()?;
        let pool = &shared.pool;
        let memory = self.memory.get_or_insert_with(|| Memory {
            share: pool.share(),
            ids: pool.charge(),
            leases: BTreeMap::new(),
        });
        let done = act(&mut self.shard, &mut Step { writer, shared, memory });
        memory.ids.resize(self.shard.table().id_bytes() as u64);
        self.count(self.shard.table().counts());
        Some(done)
    }

    fn count(&mut self, now: Counts) {
        let (before, gauges) = (std::mem::replace(&mut self.counted, now), &self.gauges);
        gauges.ids.fetch_add(now.ids.wrapping_sub(before.ids), Ordering::Relaxed);
        gauges.ongoing.fetch_add(now.ongoing.wrapping_sub(before.ongoing), Ordering::Relaxed);
        gauges.prepared.fetch_add(now.prepared.wrapping_sub(before.prepared), Ordering::Relaxed);
        gauges.bytes.fetch_add(now.bytes.wrapping_sub(before.bytes), Ordering::Relaxed);
    }
}

impl Drop for HostedShard {
    fn drop(&mut self) {
        self.count(Counts::default());
    }
}

impl Hosted for HostedShard {
    type Context = Context;

    fn empty(context: &Context) -> HostedShard {
        let (shared, gauges) = (Weak::clone(&context.shared), Arc::clone(&context.gauges));
        HostedShard { shard: Shard::new(context.settings), shared, gauges, counted: Counts::default(), memory: None }
    }

    fn measure(&mut self) -> usize {
        self.table().counts().bytes
    }

    fn load(&mut self, entry: Entry<'_>) -> Replayed {
        // No coordinator writes to this topic in a transaction.
        let Entry::Record { offset, producer: None, key, value, headers, .. } = entry else { return Ok(Kind::Unknown) };
        let Some(record) = Record::from_bytes(key, value)? else { return Ok(Kind::Unknown) };
        let owner = headers.last(Record::OWNER_HEADER).and_then(|header| read_owner(header.value?));
        self.shard.replay(offset, &Record { owner, ..record });
        Ok(Kind::Known)
    }

    fn start(&mut self, writer: &Writer<'_, Self>) {
        self.step(writer, |shard, step| {
            for (id, transaction) in shard.table().iter() {
                step.resize_lease(id, shard.table().owner(id), bytes_of_partitions(transaction));
            }
            step.update_share(shard);
            shard.on_loaded(step);
        });
    }

    fn due(&self) -> Option<Instant> {
        (0 < self.shared.strong_count()).then(|| self.shard.next_due())
    }

    fn tick(&mut self, writer: &Writer<'_, Self>) {
        self.step(writer, |shard, step| {
            shard.set_wall_trusted(step.shared.replicas.wall_clock().is_trusted(writer.now));
            step.update_share(shard);
            shard.on_time(step);
        });
    }
}

/// The shard's environment during one step.
pub(super) struct Step<'j, 'c> {
    writer: &'j Writer<'c, HostedShard>,
    shared: Arc<Shared>,
    memory: &'j mut Memory,
}

impl Step<'_, '_> {
    fn update_share(&mut self, shard: &mut Shard<To<Reply>>) {
        if let Some(bytes) = self.shared.pool.share_bytes(&self.writer.coordinator.partition) {
            self.memory.share.resize(bytes);
            shard.set_id_bytes_max(bytes as usize);
        }
    }

    fn resize_lease(&mut self, id: &TransactionalId, owner: Option<&Principal>, bytes: usize) {
        if bytes == 0 {
            self.memory.leases.remove(id);
        } else {
            self.memory.leases.entry(id.clone()).or_insert_with(|| self.shared.pool.lease(owner)).resize(bytes);
        }
    }

    /// Charges the partitions of a transaction to its owner. Only adding partitions can be refused.
    fn reserve(&mut self, Record { id, transaction, owner }: &Record) -> Result<(), ErrorCode> {
        let bytes = transaction.as_ref().map_or(0, bytes_of_partitions);
        if transaction.as_ref().is_none_or(|next| next.state != State::Ongoing) {
            self.resize_lease(id, owner.as_ref(), bytes);
            return Ok(());
        }
        let pool = &self.shared.pool;
        let lease = self.memory.leases.entry(id.clone()).or_insert_with(|| pool.lease(owner.as_ref()));
        // Open transactions go first, because they free their memory when they end.
        let priority = if lease.bytes() == 0 { Priority::Creation } else { Priority::Growth };
        let fits = pool.grow(lease, bytes, priority, self.writer.now.instant);
        if fits { Ok(()) } else { Err(ErrorCode::CoordinatorNotAvailable) }
    }
}

impl Host<To<Reply>> for Step<'_, '_> {
    fn now(&self) -> Now {
        self.writer.now
    }

    fn version(&self) -> TransactionVersion {
        TransactionVersion(self.shared.view.image().features.level(TRANSACTION_VERSION))
    }

    fn producer_id(&mut self) -> Option<ProducerId> {
        self.shared.producer_ids.take_producer_id()
    }

    fn append(&mut self, records: &[Record]) -> Result<Offset, ErrorCode> {
        records.iter().try_for_each(|record| self.reserve(record))?;
        let version = self.version();
        let encoded = records.iter().map(|record| {
            let header = record.owner.as_ref().and_then(write_owner).map(|owner| (Record::OWNER_HEADER, owner));
            record.to_bytes(version).map(|(key, value)| NewRecord { key, value, header })
        });
        // An open transaction must be able to end. Its final records are at most a few bytes larger than one that was
        // already accepted.
        let mut states = records.iter().filter_map(|record| record.transaction.as_ref()).map(|one| one.state);
        let is_ending = states.any(|state| matches!(state, State::Prepare(_) | State::Complete(_)));
        self.writer.append(encoded, if is_ending { usize::MAX } else { self.writer.batch_bytes_max() })
    }

    fn reply(&mut self, to: To<Reply>, reply: Reply) {
        self.writer.reply(to, reply);
    }

    fn on_refused(&mut self, client: Option<&Principal>) {
        self.shared.pool.on_refused(client, self.writer.now.instant);
    }

    fn on_event(&mut self, id: &TransactionalId, producer: Producer, event: ProducerEvent) {
        let message = match event {
            ProducerEvent::Initialized => "initialized a producer, which fences any earlier one with its id",
            ProducerEvent::Interrupted => "aborting a transaction, because its id is initialized again",
            ProducerEvent::TimedOut => "aborting a transaction that timed out",
            ProducerEvent::Fenced => "refused a fenced producer",
        };
        let is_refusal = event == ProducerEvent::Fenced;
        let limit = if is_refusal { &self.shared.refusal_log_limit } else { &self.shared.log_limit };
        limit.write(self.writer.now.instant, |omitted_before| {
            tracing::info!(
                target: "ottla_transactions::shard",
                transactional_id = clipped(id.as_str()),
                producer_id = producer.id.0,
                epoch = producer.epoch.0,
                omitted_before,
                "{message}"
            );
        });
    }

    fn write_markers(&mut self, ending: Ending) {
        let transactions = Transactions { shared: Arc::clone(&self.shared) };
        let finished = transactions.finish(Arc::clone(self.writer.coordinator), ending, self.writer.end());
        self.shared.disks.runtime().spawn(Box::pin(finished));
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, BatchOptions, Decompressor, Header, batches};
    use ottla_vocabulary::{Duration, Timestamp};
    use ottla_wire::{TransactionLogValue, TransactionRecordValue};

    use super::*;

    /// The key of the transactional id `a`.
    const KEY: &[u8] = &[0, 0, 0, 1, b'a'];

    const SETTINGS: Settings = Settings {
        timeout_check_interval: Duration::ZERO,
        id_expiration: Duration::ZERO,
        id_expiration_check_interval: Duration::ZERO,
        marker_wait: Duration::ZERO,
        bytes_max: IDS_BYTES_MAX,
    };

    #[test]
    fn a_loaded_id_belongs_to_the_owner_in_its_header() {
        let value = TransactionRecordValue::from(TransactionLogValue::default()).to_bytes(0).unwrap();
        let value = Some(value.as_slice());
        let header = Header { key: Record::OWNER_HEADER, value: Some(b"User:alice".as_slice()) };
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.push(Timestamp(0), Some(KEY), value, &[header]);
        let bytes = builder.finish().unwrap();
        let (batch, mut decompressor) = (batches(&bytes).next().unwrap().unwrap(), Decompressor::new());
        let headers = batch.records(&mut decompressor, 1000).unwrap().next().unwrap().unwrap().headers;

        let context = Context { shared: Weak::new(), settings: SETTINGS, gauges: Arc::default() };
        let mut loaded = HostedShard::empty(&context);
        let entry =
            Entry::Record { offset: Offset::ZERO, written_at: Timestamp(0), producer: None, key: KEY, value, headers };
        assert_eq!(loaded.load(entry).unwrap(), Kind::Known);

        let record = Record::from_bytes(KEY, value).unwrap().unwrap();
        let mut expected = Shard::<()>::new(SETTINGS);
        expected.replay(Offset::ZERO, &Record { owner: Some(Principal::new("User", "alice")), ..record });
        assert_eq!(loaded.table(), expected.table());
    }
}
