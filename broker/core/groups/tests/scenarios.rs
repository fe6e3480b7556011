//! The group protocol as scripts: each file in `scenarios/` has commands (`> …`), each followed by its expected
//! effects. The scripts document the protocol, and any difference fails the test.
//! `OTTLA_ACCEPT=1 cargo test -p ottla-groups` rewrites the files, so that you can review the diff.
//!
//! After every command, replaying the log must give the shard's persistent state.

// In a test, malformed input should panic.
#![allow(clippy::unwrap_used)]

mod command;
mod consumer;
mod share;
mod streams;

use std::fmt::Write;
use std::path::{Path, PathBuf};

use ottla_groups::record::Generation;
use ottla_groups::request::Partition;
use ottla_groups::{Action, Record, Reply, Request, Settings, Shard};
use ottla_metadata::Metadata;
use ottla_replicated::Machine;
use ottla_vocabulary::{Duration, GroupId, Instant, Now, Offset, ProducerId, Timestamp, TopicName};
use ottla_wire::ErrorCode;

use crate::consumer::Words;

#[test]
fn scenarios_come_out_as_written() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scenarios");
    let mut files: Vec<PathBuf> = std::fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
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

/// Runs the commands of a script, and returns the script with their actual effects.
fn run(script: &str) -> String {
    let mut world = World::new();
    let mut text = String::new();
    for line in script.lines() {
        if line.starts_with('#') || line.is_empty() {
            writeln!(text, "{line}").unwrap();
        } else if let Some(command) = line.strip_prefix("> ") {
            writeln!(text, "{line}").unwrap();
            world.obey(command);
            for happened in world.happened.drain(..) {
                writeln!(text, "  {happened}").unwrap();
            }
            world.check_law();
        }
    }
    world.check_compaction();
    text
}

/// An entry of the log that belongs to a transaction.
enum Transactional {
    Record(ProducerId, Record),
    Marker(ProducerId, bool),
}

impl Transactional {
    fn replay(&self, shard: &mut Shard<String>) {
        match self {
            Transactional::Record(producer, record) => shard.replay_pending(*producer, record.clone()),
            Transactional::Marker(producer, commits) => shard.replay_marker(*producer, *commits),
        }
    }
}

struct World {
    shard: Shard<String>,
    settings: Settings,
    metadata: Metadata,
    now: Now,
    log: Vec<Record>,
    /// Each entry with the number of records in `log` before it.
    transactional: Vec<(usize, Transactional)>,
    happened: Vec<String>,
    append_fails: Option<ErrorCode>,
    requests: usize,
    uniques: usize,
    /// The unfinished jobs of share groups.
    jobs: Vec<ottla_groups::share::request::Job>,
}

impl World {
    fn new() -> World {
        let now = Now { instant: Instant::from_millis(0), wall: Timestamp(1_000_000) };
        let settings = Settings::default();
        let mut shard = Shard::new(settings.clone());
        shard.on_loaded(now);
        World {
            shard,
            settings,
            metadata: consumer::cluster(),
            now,
            log: Vec::new(),
            transactional: Vec::new(),
            happened: Vec::new(),
            append_fails: None,
            requests: 0,
            uniques: 0,
            jobs: Vec::new(),
        }
    }

    fn obey(&mut self, command: &str) {
        let words: Vec<&str> = command.split(' ').collect();
        let words = Words(&words);
        if self.obey_consumer(&words) || self.obey_share(&words) || self.obey_event(&words) {
            return;
        }
        self.uniques += usize::from(words.0[0] == "join");
        self.requests += 1;
        let to = format!("{}#{}", words.0[0], self.requests);
        match command::request(&words, self.uniques) {
            Request::OffsetCommit(commit) if commit.is_transactional => {
                let decision = self.shard.decide_commit(self.now, commit).map(Reply::OffsetCommit);
                for record in decision.records {
                    self.write(Transactional::Record(command::producer(&words), record));
                }
                self.happened.push(format!("{to}: {}", show(&decision.reply)));
            }
            request => {
                let actions = self.shard.on_request(self.now, request, to);
                self.act(actions);
            }
        }
    }

    /// Runs a command that is not a request. Returns false for any other command.
    fn obey_event(&mut self, words: &Words<'_>) -> bool {
        match words.0[0] {
            "wait" => self.wait(words.0[1].parse().unwrap()),
            "topic-deleted" => {
                let actions = self.shard.on_topics_deleted(&[TopicName::new(words.0[1]).unwrap()]);
                self.act(actions);
            }
            "marker" => self.write(Transactional::Marker(command::producer(words), words.0[1] == "commit")),
            "next-append-fails" => self.append_fails = Some(ErrorCode::KafkaStorageError),
            "restart" => {
                if let Some(size) = words.get("size-max") {
                    self.settings.size_max = size.parse().unwrap();
                }
                if let Some(millis) = words.get("retention") {
                    let retention = Duration::from_millis(millis.parse().unwrap());
                    self.settings.offsets_retention = retention;
                    self.settings.offsets_retention_check_interval = retention;
                }
                self.restart();
            }
            // Kafka writes a group's record when its first member joins, before there is a generation.
            "kafka-wrote-empty" => {
                let generation = Generation {
                    protocol_type: "consumer".to_owned(),
                    number: 0,
                    protocol: None,
                    leader: None,
                    since: Some(self.now.wall),
                    members: Vec::new(),
                };
                self.log.push(Record::Group { group: GroupId::new(&words.group()), generation: Some(generation) });
                self.restart();
            }
            _ => return false,
        }
        true
    }

    fn write(&mut self, entry: Transactional) {
        if let Transactional::Record(producer, record) = &entry {
            self.happened.push(format!("log {} pending for producer {}", show_record(record), producer.0));
        }
        entry.replay(&mut self.shard);
        self.transactional.push((self.log.len(), entry));
    }

    /// Carries out the shard's actions, as a node does.
    fn act(&mut self, actions: Vec<Action<String>>) {
        for action in actions {
            match action {
                Action::Reply { to, reply } => {
                    self.happened.push(format!("{to}: {}", show(&reply)));
                    self.take_job(reply);
                }
                Action::Append { records, then } => {
                    let more = if let Some(error) = self.append_fails.take() {
                        self.happened.push("append fails".to_owned());
                        self.shard.on_append_failed(self.now, error, then)
                    } else {
                        self.happened.extend(records.iter().map(|record| format!("log {}", show_record(record))));
                        let offset = Offset(self.log.len() as i64);
                        self.log.extend(records.iter().cloned());
                        self.shard.on_appended(self.now, offset, &records, then)
                    };
                    self.act(more);
                }
            }
        }
    }

    /// Advances the time, stopping at every timer.
    fn wait(&mut self, millis: u64) {
        let end = self.now.instant + Duration::from_millis(millis);
        let mut at_once = 0;
        while let Some(due) = self.shard.next_due().filter(|due| *due <= end) {
            at_once = if due <= self.now.instant { at_once + 1 } else { 0 };
            assert!(at_once < 10, "a timer is due again and again");
            self.advance(due.max(self.now.instant));
            let actions = self.shard.on_time(self.now);
            self.act(actions);
        }
        self.advance(end);
    }

    fn advance(&mut self, instant: Instant) {
        self.now.wall.0 += instant.since(self.now.instant).as_millis() as i64;
        self.now.instant = instant;
    }

    /// Moves the coordinator: waiting requests fail, and a new shard replays the log.
    fn restart(&mut self) {
        let actions = self.shard.on_leadership_lost(self.now);
        self.act(actions);
        self.shard = self.replayed();
        self.observe();
        self.shard.on_loaded(self.now);
    }

    fn replayed(&self) -> Shard<String> {
        self.replay(&self.log)
    }

    fn replay(&self, records: &[Record]) -> Shard<String> {
        let mut shard = Shard::new(self.settings.clone());
        let before = |offset| self.transactional.iter().filter(move |(place, _)| *place == offset);
        for (offset, record) in records.iter().enumerate() {
            before(offset).for_each(|(_, entry)| entry.replay(&mut shard));
            let (key, value) = record.to_bytes().unwrap();
            let read = Record::from_bytes(&key, value.as_deref()).unwrap();
            assert_eq!(&read, record);
            shard.replay(Offset(offset as i64), &read).unwrap();
        }
        before(records.len()).for_each(|(_, entry)| entry.replay(&mut shard));
        shard
    }

    /// Checks that the shard's persistent state matches the log, even in the middle of a rebalance.
    fn check_law(&mut self) {
        let replayed = self.replayed();
        let live: Vec<Record> = self.shard.live_records().collect();
        assert_eq!(live, replayed.live_records().collect::<Vec<_>>(), "replaying the log gives what the shard keeps");
    }
}

fn show(reply: &Reply) -> String {
    let place = |partition: &Partition| format!("{}-{}", partition.topic, partition.partition);
    match reply {
        Reply::Join(joined) if joined.error != ErrorCode::None => {
            format!("{:?} member={}", joined.error, joined.member)
        }
        Reply::Join(joined) => {
            let members: Vec<String> = joined
                .members
                .iter()
                .map(|one| {
                    format!(
                        "{}:{}",
                        one.member,
                        if one.metadata.starts_with(&[0]) { "…".to_owned() } else { text(&one.metadata) }
                    )
                })
                .collect();
            let skip = if joined.skip_assignment { " skip-assignment" } else { "" };
            format!(
                "generation={} protocol={} leader={} member={} members=[{}]{skip}",
                joined.generation,
                joined.protocol_name.as_deref().unwrap_or("-"),
                joined.leader,
                joined.member,
                members.join(" ")
            )
        }
        Reply::Sync(synced) if synced.error != ErrorCode::None => format!("{:?}", synced.error),
        Reply::Sync(synced) => format!("assignment={}", text(&synced.assignment)),
        Reply::Heartbeat(code) | Reply::Delete(code) => format!("{code:?}"),
        Reply::Leave(Err(code)) => format!("{code:?}"),
        Reply::Leave(Ok(members)) => list(members, |(_, code)| format!("{code:?}")),
        Reply::OffsetCommit(answers) => list(answers, |(partition, code)| format!("{} {code:?}", place(partition))),
        Reply::OffsetDelete(Err(code)) | Reply::OffsetFetch(Err(code)) => format!("{code:?}"),
        Reply::OffsetDelete(Ok(answers)) => list(answers, |(partition, code)| format!("{} {code:?}", place(partition))),
        Reply::OffsetFetch(Ok(answers)) => list(answers, |(partition, committed)| {
            let offset = match committed {
                Ok(committed) => committed.as_ref().map_or("-".to_owned(), |one| one.offset.to_string()),
                Err(code) => format!("{code:?}"),
            };
            format!("{}={offset}", place(partition))
        }),
        Reply::ConsumerHeartbeat(answer) => consumer::show_answer(answer),
        Reply::ConsumerDescribe(group) => consumer::show_description(group),
        Reply::StreamsHeartbeat(answer) => answer.as_ref().map_or_else(consumer::show_refusal, streams::show_answer),
        Reply::StreamsDescribe(group) => group.as_ref().map_or_else(consumer::show_refusal, streams::show_description),
        Reply::Share(answer) => share::show_answer(answer),
        Reply::LastRebalance(None) => "unknown".to_owned(),
        Reply::LastRebalance(Some((last, topics))) => format!("at={} topics={topics:?} {}", last.at.0, last.reason),
        Reply::IsShareGroup => "a share group".to_owned(),
        Reply::Describe(group) => {
            let members = list(&group.members, |one| format!("{}:{}", one.member, text(&one.assignment)));
            format!(
                "{:?} {} type={} protocol={} [{members}]",
                group.error, group.state, group.protocol_type, group.protocol
            )
        }
        Reply::List(groups) => list(groups, |one| {
            let protocol = if one.group_type == "consumer" { " (consumer protocol)" } else { "" };
            format!("{} {} type={}{protocol}", one.group, one.state, one.protocol_type)
        }),
    }
}

fn show_record(record: &Record) -> String {
    match record {
        Record::Offset { group, topic, partition, committed } => {
            let offset = committed.as_ref().map_or("forgotten".to_owned(), |one| one.offset.to_string());
            format!("{group} {topic}-{partition} {offset}")
        }
        Record::Group { group, generation: None } => format!("{group} forgotten"),
        Record::Group { group, generation: Some(kept) } => {
            let members = list(&kept.members, |one| format!("{}:{}", one.member, text(&one.assignment)));
            format!("{group} generation={} [{members}]", kept.number)
        }
        Record::Consumer { group, change } => format!("{group} {}", consumer::show_change(change)),
        Record::Share { group, change } => format!("{group} {}", share::show_change(change)),
        Record::Streams { group, change } => format!("{group} {}", streams::show_change(change)),
        Record::Unknown { .. } => "a record of another kind".to_owned(),
    }
}

fn list<T>(items: &[T], show: impl Fn(&T) -> String) -> String {
    if items.is_empty() { "nothing".to_owned() } else { items.iter().map(show).collect::<Vec<_>>().join(", ") }
}

fn text(bytes: &[u8]) -> String {
    consumer::show_assignment(bytes).unwrap_or_else(|| String::from_utf8_lossy(bytes).into_owned())
}
