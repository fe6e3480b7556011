//! Members of share groups that a test drives step by step, and the settings of their groups.

use std::cell::{Cell, RefCell};
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, bail, ensure};
use ottla_harness::java::{self, Jars};
use ottla_wire::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_wire::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse};

use crate::{Client, Peer, install};

/// The libraries that have a share consumer.
pub const CLIENTS: [Client; 3] = [Client::Java, Client::Librdkafka, Client::Franz];

/// Broker properties with which members get their partitions quickly, and no lock expires unless a group asks for that.
pub const PROPERTIES: [&str; 10] = [
    "offsets.commit.timeout.ms=25000",
    "share.coordinator.write.timeout.ms=25000",
    "offsets.topic.num.partitions=3",
    "share.coordinator.state.topic.num.partitions=3",
    "group.share.assignment.interval.ms=0",
    "group.share.min.heartbeat.interval.ms=200",
    "group.share.heartbeat.interval.ms=200",
    "group.share.min.record.lock.duration.ms=1000",
    "group.share.record.lock.duration.ms=3600000",
    "group.share.max.record.lock.duration.ms=3600000",
];

/// The resource type of a group's settings.
const GROUP: i8 = 32;

/// A running program of the command `share`, with any number of members. Dropping it kills it.
#[derive(Debug)]
pub struct Program {
    /// Its library.
    pub client: Client,
    child: Child,
    pipes: RefCell<(ChildStdin, BufReader<ChildStdout>)>,
    joined: Cell<usize>,
}

/// How a member acquires and acknowledges records.
#[derive(Clone, Copy, Debug)]
pub enum Mode {
    /// A poll accepts the records of the previous one.
    Implicit,
    /// Every record must be acknowledged before the next poll.
    Explicit,
    /// Like `Explicit`, and a fetch acquires at most this many records (KIP-1206).
    RecordLimit(usize),
}

/// A share consumer. Dropping it closes it.
#[derive(Debug)]
pub struct Member<'a> {
    program: &'a Program,
    number: usize,
}

/// A record's offset and its delivery count.
pub type Delivery = (i64, i16);

impl Program {
    /// Starts the program of a library.
    ///
    /// # Errors
    /// When the library cannot be installed, or has no share consumer.
    pub fn start(client: Client, bootstrap: &str) -> Result<Program> {
        Program::start_as(None, client, bootstrap)
    }

    /// Like [`Program::start`], with a client id in place of the library's default.
    ///
    /// # Errors
    /// As [`Program::start`].
    pub fn start_as(client_id: Option<&str>, client: Client, bootstrap: &str) -> Result<Program> {
        let mut command = match client {
            Client::Java => java::compiled(Jars::Kafka, &[install::sources().join("java/Share.java")], "Share")?,
            Client::Librdkafka => {
                let mut command = Command::new(install::python()?);
                command.arg(install::sources().join("python/librdkafka_share.py"));
                command
            }
            Client::Franz => client.command()?,
            _ => bail!("{client:?} has no share consumer"),
        };
        command.envs(client_id.map(|id| ("CLIENT_ID", id)));
        command.args(["share", bootstrap]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().with_context(|| format!("start {command:?}"))?;
        let (input, output) = child.stdin.take().zip(child.stdout.take()).context("open the program's pipes")?;
        Ok(Program { client, child, pipes: RefCell::new((input, BufReader::new(output))), joined: Cell::new(0) })
    }

    /// Creates a consumer that subscribes to a topic.
    ///
    /// # Errors
    /// When the library refuses.
    pub fn join(&self, group: &str, topic: &str, mode: Mode) -> Result<Member<'_>> {
        let number = self.joined.replace(self.joined.get() + 1);
        let (mode, limit) = match mode {
            Mode::Implicit => ("implicit", 0),
            Mode::Explicit => ("explicit", 0),
            Mode::RecordLimit(limit) => ("explicit", limit),
        };
        self.ask(&format!("join {number} {group} {topic} {mode} {limit}"))?;
        Ok(Member { program: self, number })
    }

    fn ask(&self, command: &str) -> Result<String> {
        let (input, output) = &mut *self.pipes.borrow_mut();
        let ended = || format!("{:?} has ended at `{command}`", self.client);
        writeln!(input, "{command}").with_context(ended)?;
        let answer = output.lines().next().with_context(ended)??;
        ensure!(!answer.starts_with("error"), "{:?} answered `{command}` with {answer}", self.client);
        Ok(answer)
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // Both calls fail if it has already exited, which is fine.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Member<'_> {
    /// Polls once, which may give no records.
    ///
    /// # Errors
    /// When the library reports an error, or a record does not have the [`value`] of its offset.
    pub fn poll(&self) -> Result<Vec<Delivery>> {
        let parse = |word: &str| match word.split(':').collect::<Vec<_>>()[..] {
            [offset, count, found] if found == value(offset.parse()?) => Ok((offset.parse()?, count.parse()?)),
            _ => bail!("{word} is no record that was produced"),
        };
        self.program.ask(&format!("poll {}", self.number))?.split_whitespace().map(parse).collect()
    }

    /// Acknowledges the records of the last poll as `decide` says (accept, release, reject or renew), and waits for the broker.
    ///
    /// # Errors
    /// When the broker does not confirm it.
    pub fn acknowledge(&self, held: &[Delivery], decide: impl Fn(Delivery) -> &'static str) -> Result<()> {
        let types: Vec<&str> = held.iter().copied().map(decide).collect();
        self.program.ask(&format!("acknowledge {} {}", self.number, types.join(" "))).map(drop)
    }
}

impl Drop for Member<'_> {
    fn drop(&mut self) {
        // This fails if the program has exited, which an earlier step has reported.
        let _ = self.program.ask(&format!("leave {}", self.number));
    }
}

/// Returns the value that tests produce at an offset.
pub fn value(offset: i64) -> String {
    format!("job-{offset}")
}

/// Changes settings of a group.
///
/// # Errors
/// When the connection breaks or the broker refuses.
pub fn configure(peer: &mut Peer, group: &str, settings: &[(&str, &str)]) -> Result<()> {
    let configs = settings.iter().map(|&(name, value)| AlterableConfig {
        name: name.into(),
        config_operation: 0,
        value: Some(value.into()),
    });
    let resource =
        AlterConfigsResource { resource_type: GROUP, resource_name: group.into(), configs: configs.collect() };
    let answer =
        peer.ask(&IncrementalAlterConfigsRequest { resources: vec![resource].into(), validate_only: false }, 1)?;
    for result in &peer.read::<IncrementalAlterConfigsResponse<'_>>(&answer).responses {
        ensure!(result.error_code == 0, "configure {group}: {result:?}");
    }
    Ok(())
}
