//! The connectors and tasks of the native mirror. A worker runs them in place of MirrorMaker 2's Java classes, with the
//! same configurations and the same stored offsets. Their decisions are in `ottla-mirroring`.
//!
//! [`run_connector`] prepares topics and divides the work, and [`run_task`] does one share of it. Neither ends because a
//! cluster misbehaves: they keep trying, and describe the problem in their [`Report`].

mod checkpoint;
mod connector;
mod endpoint;
mod heartbeat;
mod internal;
mod opposite;
mod reading;
mod replicas;
mod report;
pub mod rights;
pub mod schemas;
pub mod seals;
pub mod source;

use ottla_mirroring::client::Role;
pub use ottla_mirroring::{Config, Kind, SettingError};
use ottla_mirroring::{Settings, client};
use serde_json::Value;
use tokio::sync::{mpsc, oneshot, watch};

pub use endpoint::{Endpoint, iam, read_endpoint};
pub use replicas::replication_factor;
pub use report::{ClientKind, Report, Sample};

/// The worker's key that names Connect's offset topic.
const OFFSET_TOPIC: &str = "offset.storage.topic";

/// Everything that a worker gives a task.
#[derive(Debug)]
pub struct Task {
    /// The connector class.
    pub kind: Kind,
    /// The task's configuration, with placeholders resolved.
    pub config: Config,
    /// The worker's configuration, with placeholders resolved.
    pub worker: Config,
    /// The connector's source partitions and their offsets, as of the end of the offset topic.
    pub offsets: Vec<(Value, Value)>,
    /// Requests to store offsets. The worker serves them without delay until the task has returned.
    pub commits: mpsc::Sender<Commit>,
    /// Becomes `true` when the task must stop.
    pub stop: watch::Receiver<bool>,
    /// Where the task reports its problems and metrics.
    pub report: Report,
}

/// A request to write source offsets to Connect's offset topic.
#[derive(Debug)]
pub struct Commit {
    /// Source partitions, with their keys in Java's order, and their offsets.
    pub offsets: Vec<(Value, Value)>,
    /// Receives the result once the brokers have acknowledged all offsets.
    pub done: oneshot::Sender<Result<(), String>>,
}

/// Runs a connector until the future is dropped. Whenever its tasks change, it publishes for each task the keys to add
/// to the connector's configuration.
///
/// # Errors
/// If the configuration is invalid.
pub async fn run_connector(
    kind: Kind,
    config: &Config,
    worker: &Config,
    tasks: watch::Sender<Option<Vec<Config>>>,
    report: Report,
) -> Result<(), SettingError> {
    let context = Context::new(kind, config, worker, report)?;
    Box::pin(connector::run(kind, &context, &tasks)).await
}

/// Runs a task until it is told to stop, and for at most four more seconds. Dropping the future is like killing the
/// process: the next task recovers.
///
/// # Errors
/// If the configuration is invalid.
pub async fn run_task(mut task: Task) -> Result<(), SettingError> {
    let context = Context::new(task.kind, &task.config, &task.worker, task.report)?;
    let stopped = async move {
        // A worker that drops the sender wants the task to stop too.
        let _ = task.stop.wait_for(|stop| *stop).await;
    };
    match task.kind {
        Kind::Source => Box::pin(source::run(&context, &task.offsets, task.commits, stopped)).await,
        Kind::Checkpoint => tokio::select! {
            result = Box::pin(checkpoint::run(&context)) => result,
            () = stopped => Ok(()),
        },
        Kind::Heartbeat => tokio::select! {
            result = Box::pin(heartbeat::run(&context)) => result,
            () = stopped => Ok(()),
        },
    }
}

/// The configuration of a running connector or task, and its report.
#[derive(Clone, Debug)]
struct Context {
    config: Config,
    worker: Config,
    settings: Settings,
    report: Report,
}

impl Context {
    fn new(kind: Kind, config: &Config, worker: &Config, report: Report) -> Result<Context, SettingError> {
        if let Some(error) = ottla_mirroring::validate(kind, config).into_iter().next() {
            return Err(error);
        }
        let keys = ["config.storage.topic", OFFSET_TOPIC, "status.storage.topic"];
        let storage_topics = keys.into_iter().filter_map(|key| Some(worker.get(key)?.trim().to_owned())).collect();
        let settings = Settings { storage_topics, ..Settings::parse(config)? };
        Ok(Context { config: config.clone(), worker: worker.clone(), settings, report })
    }

    /// Returns the default id of all clients.
    fn client_id(&self) -> String {
        format!("ottla-mirror-{}-{}", self.settings.policy.source, self.settings.policy.target)
    }

    /// Returns how the client with this role reaches its cluster.
    fn endpoint(&self, role: Role) -> Result<Endpoint, SettingError> {
        let endpoint = read_endpoint(&client::config(role, &self.config, &self.worker), &self.client_id());
        let mut endpoint =
            endpoint.map_err(|error| SettingError::new(format!("{}{}", role.prefix(), error.key), error.message))?;
        endpoint.settings.traffic = self.report.traffic(match role {
            Role::SourceConsumer | Role::TargetConsumer => ClientKind::Consumer,
            Role::SourceProducer | Role::TargetProducer | Role::Writer => ClientKind::Producer,
            Role::SourceAdmin | Role::TargetAdmin => ClientKind::Admin,
        });
        Ok(endpoint)
    }

    /// Returns the endpoint of the cluster that has the offset syncs.
    fn syncs_endpoint(&self, on_source: Role, on_target: Role) -> Result<Endpoint, SettingError> {
        self.endpoint(if self.settings.has_syncs_on_target { on_target } else { on_source })
    }

    /// Returns the source cluster's name for messages.
    fn source(&self) -> String {
        format!("source cluster {}", self.settings.policy.source)
    }

    /// Returns the target cluster's name for messages.
    fn target(&self) -> String {
        format!("target cluster {}", self.settings.policy.target)
    }
}
