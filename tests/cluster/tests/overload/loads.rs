//! The loads of the user `heavy`. Like ordinary clients, its clients back off and retry whatever fails.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use ottla_records::{BatchOptions, Codec, Compression};
use ottla_wire::{ErrorCode, MetadataRequest};
use tokio::sync::Semaphore;
use tokio::time::sleep;

use crate::client::{self, Client, Listeners, batch, fetch, frame, idempotent, produce, produced};
use crate::topics::{BOMBS, FROZEN, IDLE_TOPICS, KEYS, OLD, PAIRS, PAIRS_PARTITIONS, SLOW};

const BACKOFF: Duration = Duration::from_secs(1);
/// librdkafka's `reconnect.backoff.max.ms`.
const BACKOFF_MAX: Duration = Duration::from_secs(10);
/// The connections that begin in one pass through the runtime's queue. All clients share a thread, so each step of a login would otherwise
/// wait for 20,000 others, and the broker would time it out.
static STARTS: Semaphore = Semaphore::const_new(500);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Load {
    SlowConsumers,
    SlowProducers,
    FrozenFollower,
    Groups,
    ProducerIds,
    Keys,
    Bombs,
    Metadata,
    LongPolls,
}

/// Each load, the number of its clients, and its description.
pub(crate) const LOADS: [(Load, usize, &str); 9] = [
    (Load::SlowConsumers, 300, "consumers of 50 MB fetches at 100 kB/s"),
    (Load::SlowProducers, 800, "producers of 1 MB batches at 100 kB/s"),
    (Load::FrozenFollower, 400, "producers of 1 MB batches, with a frozen follower"),
    (Load::Groups, 100, "clients that commit for ever new groups"),
    (Load::ProducerIds, 10, "clients that write with ever new producer ids"),
    (Load::Keys, 2, "producers of ever new keys in a compacted topic"),
    (Load::Bombs, 2, "producers of zstd batches that hold 89 MB, compacted"),
    (Load::Metadata, 300, "clients that ask for all metadata"),
    (Load::LongPolls, 300, "long polls of 1,000 partitions"),
];

/// The requests of the clients, and all that the brokers have acknowledged to them.
pub(crate) struct Heavy {
    listeners: Listeners,
    /// The request of each load that repeats one, by the place of its broker.
    requests: BTreeMap<(Load, usize), Vec<u8>>,
    last_number: Cell<u64>,
    /// The successes of each load: batches, commits, responses, or the pieces that slow consumers have read.
    pub(crate) served: RefCell<BTreeMap<Load, u64>>,
    pub(crate) offsets: RefCell<BTreeMap<(&'static str, usize), Vec<i64>>>,
    pub(crate) groups: RefCell<Vec<String>>,
}

impl Heavy {
    pub(crate) fn new(listeners: Listeners, idle_partitions: usize) -> Result<Rc<Heavy>> {
        let value = vec![7; 1_000_000];
        let large = batch(BatchOptions::default(), [0], &value)?;
        // One key repeats, so compaction has to rewrite the batch.
        let zstd = BatchOptions { compression: Compression::new(Codec::Zstd), ..BatchOptions::default() };
        let bomb = batch(zstd, (0..88).chain([0]), &value)?;
        let mut requests = BTreeMap::new();
        for place in 0..3 {
            let idle = (place..idle_partitions / IDLE_TOPICS).step_by(3).take(1000);
            let own = [
                (Load::SlowConsumers, fetch(OLD, [place], 0)?),
                (Load::SlowProducers, produce(SLOW, [place], &large)?),
                (Load::FrozenFollower, produce(FROZEN, [place], &large)?),
                (Load::Bombs, produce(BOMBS, [place], &bomb)?),
                (Load::Metadata, frame(&MetadataRequest { topics: None, ..Default::default() }, 12)?),
                (Load::LongPolls, fetch("idle-0", idle, 0)?),
            ];
            requests.extend(own.map(|(load, request)| ((load, place), request)));
        }
        Ok(Rc::new(Heavy {
            listeners,
            requests,
            last_number: Cell::new(0),
            served: RefCell::default(),
            offsets: RefCell::default(),
            groups: RefCell::default(),
        }))
    }

    /// Runs one client until it is dropped.
    pub(crate) async fn run(self: Rc<Self>, load: Load, place: usize) {
        let mut backoff = BACKOFF;
        loop {
            let start = STARTS.acquire().await;
            tokio::task::yield_now().await;
            drop(start);
            if let Ok(mut client) = self.listeners.log_in(place, "heavy").await {
                while self.step(&mut client, load, place).await.is_ok() {
                    backoff = BACKOFF;
                }
            }
            sleep(backoff).await;
            backoff = BACKOFF_MAX.min(3 * backoff);
        }
    }

    async fn step(&self, client: &mut Client, load: Load, place: usize) -> Result<()> {
        let number = self.last_number.replace(self.last_number.get() + 1);
        let request = || &self.requests[&(load, place)];
        match load {
            Load::SlowConsumers => {
                client.send(request(), None).await?;
                client.drain(client::SLOW, || self.count(load)).await?;
            }
            Load::SlowProducers => {
                client.send(request(), client::SLOW).await?;
                self.record(load, SLOW, &client.receive().await?).await?;
            }
            Load::FrozenFollower => {
                for _ in 0..5 {
                    client.send(request(), None).await?;
                }
                for _ in 0..5 {
                    self.record(load, FROZEN, &client.receive().await?).await?;
                }
                sleep(10 * BACKOFF).await;
            }
            Load::Groups => match client.commit(&format!("heavy-{number}")).await? {
                ErrorCode::None => {
                    self.groups.borrow_mut().push(format!("heavy-{number}"));
                    self.count(load);
                }
                ErrorCode::NotCoordinator => {}
                _ => sleep(BACKOFF).await,
            },
            Load::ProducerIds => {
                let first = batch(idempotent(number, 0), [0], b"")?;
                let request = produce(PAIRS, (place..PAIRS_PARTITIONS).step_by(3), &first)?;
                self.record(load, PAIRS, &client.ask(&request).await?).await?;
            }
            Load::Keys => {
                let keys = batch(BatchOptions::default(), number * 10_000..(number + 1) * 10_000, b"")?;
                self.record(load, KEYS, &client.ask(&produce(KEYS, [place], &keys)?).await?).await?;
                sleep(BACKOFF / 25).await;
            }
            Load::Bombs => {
                self.record(load, BOMBS, &client.ask(request()).await?).await?;
                sleep(BACKOFF).await;
            }
            Load::Metadata | Load::LongPolls => {
                client.send(request(), None).await?;
                client.drain(None, || ()).await?;
                self.count(load);
            }
        }
        Ok(())
    }

    /// Records the acknowledged batches of a response, and backs off if it has none.
    async fn record(&self, load: Load, topic: &'static str, answer: &[u8]) -> Result<()> {
        let mut batches = produced(answer)?;
        batches.retain(|(_, code, _)| *code == ErrorCode::None);
        for &(partition, _, offset) in &batches {
            self.offsets.borrow_mut().entry((topic, partition)).or_default().push(offset);
            self.count(load);
        }
        if batches.is_empty() {
            sleep(BACKOFF).await;
        }
        Ok(())
    }

    fn count(&self, load: Load) {
        *self.served.borrow_mut().entry(load).or_default() += 1;
    }
}
