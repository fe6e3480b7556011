//! Runs Kafka's command-line tools (4.3.1; newer ones are not published) one after the other in one JVM, because
//! start-up is most of a tool's time. `java/Tools.java` is the other side.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, ensure};
use ottla_harness::java::{self, Jars};
use serde::{Deserialize, Serialize};

use crate::install;

/// The tools by the names of Kafka's scripts (`kafka-topics.sh` is `topics`), and their main classes.
const TOOLS: [(&str, &str); 28] = [
    ("topics", "org.apache.kafka.tools.TopicCommand"),
    ("acls", "org.apache.kafka.tools.AclCommand"),
    ("configs", "kafka.admin.ConfigCommand"),
    ("delegation-tokens", "org.apache.kafka.tools.DelegationTokenCommand"),
    ("groups", "org.apache.kafka.tools.GroupsCommand"),
    ("consumer-groups", "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"),
    ("share-groups", "org.apache.kafka.tools.consumer.group.ShareGroupCommand"),
    ("console-share-consumer", "org.apache.kafka.tools.consumer.ConsoleShareConsumer"),
    ("streams-groups", "org.apache.kafka.tools.streams.StreamsGroupCommand"),
    ("get-offsets", "org.apache.kafka.tools.GetOffsetShell"),
    ("delete-records", "org.apache.kafka.tools.DeleteRecordsCommand"),
    ("log-dirs", "org.apache.kafka.tools.LogDirsCommand"),
    ("metadata-quorum", "org.apache.kafka.tools.MetadataQuorumCommand"),
    ("features", "org.apache.kafka.tools.FeatureCommand"),
    ("reassign-partitions", "org.apache.kafka.tools.reassign.ReassignPartitionsCommand"),
    ("leader-election", "org.apache.kafka.tools.LeaderElectionCommand"),
    ("cluster", "org.apache.kafka.tools.ClusterTool"),
    ("broker-api-versions", "org.apache.kafka.tools.BrokerApiVersionsCommand"),
    ("transactions", "org.apache.kafka.tools.TransactionsCommand"),
    ("client-metrics", "org.apache.kafka.tools.ClientMetricsCommand"),
    ("streams-application-reset", "org.apache.kafka.tools.StreamsResetter"),
    ("console-producer", "org.apache.kafka.tools.ConsoleProducer"),
    ("console-consumer", "org.apache.kafka.tools.consumer.ConsoleConsumer"),
    ("producer-perf-test", "org.apache.kafka.tools.ProducerPerformance"),
    ("consumer-perf-test", "org.apache.kafka.tools.ConsumerPerformance"),
    ("verifiable-producer", "org.apache.kafka.tools.VerifiableProducer"),
    ("verifiable-consumer", "org.apache.kafka.tools.VerifiableConsumer"),
    ("dump-log", "org.apache.kafka.tools.DumpLogSegments"),
];

/// Tools that finish their work in a shutdown hook, so each needs its own JVM.
const ALONE: [&str; 2] = ["verifiable-producer", "verifiable-consumer"];

/// A JVM that runs one tool after the other. Dropping it kills it.
#[derive(Debug)]
pub struct Tools {
    machine: Child,
    questions: ChildStdin,
    answers: BufReader<ChildStdout>,
}

/// The result of a tool.
#[derive(Clone, Debug, Deserialize)]
pub struct Ran {
    /// Its exit status.
    pub status: i32,
    /// Its standard output.
    pub output: String,
    /// Its standard error.
    pub errors: String,
}

#[derive(Serialize)]
struct Question<'a> {
    main: &'a str,
    arguments: &'a [&'a str],
    input: Option<&'a str>,
}

/// Returns a tool's command for a separate JVM, so that it can run beside others.
///
/// # Errors
/// When there is no such tool, or the jars cannot be downloaded.
pub fn alone(tool: &str, arguments: &[&str]) -> Result<Command> {
    let mut command = java::java(Jars::Tools)?;
    command.arg(main_of(tool)?).args(arguments);
    Ok(command)
}

fn main_of(tool: &str) -> Result<&'static str> {
    let known = TOOLS.iter().find(|(name, _)| *name == tool);
    known.map(|(_, main)| *main).with_context(|| format!("find the tool {tool}"))
}

impl Tools {
    /// Starts the JVM.
    ///
    /// # Errors
    /// When the jars or a compiler are unavailable.
    pub fn start() -> Result<Tools> {
        Tools::start_by(|machine| machine)
    }

    /// Starts the JVM through a wrapper, such as one that resolves a cluster's names.
    ///
    /// # Errors
    /// When the jars or a compiler are unavailable.
    pub fn start_by(reach: impl FnOnce(Command) -> Command) -> Result<Tools> {
        let mut command = reach(java::compiled(Jars::Tools, &[install::sources().join("java/Tools.java")], "Tools")?);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut machine = command.spawn().with_context(|| format!("start {command:?}"))?;
        let questions = machine.stdin.take().context("open the machine's input")?;
        let answers = BufReader::new(machine.stdout.take().context("open the machine's output")?);
        Ok(Tools { machine, questions, answers })
    }

    /// Runs a tool with this input, whatever its exit status.
    ///
    /// # Errors
    /// When there is no such tool, or the JVM has exited.
    pub fn run(&mut self, tool: &str, arguments: &[&str], input: Option<&str>) -> Result<Ran> {
        if ALONE.contains(&tool) {
            let output = alone(tool, arguments)?.stdin(Stdio::null()).output();
            let output = output.with_context(|| format!("run {tool} {arguments:?}"))?;
            let [said, errors] =
                [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
            return Ok(Ran { status: output.status.code().unwrap_or(-1), output: said, errors });
        }
        let main = main_of(tool)?;
        let question = serde_json::to_string(&Question { main, arguments, input })?;
        writeln!(self.questions, "{question}").context("ask the tools' Java machine")?;
        let mut answer = String::new();
        self.answers.read_line(&mut answer).context("hear the tools' Java machine")?;
        serde_json::from_str(&answer).with_context(|| format!("read what {tool} {arguments:?} did: `{answer}`"))
    }

    /// Runs a tool that must succeed, and returns its output.
    ///
    /// # Errors
    /// When it fails. The error includes all its output.
    pub fn said(&mut self, tool: &str, arguments: &[&str]) -> Result<String> {
        let ran = self.run(tool, arguments, None)?;
        ensure!(ran.status == 0, "{tool} {arguments:?} ended with {}:\n{}{}", ran.status, ran.output, ran.errors);
        Ok(ran.output)
    }
}

impl Drop for Tools {
    fn drop(&mut self) {
        // Both calls fail if it has already exited, which is fine.
        let _ = self.machine.kill();
        let _ = self.machine.wait();
    }
}
