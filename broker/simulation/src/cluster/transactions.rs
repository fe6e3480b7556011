//! The exactly-once workload. Copiers read a numbered input from their group's offset, and write the copies and the new
//! offset in transactions. They share a transactional id. A new copier may start at any time while the old one
//! continues as a zombie, and their requests may be delivered again much later.
//!
//! A `read_committed` consumer must see each input once and in order, and only from transactions whose commit was
//! requested. After healing, no transaction stays open, every acknowledged one is complete, and the offset equals the
//! number of copies.

mod call;
mod output;

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use ottla_vocabulary::Duration;
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::{CreateTopicsRequest, ErrorCode, FindCoordinatorRequest};

use self::call::{Call, Caller, NAME, Producer, Response, leader};
use super::mutant::Mutant;
use super::{Client, Cluster};
use crate::broken;
use crate::model::Kept;
use crate::random::Random;

/// The topic in which coordinators store transactions.
pub(super) const TRANSACTIONS: &str = "__transaction_state";
/// The topic of the copies. An input goes to the partition of its number modulo [`PARTITIONS`].
pub(super) const OUTPUT: &str = "copies";
const PARTITIONS: i64 = 2;

/// The number of recent requests that are kept for redelivery.
const DELAYED_MAX: usize = 12;
/// How soon a healed cluster has ended all transactions: twice their timeout if clocks differ, the interval of the check, and the time
/// for sessions to expire and replicas to catch up.
const STABLE_WITHIN: Duration = Duration::from_secs(90);

/// The copiers, and what they and the consumer have observed.
#[derive(Debug)]
pub(super) struct Copiers {
    random: Random,
    brokers: Range<usize>,
    /// Whether they use the protocol of KIP-890, the only one that is safe against delayed requests.
    bumps_epoch: bool,
    /// Whether they and the consumer name a zone, which may change with every request.
    pub(super) are_routed: bool,
    /// The newest copier is the last.
    running: Vec<Copier>,
    delayed: VecDeque<(Producer, Call)>,
    /// The highest producer id and epoch issued so far.
    newest: Producer,
    transactions: Vec<Transaction>,
    /// The transaction in whose copy the consumer has seen each input.
    seen: BTreeMap<i64, i64>,
    /// For each partition, the consumer's offset and the input that it expects next.
    positions: [(i64, i64); PARTITIONS as usize],
}

#[derive(Debug)]
struct Copier {
    producer: Producer,
    sequences: [i32; PARTITIONS as usize],
    /// The next input to copy.
    position: i64,
    /// The number of its transaction.
    transaction: usize,
    /// The remaining requests. The first is retried until it succeeds.
    calls: VecDeque<Call>,
}

#[derive(Debug)]
struct Transaction {
    inputs: Range<i64>,
    fate: Fate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    /// It is open or aborted.
    NotCommitted,
    CommitSent,
    CommitAcknowledged,
}

impl Copiers {
    pub(super) fn new(seed: u64, brokers: Range<usize>, delays_requests: bool) -> Copiers {
        let mut random = Random::new(seed ^ 0x7a5a_c710);
        Copiers {
            bumps_epoch: delays_requests || random.percent(40),
            random,
            brokers,
            are_routed: false,
            running: Vec::new(),
            delayed: VecDeque::new(),
            newest: (-1, -1),
            transactions: Vec::new(),
            seen: BTreeMap::new(),
            positions: [(0, 0), (0, 1)],
        }
    }

    /// Creates the topics. Returns whether they have leaders.
    pub(super) fn begin(&self, cluster: &mut Cluster) -> Kept<bool> {
        let config = CreatableTopicConfig { name: "min.insync.replicas".into(), value: Some("2".into()) };
        let topic = CreatableTopic {
            name: OUTPUT.into(),
            num_partitions: PARTITIONS as i32,
            replication_factor: self.brokers.len().min(3) as i16,
            configs: vec![config].into(),
            ..CreatableTopic::default()
        };
        let asked = self.brokers.start;
        cluster.ask(
            asked,
            &CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false },
            7,
            6000,
        )?;
        cluster.ask(asked, &FindCoordinatorRequest { key: NAME.into(), key_type: 1, ..Default::default() }, 3, 1000)?;
        Ok([OUTPUT, TRANSACTIONS].iter().all(|topic| leader(cluster, asked, topic, Some(0)).is_some()))
    }

    /// Returns how many commits were acknowledged.
    pub(super) fn committed(&self) -> usize {
        self.transactions.iter().filter(|one| one.fate == Fate::CommitAcknowledged).count()
    }

    /// Runs a few requests of the copiers and the consumer. Stops early if they are slow, to keep the rate of faults.
    pub(super) fn step(&mut self, cluster: &mut Cluster) -> Kept {
        let until = cluster.now().instant + Duration::from_millis(300);
        for _ in 0..6 {
            match self.random.below(100) {
                _ if until <= cluster.now().instant => break,
                _ if self.running.is_empty() => self.start_copier(),
                0..2 => self.start_copier(),
                2..10 if self.bumps_epoch => self.repeat(cluster)?,
                10..20 => {
                    let (broker, partition) = (self.any_broker(), self.random.below(PARTITIONS as u64) as i64);
                    let bytes_max = 1 + self.random.below(2000) as i32;
                    self.consume(cluster, broker, partition, bytes_max)?;
                }
                _ => {
                    let which = self.random.index(self.running.len());
                    self.advance(cluster, which)?;
                }
            }
        }
        Ok(())
    }

    fn any_broker(&mut self) -> usize {
        self.brokers.start + self.random.index(self.brokers.len())
    }

    fn routed(&mut self) -> Option<Client> {
        self.are_routed.then(|| Client::in_zone(&format!("zone-{}", self.random.below(3))))
    }

    fn caller<'c>(&mut self, cluster: &'c mut Cluster, producer: Producer) -> Caller<'c> {
        Caller { cluster, routed: self.routed(), asked: self.any_broker(), producer, bumps_epoch: self.bumps_epoch }
    }

    fn start_copier(&mut self) {
        if 2 <= self.running.len() {
            self.running.remove(0);
        }
        let calls = [Call::Init, Call::FetchOffset].into();
        self.running.push(Copier { producer: (-1, -1), sequences: [0, 0], position: 0, transaction: 0, calls });
    }

    /// Plans the next transaction of a copier. One in five is aborted.
    fn plan(&mut self, which: usize) {
        let (copier, transaction) = (&mut self.running[which], self.transactions.len());
        let inputs = copier.position..copier.position + 1 + self.random.below(3) as i64;
        if !self.bumps_epoch {
            copier.calls.extend([Call::AddPartitions, Call::AddOffsets]);
        }
        for input in inputs.clone() {
            let sequence = &mut copier.sequences[(input % PARTITIONS) as usize];
            copier.calls.push_back(Call::Produce { input, transaction: transaction as i64, sequence: *sequence });
            *sequence += 1;
        }
        copier.calls.extend([Call::CommitOffset(inputs.end), Call::End { commits: self.random.percent(80) }]);
        copier.transaction = transaction;
        self.transactions.push(Transaction { inputs, fate: Fate::NotCommitted });
    }

    /// Sends a copier's next request.
    fn advance(&mut self, cluster: &mut Cluster, which: usize) -> Kept {
        if self.running[which].calls.is_empty() {
            self.plan(which);
        }
        let copier = &mut self.running[which];
        let (call, mut producer) = (copier.calls[0], copier.producer);
        let is_write = matches!(call, Call::Produce { .. } | Call::CommitOffset(_));
        if self.bumps_epoch && (is_write || matches!(call, Call::End { .. })) {
            self.delayed.push_front((producer, call));
            self.delayed.truncate(DELAYED_MAX);
        }
        // The write is stuck in the network, and the copier aborts the transaction.
        if self.bumps_epoch && is_write && self.random.percent(4) {
            copier.calls = [Call::End { commits: false }].into();
            return Ok(());
        }
        if call == (Call::End { commits: true }) {
            self.transactions[copier.transaction].fate = Fate::CommitSent;
        }
        if cluster.mutant == Some(Mutant::FencedEpochsAccepted) {
            producer = self.newest;
        }
        let answer = self.caller(cluster, producer).call(call)?;
        tracing::info!(which, ?producer, ?call, ?answer, "copier");
        match answer {
            Ok(response) => self.succeed(which, call, response),
            // It is fenced, or its transaction has timed out.
            Err(
                ErrorCode::ProducerFenced
                | ErrorCode::InvalidProducerEpoch
                | ErrorCode::InvalidTxnState
                | ErrorCode::TransactionAbortable,
            ) => {
                self.running.remove(which);
            }
            // The mutant changed the epoch, so the sequence number is wrong. This error does not count as finding the
            // bug.
            Err(ErrorCode::OutOfOrderSequenceNumber) if producer != self.running[which].producer => {
                self.running.remove(which);
            }
            Err(code) if is_retried(code) => {}
            Err(code) => broken!("{call:?} of producer {producer:?} fails with {}", code.name()),
        }
        Ok(())
    }

    fn succeed(&mut self, which: usize, call: Call, response: Response) {
        let copier = &mut self.running[which];
        copier.calls.pop_front();
        match response {
            Response::Producer(producer) => {
                (copier.producer, copier.sequences) = (producer, [0, 0]);
                self.newest = self.newest.max(producer);
            }
            Response::Offset(offset) => copier.position = offset,
            Response::Done => {}
        }
        if call == (Call::End { commits: true }) {
            let transaction = &mut self.transactions[copier.transaction];
            (transaction.fate, copier.position) = (Fate::CommitAcknowledged, transaction.inputs.end);
        }
    }

    /// Redelivers an earlier request and ignores the response.
    fn repeat(&mut self, cluster: &mut Cluster) -> Kept {
        if self.delayed.is_empty() {
            return Ok(());
        }
        let (mut producer, call) = self.delayed[self.random.index(self.delayed.len())];
        if cluster.mutant == Some(Mutant::LateEndsAccepted) && matches!(call, Call::End { .. }) {
            producer = self.newest;
        }
        let answer = self.caller(cluster, producer).call(call)?;
        tracing::info!(?producer, ?call, ?answer, "delayed");
        Ok(())
    }

    /// Continues reading a partition. Returns whether the consumer has reached its end.
    fn consume(&mut self, cluster: &mut Cluster, broker: usize, partition: i64, bytes_max: i32) -> Kept<bool> {
        let routed = self.routed();
        let (offset, expected) = &mut self.positions[partition as usize];
        let Some(fetched) = output::fetch(cluster, routed.as_ref(), broker, partition, *offset, bytes_max)? else {
            return Ok(false);
        };
        for (input, number) in fetched.copies {
            if self.transactions[number as usize].fate == Fate::NotCommitted {
                broken!("a consumer sees input {input} of transaction {number}, which nobody has committed");
            }
            if input != *expected || self.seen.insert(input, number).is_some_and(|before| before != number) {
                broken!(
                    "a consumer expects input {expected} after {OUTPUT}-{partition}@{offset}, and sees {input} of transaction {number}"
                );
            }
            *expected += PARTITIONS;
        }
        *offset = fetched.next;
        Ok(fetched.is_all)
    }

    /// Checks a healed cluster. The copiers have stopped without ending their transactions.
    pub(super) fn audit(&mut self, cluster: &mut Cluster) -> Kept {
        let until = cluster.now().instant + STABLE_WITHIN;
        let seen_before = std::mem::take(&mut self.seen);
        self.positions = [(0, 0), (0, 1)];
        loop {
            let offset = self.caller(cluster, (-1, -1)).call(Call::FetchOffset)?;
            let mut is_all = true;
            for partition in 0..PARTITIONS {
                let broker =
                    leader(cluster, self.brokers.start, OUTPUT, Some(partition as i32)).unwrap_or(self.brokers.start);
                is_all &= self.consume(cluster, broker, partition, 1 << 20)?;
            }
            let copied = self.seen.len() as i64;
            let lost = self.lost(&seen_before);
            if is_all && offset == Ok(Response::Offset(copied)) && lost.is_none() {
                return Ok(());
            }
            if until <= cluster.now().instant {
                broken!(
                    "a healed cluster has {copied} copies, offset {offset:?}, nothing open: {is_all}, torn or lost: {lost:?}"
                );
            }
            cluster.pass(1000)?;
        }
    }

    /// Returns a transaction that was acknowledged or seen but is incomplete.
    fn lost(&self, seen_before: &BTreeMap<i64, i64>) -> Option<(i64, &Transaction)> {
        (0..).zip(&self.transactions).find(|(number, transaction)| {
            let is_in = |seen: &BTreeMap<i64, i64>, input| seen.get(&input) == Some(number);
            let was_seen =
                transaction.inputs.clone().any(|input| is_in(seen_before, input) || is_in(&self.seen, input));
            let is_whole = transaction.inputs.clone().all(|input| is_in(&self.seen, input));
            (was_seen || transaction.fate == Fate::CommitAcknowledged) && !is_whole
        })
    }
}

/// Returns whether a producer retries after this error.
fn is_retried(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::RequestTimedOut
            | ErrorCode::ConcurrentTransactions
            | ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::NotEnoughReplicas
            | ErrorCode::KafkaStorageError
            | ErrorCode::UnknownTopicOrPartition
            | ErrorCode::UnstableOffsetCommit
    )
}
