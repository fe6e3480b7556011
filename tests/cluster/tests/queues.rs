//! Share consumers of every library outlive killed brokers: no accepted record returns, and no other is lost.
//!
//! `OTTLA_TEST_AGAINST=apache-kafka` validates the test against Apache Kafka.

use std::collections::BTreeSet;
use std::ops::Range;

use anyhow::{Result, ensure};
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_clients::share::{self, Delivery, Member, Mode, Program};
use ottla_test_cluster::leader::{Leader, connect};
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{Cluster, Shape, until};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::ErrorCode;

const TOPIC: &str = "jobs";

/// The only member of a group.
struct Worker<'a> {
    group: String,
    member: Member<'a>,
    /// The offsets whose acceptance a broker has confirmed.
    accepted: BTreeSet<i64>,
}

impl Worker<'_> {
    /// Polls until there are records.
    fn receive(&self) -> Result<Vec<Delivery>> {
        let held = until(&format!("{} gets records", self.group), || {
            Ok(Some(self.member.poll()?).filter(|held| !held.is_empty()))
        })?;
        let is_new = |(offset, _): &Delivery| !self.accepted.contains(offset);
        ensure!(held.iter().all(is_new), "{} got {held:?} after it accepted {:?}", self.group, self.accepted);
        Ok(held)
    }

    /// Works until it has received all `wanted` records. It accepts those and releases the others.
    fn accept(&mut self, wanted: &BTreeSet<i64>) -> Result<()> {
        let mut missing = wanted.clone();
        while !missing.is_empty() {
            let held = self.receive()?;
            let decide = |(offset, _)| if wanted.contains(&offset) { "accept" } else { "release" };
            let offsets: BTreeSet<i64> = held.iter().map(|(offset, _)| *offset).collect();
            // After an error, the records may or may not return.
            if self.member.acknowledge(&held, decide).is_ok() {
                self.accepted.extend(offsets.intersection(wanted));
            }
            missing = &missing - &offsets;
        }
        Ok(())
    }
}

/// Appends one batch. It is idempotent, so that a repeated request leaves the offsets as they are.
fn produce(cluster: &Cluster, offsets: Range<i64>) -> Result<()> {
    let (producer_id, producer_epoch, base_sequence) =
        (ProducerId(7), ProducerEpoch(0), Sequence(offsets.start as i32));
    let mut batch =
        BatchBuilder::new(BatchOptions { producer_id, producer_epoch, base_sequence, ..Default::default() });
    let now = Timestamp(std::time::UNIX_EPOCH.elapsed()?.as_millis() as i64);
    for offset in offsets {
        batch.push(now, None, Some(share::value(offset).as_bytes()), &[]);
    }
    let (batch, mut leader) = (batch.finish()?, Leader::of(cluster.brokers(), TOPIC, 0));
    until("the batch is written", || {
        leader.ask(|peer| {
            let (code, _) = questions::produce(peer, TOPIC, 0, Acks::All, &batch)?;
            ensure!(code == ErrorCode::None, "{code}");
            Ok(Some(()))
        })
    })
}

/// Causes a fault while the even ones of ten new records are accepted, and the workers hold odd ones.
fn survive(
    cluster: &mut Cluster,
    workers: &mut [Worker<'_>],
    first: i64,
    fault: impl FnOnce(&mut Cluster) -> Result<()>,
) -> Result<()> {
    produce(cluster, first..first + 10)?;
    let mut held = Vec::new();
    for worker in workers.iter_mut() {
        worker.accept(&(first..first + 10).step_by(2).collect())?;
        held.push(worker.receive()?);
    }
    fault(cluster)?;
    produce(cluster, first + 10..first + 11)?;
    for (worker, held) in workers.iter_mut().zip(held) {
        // The libraries require this before the next poll. It fails, because the session is gone.
        let _ = worker.member.acknowledge(&held, |_| "release");
        worker.accept(&(first + 1..first + 10).step_by(2).chain([first + 10]).collect())?;
    }
    Ok(())
}

#[test]
fn queues_outlive_their_leader_and_then_all_brokers() -> Result<()> {
    let is_apache = std::env::var("OTTLA_TEST_AGAINST").is_ok_and(|whom| whom == "apache-kafka");
    let shape = if is_apache { Shape::Apache(3) } else { Shape::Combined(3) };
    let mut cluster = Cluster::start_with(shape, |_| share::PROPERTIES.map(str::to_owned).to_vec())?;
    let brokers: Vec<String> = cluster.brokers().into_values().collect();
    let mut programs = Vec::new();
    for client in share::CLIENTS {
        let settings = [("share.auto.offset.reset", "earliest"), ("share.delivery.count.limit", "10")];
        let group = format!("{client:?}");
        until("the group is configured", || share::configure(&mut connect(&brokers[0])?, &group, &settings).map(Some))?;
        programs.push((group, Program::start(client, &brokers.join(","))?));
    }
    cluster.create(TOPIC, 1, 3, 2)?;
    let mut workers = Vec::new();
    for (group, program) in &programs {
        let member = program.join(group, TOPIC, Mode::Explicit)?;
        workers.push(Worker { group: group.clone(), member, accepted: BTreeSet::new() });
    }

    let leader = cluster.partitions(TOPIC)?[0].leader;
    survive(&mut cluster, &mut workers, 0, |cluster| cluster.kill_node(leader))?;
    survive(&mut cluster, &mut workers, 11, |cluster| {
        cluster.ids().into_iter().filter(|id| *id != leader).try_for_each(|id| cluster.kill_node(id))?;
        cluster.ids().into_iter().try_for_each(|id| cluster.start_node(id))
    })?;
    assert!(workers.iter().all(|worker| !worker.accepted.is_empty()));
    assert_eq!(cluster.complaints(), [""; 0]);
    Ok(())
}
