//! The whole system under fire: a cluster with TLS, users, transactions, compaction, tiered storage, a mirror and backups
//! serves clients while its pods, disks, network, store and operator fail, and its spec changes. Afterwards everything
//! must be ready without help, and every acknowledged record must be read exactly once.
//!
//! [`system`] sets it up on [`disks`], [`traffic`] runs the clients, and [`check`] compares their [`stream`]s. Each
//! [`round`] has some [`faults`], which reach into [`containers`], and one of the [`changes`].
//!
//! `cargo xtask long fire` plays random rounds for `OTTLA_FIRE_MINUTES`, from `OTTLA_FIRE_SEED`. `cargo xtask long roll`
//! runs [`roll`], which has no faults and measures pauses with the same clients and checks.

#![allow(clippy::unwrap_used, clippy::print_stdout)] // a failed test may panic anywhere, and rounds are logged

mod changes;
mod check;
mod containers;
mod disks;
mod faults;
mod roll;
mod round;
mod stream;
mod system;
mod traffic;

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use ottla_test_scenarios::Driver;

use crate::changes::Change;
use crate::check::Anomaly;
use crate::containers::Target;
use crate::faults::Fault;
use crate::round::Round;
use crate::system::System;
use crate::traffic::{Acknowledgement, Traffic};

/// Plays rounds, and returns the number of acknowledged records after it has found them all.
fn survive(acknowledgement: Acknowledgement, rounds: impl IntoIterator<Item = Round>) -> Result<usize> {
    let mut system = System::create()?;
    let play = || {
        system.await_started()?;
        let mut traffic = Traffic::start(&system, acknowledgement)?;
        traffic.await_progress()?;
        for (number, round) in rounds.into_iter().enumerate() {
            round.play(number, &mut system, &mut traffic)?;
        }
        system.await_ready()?;
        let records = traffic.finish(&system)?;
        system.compare_replicas().map(|()| records)
    };
    let records = play().inspect_err(|_| eprintln!("{}", system.namespace.diagnosis()));
    // The disks and the store end with the test, so the pods are removed after a failure too.
    let removed = system.remove();
    records.and_then(|records| removed.map(|()| records))
}

/// Polls until `missing` names nothing. The deadline covers the kubelet's longest wait before it restarts a container.
fn await_none(mut missing: impl FnMut() -> Result<Option<String>>) -> Result<()> {
    let deadline = Instant::now() + Duration::from_secs(420);
    while let Some(missing) = missing()? {
        ensure!(Instant::now() < deadline, "waited in vain: {missing}");
        std::thread::sleep(Duration::from_millis(500));
    }
    Ok(())
}

#[test]
fn three_rounds_of_faults_lose_nothing_and_need_no_help() {
    let round = |faults: &[Fault], change| Round { faults: faults.to_vec(), change, length: Duration::from_secs(4) };
    let rounds = [
        round(&[Fault::FillDisk(0), Fault::HangStore, Fault::Kill(Target::Mirror)], Some(Change::User)),
        round(&[Fault::CutFromPeers(1), Fault::Kill(Target::Operator)], Some(Change::Topic)),
        round(&[Fault::LoseVolume(2)], Some(Change::DynamicSetting)),
    ];
    survive(Acknowledgement::All, rounds).unwrap();
}

#[test]
#[ignore = "part of `cargo xtask long fire`"]
fn long_a_leader_that_acknowledges_alone_is_found_out() {
    let round = Round { faults: vec![Fault::CutFromPeers(0)], change: None, length: Duration::from_secs(20) };
    let error = survive(Acknowledgement::LeaderOnly, [round]).unwrap_err();
    assert!(matches!(error.downcast_ref(), Some(Anomaly::Lost(_))), "{error:#}");
    println!("result: the planted bug was found ({error:#})");
}

#[test]
#[ignore = "part of `cargo xtask long fire`"]
fn long_random_faults_lose_nothing_and_need_no_help() {
    let number = |variable| std::env::var(variable).unwrap().parse::<u64>().unwrap();
    let length = Duration::from_secs(60 * number("OTTLA_FIRE_MINUTES"));
    let (mut random, mut began) = (fastrand::Rng::with_seed(number("OTTLA_FIRE_SEED")), None);
    let (mut faults, mut changes) = (0, 0);
    let rounds = std::iter::repeat_with(|| Round::random(&mut random))
        .take_while(|_| began.get_or_insert_with(Instant::now).elapsed() < length)
        .inspect(|round| (faults, changes) = (faults + round.faults.len(), changes + round.change.iter().len()));
    let records = survive(Acknowledgement::All, rounds).unwrap();
    println!("result: {faults} faults and {changes} changes; {records} records were read exactly once");
}
