//! The programs that serialize values with a schema registry, one per language. They answer requests in JSON, line by line.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};

use anyhow::{Context, Result};
use ottla_harness::java::{self, Jars};
use serde_json::Value;

use crate::install;

/// The language of a serializer. README.md names its library.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// confluent-kafka.
    Python,
    /// Confluent's client, as Flink bundles it.
    Java,
    /// The client of the kafkajs project.
    JavaScript,
    /// franz-go.
    Go,
    /// `schema_registry_converter`, which takes minutes to compile.
    Rust,
}

/// A running program. Dropping it kills it.
#[derive(Debug)]
pub struct Serializer {
    /// Its language.
    pub language: Language,
    child: Child,
    output: BufReader<ChildStdout>,
}

impl Serializer {
    /// Starts the program for the registry at `url`. It is installed on first use.
    ///
    /// # Errors
    /// When its runtime or library cannot be installed.
    pub fn start(language: Language, url: &str) -> Result<Serializer> {
        let source = |file: &str| install::sources().join(file);
        let mut command = match language {
            Language::Python => Command::new(install::python()?),
            Language::Java => java::compiled(Jars::Formats, &[source("java/Serializer.java")], "Serializer")?,
            Language::JavaScript => Command::new("node"),
            Language::Go => Command::new(install::go()?.join("serializer")),
            Language::Rust => Command::new(install::rust_serializer()?),
        };
        if language == Language::Python {
            command.arg(source("python/serializer.py"));
        } else if language == Language::JavaScript {
            command
                .arg(source("javascript/serializer.js"))
                .env("NODE_PATH", install::javascript()?.join("node_modules"));
        }
        command.arg(url).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().with_context(|| format!("start {command:?}"))?;
        let output = BufReader::new(child.stdout.take().context("open the program's standard output")?);
        Ok(Serializer { language, child, output })
    }

    /// Returns whether the program has a serializer for this `schemaType`.
    pub fn supports(&self, format: &str) -> bool {
        match self.language {
            Language::Python | Language::JavaScript => true,
            Language::Go => format != "PROTOBUF",
            Language::Java | Language::Rust => format == "AVRO",
        }
    }

    /// Sends a request, and returns the response, which may be the library's error.
    ///
    /// # Errors
    /// When the program has ended. Its reason is on the standard error.
    pub fn call(&mut self, request: &Value) -> Result<Value> {
        let mut line = String::new();
        writeln!(self.child.stdin.as_mut().context("open the program's standard input")?, "{request}")?;
        self.output.read_line(&mut line)?;
        serde_json::from_str(&line).with_context(|| format!("{:?} answered {request} with `{line}`", self.language))
    }
}

impl Drop for Serializer {
    fn drop(&mut self) {
        // Both calls fail if it has already exited, which is fine.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
