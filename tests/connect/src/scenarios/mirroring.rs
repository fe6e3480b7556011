//! Scenarios 10 and 11: a mirror follows a random [history](crate::history) while it is restarted and killed, while brokers are killed,
//! and while its runtime changes. The native mirror must never repeat a record, and must translate every offset exactly.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail, ensure};
use fastrand::Rng;
use ottla_client::admin::members::PartitionName;
use ottla_client::{Edge, OffsetQuery, Offsets};
use ottla_harness::java::{self, Jars};
use ottla_test_clients::place::said;
use ottla_vocabulary::Offset;
use serde_json::json;

use crate::brokers::Tail;
use crate::history::laws::Copies;
use crate::history::{COPIED_SETTING, EXCLUDED_SETTINGS, History};
use crate::mirror::Mirror;
use crate::rest::with;
use crate::workers::{Setup, Stop};
use crate::{Brokers, Runtime, Testbed, Workers, until_or_fail};

/// The number of steps of the history between two events.
const STEPS: usize = 15;

/// Something that happens to a mirror.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Event {
    NewPartition,
    NewTopic,
    RestartedTasks,
    RestartedWorker(Stop),
    KilledSourceBroker,
    KilledTargetBroker,
}

/// The events after which MirrorMaker has repeated no record either.
const GENTLE: [Event; 4] =
    [Event::NewPartition, Event::NewTopic, Event::RestartedTasks, Event::RestartedWorker(Stop::Clean)];

const VIOLENT: [Event; 4] =
    [Event::NewPartition, Event::RestartedWorker(Stop::Kill), Event::KilledSourceBroker, Event::KilledTargetBroker];

/// A history and its mirror.
struct Run {
    workers: Workers,
    history: History,
    mirror: Mirror,
    random: Rng,
    tails: BTreeMap<String, Tail>,
    /// The target's partitions as of the last catch-up, by their names on the source.
    copies: BTreeMap<PartitionName, Copies>,
    groups: BTreeMap<String, Group>,
    rounds: usize,
}

/// A group on the source.
struct Group {
    committed: Offsets,
    /// Whether every offset must be translated.
    is_required: bool,
    /// Whether the translations must be exact.
    is_exact: bool,
}

pub(super) fn native(testbed: &mut Testbed) -> Result<String> {
    let count = testbed.size.pick(1, 4);
    let (mut records, mut aborted) = (0, 0);
    for seed in (testbed.seed..).take(count) {
        let run = follow(testbed, &Setup::new(Runtime::Native, 2), seed).with_context(|| format!("seed {seed}"))?;
        (records, aborted) = (records + run.records(), aborted + run.history.aborted);
    }
    Ok(format!("{count} histories: {records} records once, {aborted} aborted ones left out, offsets exact"))
}

pub(super) fn java(testbed: &mut Testbed) -> Result<String> {
    let seed = testbed.seed;
    let run = follow(testbed, &Setup::new(Runtime::Java, 1), seed).with_context(|| format!("seed {seed}"))?;
    Ok(format!("{} records, {} repeated, no offset skips", run.records(), run.repeated()))
}

pub(super) fn swap(testbed: &mut Testbed) -> Result<String> {
    let seed = testbed.seed;
    let mut run = Run::start(testbed, &Setup::new(Runtime::Java, 1), seed)?;
    for (stage, runtime) in [Runtime::Java, Runtime::Native, Runtime::Java].into_iter().enumerate() {
        if run.workers.runtime != runtime {
            // The old runtime stops in the middle of its work, and the new one starts behind.
            run.history.write(&testbed.source, STEPS)?;
            run.workers.stop_all()?;
            run.history.write(&testbed.source, STEPS)?;
            run.workers.runtime = runtime;
            run.workers.start_all()?;
        }
        let context = || format!("seed {seed}, stage {stage} with the {runtime} worker");
        run.befall(testbed, Event::NewPartition).with_context(context)?;
        run.catch_up(testbed).with_context(context)?;
        ensure!(run.repeated() == 0, "{}: {} records were repeated", context(), run.repeated());
        // Java's syncs are too sparse for an exact translation of the records that it has copied.
        run.translate(testbed, false).with_context(context)?;
    }
    run.read_with_java(testbed)?;
    Ok(format!("Java, native, Java: {} records once, no offset skips", run.records()))
}

fn follow(testbed: &mut Testbed, setup: &Setup, seed: u64) -> Result<Run> {
    let mut run = Run::start(testbed, setup, seed)?;
    let is_native = setup.runtime == Runtime::Native;
    for (mut events, may_repeat) in [(GENTLE, false), (VIOLENT, !is_native)] {
        run.random.shuffle(&mut events);
        for event in events {
            run.befall(testbed, event).with_context(|| format!("{event:?} of {events:?}"))?;
        }
        run.catch_up(testbed).with_context(|| format!("after {events:?}"))?;
        ensure!(may_repeat || run.repeated() == 0, "{} records were repeated after {events:?}", run.repeated());
        run.translate(testbed, is_native).with_context(|| format!("after {events:?}"))?;
    }
    run.read_with_java(testbed)?;
    let remote = run.mirror.remote(&run.history.pick_partition().0);
    let config = testbed.target.admin("a topic is described", async |admin| admin.topic_config(&remote).await)?;
    ensure!(config[COPIED_SETTING.0].value.as_deref() == Some(COPIED_SETTING.1), "{remote} lacks {COPIED_SETTING:?}");
    Ok(run)
}

impl Run {
    fn start(testbed: &mut Testbed, setup: &Setup, seed: u64) -> Result<Run> {
        let name = testbed.name("history");
        let history = History::begin(&mut testbed.source, &name, seed)?;
        let (mirror, workers) = (Mirror::new(&name, &testbed.source, &testbed.target), testbed.start_workers(setup)?);
        let (source, config) = mirror.source_connector(3);
        // Idempotence keeps MirrorMaker from repeating records after a timeout on a busy machine.
        let more =
            json!({"config.properties.exclude": EXCLUDED_SETTINGS, "producer.override.enable.idempotence": "true"});
        workers.rest(0).create(&source, &with(config, &more), 3)?;
        let (checkpoints, config) = mirror.checkpoint_connector();
        workers.rest(0).create(&checkpoints, &config, 0)?;
        let (tails, copies, groups) = Default::default();
        Ok(Run { workers, history, mirror, random: Rng::with_seed(!seed), tails, copies, groups, rounds: 0 })
    }

    /// Lets an event happen between two stretches of the history.
    fn befall(&mut self, testbed: &mut Testbed, event: Event) -> Result<()> {
        let (source, _) = self.mirror.source_connector(3);
        // A kill proves most if the mirror is at work, and has copied records whose offsets it has not stored yet.
        if !matches!(event, Event::NewPartition | Event::NewTopic) {
            self.catch_up(testbed)?;
        }
        self.history.write(&testbed.source, STEPS)?;
        let (topic, partition) = self.history.pick_partition();
        match event {
            Event::NewPartition => self.history.add_partition(&testbed.source)?,
            Event::NewTopic => self.history.add_topic(&mut testbed.source, "late", 2, &[])?,
            Event::RestartedTasks => {
                self.workers.rest(0).send(&format!("POST /connectors/{source}/restart?includeTasks=true"), 202)?;
            }
            Event::RestartedWorker(stop) => {
                self.workers.restart(self.workers.owner(&source, self.random.usize(..3))?, stop)?;
            }
            Event::KilledSourceBroker => {
                let killed = testbed.source.kill_leader(&topic, partition)?;
                if 1 < testbed.source.addresses().len() {
                    self.catch_up(testbed)?;
                }
                testbed.source.restart(killed)?;
            }
            Event::KilledTargetBroker => {
                let killed = testbed.target.kill_leader(&self.mirror.remote(&topic), partition)?;
                self.catch_up(testbed)?;
                testbed.target.restart(killed)?;
            }
        }
        self.history.write(&testbed.source, STEPS)
    }

    /// Ends the open transactions, and waits until the target has every record.
    fn catch_up(&mut self, testbed: &Testbed) -> Result<()> {
        self.history.settle(&testbed.source)?;
        let topics: BTreeSet<String> = self.history.partitions.keys().map(|(topic, _)| topic.clone()).collect();
        until_or_fail("the target has every record", || {
            // MirrorMaker's tasks may fail while a broker is away. The native mirror must recover by itself.
            if self.workers.runtime == Runtime::Java {
                self.workers.rest(0).restart_failed()?;
            }
            for topic in &topics {
                let tail = self.tails.entry(topic.clone()).or_insert_with(|| Tail::of(&self.mirror.remote(topic)));
                if let Err(error) = tail.catch_up(&testbed.target) {
                    return Ok(Err(error));
                }
            }
            for (name, committed) in &self.history.partitions {
                let records = self.tails[&name.0].records.iter().filter(|record| record.partition == name.1);
                let copies = committed.check(records).with_context(|| format!("{name:?}"))?;
                if let Some(offset) = copies.skipped(0, 0) {
                    return Ok(Err(anyhow!("it lacks offset {offset} of {name:?}")));
                }
                self.copies.insert(name.clone(), copies);
            }
            Ok(Ok(()))
        })
    }

    /// Commits offsets on the source, and checks them on the target. One group moves on, one is new at the end, and three are anywhere.
    fn translate(&mut self, testbed: &Testbed, is_exact_anywhere: bool) -> Result<()> {
        self.rounds += 1;
        let is_native = self.workers.runtime == Runtime::Native;
        let partitions: Vec<PartitionName> = self.copies.keys().cloned().collect();
        let ends = testbed.source.admin("the ends are listed", async |admin| {
            admin.offsets(&partitions, OffsetQuery::Edge(Edge::End)).await
        })?;
        let mut groups = BTreeMap::new();
        for name in ["moving".to_owned(), format!("{}-end", self.rounds)] {
            groups.insert(name, Group { committed: ends.clone(), is_required: true, is_exact: is_native });
        }
        for index in 0..3 {
            let committed = ends.iter().map(|(name, end)| (name.clone(), Offset(self.random.i64(0..=end.0)))).collect();
            let group = Group { committed, is_required: is_exact_anywhere, is_exact: is_exact_anywhere };
            groups.insert(format!("{}-{index}", self.rounds), group);
        }
        // What was exact for the native mirror need not stay so after a change to Java, which may translate it again.
        self.groups.values_mut().for_each(|group| group.is_exact &= is_native);
        for (name, group) in groups {
            let name = format!("{}-{name}", self.mirror.name);
            testbed
                .source
                .admin("offsets are committed", async |admin| admin.set_group_offsets(&name, &group.committed).await)?;
            self.groups.insert(name, group);
        }
        self.groups.keys().try_for_each(|name| {
            until_or_fail(&format!("{name} has its offsets on the target"), || {
                self.judge(name, &offsets_of(&testbed.target, name)?)
            })
        })
    }

    /// Judges a group's offsets on the target. Skipping is final, but a missing or an early offset may still be corrected.
    fn judge(&self, name: &str, translated: &Offsets) -> Result<Result<()>> {
        let (group, mut verdict) = (&self.groups[name], Ok(()));
        for (partition, &Offset(committed)) in &group.committed {
            let Some(&Offset(translated)) = translated.get(&(self.mirror.remote(&partition.0), partition.1)) else {
                if group.is_required {
                    verdict = Err(anyhow!("offset {committed} of {partition:?} is not translated"));
                }
                continue;
            };
            self.ensure_no_skip(partition, committed, translated)?;
            let reread = self.copies[partition].reread(committed, translated);
            if group.is_exact && 0 < reread {
                verdict = Err(anyhow!(
                    "offset {committed} of {partition:?} became {translated}, which repeats {reread} records"
                ));
            }
        }
        Ok(verdict)
    }

    fn ensure_no_skip(&self, partition: &PartitionName, committed: i64, translated: i64) -> Result<()> {
        let copies = self.copies.get(partition).with_context(|| format!("{partition:?} is not mirrored"))?;
        let skipped = copies.skipped(committed, translated);
        ensure!(skipped.is_none(), "offset {committed} of {partition:?} became {translated}, which skips {skipped:?}");
        ensure!(translated <= copies.end(), "offset {committed} of {partition:?} became {translated}, beyond the end");
        Ok(())
    }

    /// Has MirrorMaker's own classes read the offset syncs and the checkpoints, and applies the laws to what they find.
    fn read_with_java(&mut self, testbed: &Testbed) -> Result<()> {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("java/MirrorReader.java");
        let mut reader = java::compiled(Jars::Mirror, &[source], "MirrorReader")?;
        reader.args([&self.mirror.source, &self.mirror.target]).args(self.mirror.aliases()).args(self.groups.keys());
        until_or_fail("Java's client reads the translations", || {
            let printed = said(&mut reader)?;
            // A restarted MirrorMaker may still be repeating records, which its syncs refer to.
            self.catch_up(testbed)?;
            let mut translated = self.check_entries(&printed)?;
            let mut verdict = Ok(());
            for name in self.groups.keys() {
                verdict = verdict.and(self.judge(name, &translated.remove(name).unwrap_or_default())?);
            }
            Ok(verdict)
        })
    }

    /// Checks the syncs and checkpoints that `MirrorReader` printed, and returns the offsets that it translated for each group.
    fn check_entries(&self, printed: &str) -> Result<BTreeMap<String, Offsets>> {
        let (mut translated, mut synced) = (BTreeMap::<String, Offsets>::new(), BTreeSet::new());
        for line in printed.lines() {
            let [kind, group, topic, partition, source, target] = line.split(' ').collect::<Vec<_>>()[..] else {
                bail!("MirrorReader printed {line:?}");
            };
            let (source, target) = (source.parse()?, target.parse()?);
            let partition = (topic.trim_start_matches(&self.mirror.remote("")).to_owned(), partition.parse()?);
            match kind {
                "sync" => {
                    let found = self.copies.get(&partition).and_then(|copies| copies.source_of(target));
                    ensure!(found == Some(source), "`{line}`, but the record there has the source offset {found:?}");
                    synced.insert(partition);
                }
                "checkpoint" => self.ensure_no_skip(&partition, source, target).context(line.to_owned())?,
                _ => drop(
                    translated
                        .entry(group.to_owned())
                        .or_default()
                        .insert((topic.to_owned(), partition.1), Offset(target)),
                ),
            }
        }
        ensure!(synced.iter().eq(self.copies.keys()), "there are syncs only for {synced:?}");
        Ok(translated)
    }

    fn records(&self) -> usize {
        self.tails.values().map(|tail| tail.records.len()).sum::<usize>() - self.repeated()
    }

    fn repeated(&self) -> usize {
        self.copies.values().map(|copies| copies.repeated).sum()
    }
}

fn offsets_of(brokers: &Brokers, group: &str) -> Result<Offsets> {
    brokers.admin("offsets are listed", async |admin| admin.group_offsets(group).await)
}
