//! The clusters that consecutive scenarios share, and the workers of those scenarios that need no special setup.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use ottla_harness::java::Jars;

use crate::rest::Transcript;
use crate::workers::Setup;
use crate::{Broker, Brokers, Runtime, Workers};

/// How much a scenario does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Size {
    /// With as few JVM starts as possible, for the tests.
    Small,
    /// Everything, for the long run.
    Full,
}

/// Two clusters of the same program.
pub struct Testbed {
    /// Idle workers without connectors. They are declared first, so that they end before their folder is removed.
    idle: BTreeMap<Runtime, Workers>,
    /// The cluster that workers belong to, and the target of mirrors.
    pub target: Brokers,
    /// The source of mirrors.
    pub source: Brokers,
    /// The program of both clusters.
    pub broker: Broker,
    /// The size of the scenarios.
    pub size: Size,
    /// The seed of the random histories.
    pub seed: u64,
    names: usize,
}

impl Size {
    /// Returns the value for this size.
    pub fn pick<T>(self, small: T, full: T) -> T {
        if self == Size::Small { small } else { full }
    }
}

impl Testbed {
    /// Starts both clusters.
    ///
    /// # Errors
    /// When a program is missing or refuses its configuration.
    pub fn start(broker: Broker, size: Size, seed: u64) -> Result<Testbed> {
        // Six JVMs for each testbed would leave no CPU for the workers.
        let source_nodes = if broker == Broker::Apache { 1 } else { 3 };
        let (target, source) = (Brokers::start(broker, 3)?, Brokers::start(broker, source_nodes)?);
        Ok(Testbed { idle: BTreeMap::new(), target, source, broker, size, seed, names: 0 })
    }

    /// Returns a name that no earlier scenario has used, and that is not a prefix of another.
    pub fn name(&mut self, subject: &str) -> String {
        self.names += 1;
        format!("{subject}-{:03}", self.names)
    }

    /// Returns the path of a scenario's file.
    pub fn file(&self, name: &str) -> PathBuf {
        self.target.folder().join(name)
    }

    /// Starts workers in a new group.
    ///
    /// # Errors
    /// When a worker does not start.
    pub fn start_workers(&mut self, setup: &Setup) -> Result<Workers> {
        let group = self.name("workers");
        Workers::start(&self.target, &group, setup)
    }

    /// Runs `play` with shared workers, which are started on first use. `play` must delete its connectors.
    ///
    /// # Errors
    /// When `play` fails. The workers are not used again then.
    pub fn with_workers<T>(
        &mut self,
        runtime: Runtime,
        play: impl FnOnce(&mut Testbed, &mut Workers) -> Result<T>,
    ) -> Result<T> {
        let setup = Setup { plugins: vec![Jars::ConnectTestPlugins], ..Setup::new(runtime, self.size.pick(1, 2)) };
        let mut workers = match self.idle.remove(&runtime) {
            Some(workers) => workers,
            None => self.start_workers(&setup)?,
        };
        let played = play(self, &mut workers).with_context(|| format!("with the {runtime} worker"))?;
        self.idle.insert(runtime, workers);
        Ok(played)
    }

    /// Runs `play` with each runtime, and compares the recorded answers. Returns a summary.
    ///
    /// # Errors
    /// When `play` fails, or the answers differ.
    pub fn compare(
        &mut self,
        subject: &str,
        play: fn(&mut Testbed, &mut Workers, &Transcript) -> Result<()>,
    ) -> Result<String> {
        let [java, native] = [self.name(subject), self.name(subject)].map(Transcript::new);
        self.with_workers(Runtime::Java, |testbed, workers| play(testbed, workers, &java))?;
        self.with_workers(Runtime::Native, |testbed, workers| play(testbed, workers, &native))?;
        Ok(format!("{} answers are the same for both runtimes", java.ensure_same_as(native)?))
    }

    /// Keeps the logs after a failure. Returns where they are, and the last errors of the workers.
    pub fn keep_evidence(&mut self) -> String {
        self.target.keep_folder();
        self.source.keep_folder();
        let (target, source) = (self.target.folder(), self.source.folder());
        let groups = (1..=self.names).rev().map(|number| target.join(format!("workers-{number:03}")));
        let errors: String = groups.filter(|group| group.exists()).take(2).map(|group| last_errors(&group)).collect();
        format!("the logs are in {} and {}\n{errors}", target.display(), source.display())
    }
}

fn last_errors(group: &Path) -> String {
    let logs = (0..).map_while(|index| std::fs::read_to_string(group.join(format!("worker-{index}/worker.log"))).ok());
    let is_error = |line: &&str| ["ERROR", "Exception", "panicked"].iter().any(|word| line.contains(word));
    logs.map(|log| {
        let errors: Vec<&str> = log.lines().filter(is_error).collect();
        errors[errors.len().saturating_sub(8)..].iter().map(|line| format!("{line:.400}\n")).collect::<String>()
    })
    .collect()
}
