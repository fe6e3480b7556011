//! The transaction protocol as scripts: each file in `scenarios/` has commands (`> …`), each followed by its expected
//! effects. Any difference fails the test. `OTTLA_ACCEPT=1 cargo test -p ottla-transactions` rewrites the files, so
//! that you can review the diff.
//!
//! A producer is written as `id:epoch`. After every command the log is replayed from its bytes, which must give the shard's state.

// In a test, malformed input should panic.
#![allow(clippy::unwrap_used)]

use std::fmt::Write;
use std::path::Path;

use ottla_transactions::record::{read_owner, write_owner};
use ottla_transactions::{
    Ending, Host, Outcome, Producer, Record, Reply, Request, Settings, Shard, Transaction, TransactionVersion,
    TransactionalId,
};
use ottla_vocabulary::{Duration, Now, Offset, Principal, ProducerEpoch, ProducerId, Timestamp, TopicPartition};
use ottla_wire::ErrorCode;

/// Kafka's defaults, and room for three ids.
const SETTINGS: Settings = Settings {
    timeout_check_interval: Duration::from_secs(10),
    id_expiration: Duration::from_secs(7 * 24 * 3600),
    id_expiration_check_interval: Duration::from_secs(3600),
    marker_wait: Duration::from_millis(100),
    bytes_max: 1000,
};

#[test]
fn scenarios_come_out_as_written() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scenarios");
    let files: Vec<_> = std::fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(!files.is_empty());
    for file in files {
        let written = std::fs::read_to_string(&file).unwrap();
        let happened = run(&written);
        if std::env::var_os("OTTLA_ACCEPT").is_some() {
            std::fs::write(&file, &happened).unwrap();
        } else {
            assert!(happened == written, "{} comes out as\n{happened}", file.display());
        }
    }
}

fn run(script: &str) -> String {
    let now = Now { wall: Timestamp(1_000_000), ..Now::default() };
    let mut node = Node { now, version: TransactionVersion::EPOCH_BUMP, producer_ids: 100, ..Node::default() };
    let mut shard = node.restart();
    let mut text = String::new();
    for line in script.lines().filter(|line| !line.starts_with(' ')) {
        writeln!(text, "{line}").unwrap();
        if let Some(command) = line.strip_prefix("> ") {
            obey(&mut shard, &mut node, command);
            node.happened.drain(..).for_each(|happened| writeln!(text, "  {happened}").unwrap());
            assert_eq!(durable(&shard), durable(&node.replayed()), "replaying the log gives the shard's state");
        }
    }
    text
}

fn obey(shard: &mut Shard<String>, node: &mut Node, command: &str) {
    let words: Vec<&str> = command.split(' ').collect();
    let value = |name: &str| words.iter().find_map(|word| word.strip_prefix(name)?.strip_prefix('='));
    let id = TransactionalId::new(value("id").unwrap_or("a"));
    let version = if words.contains(&"v2") { TransactionVersion::EPOCH_BUMP } else { TransactionVersion::ORIGINAL };
    let partitions = || words[2].split(',').map(|name| TopicPartition::from_folder(name).unwrap());
    let request = match words[0] {
        "init" => Request::Init { timeout_ms: 60_000, resumes: value("resumes").map(producer) },
        "add" => Request::Add { producer: producer(words[1]), partitions: partitions().collect(), version },
        "commit" | "abort" => {
            let outcome = Outcome::of(words[0] == "commit");
            Request::End { producer: producer(words[1]), outcome, finishes_commits: false, version }
        }
        "verify" => {
            let transaction = shard.table().get(&id).unwrap();
            let verify = |partition| format!("{partition}: {:?}", transaction.verify(producer(words[1]), &partition));
            return node.happened.extend(partitions().map(verify));
        }
        "markers-written" => {
            let failure = shard.on_markers_written(node, &id).err();
            return node.happened.extend(failure.map(|code| format!("{code:?}")));
        }
        "wait" => return wait(shard, node, Duration::from_millis(words[1].parse().unwrap())),
        "clock-back" => return node.now.wall.0 -= words[1].parse::<i64>().unwrap(),
        "restart" => return *shard = node.restart(),
        "transaction.version" => return node.version = TransactionVersion(words[1].parse().unwrap()),
        "producer-ids" => return node.producer_ids = words[1].parse().unwrap(),
        "next-append-fails" => return node.append_fails = true,
        "skip-to-epoch" => {
            let mut transaction = shard.table().get(&id).unwrap().clone();
            transaction.producer.epoch = ProducerEpoch(words[1].parse().unwrap());
            let record = [Record { id, transaction: Some(transaction), owner: None }];
            return shard.replay(node.append(&record).unwrap(), &record[0]);
        }
        other => panic!("no command {other}"),
    };
    let client = Principal::new("User", value("user").unwrap_or("alice"));
    shard.on_request(node, &id, request, Some(client), words[0].to_owned());
}

fn wait(shard: &mut Shard<String>, node: &mut Node, time: Duration) {
    let end = node.now.instant + time;
    while node.now.instant < end {
        let next = shard.next_due().min(end);
        assert!(node.now.instant < next, "a timer is due again and again");
        node.now.wall.0 += next.since(node.now.instant).as_millis() as i64;
        node.now.instant = next;
        shard.on_time(node);
    }
}

fn producer(text: &str) -> Producer {
    let (id, epoch) = text.split_once(':').unwrap();
    Producer::new(id.parse().unwrap(), epoch.parse().unwrap())
}

/// Returns the part of a shard's state that every record format preserves.
fn durable(shard: &Shard<String>) -> Vec<(TransactionalId, Transaction)> {
    let durable = |one: &Transaction| Transaction { last_epoch: None, previous_id: ProducerId::NONE, ..one.clone() };
    shard.table().iter().map(|(id, transaction)| (id.clone(), durable(transaction))).collect()
}

/// The key, the value and the owner header of a record.
type Stored = (Vec<u8>, Option<Vec<u8>>, Option<Vec<u8>>);

#[derive(Default)]
struct Node {
    now: Now,
    version: TransactionVersion,
    /// How many producer ids are left, and how many were taken.
    producer_ids: i64,
    taken: i64,
    append_fails: bool,
    log: Vec<Stored>,
    happened: Vec<String>,
}

impl Node {
    fn replayed(&self) -> Shard<String> {
        let mut shard = Shard::new(SETTINGS);
        for (offset, (key, value, owner)) in (0..).zip(&self.log) {
            let record = Record::from_bytes(key, value.as_deref()).unwrap().unwrap();
            shard.replay(Offset(offset), &Record { owner: owner.as_deref().and_then(read_owner), ..record });
        }
        shard
    }

    fn restart(&mut self) -> Shard<String> {
        let mut shard = self.replayed();
        shard.on_loaded(self);
        shard
    }
}

impl Host<String> for Node {
    fn now(&self) -> Now {
        self.now
    }

    fn version(&self) -> TransactionVersion {
        self.version
    }

    fn producer_id(&mut self) -> Option<ProducerId> {
        (0 < self.producer_ids).then(|| {
            (self.producer_ids, self.taken) = (self.producer_ids - 1, self.taken + 1);
            ProducerId(self.taken)
        })
    }

    fn append(&mut self, records: &[Record]) -> Result<Offset, ErrorCode> {
        if std::mem::take(&mut self.append_fails) {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        let first = Offset(self.log.len() as i64);
        for record in records {
            let (key, value) = record.to_bytes(self.version).unwrap();
            let state = record.transaction.as_ref().map_or("forgotten".to_owned(), |one| {
                let next = one.next_id.map(|id| format!(" next={}", id.0)).unwrap_or_default();
                format!("{} {}{}{next}", one.state.name(), show(one.producer), list(&one.partitions))
            });
            let format = if value.as_ref().is_some_and(|value| value[1] == 0) { " (format 0)" } else { "" };
            self.happened.push(format!("log {} {state}{format}", record.id));
            self.log.push((key, value, record.owner.as_ref().and_then(write_owner)));
        }
        Ok(first)
    }

    fn reply(&mut self, to: String, reply: Reply) {
        self.happened.push(format!("{to}: {}", reply.map_or_else(|code| format!("{code:?}"), show)));
    }

    fn write_markers(&mut self, ending: Ending) {
        let Ending { producer, outcome, version, partitions, .. } = ending;
        self.happened.push(format!(
            "markers {outcome:?} {} version={}{}",
            show(producer),
            version.0,
            list(&partitions)
        ));
    }
}

fn show(producer: Producer) -> String {
    format!("{}:{}", producer.id.0, producer.epoch.0)
}

fn list<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> String {
    partitions.into_iter().map(|partition| format!(" {partition}")).collect()
}
