//! Each seed draws its topics' features together, and changes them between incremental backups. Restores must agree with the
//! model. `OTTLA_BACKUP_SEEDS=10..30` runs other seeds.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fastrand::Rng;
use ottla_agreement::{Law, View};
use ottla_client::{Edge, Isolation};

use self::Feature::*;
use super::original::{Original, TOPICS, read, tier};
use super::*;

const SEEDS: Range<u64> = 0..2;
const PHASES: usize = 3;
/// The settings that a restore must preserve, as far as the seeds vary them.
const SETTINGS: &str = "cleanup.policy delete.retention.ms retention.bytes retention.ms";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Feature {
    Compaction,
    Tiering,
    Transactions,
    Diskless,
    Retention,
    DeleteRecords,
    Defaults,
    KilledBroker,
    KilledBackup,
}

/// The topics that have each feature between two backups.
type Phase = BTreeMap<Feature, Vec<&'static str>>;

/// The state of the original at some time.
#[derive(Clone)]
struct Point {
    time: String,
    views: [View; TOPICS.len()],
    /// The topics that have ever been compacted.
    compacted: BTreeSet<&'static str>,
    /// The offsets before which DeleteRecords has removed everything.
    purged: BTreeMap<&'static str, Offset>,
    /// The topics' settings, if this is the time of a backup.
    settings: Option<[String; TOPICS.len()]>,
}

#[test]
fn restores_agree_with_the_model_under_mixed_features() {
    let seeds = std::env::var("OTTLA_BACKUP_SEEDS").map_or(SEEDS, |text| {
        let (first, end) = text.split_once("..").unwrap_or(("0", &text));
        first.parse().unwrap()..end.parse().unwrap()
    });
    let mut pairs = BTreeMap::new();
    for seed in seeds.clone() {
        let mut random = Rng::with_seed(seed);
        let phases = draw(&mut random);
        println!("seed {seed}: {phases:?}");
        run(&phases, &mut random);
        for phase in &phases {
            for (one, topics) in phase {
                for (other, others) in phase.range(one..).skip(1) {
                    *pairs.entry((*one, *other)).or_insert(0) += topics.iter().filter(|it| others.contains(it)).count();
                }
            }
        }
    }
    println!("pairs that met in one topic between two backups: {pairs:?}");
    pairs.retain(|pair, count| *count == 0 && *pair != (Compaction, Tiering));
    assert!(pairs.is_empty() || (seeds != SEEDS && seeds.count() < 10), "never met: {pairs:?}");
}

fn draw(random: &mut Rng) -> [Phase; PHASES] {
    let mut tiered = Vec::new();
    [(); PHASES].map(|()| {
        // Tiering stays on, and brokers refuse to compact such a topic.
        tiered = TOPICS.into_iter().filter(|topic| tiered.contains(topic) || random.u8(..5) == 0).collect();
        let mut phase = Phase::from([(Tiering, tiered.clone())]);
        for feature in [Compaction, Transactions, Diskless, Retention, DeleteRecords, Defaults] {
            let permitted = TOPICS.into_iter().filter(|topic| feature != Compaction || !tiered.contains(topic));
            phase.insert(feature, permitted.filter(|_| random.bool()).collect());
        }
        for fault in [KilledBroker, KilledBackup] {
            phase.insert(fault, if random.bool() { TOPICS.into() } else { Vec::new() });
        }
        phase
    })
}

fn run(phases: &[Phase], random: &mut Rng) {
    let store = tempfile::tempdir().unwrap();
    let mut original = Original::start(&store);
    let mut points = Vec::new();
    let mut compacted = BTreeSet::new();
    let mut purged = BTreeMap::new();
    for (number, phase) in phases.iter().enumerate() {
        original.age_ms = if number == 0 { 30 * 86_400_000 } else { 0 };
        configure(&original, phase);
        write(&mut original, phase, random);
        for topic in TOPICS {
            original.write(topic, vec![original.record(&format!("erased in {number}"), None)]);
        }
        let histories = original.histories.clone();
        // Timestamps are whole milliseconds, so later records need a later one.
        let between = original.shell.run("date -u +%FT%T.%3NZ && sleep 0.01").trim().to_owned();
        write(&mut original, phase, random);
        if !phase[&KilledBackup].is_empty() {
            original.shell.run(&format!("! timeout -s KILL 0.{} {BACKUP}", random.u8(1..9)));
        }
        purged.extend(remove(&mut original, phase, number, random));
        compacted.extend(&phase[&Compaction]);
        for topic in TOPICS {
            original.write(topic, vec![original.record(&format!("erased in {}", number + 1), Some("secret".into()))]);
        }
        let time = back_up(&mut original, phase, random);
        let start = |topic| original.edge(topic, Edge::Beginning, Isolation::ReadCommitted);
        let views = TOPICS.map(|topic| original.histories[topic].view(start(topic)));
        let settings = Some(settings(&original.shell));
        let point = Point { time, views, compacted: compacted.clone(), purged: purged.clone(), settings };
        if 0 < number {
            let views = TOPICS.map(|topic| histories[topic].view(start(topic)));
            points.push(Point { time: between, views, purged: BTreeMap::new(), settings: None, ..point.clone() });
        }
        points.push(point);
    }
    drop(original);
    points.iter().rev().for_each(|point| check(&store, point, random));
}

fn configure(original: &Original, phase: &Phase) {
    for topic in TOPICS {
        let has = |feature| phase[&feature].contains(&topic);
        let own = "cleanup.policy=delete retention.ms=-1 delete.retention.ms=86400000";
        let retention = if has(Defaults) { SETTINGS } else { own };
        let storage = format!("remote.storage.enable={} diskless.enable={}", has(Tiering), has(Diskless));
        original.set(topic, &format!("{retention} {storage} internal.segment.bytes=400 local.retention.bytes=1"));
    }
}

fn write(original: &mut Original, phase: &Phase, random: &mut Rng) {
    for _ in 0..2 {
        TOPICS.iter().for_each(|topic| original.write(topic, original.draw_batch(random)));
        if !phase[&Transactions].is_empty() {
            original.transact(&phase[&Transactions], random.bool(), random);
        }
    }
}

/// Lets each feature remove records, and puts its settings back. Returns the offsets of DeleteRecords.
fn remove(original: &mut Original, phase: &Phase, number: usize, random: &mut Rng) -> Vec<(&'static str, Offset)> {
    let edge = |original: &Original, topic: &str, edge| original.edge(topic, edge, Isolation::ReadCommitted);
    let starts = BTreeMap::from(TOPICS.map(|topic| (topic, edge(original, topic, Edge::Beginning))));
    let ends = BTreeMap::from(TOPICS.map(|topic| (topic, edge(original, topic, Edge::End))));
    let is_offloaded = |original: &Original, topic: &str| original.is_offloaded(topic, ends[topic]);
    original.fill_until("segments are offloaded", phase[&Tiering].clone(), is_offloaded);

    phase[&Retention].iter().for_each(|topic| original.set(topic, "retention.bytes=1500"));
    let has_moved = |original: &Original, topic: &str| starts[topic] < edge(original, topic, Edge::Beginning);
    original.fill_until("retention deletes", phase[&Retention].clone(), has_moved);
    phase[&Retention].iter().for_each(|topic| original.set(topic, "retention.bytes=1000000"));

    let mut purged = Vec::new();
    for topic in &phase[&DeleteRecords] {
        let before = Offset(edge(original, topic, Edge::Beginning).0 + random.i64(1..8)).min(ends[topic]);
        original.ask(async |admin| Ok(admin.delete_records(&[(((*topic).to_owned(), 0), before)].into()).await?));
        purged.push((*topic, before));
    }

    let set_lifetime = |original: &Original, ms: u32| {
        original.set("", &format!("log.cleaner.delete.retention.ms={ms}"));
        let own = phase[&Compaction].iter().filter(|topic| !phase[&Defaults].contains(topic));
        own.for_each(|topic| original.set(topic, &format!("delete.retention.ms={ms}")));
    };
    set_lifetime(original, 0);
    phase[&Compaction].iter().for_each(|topic| original.set(topic, "cleanup.policy=compact"));
    let key = Some(format!("erased in {number}").into_bytes());
    let is_erased = |original: &Original, topic: &str| {
        let view = original.runtime.block_on(read(&original.shell, topic));
        view.is_ok_and(|view| view.records.values().all(|record| record.key != key))
    };
    original.fill_until("the tombstone expires", phase[&Compaction].clone(), is_erased);
    set_lifetime(original, random.u32(80_000_000..90_000_000));
    phase[&Compaction].iter().filter(|_| random.bool()).for_each(|topic| original.set(topic, "cleanup.policy=delete"));
    purged
}

/// Returns the backup's time.
fn back_up(original: &mut Original, phase: &Phase, random: &mut Rng) -> String {
    let Original { shell, cluster, .. } = original;
    // The first broker is the only bootstrap server.
    let victim = random.i32(2..=3);
    std::thread::scope(|scope| {
        let backup = scope.spawn(|| outcome(shell, BACKUP));
        if !phase[&KilledBroker].is_empty() {
            cluster.kill_node(victim).unwrap();
            cluster.start_node(victim).unwrap();
        }
        let time = backup.join().unwrap()["time"].as_str().unwrap().to_owned();
        TOPICS.iter().for_each(|topic| cluster.wait_until_in_sync(topic).unwrap());
        time
    })
}

fn settings(shell: &Shell) -> [String; TOPICS.len()] {
    TOPICS.map(|topic| shell.cells(&format!("ottla configs describe --topic {topic} {SETTINGS}"), "key value"))
}

/// Restores a point into a cluster that may have other defaults.
fn check(store: &TempDir, point: &Point, random: &mut Rng) {
    let (_tier, tiered) = tier();
    let others = ["log.retention.ms=3600000", "log.retention.bytes=100", "log.cleanup.policy=compact"];
    let others = others.into_iter().filter(|_| random.u8(..5) == 0);
    let properties = tiered.iter().map(String::as_str).chain(["log.retention.hours=-1"]).chain(others);
    let (shell, _broker) = complete::start(store, &Vec::from_iter(properties));
    let warnings = outcome(&shell, &format!("{RESTORE} --to {}", point.time))["warnings"].to_string();
    let runtime = Runtime::new().unwrap();
    for (topic, mut model) in TOPICS.into_iter().zip(point.views.clone()) {
        let place = format!("topic {topic} at {}, with warnings {warnings}", point.time);
        let copy = runtime.block_on(read(&shell, topic)).unwrap();
        let is_known = |offset| model.records.contains_key(offset) && point.purged.get(topic) <= Some(offset);
        assert_eq!(
            copy.records.keys().find(|offset| !is_known(*offset)),
            None,
            "a record is too late or deleted: {place}"
        );
        let law = if point.compacted.contains(topic) { Law::LastValues } else { Law::Records };
        // No backup has the records that came and went between two of them, and the restore must say so.
        if law == Law::LastValues
            && point.settings.is_none()
            && warnings.contains(&format!("topic {topic} may have been compacted"))
        {
            model.records.retain(|offset, _| copy.records.contains_key(offset));
        }
        model.check(&copy, law).unwrap_or_else(|difference| panic!("{difference}: {place}"));
    }
    point.settings.iter().for_each(|original| assert_eq!(settings(&shell), *original));
}
