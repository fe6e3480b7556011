//! One of the two brokers: how it is started, and how the suite waits for work that goes on after an answer.
//!
//! Kafka answers a change of metadata before its broker has applied it, EndTxn before the transaction has ended, and
//! JoinGroup before the group is stored. The suite waits for all three, on both brokers, so that no answer depends on timing.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use ottla_harness::{ApacheKafka, OttlaBroker, ports, separate};
use ottla_vocabulary::Uuid;
use ottla_wire::ApiKey;
use ottla_wire_oracle::value::Value;

use crate::api::Decoded;
use crate::connection::{Connection, TIMEOUT};

/// The topic whose configuration is changed to push metadata through. Its name looks like another conversation's.
const BARRIER: &str = "zz00000000-barrier";

/// Starts Apache Kafka in a folder, with the suite's settings.
///
/// # Errors
/// When it does not start.
pub fn start_kafka(folder: &Path) -> Result<ApacheKafka> {
    separate::apache_kafka(folder, &properties()?)
}

/// Starts our broker in a folder, with the same settings.
///
/// # Errors
/// When it does not start.
pub fn start_ottla(folder: &Path) -> Result<OttlaBroker> {
    separate::ottla(folder, &properties()?)
}

fn properties() -> Result<Vec<String>> {
    let [sasl] = ports::free()?;
    let text = std::fs::read_to_string(crate::source("server.properties"))?;
    Ok(text.lines().map(str::to_owned).chain([format!("listeners+=SASL://127.0.0.1:{sasl}")]).collect())
}

/// The ports of a broker.
#[derive(Clone, Copy, Debug, Default)]
pub struct Ports {
    /// Without a login; the client is a super user.
    pub plain: u16,
    /// With a login.
    pub sasl: u16,
    /// The controller's.
    pub controller: u16,
    /// The one between brokers, which gets no requests.
    pub replication: u16,
}

/// A running broker whose coordinators are ready.
#[derive(Debug)]
pub struct Side {
    /// Its ports.
    pub ports: Ports,
    /// `$cluster`, `$controller`, `$log_dir`, the directory ids `$directory` (controller) and `$observer` (broker), and `$quorum_epoch`.
    pub variables: BTreeMap<String, Value>,
    broker: Connection,
    controller: Connection,
    /// The end of the metadata log when it was last known to be applied.
    settled_at: i64,
}

impl Side {
    /// Connects to the broker that was started in a folder, and waits until it is ready.
    ///
    /// # Errors
    /// When it does not run, or does not get ready.
    pub fn connect(folder: &Path) -> Result<Side> {
        let properties = std::fs::read_to_string(folder.join("server.properties"))?;
        let port = |name: &str| -> Result<u16> {
            let (_, rest) = properties.split_once(&format!("{name}://127.0.0.1:")).context("find a listener")?;
            Ok(rest.split([',', '\n']).next().unwrap_or_default().parse()?)
        };
        let ports = Ports {
            plain: port("PLAINTEXT")?,
            sasl: port("SASL")?,
            controller: port("CONTROLLER")?,
            replication: port("REPLICATION")?,
        };
        wait_for("the SASL listener", || Ok(Connection::open(ports.sasl).is_ok()))?;
        let (broker, controller) = (Connection::open(ports.plain)?, Connection::open(ports.controller)?);
        let mut side = Side { ports, variables: BTreeMap::new(), broker, controller, settled_at: 0 };
        side.wait_until_ready()?;
        let mut quorum = side.describe_quorum()?;
        let identity = std::fs::read_to_string(folder.join("data/meta.properties"))?;
        let observer = identity.lines().find_map(|line| line.strip_prefix("directory.id=")?.parse::<Uuid>().ok());
        let variables = [
            ("cluster", side.broker.ask(ApiKey::Metadata, 12, "")?.first("ClusterId")),
            ("log_dir", Some(Value::Text(folder.join("data").display().to_string()))),
            ("controller", quorum.first("LeaderId")),
            ("directory", quorum.first("ReplicaDirectoryId")),
            ("observer", observer.map(|id| Value::Uuid(id.0))),
            ("quorum_epoch", quorum.first("LeaderEpoch")),
        ];
        for (name, value) in variables {
            side.variables.insert(name.to_owned(), value.with_context(|| format!("find ${name}"))?);
        }
        Ok(side)
    }

    fn wait_until_ready(&mut self) -> Result<()> {
        self.ask_until_accepted(ApiKey::Metadata, 12, &format!("Name={BARRIER}"))?;
        self.ask_until_accepted(ApiKey::FindCoordinator, 3, "Key=any KeyType=0")?;
        self.ask_until_accepted(ApiKey::FindCoordinator, 3, "Key=any KeyType=1")?;
        self.ask_until_accepted(
            ApiKey::FindCoordinator,
            6,
            "CoordinatorKeys=\"any:AAAAAAAAAAAAAAAAAAAAAg:0\" KeyType=2",
        )?;
        self.settle_metadata()?;
        self.ask_until_accepted(ApiKey::ListGroups, 0, "")?;
        self.ask_until_accepted(ApiKey::ListTransactions, 0, "")?;
        self.ask_until_accepted(ApiKey::InitProducerId, 0, "TransactionalId=null")
    }

    fn ask_until_accepted(&mut self, key: ApiKey, version: i16, fields: &str) -> Result<()> {
        wait_for(key.name(), || Ok(self.broker.ask(key, version, fields)?.errors().is_empty()))
    }

    /// Waits until the broker has applied all metadata that the controller has committed.
    ///
    /// Kafka publishes a new image before it has opened its partitions or loaded its ACLs. One thread does all of that,
    /// so the work is complete when a later image is visible.
    ///
    /// # Errors
    /// When the broker does not catch up.
    pub fn settle_metadata(&mut self) -> Result<()> {
        let end = self.committed_end()?;
        if end == self.settled_at {
            return Ok(());
        }
        self.wait_for_image(end)?;
        let change = format!("ResourceType=2 ResourceName={BARRIER} Name=retention.bytes Value={end}");
        let errors = self.controller.ask(ApiKey::IncrementalAlterConfigs, 1, &change)?.errors();
        ensure!(errors.is_empty(), "change the topic {BARRIER}: {errors:?}");
        self.settled_at = self.committed_end()?;
        // Kafka's controller looks up tokens and ACLs in an image of its own, which lags too.
        let barrier = format!("ResourceType=2 ResourceName={BARRIER} ConfigurationKeys=retention.bytes");
        wait_for("the controller's metadata", || {
            Ok(self.controller.ask(ApiKey::DescribeConfigs, 4, &barrier)?.first("Value")
                == Some(Value::Text(end.to_string())))
        })?;
        self.wait_for_image(self.settled_at)
    }

    /// Waits until no transaction is between its two phases.
    ///
    /// # Errors
    /// When one stays there.
    pub fn settle_transactions(&mut self) -> Result<()> {
        let filter = "StateFilters=[PrepareCommit PrepareAbort PrepareEpochFence]";
        wait_for("the end of a transaction", || {
            Ok(self.broker.ask(ApiKey::ListTransactions, 0, filter)?.first("TransactionalId").is_none())
        })
    }

    /// Waits until the group coordinator has committed its records. Kafka answers members of classic groups before that, and
    /// describes only committed groups. Any write waits for the earlier ones, even if it has nothing to write.
    ///
    /// # Errors
    /// When there is no answer.
    pub fn settle_groups(&mut self) -> Result<()> {
        self.broker.ask(ApiKey::DeleteGroups, 0, "GroupsNames=[barrier-0 barrier-1]").map(drop)
    }

    fn describe_quorum(&mut self) -> Result<Decoded> {
        self.controller.ask(ApiKey::DescribeQuorum, 2, "TopicName=__cluster_metadata PartitionIndex=0")
    }

    fn committed_end(&mut self) -> Result<i64> {
        number(self.describe_quorum()?.first("HighWatermark"))
    }

    fn wait_for_image(&mut self, end: i64) -> Result<()> {
        wait_for("the broker's metadata", || {
            let mut answer = self.broker.ask(ApiKey::ApiVersions, 3, "ClientSoftwareName=a ClientSoftwareVersion=1")?;
            // The epoch of the features is the offset of the last record in the image.
            Ok(end - 1 <= number(answer.first("FinalizedFeaturesEpoch"))?)
        })
    }
}

/// Polls until a condition holds.
///
/// # Errors
/// When it does not hold within [`TIMEOUT`].
pub fn wait_for(what: &str, mut holds: impl FnMut() -> Result<bool>) -> Result<()> {
    let (deadline, mut pause) = (Instant::now() + TIMEOUT, Duration::from_millis(1));
    while !holds()? {
        ensure!(Instant::now() < deadline, "waited {TIMEOUT:?} for {what}");
        std::thread::sleep(pause);
        pause = (pause * 2).min(Duration::from_millis(100));
    }
    Ok(())
}

fn number(value: Option<Value>) -> Result<i64> {
    match value {
        Some(Value::Number(number)) => Ok(number),
        other => bail!("expected a number; got {other:?}"),
    }
}
