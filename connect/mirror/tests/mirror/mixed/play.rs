//! Plays the rounds of one seed, and does what a failed task asks for. The application always uses the pair's source.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use fastrand::Rng;
use ottla_agreement::{Delivery, Law, View};
use ottla_client::{ConfigChange, Header, NewRecord, Producer, TransactionalProducer};
use ottla_mirror::Kind;
use ottla_mirroring::settings::COPY_LATE;
use ottla_vocabulary::{Offset, Timestamp};

use super::plan::{Feature, Round, draw};
use crate::pair::{Cluster, Connector, Pair, Running, until};
use crate::sharing::{IDENTITY, at};

const DAY_MS: i64 = 86_400_000;

struct Play {
    topic: String,
    pair: Pair,
    random: Rng,
    round: Round,
    /// The topic's configuration in `a`.
    config: BTreeMap<&'static str, String>,
    /// The mirror from the source, and the opposite one.
    mirrors: Vec<(Connector, Running)>,
    /// The committed records, in the order of the source and of the target.
    models: [Vec<NewRecord>; 2],
    /// The number of records that may have been deleted.
    deleted: usize,
    delivery: Delivery,
    /// The timestamp of the round.
    time: i64,
    sent: i64,
}

pub(super) async fn play(seed: u64, clusters: [&Cluster; 2]) {
    let rounds = draw(seed);
    let mut play = Play::new(seed, clusters, &rounds[0]).await;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64;
    for (round, age_days) in rounds.into_iter().zip((0..10).rev()) {
        println!("{}: {round:?}", play.topic);
        play.round = round;
        play.time = now - age_days * DAY_MS;
        play.configure(age_days * DAY_MS).await;
        Box::pin(play.play_round()).await;
    }
    for (_, task) in &play.mirrors {
        let healthy = format!("{}: healthy tasks", play.topic);
        until(&healthy, async || task.report.problem().borrow().is_none().then_some(())).await;
    }
    play.stop().await;
    for cluster in [&mut play.pair.source, &mut play.pair.target] {
        cluster.admin.delete_topic(&play.topic).await.unwrap();
    }
}

impl Play {
    async fn new(seed: u64, [a, b]: [&Cluster; 2], round: &Round) -> Play {
        let topic = format!("seed-{seed}");
        let settings = format!(
            "{IDENTITY}\ntopics={topic}\nreplication.factor=2\nsync.topic.configs.interval.seconds=1
            ottla.identical.offsets={}\nottla.failback.to={}",
            round.contains(&Feature::IdenticalOffsets),
            if round.contains(&Feature::Failback) { "a" } else { "" }
        );
        let config = [
            ("cleanup.policy", if round.contains(&Feature::Compaction) { "compact,delete" } else { "delete" }),
            ("min.cleanable.dirty.ratio", "0"),
            // A segment has a few batches, whatever their timestamps.
            ("segment.index.bytes", "36"),
            ("index.interval.bytes", "1"),
        ];
        let mut pair = Pair::of(a.share().await, b.share().await, &settings);
        pair.source.create(&topic, 1, &config).await;
        Play {
            topic,
            pair,
            random: Rng::with_seed(!seed),
            round: Round::new(),
            config: config.map(|(key, value)| (key, value.to_owned())).into(),
            mirrors: Vec::new(),
            models: Default::default(),
            deleted: 0,
            delivery: Delivery::ExactlyOnce,
            time: 0,
            sent: 0,
        }
    }

    fn has(&self, feature: Feature) -> bool {
        self.round.contains(&feature)
    }

    fn is_at_home(&self) -> bool {
        self.pair.config["source.cluster.alias"] == "a"
    }

    /// Changes the original's configuration, for a round whose records have this age.
    async fn configure(&mut self, age_ms: i64) {
        let retention = if self.has(Feature::Retention) { age_ms + DAY_MS / 2 } else { -1 };
        self.config.insert("retention.ms", retention.to_string());
        if self.has(Feature::Retention) {
            self.deleted = self.models[0].len();
        }
        if self.has(Feature::Defaults) {
            self.config.remove("retention.ms");
        }
        if self.has(Feature::Tiering) {
            self.config.extend([("remote.storage.enable", "true".into()), ("local.retention.bytes", "1".into())]);
        }
        let original = if self.is_at_home() { &mut self.pair.source } else { &mut self.pair.target };
        for key in ["retention.ms", "remote.storage.enable", "local.retention.bytes"] {
            set(original, &self.topic, key, self.config.get(key).map(String::as_str)).await;
        }
    }

    async fn play_round(&mut self) {
        if self.has(Feature::Switch) {
            self.start().await;
            self.agree().await;
            self.stop().await;
            self.switch();
        }
        self.start().await;
        let diskless = self.has(Feature::Diskless).then_some("true");
        set(&mut self.pair.source, &self.topic, "diskless.enable", diskless).await;
        if !self.has(Feature::IdenticalOffsets) {
            set(&mut self.pair.target, &self.topic, "diskless.enable", diskless).await;
        }
        if self.has(Feature::DeleteRecords) {
            self.pair.source.admin.delete_records(&at(&self.topic, -1)).await.unwrap();
            self.deleted = self.models[0].len();
        }
        self.write().await;
        if self.has(Feature::Kill) {
            // The next task cannot recognize the records that a cluster has removed meanwhile.
            if self.has(Feature::Compaction) || 0 < self.deleted {
                self.delivery = Delivery::AtLeastOnce;
            }
            self.mirrors.clear();
            self.write().await;
            self.start().await;
        }
        self.agree().await;
        if self.has(Feature::ExpiredTombstones) {
            Box::pin(self.expire_tombstones()).await;
        }
        if self.has(Feature::Disaster) {
            Box::pin(self.fail_over()).await;
        }
    }

    async fn expire_tombstones(&mut self) {
        self.send("erased", true).await;
        self.agree().await;
        self.stop().await;
        set(&mut self.pair.source, &self.topic, "delete.retention.ms", Some("0")).await;
        self.write().await;
        let mut attempts = 0_u32;
        until(&format!("{}: the cleaner", self.topic), async || {
            // A tombstone stays for a day if the cleaner has seen it before the new setting.
            attempts += 1;
            if attempts.is_power_of_two() {
                self.send("erased", false).await;
            }
            self.send("filler", true).await;
            let records = self.pair.source.read(&self.topic, 1).await?.remove(0);
            records.iter().all(|record| record.key.as_deref() != Some(b"erased")).then_some(())
        })
        .await;
        set(&mut self.pair.source, &self.topic, "delete.retention.ms", None).await;
        // The report outlasts the task that has passed the missing tombstones.
        for _ in 0..2 {
            self.stop().await;
            self.start().await;
            self.mirrors[0].1.wait_for_problem(&format!("{} in target cluster", self.topic)).await;
            self.mirrors[0].1.wait_for_problem("that the source has deleted").await;
        }
        let last: BTreeMap<_, _> = self.models[0].iter().map(|one| (one.key.clone(), one.value.is_some())).collect();
        for (key, _) in last.into_iter().filter(|(_, has_value)| !has_value) {
            self.send(str::from_utf8(&key.unwrap()).unwrap(), false).await;
        }
        self.agree().await;
    }

    async fn fail_over(&mut self) {
        self.stop().await;
        let shared = self.models[1].len();
        self.write().await;
        let older = self.send("contested", true).await;
        let left_behind = self.models[1].split_off(shared);
        self.switch();
        self.write().await;
        let newer = self.send("contested", true).await;
        if self.has(Feature::Compaction) {
            Box::pin(self.keep_newer_values(&older, &newer)).await;
        } else {
            self.models[0].extend(left_behind);
            self.start().await;
            self.check(0, &older).await;
        }
        self.agree().await;
    }

    /// Follows the guide for a compacted topic: returns the newer records, fails back, and has the topic copied again.
    async fn keep_newer_values(&mut self, older: &NewRecord, newer: &NewRecord) {
        self.pair.config.insert(COPY_LATE.to_owned(), self.topic.clone());
        self.start_one().await;
        self.pair.config.remove(COPY_LATE);
        self.check(1, newer).await;
        self.switch();
        self.start_one().await;
        until(&format!("{}: the refusal", self.topic), async || {
            let records = self.pair.target.read(&self.topic, 1).await?.remove(0);
            assert!(records.iter().all(|one| one.headers != older.headers), "{}: a newer value is lost", self.topic);
            self.mirrors[1].1.report.problem().borrow().clone().filter(|problem| problem.contains(COPY_LATE))
        })
        .await;
        self.check(1, newer).await;
        self.stop().await;
        self.pair.target.admin.delete_topic(&self.topic).await.unwrap();
        until("the deletion", async || self.pair.target.admin.topic(&self.topic).await.ok().filter(Option::is_none))
            .await;
        if !self.is_at_home() {
            let config = Vec::from_iter(self.config.iter().map(|(key, value)| (*key, value.as_str())));
            self.pair.target.create(&self.topic, 1, &config).await;
        }
        self.models[1] = self.models[0].clone();
        self.start().await;
    }

    fn switch(&mut self) {
        self.pair.turn();
        self.models.reverse();
    }

    async fn start(&mut self) {
        if !self.mirrors.is_empty() {
            return;
        }
        self.start_one().await;
        if self.has(Feature::Failback) {
            self.pair.turn();
            self.start_one().await;
            self.pair.turn();
        }
    }

    async fn start_one(&mut self) {
        let mut connector = self.pair.connector(Kind::Source);
        let task = self.pair.task(Kind::Source, connector.first_task().await);
        self.mirrors.push((connector, task));
    }

    async fn stop(&mut self) {
        for (_, task) in self.mirrors.drain(..) {
            task.stop().await;
        }
    }

    /// Writes a few batches whose keys repeat, and one key that no later record replaces.
    async fn write(&mut self) {
        self.send(&format!("unique {}", self.sent), true).await;
        for _ in 0..3 {
            let mut batch = Vec::new();
            for _ in 0..self.random.u8(1..5) {
                let key = self.random.u8(..6).to_string();
                let has_value = 0 < self.random.u8(..4);
                batch.push(self.record(&key, has_value));
            }
            if !self.has(Feature::Transactions) {
                self.produce(&batch).await;
                continue;
            }
            let bootstrap = &self.pair.source.bootstrap;
            let mut writer = TransactionalProducer::connect(bootstrap, Default::default(), &self.topic).await.unwrap();
            writer.send(&self.topic, &batch).await.unwrap();
            if self.random.bool() {
                writer.commit().await.unwrap();
                self.models.iter_mut().for_each(|model| model.extend_from_slice(&batch));
            } else {
                writer.abort().await.unwrap();
            }
        }
    }

    async fn send(&mut self, key: &str, has_value: bool) -> NewRecord {
        let record = self.record(key, has_value);
        self.produce(std::slice::from_ref(&record)).await;
        record
    }

    async fn produce(&mut self, batch: &[NewRecord]) {
        let mut producer = Producer::connect(&self.pair.source.bootstrap, Default::default()).await.unwrap();
        producer.send(&self.topic, batch).await.unwrap();
        self.models.iter_mut().for_each(|model| model.extend_from_slice(batch));
    }

    fn record(&mut self, key: &str, has_value: bool) -> NewRecord {
        self.sent += 1;
        let step =
            if self.has(Feature::FallingTimestamps) { -1 } else { i64::from(!self.has(Feature::EqualTimestamps)) };
        NewRecord {
            key: Some(key.into()),
            value: has_value.then(|| self.sent.to_string().into()),
            headers: vec![Header { name: self.sent.to_string().into(), value: None }],
            timestamp: Some(Timestamp(self.time + step * self.sent)),
            partition: Some(0),
        }
    }

    /// Checks both clusters, once the mirror has caught up.
    async fn agree(&mut self) {
        let last = self.send("last", true).await;
        let source = self.check(0, &last).await;
        let target = self.check(1, &last).await;
        if self.has(Feature::IdenticalOffsets) {
            assert_eq!(source.compare(&target, self.law()), Ok(()), "{}", self.topic);
        }
    }

    /// Compares the source (0) or the target (1) with its model, once it has the `last` record. Returns its view.
    async fn check(&self, side: usize, last: &NewRecord) -> View {
        let cluster = [&self.pair.source, &self.pair.target][side];
        let records = until(&format!("{}: the last record on side {side}", self.topic), async || {
            cluster.read(&self.topic, 1).await?.pop().filter(|all| all.iter().any(|one| one.headers == last.headers))
        })
        .await;
        // The clusters delete the earlier records at different times, so the returned view leaves them out.
        let is_kept = |headers: &[Header]| self.models[side][self.deleted..].iter().any(|one| one.headers == headers);
        let first_kept = records.iter().find(|record| is_kept(&record.headers)).unwrap().offset;
        let end = records[records.len() - 1].offset.next();
        let copy = View::of_consumed(Offset::ZERO..end, &records);
        let range = Offset(self.deleted as i64)..Offset(self.models[side].len() as i64);
        let model = View { range, records: (0..).map(Offset).zip(self.models[side].clone()).collect() };
        assert_eq!(model.check_mirror(&copy, self.law(), self.delivery), Ok(()), "{} on side {side}", self.topic);
        View { range: first_kept..end, ..copy }
    }

    fn law(&self) -> Law {
        if self.has(Feature::Compaction) { Law::LastValues } else { Law::Records }
    }
}

impl Drop for Play {
    fn drop(&mut self) {
        for (connector, task) in &self.mirrors {
            let problems = [&connector.running, task].map(|one| one.report.problem().borrow().clone());
            println!("{} has ended early, with the problems {problems:?}", self.topic);
        }
    }
}

/// Sets or removes one key of a topic's configuration.
async fn set(cluster: &mut Cluster, topic: &str, key: &str, value: Option<&str>) {
    let change = value.map_or(ConfigChange::Delete, |value| ConfigChange::Set(value.to_owned()));
    cluster.admin.alter_topic_config(topic, &[(key.to_owned(), change)].into()).await.unwrap();
}
