//! Scenarios 5, 6 and 9: three source tasks count upwards and three sink tasks read along, while the workers are restarted one after the
//! other. A broker is killed in the middle of the kills.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use ottla_client::Record;
use ottla_harness::java::Jars;
use serde_json::{Value, json};

use crate::brokers::{Tail, text};
use crate::rest::with;
use crate::workers::{Setup, Stop};
use crate::{Runtime, Testbed, Workers, until};

const TASKS: usize = 3;

/// The records per second of each task.
const RATE: usize = 34;

/// The number of new records of each task that count as progress.
const PROGRESS: usize = 20;

/// How often each number of each task was seen.
type Counts = BTreeMap<i64, BTreeMap<i64, usize>>;

/// A source, its topic and its sink.
struct Flow {
    name: String,
    tail: Tail,
    /// How often failed tasks were restarted.
    repairs: usize,
}

/// The number of records, and how many of them the source and the sink repeated.
struct Totals {
    records: usize,
    rewritten: usize,
    reread: usize,
}

pub(super) fn at_least_once(testbed: &mut Testbed) -> Result<String> {
    let mut workers = start_workers(testbed, &[])?;
    let count = testbed.size.pick(1, 3 * workers.count());

    // Without idempotence, a retry after a timeout on a busy machine would repeat records.
    let mut flow = Flow::start(testbed, &workers, &json!({"producer.override.enable.idempotence": "true"}))?;
    flow.restart_workers(testbed, &mut workers, &vec![Stop::Clean; count])?;
    let clean = flow.finish(testbed, &workers)?;
    ensure!(
        (clean.rewritten, clean.reread) == (0, 0),
        "clean stops repeated {} writes and {} reads",
        clean.rewritten,
        clean.reread
    );

    let mut flow = Flow::start(testbed, &workers, &json!({}))?;
    flow.restart_workers(testbed, &mut workers, &vec![Stop::Kill; count])?;
    let killed = flow.finish(testbed, &workers)?;
    Ok(format!(
        "{count} clean stops: {} records once; {count} kills and a killed broker: {} records, none lost, {} repeated, {} repairs",
        clean.records, killed.records, killed.rewritten, flow.repairs
    ))
}

pub(super) fn exactly_once(testbed: &mut Testbed) -> Result<String> {
    let mut workers =
        start_workers(testbed, &["exactly.once.source.support=enabled", "consumer.isolation.level=read_committed"])?;
    let rounds = [Stop::Kill, Stop::Clean, Stop::Kill].map(|stop| vec![stop; workers.count()]);
    let stops = testbed.size.pick(vec![Stop::Kill], rounds.concat());
    // With long transactions, nearly every kill leaves one open.
    let boundary = json!({"transaction.boundary": "interval", "transaction.boundary.interval.ms": "300"});
    let mut flow = Flow::start(testbed, &workers, &boundary)?;
    flow.restart_workers(testbed, &mut workers, &stops)?;
    let totals = flow.finish(testbed, &workers)?;
    ensure!(totals.rewritten == 0, "{} records were written twice", totals.rewritten);
    Ok(format!(
        "{} restarts and a killed broker: {} records once, {} repairs",
        stops.len(),
        totals.records,
        flow.repairs
    ))
}

fn start_workers(testbed: &mut Testbed, properties: &[&str]) -> Result<Workers> {
    let properties = properties.iter().map(|line| (*line).to_owned()).collect();
    let setup = Setup::new(Runtime::Java, testbed.size.pick(2, 3));
    testbed.start_workers(&Setup { plugins: vec![Jars::ConnectTestPlugins], properties, ..setup })
}

impl Flow {
    fn start(testbed: &mut Testbed, workers: &Workers, of_source: &Value) -> Result<Flow> {
        let name = testbed.name("numbers");
        testbed.target.create(&name, TASKS as i32, &[])?;
        let class = |side| format!("org.apache.kafka.connect.tools.Verifiable{side}Connector");
        let source = json!({"connector.class": class("Source"), "topic": name, "throughput": RATE.to_string()});
        let sink = json!({"connector.class": class("Sink"), "topics": name});
        let tasks = json!({"tasks.max": TASKS.to_string()});
        workers.rest(0).create(&name, &with(with(source, of_source), &tasks), TASKS)?;
        workers.rest(0).create(&format!("{name}-sink"), &with(sink, &tasks), TASKS)?;
        Ok(Flow { tail: Tail::of(&name), name, repairs: 0 })
    }

    /// Restarts the workers in turn, starting with one that runs a source task.
    fn restart_workers(&mut self, testbed: &mut Testbed, workers: &mut Workers, stops: &[Stop]) -> Result<()> {
        let first = workers.owner(&self.name, 0)?;
        let with_broker = stops.contains(&Stop::Kill).then_some(stops.len() / 2);
        self.get_on(testbed, workers)?;
        for (step, stop) in stops.iter().enumerate() {
            let partition = self.tail.records.last().context("the topic is empty")?.partition;
            let killed =
                (with_broker == Some(step)).then(|| testbed.target.kill_leader(&self.name, partition)).transpose()?;
            if killed.is_some() {
                self.get_on(testbed, workers).context("after a broker was killed")?;
            }
            workers.restart((first + step) % workers.count(), *stop)?;
            self.get_on(testbed, workers).with_context(|| format!("after restart {step} of {stops:?}"))?;
            killed.iter().try_for_each(|id| testbed.target.restart(*id))?;
        }
        Ok(())
    }

    /// Waits until every source task has written new numbers.
    fn get_on(&mut self, testbed: &Testbed, workers: &Workers) -> Result<()> {
        until("the topic can be read", || self.tail.catch_up(&testbed.target))?;
        let before = self.written()?;
        until("every task writes new numbers", || {
            self.repairs += workers.rest(0).restart_failed()?;
            self.tail.catch_up(&testbed.target)?;
            let (now, count) = (self.written()?, |counts: &Counts, task| counts.get(&task).map_or(0, BTreeMap::len));
            let stuck = (0..TASKS as i64).find(|&task| count(&now, task) < count(&before, task) + PROGRESS);
            ensure!(stuck.is_none(), "task {stuck:?} does not");
            Ok(())
        })
    }

    /// Stops the source, and checks that neither the topic nor the sink misses a number.
    fn finish(&mut self, testbed: &Testbed, workers: &Workers) -> Result<Totals> {
        let rest = workers.rest(0);
        rest.stop(&self.name)?;
        let written = until("the topic ends at the source's offsets", || {
            let offsets = rest.get(&format!("/connectors/{}/offsets", self.name))?;
            let stored = offsets["offsets"].as_array().into_iter().flatten();
            let stored: BTreeMap<_, _> = stored
                .filter_map(|one| Some((one["partition"]["id"].as_i64()?, one["offset"]["seqno"].as_i64()?)))
                .collect();
            self.tail.catch_up(&testbed.target)?;
            let written = self.written()?;
            let last: BTreeMap<_, _> =
                written.iter().filter_map(|(task, numbers)| Some((*task, *numbers.keys().last()?))).collect();
            ensure!(stored == last, "the offsets are {stored:?}, and the last numbers {last:?}");
            Ok(written)
        })?;
        for (task, numbers) in &written {
            let lost = (0..).zip(numbers.keys()).find(|(expected, number)| expected != *number);
            ensure!(lost.is_none(), "task {task} lost a number: (expected, found) = {lost:?}");
        }
        let reads = until("the sink has read every record", || {
            self.repairs += rest.restart_failed()?;
            let reads = self.reads(&workers.output());
            let distinct: BTreeSet<_> = reads.iter().collect();
            let key = |record: &Record| (text(record.key.as_deref()), record.offset.0);
            let missed = self.tail.records.iter().find(|record| !distinct.contains(&key(record)));
            ensure!(missed.is_none(), "it has not read {missed:?}");
            ensure!(distinct.len() == self.tail.records.len(), "it has read records that are not committed");
            Ok(reads.len())
        })?;
        rest.delete(&self.name)?;
        rest.delete(&format!("{}-sink", self.name))?;
        let records = written.values().map(BTreeMap::len).sum();
        Ok(Totals { records, rewritten: self.tail.records.len() - records, reread: reads - self.tail.records.len() })
    }

    fn written(&self) -> Result<Counts> {
        let mut counts = Counts::new();
        for record in &self.tail.records {
            let (task, number) = (text(record.key.as_deref()).parse()?, text(record.value.as_deref()).parse()?);
            *counts.entry(task).or_default().entry(number).or_default() += 1;
        }
        Ok(counts)
    }

    /// Returns the key and the offset of each record that a sink task has printed.
    fn reads(&self, output: &str) -> Vec<(String, i64)> {
        let lines = output
            .lines()
            .filter(|line| line.contains("sinkTask") && line.contains(&self.name) && !line.contains("flushed"));
        let printed = lines.filter_map(|line| serde_json::from_str::<Value>(&line[line.find('{')?..]).ok());
        printed.filter_map(|read| Some((read["task"].as_str()?.to_owned(), read["offset"].as_i64()?))).collect()
    }
}
