//! The servers under measurement. Each is one combined node on loopback with its data in the same file system. Kafka
//! runs with its defaults and the JVM options of its start script.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use ottla_harness::apache_kafka::Setup;
use ottla_harness::ottla_broker::{peak_resident_bytes, resident_bytes};
use ottla_harness::{ApacheKafka, OttlaBroker};
use ottla_test_cluster::Shape;
use rustls::ClientConfig;

use crate::connection::Connection;
use crate::floor::Floor;
use crate::profile::Meter;
use crate::report::Report;

/// The server that is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Whose {
    /// Apache Kafka 4.4.0.
    Kafka,
    /// The same with [`Whose::tuning`].
    TunedKafka,
    /// Ours.
    Ottla,
    /// The minimal program of [`crate::floor`].
    Floor,
}

impl Whose {
    /// Returns whether this is Apache Kafka, tuned or not.
    pub fn is_kafka(self) -> bool {
        matches!(self, Whose::Kafka | Whose::TunedKafka)
    }

    /// Returns the shape of a cluster of `count` such servers.
    pub fn shape(self, count: i32, has_tls: bool) -> Shape {
        use ottla_test_cluster::Program::{MeasuredApacheKafka, Ottla};
        Shape::Uniform { program: if self.is_kafka() { MeasuredApacheKafka } else { Ottla }, count, has_tls }
    }

    /// Returns the properties that replace the defaults. Those of the tuned Kafka lift its limits on replication.
    pub fn tuning(self) -> Vec<String> {
        const TUNED: [&str; 6] = [
            "num.replica.fetchers=4",
            "replica.fetch.max.bytes=8388608",
            "replica.fetch.response.max.bytes=33554432",
            "replica.socket.receive.buffer.bytes=-1",
            "socket.receive.buffer.bytes=-1",
            "socket.send.buffer.bytes=-1",
        ];
        if self == Whose::TunedKafka { TUNED.map(str::to_owned).to_vec() } else { Vec::new() }
    }
}

impl std::fmt::Display for Whose {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Whose::Kafka => "Apache Kafka",
            Whose::TunedKafka => "tuned Kafka",
            Whose::Ottla => "Ottla",
            Whose::Floor => "the floor",
        })
    }
}

/// A running server.
pub struct Server {
    program: Program,
    tls: Option<Arc<ClientConfig>>,
}

enum Program {
    /// Apache Kafka 4.4.0.
    Kafka(ApacheKafka),
    /// Ours.
    Ottla(OttlaBroker),
    /// The floor.
    Floor(Floor),
}

impl Server {
    /// Starts a broker in an empty folder with additional properties, and returns the time until its port was open.
    /// Kafka's folder is formatted before the clock starts; ours formats itself.
    ///
    /// # Errors
    /// When it does not come up.
    pub fn start(whose: Whose, folder: &Path, properties: &[String]) -> Result<(Server, Duration)> {
        let (program, took) = match whose {
            Whose::Kafka | Whose::TunedKafka => {
                let setup = Setup { heap: None, measured: true, properties: properties.to_vec(), ..Setup::default() };
                // Formatting is not part of Kafka's start time.
                let formatted = ApacheKafka::format(folder, &setup)?;
                let began = Instant::now();
                let server = ApacheKafka::start_formatted(folder, &setup, formatted)?;
                (Program::Kafka(server), began.elapsed())
            }
            Whose::Ottla => {
                let began = Instant::now();
                let server = OttlaBroker::start_configured(folder, properties)?;
                (Program::Ottla(server), began.elapsed())
            }
            Whose::Floor => bail!("the floor is not a broker; it only takes produce requests"),
        };
        Ok((Server { program, tls: None }, took))
    }

    /// Starts the floor, with TLS if it is given a PEM file with a key and its certificate.
    ///
    /// # Errors
    /// When it does not come up.
    pub fn floor(folder: &Path, identity: Option<&Path>) -> Result<Server> {
        Ok(Server { program: Program::Floor(Floor::start(folder, identity, &[])?), tls: None })
    }

    /// Makes [`Server::connect`] use TLS.
    pub fn with_tls(self, client: ClientConfig) -> Server {
        Server { tls: Some(Arc::new(client)), ..self }
    }

    /// Opens a client's connection.
    ///
    /// # Errors
    /// When the server does not listen.
    pub fn connect(&self) -> Result<Connection> {
        match &self.tls {
            Some(tls) => Connection::open_tls(self.bootstrap(), Arc::clone(tls)),
            None => Connection::open(self.bootstrap()),
        }
    }

    /// Where clients connect.
    pub fn bootstrap(&self) -> &str {
        match &self.program {
            Program::Kafka(server) => &server.bootstrap,
            Program::Ottla(server) => &server.bootstrap,
            Program::Floor(floor) => &floor.address,
        }
    }

    /// Returns the id of the server's process.
    pub fn process_id(&self) -> u32 {
        match &self.program {
            Program::Kafka(server) => server.process.id(),
            Program::Ottla(server) => server.process.id(),
            Program::Floor(floor) => floor.process.id(),
        }
    }

    /// Resident memory now, in bytes.
    ///
    /// # Errors
    /// When the process has ended.
    pub fn resident_bytes(&self) -> Result<u64> {
        resident_bytes(self.process_id())
    }

    /// Returns the peak resident memory in bytes.
    ///
    /// # Errors
    /// When the process has ended.
    pub fn peak_resident_bytes(&self) -> Result<u64> {
        peak_resident_bytes(self.process_id())
    }

    /// Starts to measure the server's CPU time.
    ///
    /// # Errors
    /// When the process has ended.
    pub fn meter(&self, report: &Report) -> Result<Meter> {
        Meter::start(&[self.process_id()], report)
    }
}
