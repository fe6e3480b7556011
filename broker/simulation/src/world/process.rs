//! Starts, kills and stops the process of a world's node.

use std::sync::Arc;

use ottla_api::{Apis, Hooks};
use ottla_commit_log::Files;
use ottla_config::{BrokerConfig, Properties};
use ottla_node::{BootError, Node, Setup, format_if_new};
use ottla_peers::network::Alone;
use ottla_vocabulary::Duration;

use crate::broken;
use crate::laws::Refused;
use crate::model::{End, Kept, Log};
use crate::scenario::{LONG_STALL_MS, Mutant, Scenario};

use super::World;

/// The log directory of the node.
pub(crate) const DIRECTORY: &str = "/data";

/// The number of partitions of `__consumer_offsets`.
pub(crate) const OFFSETS_PARTITIONS: i32 = 2;

const BROKER: &str = "\
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:9093
offsets.topic.replication.factor=1
offsets.load.buffer.size=1000
group.initial.rebalance.delay.ms=100
log.flush.offset.checkpoint.interval.ms=3000
log.index.interval.bytes=1
log.retention.check.interval.ms=2000
log.initial.task.delay.ms=500
";

/// How long a stopping broker waits for a controlled shutdown.
const LEAVE_MAX: Duration = Duration::from_secs(10);
/// The additional time allowed for closing its files.
const STOP_MAX: Duration = Duration::from_secs(10);

/// The number of start attempts with disk faults, after which the disk works.
const FAULTY_STARTS_MAX: usize = 3;

impl World {
    /// Formats an empty, working disk and starts the node for the first time.
    ///
    /// # Errors
    /// When the node does not start.
    pub fn begin(&mut self) -> Kept {
        self.plant_disk_bug();
        let config = config(&self.scenario);
        let files: Arc<dyn Files> = Arc::new(self.disk.clone());
        let formatted = format_if_new(&files, &config, self.random.number(), self.now);
        if let Err(error) = formatted {
            broken!("an empty disk is not formatted: {error}");
        }
        self.start()
    }

    pub(super) fn restart_if_dead(&mut self) -> Kept {
        if self.disk.has_power() {
            return Ok(());
        }
        let how = self.planned_end.take().unwrap_or(End::Power);
        self.end(how)
    }

    /// Ends the process immediately and starts a new one.
    pub(crate) fn end(&mut self, how: End) -> Kept {
        self.die(how);
        self.start()
    }

    fn die(&mut self, how: End) {
        self.print_details();
        self.trace.record(format_args!("{how:?}"));
        if let Some(apis) = self.apis.take() {
            self.last_image = apis.node().image();
        }
        self.runtime.kill();
        self.hangs_until = None;
        self.planned_end = None;
        let failed = self.disk.syncs_failed();
        let topics: Vec<String> = self.scenario.topics.iter().map(|topic| topic.name.clone()).collect();
        let seed = self.random.number();
        match how {
            End::Power => {
                self.tally.power_losses += 1;
                self.disk = self.disk.after_power_loss(seed);
            }
            End::Kill => {
                self.tally.kills += 1;
                self.disk = match self.scenario.mutant {
                    Some(Mutant::AppendsBuffered) => self.disk.after_power_loss(seed),
                    _ => self.disk.after_kill(seed),
                };
            }
            End::Clean => {
                self.tally.stops += 1;
                self.disk = self.disk.after_kill(seed);
            }
        }
        self.model.ended(how, |log| {
            failed.iter().filter_map(|path| path.to_str()).any(|path| match log {
                Log::Partition(topic, index) => path.contains(&format!("/{}-{index}", topics[*topic])),
                Log::Offsets => path.contains("/__consumer_offsets-"),
            })
        });
        (self.syncs_fail, self.is_full, self.reads_fail) = (false, false, false);
        self.plant_disk_bug();
    }

    /// Stops the process gracefully and starts a new one.
    pub(crate) fn stop(&mut self) -> Kept {
        self.trace.record(format_args!("graceful stop"));
        self.may_lead_nothing = true;
        let Some(node) = self.apis.take().map(|apis| Arc::clone(apis.node())) else { return Ok(()) };
        self.last_image = node.image();
        self.hangs_until = None;
        self.runtime.resume_all();
        let (began, refusals) = (self.now.instant, self.disk.refusal_count());
        let stopping = self.runtime.start(async move { node.stop(LEAVE_MAX).await });
        let stopped = loop {
            self.runtime.run();
            match stopping.take() {
                _ if !self.disk.has_power() => return self.restart_if_dead(),
                Some(stopped) => break stopped,
                None if LEAVE_MAX + STOP_MAX < self.now.instant.since(began) => broken!("a stop does not end"),
                None => self.advance(10),
            }
        };
        let refused = Refused { all: self.disk.refusals(), before: refusals };
        if LEAVE_MAX <= self.now.instant.since(began) && !refused.delays_leave() {
            broken!("the controller does not let the broker go, and no law explains that: {}", refused.describe());
        }
        match stopped {
            Ok(()) => self.end(End::Clean),
            Err(error) if !refused.leads_to(&error) => broken!("a stop fails: {error}; {}", refused.describe()),
            Err(_) => {
                self.trace.record(format_args!("the stop is not a clean one"));
                let how = self.planned_end.unwrap_or(End::Kill);
                self.end(how)
            }
        }
    }

    /// Starts a process, retrying as long as disk faults prevent it.
    fn start(&mut self) -> Kept {
        for attempt in 0.. {
            let stalls = !self.is_healed && self.scenario.stall_ms == LONG_STALL_MS;
            self.may_lead_nothing = stalls;
            let is_faulty = !self.is_healed && attempt < FAULTY_STARTS_MAX && self.tally.answers > 0;
            if is_faulty {
                self.plan_start_fault();
            }
            let setup = Setup {
                files: Arc::new(self.disk.clone()),
                config: config(&self.scenario),
                seed: self.random.number(),
                volumes: None,
                store: None,
                runtime: Arc::new(self.runtime.clone()),
                network: Arc::new(Alone),
            };
            self.print_details();
            match self.open(setup) {
                Ok(node) if self.disk.has_power() => {
                    self.apis = Some(Apis::new(node, Hooks::default()));
                    break;
                }
                Err(error) if self.disk.has_power() && !self.refused().prevents_start(&error) => {
                    broken!("the node does not start: {error}; {}", self.refused().describe())
                }
                outcome => {
                    self.tally.failed_starts += 1;
                    let why = outcome.map_or_else(|error: BootError| error.to_string(), |_| "it died".to_owned());
                    self.trace.record(format_args!("no start: {why}"));
                    let how = self.planned_end.unwrap_or(End::Kill);
                    self.die(if self.disk.has_power() { End::Kill } else { how });
                }
            }
        }
        self.trace.record(format_args!("started"));
        self.check_reopened()
    }

    /// Opens a node, which takes some virtual time.
    fn open(&mut self, setup: Setup) -> Result<Arc<Node>, BootError> {
        let opening = self.runtime.start(Node::start(setup));
        loop {
            self.runtime.run();
            if let Some(opened) = opening.take() {
                return opened;
            }
            if !self.disk.has_power() {
                return Err(BootError::NotTakenIn);
            }
            self.advance(20);
        }
    }
}

fn config(scenario: &Scenario) -> BrokerConfig {
    let mut properties = format!("{BROKER}log.dirs={DIRECTORY}\noffsets.topic.num.partitions={OFFSETS_PARTITIONS}\n");
    if scenario.flushes_all {
        properties.push_str("log.flush.interval.messages=1\n");
    }
    if scenario.makes_snapshots {
        properties.push_str("metadata.log.max.record.bytes.between.snapshots=2000\n");
    }
    let properties = Properties::parse(&properties).expect("the simulator's properties have no bad escape");
    BrokerConfig::load(&properties).expect("the simulator's configuration is valid").0
}
