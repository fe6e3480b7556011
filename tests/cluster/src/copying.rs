//! A job that copies numbered records from one topic to another: its input, the processes that copy, and a concurrent reader of the
//! output, which fails at the first record that is lost, repeated, out of order or aborted.

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, ensure};
use ottla_harness::process::Process;
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_clients::Copier;
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::ErrorCode;

use crate::committed::Position;
use crate::leader::Leader;
use crate::questions::{self, Acks};
use crate::{Cluster, until};

/// The partitions of the input and of the output.
pub const PARTITIONS: usize = 4;

/// The most records in one transaction.
const TRANSACTION_RECORDS: usize = 750;

/// A job that commits nothing for this many session timeouts is stuck.
const STUCK_SESSIONS: u32 = 4;

/// One copy, from `<name>-in` to `<name>-out`.
#[derive(Debug)]
pub struct Job {
    copier: Copier,
    bootstrap: String,
    client_id: Option<String>,
    session: Duration,
    folder: PathBuf,
    /// The members of the job's group. The index is part of each one's transactional id.
    processes: Vec<Process>,
    /// How often a process has exited unexpectedly or was found stuck.
    pub crashes: usize,
    /// When progress was last seen. `None` until the first commit, because start-up may be slow.
    busy_since: Option<Instant>,
    inputs: Vec<Leader>,
    producer_id: i64,
    /// The number of records in each partition of the input.
    fed: usize,
    outputs: Vec<(Leader, Position)>,
}

impl Job {
    /// Creates the topics and starts the processes, whose classic sessions last for `session`.
    ///
    /// # Errors
    /// When the cluster or the program does not start.
    pub fn start(cluster: &mut Cluster, copier: Copier, processes: usize, session: Duration) -> Result<Job> {
        let bootstrap = Vec::from_iter(cluster.brokers().into_values()).join(",");
        Job::start_as((None, bootstrap), cluster, copier, processes, session)
    }

    /// Like [`Job::start`], with the client id and the bootstrap servers of the processes.
    ///
    /// # Errors
    /// As [`Job::start`].
    pub fn start_as(
        (client_id, bootstrap): (Option<String>, String),
        cluster: &mut Cluster,
        copier: Copier,
        processes: usize,
        session: Duration,
    ) -> Result<Job> {
        let brokers = cluster.brokers();
        let [input, output] = topics(copier);
        for topic in [&input, &output] {
            cluster.create(topic, PARTITIONS as i32, brokers.len() as i16, brokers.len().min(2))?;
        }
        let leaders = |topic: &str| -> Vec<Leader> {
            (0..PARTITIONS).map(|partition| Leader::of(brokers.clone(), topic, partition)).collect()
        };
        let mut inputs = leaders(&input);
        let producer_id = until("a producer id is given", || inputs[0].ask(|peer| Ok(questions::producer_id(peer)?)))?;
        let mut job = Job {
            copier,
            bootstrap,
            client_id,
            session,
            folder: cluster.folder().to_owned(),
            processes: Vec::new(),
            crashes: 0,
            busy_since: None,
            inputs,
            producer_id,
            fed: 0,
            outputs: leaders(&output).into_iter().map(|leader| (leader, Position::default())).collect(),
        };
        job.processes = (0..processes).map(|index| job.spawn(index)).collect::<Result<_>>()?;
        Ok(job)
    }

    /// Appends `count` records to each partition of the input. A record's key is its partition, and its value is its offset.
    ///
    /// # Errors
    /// When they are not acknowledged in time.
    pub fn feed(&mut self, count: usize) -> Result<()> {
        let [input, _] = topics(self.copier);
        let now = Timestamp(SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis().try_into()?);
        for (partition, leader) in self.inputs.iter_mut().enumerate() {
            let mut builder = BatchBuilder::new(BatchOptions {
                producer_id: ProducerId(self.producer_id),
                producer_epoch: ProducerEpoch(0),
                base_sequence: Sequence(self.fed.try_into()?),
                ..BatchOptions::default()
            });
            for number in self.fed..self.fed + count {
                builder.push(now, Some(partition.to_string().as_bytes()), Some(number.to_string().as_bytes()), &[]);
            }
            let batch = builder.finish()?;
            until(&format!("{input}-{partition} takes records"), || {
                leader.ask(|peer| {
                    let (code, _) = questions::produce(peer, &input, partition, Acks::All, &batch)?;
                    ensure!(code == ErrorCode::None, "{code}");
                    Ok(Some(()))
                })
            })?;
        }
        self.fed += count;
        self.busy_since = self.busy_since.map(|_| Instant::now());
        Ok(())
    }

    /// Starts one more process.
    ///
    /// # Errors
    /// When the program does not start.
    pub fn scale_out(&mut self) -> Result<()> {
        self.processes.push(self.spawn(self.processes.len())?);
        Ok(())
    }

    /// Kills a process and starts another one with the same transactional id.
    ///
    /// # Errors
    /// When the program does not start.
    pub fn restart(&mut self, index: usize) -> Result<()> {
        self.processes[index].kill()?;
        self.processes[index] = self.spawn(index)?;
        self.busy_since = None;
        Ok(())
    }

    /// Reads the output that is new, and restarts processes that have ended or are stuck. Returns the number of committed records.
    ///
    /// # Errors
    /// When the output differs from the input.
    pub fn watch(&mut self) -> Result<usize> {
        let (before, [_, output]) = (self.committed(), topics(self.copier));
        for (partition, (leader, position)) in self.outputs.iter_mut().enumerate() {
            // An unavailable leader is retried in the next call.
            if let Ok(fetched) = leader.ask(|peer| questions::fetch_stable(peer, &output, partition, position.offset)) {
                position.read(&fetched).with_context(|| format!("read {output}-{partition}"))?;
            }
        }
        if before < self.committed() {
            self.busy_since = Some(Instant::now());
        }
        let is_stuck = self.is_stuck();
        for index in 0..self.processes.len() {
            if is_stuck || self.processes[index].ended()?.is_some() {
                ensure!(self.copier.resumes(), "{:?} has ended", self.copier);
                self.crashes += 1;
                self.restart(index)?;
            }
        }
        Ok(self.committed())
    }

    /// Works like a liveness probe. It covers only libraries with a known defect: any other stall may be the broker's, and fails the test.
    fn is_stuck(&self) -> bool {
        let is_silent = self.busy_since.is_some_and(|since| STUCK_SESSIONS * self.session < since.elapsed());
        is_silent && self.copier.hangs_after_failover() && self.committed() < self.total()
    }

    fn committed(&self) -> usize {
        self.outputs.iter().map(|(_, position)| position.committed).sum()
    }

    /// Returns the number of records in the input.
    pub fn total(&self) -> usize {
        self.fed * PARTITIONS
    }

    /// Returns the number of aborted records that the reader has skipped.
    pub fn aborted(&self) -> usize {
        self.outputs.iter().map(|(_, position)| position.aborted).sum()
    }

    /// Returns the program that copies.
    pub fn copier(&self) -> Copier {
        self.copier
    }

    fn spawn(&self, index: usize) -> Result<Process> {
        let (group, [input, output]) = (self.copier.name(), topics(self.copier));
        let transactional_id = format!("{group}-{index}");
        let mut command = self.copier.command()?;
        command.envs(self.client_id.iter().map(|id| ("CLIENT_ID", id)));
        command.args(["copy", &self.bootstrap, &input, &output, &group, &transactional_id]);
        command.arg(TRANSACTION_RECORDS.to_string()).env("CLIENT_SESSION_MS", self.session.as_millis().to_string());
        Process::start(&transactional_id, &mut command, &self.folder.join(format!("{transactional_id}.log")))
    }
}

/// Returns the names of the input and the output.
pub fn topics(copier: Copier) -> [String; 2] {
    ["in", "out"].map(|side| format!("{}-{side}", copier.name()))
}

/// Watches the jobs until each has committed all but `left` records of its input.
///
/// # Errors
/// When an output is wrong, or no job makes progress in time.
pub fn wait_until_copied(jobs: &mut [Job], left: usize) -> Result<()> {
    let mut missing: Vec<(Copier, usize)> = Vec::new();
    loop {
        let progress = until(&format!("more is copied; missing: {missing:?}"), || {
            std::thread::sleep(Duration::from_millis(30));
            let now = jobs.iter_mut().map(|job| Ok((job.copier, job.total().saturating_sub(job.watch()? + left))));
            // A wrong output cannot heal, so it also ends the wait.
            let now: Result<Vec<_>> = now.collect();
            Ok((now.as_ref().ok() != Some(&missing)).then_some(now))
        });
        missing = progress??;
        if missing.iter().all(|(_, count)| *count == 0) {
            return Ok(());
        }
    }
}
