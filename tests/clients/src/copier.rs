//! The programs that copy a topic exactly once: the command `copy` of README.md, by every library and by stream processors.

use std::process::Command;

use anyhow::Result;
use ottla_harness::java::{self, Jars};

use crate::{Client, install};

/// A program with the command `copy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Copier {
    /// A library in a classic group.
    Classic(Client),
    /// A library in a group of KIP-848.
    Consumer(Client),
    /// Kafka Streams with `exactly_once_v2`.
    Streams,
    /// The same in a streams group (KIP-1071).
    StreamsGroup,
    /// rust-rdkafka in a group of KIP-848.
    RustRdkafka,
    /// Apache Flink.
    Flink,
    /// Spark Structured Streaming.
    Spark,
}

impl Copier {
    /// Returns the program, ready for its arguments; installs it on first use.
    ///
    /// # Errors
    /// When its runtime or library cannot be installed.
    pub fn command(self) -> Result<Command> {
        let source = |class: &str| install::sources().join(format!("java/{class}.java"));
        match self {
            Copier::Classic(client) => client.command(),
            Copier::Consumer(client) => {
                let mut command = client.command()?;
                command.env("CLIENT_GROUP_PROTOCOL", "consumer");
                Ok(command)
            }
            Copier::Streams => java::compiled(Jars::Streams, &[source("Streams"), source("Client")], "Streams"),
            Copier::StreamsGroup => {
                let mut command = Copier::Streams.command()?;
                command.env("CLIENT_GROUP_PROTOCOL", "streams");
                Ok(command)
            }
            Copier::RustRdkafka => Ok(Command::new(install::rust()?)),
            Copier::Flink => java::compiled(Jars::Flink, &[source("Flink")], "Flink"),
            Copier::Spark => {
                let mut command = Command::new(install::spark()?);
                command.arg(install::sources().join("python/spark.py")).env("SPARK_JARS", Jars::Spark.class_path()?);
                Ok(command)
            }
        }
    }

    /// Returns whether a new process continues where a killed one stopped. Our jobs for Flink and Spark keep no durable checkpoints.
    pub fn resumes(self) -> bool {
        !matches!(self, Copier::Flink | Copier::Spark)
    }

    /// Returns whether the library's producer can wait forever after its coordinator was killed. README.md describes both defects.
    pub fn hangs_after_failover(self) -> bool {
        match self {
            Copier::Classic(client) | Copier::Consumer(client) => {
                matches!(client, Client::Librdkafka | Client::KafkaPython)
            }
            Copier::RustRdkafka => true,
            Copier::Streams | Copier::StreamsGroup | Copier::Flink | Copier::Spark => false,
        }
    }

    /// Returns a name that is valid for a topic and a group.
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase().replace('(', "-").replace(')', "")
    }
}
