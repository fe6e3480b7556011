//! `ottla connectors`: shows, creates, changes and controls connectors through the REST API of any Kafka Connect.

mod definition;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, Subcommand};
use ottla_administration::connectors::{Call, READ_MAX, RestApi, instances, trace_summary};
use serde_json::{Value, json};

use self::definition::{Definition, Edits};
use crate::clusters::{self, Target};
use crate::help::Examples;
use crate::output::{Output, Table};
use crate::print::{confirm, print_line};
use crate::services::{ConnectOptions, owners, read_input, with_hint};

pub(crate) const EXAMPLES: Examples = &[
    ("List the classes that the workers have", "ottla connectors plugins"),
    ("Create a connector, or replace its configuration", "ottla connectors apply -f lines.properties"),
    ("List the connectors", "ottla connectors list"),
    ("Show the tasks and their errors", "ottla connectors describe lines"),
    ("Restart the tasks that have failed", "ottla connectors restart lines --only-failed"),
    ("Change one setting", "ottla connectors alter lines --config batch.size=100"),
    ("Show how far it has got", "ottla connectors offsets lines"),
    ("Delete it; its offsets stay", "ottla connectors delete lines"),
];

/// Options of `ottla connectors`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Option<Action>,
    /// Change a connector although the operator will undo the change.
    #[arg(long, global = true)]
    force: bool,
    #[command(flatten)]
    connect: ConnectOptions,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// List the connectors (the default).
    #[command(alias = "ls")]
    List,
    /// Show the state of a connector and of its tasks.
    #[command(alias = "status")]
    Describe {
        #[command(flatten)]
        connector: Named,
        /// Also print the stack traces of errors.
        #[arg(long)]
        trace: bool,
    },
    /// Print the configuration of a connector as JSON, including its passwords.
    #[command(alias = "config")]
    Get(Named),
    /// Create a connector, and fail if it exists.
    Create(Definition),
    /// Create a connector, or replace its whole configuration.
    Apply(Definition),
    /// Change some settings of a connector.
    Alter {
        #[command(flatten)]
        connector: Named,
        #[command(flatten)]
        edits: Edits,
    },
    /// Pause a connector. Its tasks keep their connections.
    Pause(Named),
    /// Stop a connector, and shut its tasks down.
    Stop(Named),
    /// Resume a connector that is paused or stopped.
    Resume(Named),
    /// Restart a connector and its tasks.
    Restart {
        #[command(flatten)]
        connector: Named,
        /// Only the instances that have failed.
        #[arg(long)]
        only_failed: bool,
        /// Only this task.
        #[arg(long, value_name = "ID", conflicts_with = "only_failed")]
        task: Option<u32>,
    },
    /// Show the offsets of a connector.
    Offsets(Named),
    /// Delete or change the offsets of a stopped connector.
    ResetOffsets(Reset),
    /// Delete a connector. Its offsets stay.
    #[command(alias = "rm")]
    Delete(Delete),
    /// List the connector classes that the workers have.
    Plugins,
}

#[derive(Debug, Args)]
struct Named {
    /// The connector.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    name: String,
}

#[derive(Debug, Args)]
struct Reset {
    #[command(flatten)]
    connector: Named,
    /// Set the offsets in this file, which has the JSON of `offsets` [default: delete all].
    #[arg(long, value_name = "FILE")]
    from_file: Option<PathBuf>,
    /// Make the change. Without this, it is only shown.
    #[arg(long)]
    execute: bool,
}

#[derive(Debug, Args)]
struct Delete {
    #[command(flatten)]
    connector: Named,
    /// Succeed if there is no such connector.
    #[arg(long)]
    if_exists: bool,
    /// Do not ask on a terminal, even if a resource defines the connector.
    #[arg(long, short)]
    yes: bool,
}

/// The workers that a command calls, and where it reports.
struct Workers<'s> {
    state: &'s Path,
    api: RestApi,
    output: Output,
    force: bool,
}

/// Runs a subcommand.
///
/// # Errors
/// If no workers are known, or they refuse.
pub(crate) fn run(state: &Path, arguments: Arguments) -> Result<()> {
    let Arguments { action, force, connect, target, output } = arguments;
    let action = action.unwrap_or(Action::List);
    let done = clusters::runtime()?.block_on(async {
        let workers = Workers { state, api: connect.client(state, &target)?.reading_within(READ_MAX), output, force };
        Box::pin(workers.act(&action)).await
    });
    done.map_err(|error| with_hint(error, "--connect"))
}

impl Workers<'_> {
    async fn act(&self, action: &Action) -> Result<()> {
        match action {
            Action::List => self.list().await,
            Action::Describe { connector, trace } => self.describe(&connector.name, *trace).await,
            Action::Get(Named { name }) => {
                print_line(&format!("{:#}", self.call(name, &Call::Config).await?));
                Ok(())
            }
            Action::Create(definition) => {
                let (name, body) = definition.read()?;
                self.change(&name, &Call::Create(body), "created").await
            }
            Action::Apply(definition) => self.apply(definition).await,
            Action::Alter { connector: Named { name }, edits } => {
                let config = edits.apply(self.call(name, &Call::Config).await?)?;
                self.change(name, &Call::Update(config), "configured").await
            }
            Action::Pause(Named { name }) => self.change(name, &Call::Pause, "pausing").await,
            Action::Stop(Named { name }) => self.change(name, &Call::Stop, "stopping").await,
            Action::Resume(Named { name }) => self.change(name, &Call::Resume, "resuming").await,
            Action::Restart { connector, only_failed, task } => {
                let all = Call::Restart { include_tasks: true, only_failed: *only_failed };
                self.change(&connector.name, &task.map_or(all, Call::RestartTask), "restarting").await
            }
            Action::Offsets(Named { name }) => {
                self.print_offsets(&self.call(name, &Call::ListOffsets).await?);
                Ok(())
            }
            Action::ResetOffsets(options) => self.reset_offsets(options).await,
            Action::Delete(options) => self.delete(options).await,
            Action::Plugins => {
                let plugins = self.api.plugins().await.context("cannot list the plugins")?;
                let rows = plugins.iter().map(|one| json!([one["class"], one["type"], one["version"]]));
                self.output.table(&Table::new("class type version", rows), "there are no plugins");
                Ok(())
            }
        }
    }

    async fn list(&self) -> Result<()> {
        let mut all = Vec::from_iter(Box::pin(self.api.survey()).await.context("cannot list the connectors")?);
        all.sort_by(|one, other| one.0.cmp(&other.0));
        let rows = all.iter().map(|(name, connector)| {
            let status = &connector["status"];
            let tasks = status["tasks"].as_array();
            let failed = tasks.map(|tasks| tasks.iter().filter(|task| task["state"] == "FAILED").count());
            let class = &connector["info"]["config"]["connector.class"];
            json!([name, status["type"], status["connector"]["state"], tasks.map(Vec::len), failed, class])
        });
        self.output
            .table(&Table::new("connector type state tasks failed-tasks class", rows), "there are no connectors");
        Ok(())
    }

    async fn describe(&self, name: &str, with_traces: bool) -> Result<()> {
        self.api.require_health().await.with_context(|| format!("{name}: cannot {}", Call::Status))?;
        let status = self.call(name, &Call::Status).await?;
        let instances = Vec::from_iter(instances(&status));
        let is_inline = with_traces && self.output.is_json();
        let rows = instances.iter().map(|one| {
            let error = one["trace"].as_str().map(|all| if is_inline { all.to_owned() } else { trace_summary(all) });
            json!([name, one["id"], one["state"], one["worker_id"], error])
        });
        self.output.table(&Table::new("connector task state worker error", rows), "the connector has no status");
        if with_traces && !is_inline {
            for trace in instances.iter().filter_map(|one| one["trace"].as_str()) {
                print_line(&format!("\n{}", trace.trim_end()));
            }
        }
        Ok(())
    }

    async fn apply(&self, definition: &Definition) -> Result<()> {
        let (name, mut body) = definition.read()?;
        // An update would create the connector too, but without its initial state.
        match self.api.names().await.context("cannot list the connectors")?.contains(&name) {
            true => self.change(&name, &Call::Update(body["config"].take()), "configured").await,
            false => self.change(&name, &Call::Create(body), "created").await,
        }
    }

    async fn reset_offsets(&self, options: &Reset) -> Result<()> {
        let name = &options.connector.name;
        let (offsets, call, verb) = match &options.from_file {
            Some(file) => {
                let invalid = || format!("{} must hold the JSON of `ottla connectors offsets`", file.display());
                let read: Value = serde_json::from_str(&read_input(file)?).with_context(invalid)?;
                let list = read.get("offsets").unwrap_or(&read).as_array().with_context(invalid)?;
                let body = json!({"offsets": list});
                (body.clone(), Call::AlterOffsets(body), "set")
            }
            None => (self.call(name, &Call::ListOffsets).await?, Call::ResetOffsets, "deleted"),
        };
        let remark = if options.execute {
            self.call(name, &call).await?;
            format!("these offsets were {verb}")
        } else {
            format!("with --execute, these offsets would be {verb}")
        };
        self.print_offsets(&offsets);
        self.output.remark(&remark);
        Ok(())
    }

    fn print_offsets(&self, body: &Value) {
        let rows = items(&body["offsets"]).iter().map(|one| json!([one["partition"], one["offset"]]));
        self.output.table(&Table::new("partition offset", rows), "there are no offsets");
    }

    async fn delete(&self, options: &Delete) -> Result<()> {
        let name = &options.connector.name;
        let is_owned = Box::pin(owners::note_connector_deletion(self.state, &self.api, name)).await;
        if is_owned && !options.yes && confirm(&format!("Delete connector {name}?"))? == Some(false) {
            bail!("connector {name} was not deleted");
        }
        let is_deleted = self.api.delete(name).await.with_context(|| format!("cannot delete connector {name}"))?;
        let sentence = match is_deleted {
            true => format!("deleted connector {name}"),
            false if options.if_exists => format!("there is no connector {name}"),
            false => bail!("there is no connector {name}\nhint: `ottla connectors` lists the connectors"),
        };
        self.output.done(&sentence, &json!({"connector": name, "deleted": is_deleted}));
        Ok(())
    }

    /// Makes a change, and reports it. The response is not shown, because it repeats the passwords.
    async fn change(&self, name: &str, call: &Call, result: &str) -> Result<()> {
        if !matches!(call, Call::Restart { .. } | Call::RestartTask(_)) {
            Box::pin(owners::check_connector_change(self.state, &self.api, name, self.force)).await?;
        }
        self.call(name, call).await?;
        self.output.done(&format!("{result} connector {name}"), &json!({"connector": name, "result": result}));
        Ok(())
    }

    async fn call(&self, name: &str, call: &Call) -> Result<Value> {
        Box::pin(self.api.call(name, call)).await.with_context(|| format!("{name}: cannot {call}"))
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}
