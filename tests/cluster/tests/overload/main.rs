//! One user overloads three brokers under an enforced memory limit, while another keeps working.
//!
//! `cargo xtask long overload` runs [`in_full`], which also judges times.

#![expect(clippy::print_stdout, reason = "the long run prints its table")]

mod audit;
mod client;
mod loads;
mod modest;
mod pods;
mod topics;

use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::future::{try_join, try_join_all};
use ottla_harness::http;
use ottla_test_cluster::until;
use tokio::runtime::{Builder, Runtime};
use tokio::task::{JoinSet, LocalSet};

use crate::loads::{Heavy, LOADS, Load};
use crate::modest::{Modest, log_in_repeatedly};
use crate::pods::{BROKERS, FROZEN_BROKER, Pods, fuller};

const P99_MAX: Duration = Duration::from_millis(250);
/// Kubernetes' default timeout.
const PROBE_MAX: Duration = Duration::from_secs(1);

#[derive(Clone, Copy)]
struct Setup {
    limit_mib: u64,
    is_kafka: bool,
    session_ms: u32,
    idle_partitions: usize,
}

/// Loads that run together. A single one goes to the first broker, and several are spread over all.
#[derive(Clone)]
struct Stage {
    name: String,
    clients: Vec<(Load, usize)>,
    seconds: u64,
    /// All clients connect at once, this many times.
    waves: u32,
    millicores: Option<u32>,
}

/// The worst figures of a stage.
#[derive(Default)]
struct Figures {
    memory_mib: [u64; 2],
    probe: Duration,
    p99: Duration,
    /// True if the heavy user was served too.
    has_progress: bool,
}

struct Run {
    pods: Pods,
    heavy: Rc<Heavy>,
    modest: [Modest; 3],
}

fn runtime() -> Result<Runtime> {
    Ok(Builder::new_current_thread().enable_all().build()?)
}

impl Stage {
    fn together(percent: usize, seconds: u64, circumstance: &str) -> Stage {
        let clients = Vec::from_iter(LOADS.map(|(load, count, _)| (load, (count * percent).div_ceil(100))));
        let name =
            format!("all loads, {} clients{circumstance}", clients.iter().map(|(_, count)| count).sum::<usize>());
        Stage { name, clients, seconds, waves: 1, millicores: None }
    }

    async fn apply(&self, heavy: &Rc<Heavy>) {
        let brokers = self.clients.len().min(3);
        for _ in 0..self.waves {
            // The loads connect in an even mix, so that none takes all connections.
            let spread =
                |&(load, count): &(Load, usize)| (0..count).map(move |n| (n * 100_000 / count, load, n % brokers));
            let mut order = Vec::from_iter(self.clients.iter().flat_map(spread));
            order.sort();
            let mut clients = JoinSet::new();
            for (_, load, place) in order {
                clients.spawn_local(Rc::clone(heavy).run(load, place));
            }
            tokio::time::sleep(Duration::from_secs(self.seconds)).await;
            clients.shutdown().await;
        }
    }
}

impl Run {
    fn start(setup: Setup) -> Result<Run> {
        let mut pods = Pods::new(setup)?;
        topics::create_all(&mut pods, setup.idle_partitions)?;
        Ok(Run { heavy: Heavy::new(pods.listeners.clone(), setup.idle_partitions)?, pods, modest: Default::default() })
    }

    /// Applies a stage, and prints its row. The modest user and the observer have their own threads.
    fn apply(&mut self, stage: &Stage) -> Result<Figures> {
        let Run { pods, heavy, modest } = self;
        let is_over = &AtomicBool::new(false);
        let [of_modest, of_heavy] = [runtime()?, runtime()?];
        let log_in = || of_modest.block_on(try_join_all((0..3).map(|place| pods.listeners.log_in(place, "modest"))));
        let clients = if pods.setup.is_kafka { until("Kafka has recovered", || log_in().map(Some)) } else { log_in() };
        pods.cluster.all_run()?;
        let clients = clients?;
        let listeners = &pods.listeners.clone();
        pods.limit_cpu(stage.millicores)?;
        let freezes = stage.clients.iter().any(|(load, _)| *load == Load::FrozenFollower);
        let (observed, served) = std::thread::scope(|scope| {
            let runs =
                modest.iter_mut().zip(clients).zip(0..).map(|((one, client), place)| one.run(client, place, is_over));
            let served =
                scope.spawn(|| of_modest.block_on(try_join(try_join_all(runs), log_in_repeatedly(listeners, is_over))));
            let observed = scope.spawn(|| observe(pods, freezes, is_over));
            LocalSet::new().block_on(&of_heavy, stage.apply(heavy));
            is_over.store(true, Ordering::Relaxed);
            (observed.join().expect("it does not panic"), served.join().expect("it does not panic"))
        });
        let mut figures = observed.with_context(|| stage.name.clone())?;
        pods.limit_cpu(None)?;
        for mut latencies in modest.iter_mut().map(|one| std::mem::take(&mut one.latencies)) {
            latencies.sort();
            figures.p99 = figures.p99.max(latencies.get(latencies.len() * 99 / 100).copied().unwrap_or_default());
        }
        let [process, sockets] = figures.memory_mib;
        let login = served.as_ref().map_or(0, |(_, slowest)| slowest.as_millis());
        let successes = heavy.served.take();
        figures.has_progress = !successes.is_empty();
        println!("| {} | {process} | {sockets} | {} | {login} | {successes:?} |", stage.name, figures.p99.as_millis());
        ensure!(process + sockets < pods.setup.limit_mib, "{}: a broker and its sockets exceed the limit", stage.name);
        match pods.check_leaders().and(served) {
            // Kafka only has to survive.
            Err(error) if pods.setup.is_kafka => println!("{error:#}"),
            checked => drop(checked.with_context(|| stage.name.clone())?),
        }
        Ok(figures)
    }

    /// Stops the busiest broker, lets the others take over its groups, and starts it again. Returns the number of checked batches.
    fn audit(mut self, stop: impl FnOnce(&mut Pods) -> Result<()>) -> Result<u64> {
        let pods = &mut self.pods;
        let groups =
            Vec::from_iter(self.modest.iter().flat_map(|one| one.groups.clone()).chain(self.heavy.groups.take()));
        stop(pods)?;
        audit::check_groups(pods, &[1, 2], &groups)?;
        pods.start(BROKERS[0])?;
        let batches = audit::check_records(pods, &self.heavy, &self.modest)?;
        println!("| after a takeover of {} groups and a restart | {} |", groups.len(), pods.memory()?[0]);
        Ok(batches)
    }
}

/// Samples the memory and the readiness probes during a stage.
fn observe(pods: &mut Pods, freezes: bool, is_over: &AtomicBool) -> Result<Figures> {
    let mut figures = Figures::default();
    if freezes {
        pods.cluster.pause_node(FROZEN_BROKER)?;
    }
    while !is_over.load(Ordering::Relaxed) {
        figures.memory_mib = fuller(figures.memory_mib, pods.memory()?);
        let start = Instant::now();
        let probe = || http::get(pods.cluster.metrics_address(BROKERS[0]), "/readyz");
        let is_ready = pods.setup.is_kafka || probe().is_ok_and(|page| page.starts_with("HTTP/1.1 200"));
        figures.probe = figures.probe.max(if is_ready { start.elapsed() } else { Duration::MAX });
        std::thread::sleep(Duration::from_millis(500));
    }
    pods.cluster.resume_node(FROZEN_BROKER)?;
    Ok(figures)
}

#[test]
fn all_loads_together_fit_a_small_pod_and_lose_nothing() -> Result<()> {
    ottla_disk::raise_descriptor_limit();
    let mut run = Run::start(Setup { limit_mib: 128, is_kafka: false, session_ms: 60_000, idle_partitions: 1500 })?;
    run.apply(&Stage { waves: 2, ..Stage::together(25, 6, "") })?;
    audit::wait_for_free_budgets(&run.pods)?;
    run.audit(|pods| pods.cluster.end_node(BROKERS[0])).map(drop)
}

/// `OTTLA_LIMIT_MIB` is the limit. `OTTLA_STAGES` selects stages by a part of their names, and `OTTLA_KAFKA` runs Apache Kafka instead.
#[test]
#[ignore = "cargo xtask long overload"]
fn in_full() -> Result<()> {
    let limit_mib = std::env::var("OTTLA_LIMIT_MIB").context("read OTTLA_LIMIT_MIB")?.parse()?;
    let is_kafka = std::env::var_os("OTTLA_KAFKA").is_some();
    let clients_max = ottla_disk::raise_descriptor_limit() as usize - 500;
    let percent = (100 * clients_max / LOADS.iter().map(|(_, count, _)| count).sum::<usize>()).min(1000);
    let storm = (Load::Metadata, 3000, "clients that ask for all metadata");
    let mut stages = Vec::from_iter(LOADS.into_iter().chain([storm]).map(|(load, count, name)| Stage {
        name: format!("{count} {name}"),
        clients: vec![(load, count)],
        ..Stage::together(100, 20, "")
    }));
    stages.push(Stage::together(100, 30, ""));
    stages.push(Stage { millicores: Some(250), ..Stage::together(100, 30, ", CPU limit 250m") });
    stages.push(Stage { waves: 2, ..Stage::together(percent, 30, " that all reconnect at once") });
    stages.retain(|stage| stage.name.contains(&std::env::var("OTTLA_STAGES").unwrap_or_default()));
    ensure!(!stages.is_empty(), "OTTLA_STAGES must be a part of the name of a load");

    println!(
        "| load, at {limit_mib} MiB | process, MiB | sockets, MiB | modest p99, ms | its slowest login, ms | served |"
    );
    // Each program has the session timeout that its operator gives it.
    let mut run = Run::start(Setup {
        limit_mib,
        is_kafka,
        session_ms: if is_kafka { 9000 } else { 3000 },
        idle_partitions: 20_000,
    })?;
    if is_kafka {
        run.apply(&Stage { waves: 12, ..Stage::together(5, 5, ", to warm up") })?;
    }
    let [idle, _] = run.pods.memory()?;
    println!("| no load | {idle} |");
    let mut slow = Vec::new();
    let mut judge = |run: &mut Run, stage: &Stage| {
        let Figures { probe, p99, has_progress, .. } = run.apply(stage)?;
        ensure!(has_progress || is_kafka, "{}: all were refused", stage.name);
        // A throttled process stands still for most of every 100 ms, and a record passes through three of them.
        if PROBE_MAX <= probe || (P99_MAX <= p99 && stage.millicores.is_none()) {
            slow.push(format!("{}: p99 {p99:?}, slowest probe {probe:?}", stage.name));
        }
        Ok(())
    };
    stages.iter().try_for_each(|stage| judge(&mut run, stage))?;
    if !is_kafka {
        audit::wait_for_free_budgets(&run.pods)?;
        audit::wait_for_free_memory(&mut run.pods, idle)?;
    }
    println!("| afterwards | {} |", run.pods.memory()?[0]);
    // A larger limit admits more replicas than a small machine can open in time.
    if !is_kafka && limit_mib <= 256 {
        topics::fill_metadata(&run.pods)?;
        judge(&mut run, &Stage::together(100, 30, ", partitions and quotas at their limits"))?;
    }
    let batches = run.audit(|pods| pods.cluster.kill_node(BROKERS[0]))?;
    ensure!(is_kafka || slow.is_empty(), "{slow:#?}");
    println!("result: {batches} batches were kept at {limit_mib} MiB");
    Ok(())
}
