//! The workers of one Connect cluster, as processes. Both runtimes start from the same properties file.

use std::fmt;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use ottla_harness::java::Jars;
use ottla_harness::process::Process;
use ottla_harness::{http, ports};

use crate::rest::Rest;
use crate::{Brokers, TIMEOUT, plugins, until_or_fail};

/// Short intervals, so that tests do not wait, and long limits for stopping, so that a clean stop is clean on a busy machine too.
const FOR_TESTS: &str = "heartbeat.interval.ms=500
scheduled.rebalance.max.delay.ms=1000
offset.storage.partitions=3
status.storage.partitions=2
offset.flush.interval.ms=1000
offset.flush.timeout.ms=60000
task.shutdown.graceful.timeout.ms=60000
consumer.session.timeout.ms=10000
consumer.heartbeat.interval.ms=500
consumer.metadata.max.age.ms=2000";

/// Logs what the worker does, but not the settings of each client.
const LOGGING: &str = "appender.out.type=Console
appender.out.name=out
appender.out.layout.type=PatternLayout
appender.out.layout.pattern=%d{HH:mm:ss.SSS} %p %X{connector.context}%c{1}: %m%n
rootLogger.level=WARN
rootLogger.appenderRef.out.ref=out
logger.connect.name=org.apache.kafka.connect
logger.connect.level=INFO
";

/// The program that runs connectors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Runtime {
    /// Apache's worker.
    Java,
    /// The native mirror.
    Native,
}

/// How workers are tuned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tuning {
    /// For short tests.
    Tests,
    /// As our launcher runs in production.
    Launcher,
    /// The JVM options of Apache's `connect-distributed.sh`, without our launcher.
    ApacheScript,
}

/// How a Connect cluster is set up.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The runtime.
    pub runtime: Runtime,
    /// The number of workers.
    pub count: usize,
    /// The plugins besides those of the distribution.
    pub plugins: Vec<Jars>,
    /// Lines added to the properties file; a later line wins over an earlier one.
    pub properties: Vec<String>,
    /// The tuning.
    pub tuning: Tuning,
}

/// How a worker is stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// By SIGTERM.
    Clean,
    /// By SIGKILL.
    Kill,
}

/// A Connect cluster. Dropping it kills its workers.
#[derive(Debug)]
pub struct Workers {
    /// The runtime of the workers that are started from now on.
    pub runtime: Runtime,
    tuning: Tuning,
    workers: Vec<Worker>,
}

#[derive(Debug)]
struct Worker {
    address: String,
    folder: PathBuf,
    /// What the launcher adds to the class path.
    class_path: String,
    process: Option<Process>,
}

impl fmt::Display for Runtime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Runtime::Java => "Java",
            Runtime::Native => "native",
        })
    }
}

impl Setup {
    /// Returns the setup for tests of `count` workers without further plugins.
    pub fn new(runtime: Runtime, count: usize) -> Setup {
        Setup { runtime, count, plugins: Vec::new(), properties: Vec::new(), tuning: Tuning::Tests }
    }
}

impl Workers {
    /// Starts the workers of the group `name`, and waits until they are healthy.
    ///
    /// # Errors
    /// When a worker does not start; with the end of its log.
    pub fn start(brokers: &Brokers, name: &str, setup: &Setup) -> Result<Workers> {
        let folder = brokers.folder().join(name);
        let plugins = folder.join("plugins");
        std::fs::create_dir_all(&plugins).with_context(|| format!("create {}", plugins.display()))?;
        let mut class_path = String::new();
        for jars in &setup.plugins {
            // Connect loads the package of these connectors only from the class path.
            if *jars == Jars::ConnectTestPlugins {
                class_path = jars.class_path()?;
            } else {
                plugins::link(*jars, &plugins)?;
            }
        }
        let plugin_path = format!("{},{}", plugins.display(), plugins::distribution()?.join("plugins").display());
        let mut workers = Vec::new();
        for index in 0..setup.count {
            let address = format!("127.0.0.1:{}", ports::free::<1>()?[0]);
            let folder = folder.join(format!("worker-{index}"));
            std::fs::create_dir_all(&folder).with_context(|| format!("create {}", folder.display()))?;
            let own = format!(
                "bootstrap.servers={}\nlisteners=http://{address}\nplugin.path={plugin_path}",
                brokers.bootstrap()
            );
            std::fs::write(folder.join("worker.properties"), render_properties(name, &own, setup))?;
            std::fs::write(folder.join("log4j2.properties"), LOGGING)?;
            workers.push(Worker { address, folder, class_path: class_path.clone(), process: None });
        }
        brokers.admin("the brokers serve", async |admin| admin.cluster().await)?;
        if setup.runtime == Runtime::Java {
            plugins::archive_classes(brokers)?;
        }
        let mut workers = Workers { runtime: setup.runtime, tuning: setup.tuning, workers };
        workers.start_all()?;
        Ok(workers)
    }

    /// Returns the number of workers.
    pub fn count(&self) -> usize {
        self.workers.len()
    }

    /// Returns a client of a worker's REST API.
    pub fn rest(&self, index: usize) -> Rest<'static> {
        Rest::new(&self.workers[index].address)
    }

    /// Returns the worker that runs a task.
    ///
    /// # Errors
    /// When the task's status names none of the workers.
    pub fn owner(&self, connector: &str, task: usize) -> Result<usize> {
        let status = self.rest(0).get(&format!("/connectors/{connector}/tasks/{task}/status"))?;
        let owner = self.workers.iter().position(|worker| status["worker_id"] == worker.address.as_str());
        owner.with_context(|| format!("{status} names an unknown worker"))
    }

    /// Returns the process id of a worker.
    ///
    /// # Errors
    /// When it is stopped.
    pub fn process_id(&self, index: usize) -> Result<u32> {
        Ok(self.workers[index].process.as_ref().context("the worker is stopped")?.id())
    }

    /// Returns what the running workers and their predecessors have printed.
    pub fn output(&self) -> String {
        self.workers.iter().filter_map(|worker| worker.process.as_ref()).map(Process::output).collect()
    }

    /// Stops a worker and waits for its end.
    ///
    /// # Errors
    /// When it has already ended, or does not end in time.
    pub fn stop(&mut self, index: usize, stop: Stop) -> Result<()> {
        self.workers[index].ensure_running()?;
        let mut process = self.workers[index].process.take().context("the worker is stopped")?;
        match stop {
            Stop::Clean => process.terminate(TIMEOUT).map(drop),
            Stop::Kill => process.kill(),
        }
    }

    /// Stops all workers cleanly.
    ///
    /// # Errors
    /// As [`Workers::stop`].
    pub fn stop_all(&mut self) -> Result<()> {
        (0..self.count()).try_for_each(|index| self.stop(index, Stop::Clean))
    }

    /// Starts the stopped workers, and waits until all are healthy.
    ///
    /// # Errors
    /// When a worker does not start; with the end of its log.
    pub fn start_all(&mut self) -> Result<()> {
        self.launch()?;
        self.workers.iter_mut().try_for_each(|worker| {
            until_or_fail(&format!("the worker at {} is healthy", worker.address), || {
                worker.ensure_running()?;
                Ok(worker.probe())
            })
        })
    }

    /// Starts the stopped workers, and returns the time until the first worker is healthy. Polls often, for benchmarks.
    ///
    /// # Errors
    /// When the worker does not start.
    pub fn time_start(&mut self) -> Result<Duration> {
        let began = Instant::now();
        self.launch()?;
        while let Err(error) = self.workers[0].probe() {
            self.workers[0].ensure_running()?;
            ensure!(began.elapsed() < TIMEOUT, error);
            std::thread::sleep((began.elapsed() / 50).max(Duration::from_millis(2)));
        }
        Ok(began.elapsed())
    }

    /// Stops a worker, starts it again, and waits until it is healthy.
    ///
    /// # Errors
    /// As [`Workers::stop`] and [`Workers::start_all`].
    pub fn restart(&mut self, index: usize, stop: Stop) -> Result<()> {
        self.stop(index, stop)?;
        self.start_all()
    }

    fn launch(&mut self) -> Result<()> {
        for worker in self.workers.iter_mut().filter(|worker| worker.process.is_none()) {
            let mut command = worker.command(self.runtime, self.tuning)?;
            let name = format!("the {} worker at {}", self.runtime, worker.address);
            worker.process = Some(Process::start(&name, &mut command, &worker.folder.join("worker.log"))?);
        }
        Ok(())
    }
}

impl Worker {
    fn command(&self, runtime: Runtime, tuning: Tuning) -> Result<Command> {
        let (file, home) = (self.folder.join("worker.properties"), plugins::distribution()?);
        if (runtime, tuning) == (Runtime::Java, Tuning::ApacheScript) {
            let mut java = Command::new("java");
            java.args(["-Xms256M", "-Xmx2G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"])
                .args(["-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent"])
                .arg(format!("-Dlog4j2.configurationFile={}", self.folder.join("log4j2.properties").display()))
                .args(["-cp", &format!("{}/libs/*", home.display()), "org.apache.kafka.connect.cli.ConnectDistributed"])
                .arg(file);
            return Ok(java);
        }
        let mut command = Command::new(plugins::program()?);
        match runtime {
            Runtime::Native => command.arg("mirror").arg(file),
            Runtime::Java => {
                command.arg("run").arg(file).arg("--home").arg(home).arg("--scratch").arg(self.folder.join("scratch"))
            }
        };
        command.env("CLASSPATH", &self.class_path);
        if tuning == Tuning::Tests {
            command.env("OTTLA_JAVA_PROFILE", "short").env("KAFKA_HEAP_OPTS", "-Xms128m -Xmx512m");
        }
        Ok(command)
    }

    fn probe(&self) -> Result<()> {
        let (status, body) = http::call(&self.address, "GET", "/health", "", TIMEOUT)?;
        ensure!(status == 200, "/health answers {status}: {body}");
        Ok(())
    }

    fn ensure_running(&mut self) -> Result<()> {
        let process = self.process.as_mut().context("the worker is stopped")?;
        if let Some(status) = process.ended()? {
            bail!(
                "the worker at {} ended by itself ({status}); the end of its log:\n{}",
                self.address,
                process.last_lines()
            );
        }
        Ok(())
    }
}

fn render_properties(group: &str, own: &str, setup: &Setup) -> String {
    let tuned = if setup.tuning == Tuning::Tests { FOR_TESTS } else { "" };
    let added = setup.properties.join("\n");
    format!(
        "{own}
group.id={group}
config.storage.topic={group}-configs
offset.storage.topic={group}-offsets
status.storage.topic={group}-status
config.storage.replication.factor=-1
offset.storage.replication.factor=-1
status.storage.replication.factor=-1
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.providers=file
config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
{tuned}
{added}
"
    )
}
