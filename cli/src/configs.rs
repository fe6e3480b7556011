//! `ottla configs`: shows and changes the configuration of topics, brokers, loggers, groups and subscriptions to client metrics.

use std::path::Path;

use anyhow::{Context, Result, bail};
use clap::{ArgGroup, Args, Subcommand, ValueEnum};
use ottla_client::admin::configs::{Config, Origin, ResourceType};
use ottla_client::{Admin, ConfigChange, Effect};
use ottla_config::catalogue;
use serde_json::{Value, json};

use crate::help::Examples;
use crate::output::{Output, Table, cell};
use crate::print::print_line;
use crate::topics::loss;
use crate::values::Changes;
use crate::{confirm, owners};

pub(crate) const EXAMPLES: Examples = &[
    ("Show what is set on a topic", "ottla configs describe --topic orders"),
    (
        "Explain one setting and where its value comes from",
        "ottla configs describe --topic orders retention.ms --verbose",
    ),
    ("Keep records for a week", "ottla configs alter --topic orders --add-config retention.ms=7d"),
    (
        "See what a shorter retention deletes",
        "ottla configs alter --topic orders --add-config retention.ms=1d --dry-run",
    ),
    ("Go back to the brokers' default", "ottla configs alter --topic orders --delete-config retention.ms"),
    (
        "Change all brokers while they run",
        "ottla configs alter --broker-defaults --add-config message.max.bytes=2097152",
    ),
    ("Show everything that broker 1 runs with", "ottla configs describe --broker 1 --all"),
    ("List the subscriptions to client metrics", "ottla configs list client-metrics"),
];

/// The subcommands of `ottla configs`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// Show the settings of a resource.
    Describe(Describe),
    /// Change settings of a resource atomically.
    Alter {
        #[command(flatten)]
        resource: Resource,
        #[command(flatten)]
        changes: Changes,
        /// Do not ask on a terminal, even if a shorter retention deletes records.
        #[arg(long, short)]
        yes: bool,
    },
    /// List the resources of a type.
    List {
        #[arg(value_enum, value_name = "TYPE")]
        entity_type: EntityType,
    },
}

/// Options of `ottla configs describe`.
#[derive(Debug, Args)]
pub(crate) struct Describe {
    #[command(flatten)]
    resource: Resource,
    /// Only these settings, whether they are set or inherited.
    #[arg(value_name = "KEY")]
    keys: Vec<String>,
    /// Include inherited settings.
    #[arg(long)]
    all: bool,
    /// Explain each setting, with the values that it overrides.
    #[arg(long, short)]
    verbose: bool,
}

/// The resource to configure.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("which").required(true))]
pub(crate) struct Resource {
    /// A topic.
    #[arg(long, group = "which", value_name = "NAME")]
    topic: Option<String>,
    /// One broker.
    #[arg(long, group = "which", value_name = "ID")]
    broker: Option<u32>,
    /// The defaults of all brokers.
    #[arg(long, group = "which")]
    broker_defaults: bool,
    /// The log levels of a broker.
    #[arg(long, group = "which", value_name = "ID")]
    broker_logger: Option<u32>,
    /// A group.
    #[arg(long, group = "which", value_name = "NAME")]
    group: Option<String>,
    /// A subscription to the metrics of clients.
    #[arg(long, group = "which", value_name = "NAME")]
    client_metrics: Option<String>,
    /// The type of the resource, as kafka-configs takes it.
    #[arg(long, group = "which", value_enum, value_name = "TYPE")]
    entity_type: Option<EntityType>,
    /// Its name.
    #[arg(long, requires = "entity_type", value_name = "NAME")]
    entity_name: Option<String>,
    /// With `--entity-type brokers`: the defaults of all brokers.
    #[arg(long, requires = "entity_type", conflicts_with = "entity_name")]
    entity_default: bool,
}

/// The types of resources, as kafka-configs names them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum EntityType {
    Topics,
    Brokers,
    BrokerLoggers,
    Groups,
    ClientMetrics,
    #[value(hide = true, alias = "clients", alias = "ips")]
    Users,
}

impl EntityType {
    fn resource_type(self) -> Result<ResourceType> {
        Ok(match self {
            EntityType::Topics => ResourceType::Topic,
            EntityType::Brokers => ResourceType::Broker,
            EntityType::BrokerLoggers => ResourceType::BrokerLogger,
            EntityType::Groups => ResourceType::Group,
            EntityType::ClientMetrics => ResourceType::ClientMetrics,
            EntityType::Users => bail!("users, clients and addresses have quotas; see `ottla quotas --help`"),
        })
    }
}

impl Resource {
    fn named(&self) -> Result<(ResourceType, String)> {
        if let Some(entity_type) = self.entity_type {
            let kind = entity_type.resource_type()?;
            let default = (self.entity_default && kind == ResourceType::Broker).then(String::new);
            let missing = "--entity-type needs --entity-name; `ottla configs list TYPE` lists the names";
            return Ok((kind, self.entity_name.clone().or(default).context(missing)?));
        }
        let names = [
            (ResourceType::Topic, self.topic.clone()),
            (ResourceType::Broker, self.broker.map(|id| id.to_string())),
            (ResourceType::Broker, self.broker_defaults.then(String::new)),
            (ResourceType::BrokerLogger, self.broker_logger.map(|id| id.to_string())),
            (ResourceType::Group, self.group.clone()),
            (ResourceType::ClientMetrics, self.client_metrics.clone()),
        ];
        Ok(names.into_iter().find_map(|(kind, name)| Some((kind, name?))).expect("one of them is required"))
    }
}

/// Runs a subcommand.
pub(crate) async fn run(state: &Path, admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    match action.expect("an action is required") {
        Action::Describe(options) => describe(admin, &options, output).await?,
        Action::Alter { resource, changes, yes } => {
            let (kind, name) = resource.named()?;
            alter(state, admin, (kind, &name), (&changes, yes), output).await?;
        }
        Action::List { entity_type } => {
            let names = admin.config_resources(entity_type.resource_type()?).await?;
            output.table(&Table::new("name", names.iter().map(|name| json!([name]))), "there are none");
        }
    }
    Ok(())
}

/// Changes the settings of a resource, and reports it. Unless it `is_approved`, a person must confirm a loss of records.
pub(crate) async fn alter(
    state: &Path,
    admin: &mut Admin,
    (kind, name): (ResourceType, &str),
    (changes, is_approved): (&Changes, bool),
    output: Output,
) -> Result<()> {
    let (values, subject) = (changes.by_key()?, subject(kind, name));
    let change = |value: &Option<String>| value.clone().map_or(ConfigChange::Delete, ConfigChange::Set);
    let operations = values.iter().map(|(key, value)| (key.clone(), change(value))).collect();
    let failed = || format!("cannot change {subject}");
    let is_dry_run = changes.effect() == Effect::ValidateOnly;
    let asks = !is_dry_run && !is_approved && confirm::is_possible(output);
    if is_dry_run || asks {
        admin.alter_config((kind, name), &operations, Effect::ValidateOnly).await.with_context(failed)?;
    }
    let mut previews = Vec::new();
    if is_dry_run {
        previews = Box::pin(loss::of_settings(admin, (kind, name), &values)).await?;
    } else {
        if asks {
            Box::pin(loss::confirm_settings(admin, (kind, name), &values, output)).await?;
        }
        admin.alter_config((kind, name), &operations, Effect::Apply).await.with_context(failed)?;
    }
    let hidden = |key: &str, value: String| if is_sensitive(key) { HIDDEN.to_owned() } else { value };
    let values = values.into_iter().map(|(key, value)| (key.clone(), value.map(|value| hidden(&key, value)))).collect();
    let mut details = json!({"type": word(kind), "name": name, "changes": values});
    if is_dry_run {
        details["consequences"] = loss::json(&previews);
    }
    output.done(&changes.sentence(&subject, &values), &details);
    loss::print(&previews, output);
    if kind == ResourceType::Topic {
        owners::note_topic(state, admin, name, "reverts settings that differ from its spec.config").await;
    }
    Ok(())
}

/// The placeholder for a sensitive value.
const HIDDEN: &str = "(hidden)";

/// Returns whether the value of a key must not be echoed. The key may have a listener prefix, or belong to a plugin.
fn is_sensitive(key: &str) -> bool {
    catalogue::broker_keys().any(|known| known.is_sensitive() && key.ends_with(known.name))
        || ["password", "secret", "jaas"].iter().any(|word| key.contains(word))
}

async fn describe(admin: &mut Admin, options: &Describe, output: Output) -> Result<()> {
    let (kind, name) = options.resource.named()?;
    let subject = subject(kind, &name);
    let mut configs = admin.config(kind, &name).await.with_context(|| format!("cannot describe {subject}"))?;
    if let Some(key) = options.keys.iter().find(|key| !configs.contains_key(*key)) {
        bail!("there is no setting {key} for {subject}; --all lists the settings");
    }
    let own = if name.is_empty() { Origin::ClusterDefault } else { Origin::Dynamic(kind) };
    configs.retain(|key, config| match options.keys.is_empty() {
        true => options.all || config.origin == own,
        false => options.keys.contains(key),
    });
    if options.verbose && !output.is_json() && !configs.is_empty() {
        print_line(&configs.iter().map(|(key, config)| explained(key, config)).collect::<Vec<_>>().join("\n\n"));
        return Ok(());
    }
    let rows = configs.iter().map(|(key, config)| {
        let synonyms = config.synonyms.iter();
        let synonyms = synonyms.map(|(key, value, from)| json!({"key": key, "value": value, "source": source(*from)}));
        let synonyms: Value = synonyms.collect();
        json!([key, source(config.origin), config.is_read_only, value(config), synonyms, config.documentation])
    });
    let columns = if options.verbose {
        "key source read-only value synonyms documentation"
    } else {
        "key source read-only value"
    };
    output.table(&Table::new(columns, rows), &format!("nothing is set for {subject}; --all shows what is inherited"));
    Ok(())
}

fn explained(key: &str, config: &Config) -> String {
    let mut lines = vec![format!("{key} = {}", cell(&value(config)))];
    lines.extend(config.documentation.iter().map(|text| format!("  {}", cell(&json!(text)))));
    let synonyms = config.synonyms.iter();
    lines.extend(synonyms.map(|(key, value, from)| format!("  {}: {key} = {}", source(*from), cell(&json!(value)))));
    lines.join("\n")
}

fn value(config: &Config) -> Value {
    if config.is_sensitive { json!(HIDDEN) } else { json!(config.value) }
}

fn source(origin: Origin) -> &'static str {
    match origin {
        Origin::Dynamic(kind) => word(kind),
        Origin::ClusterDefault => "broker-defaults",
        Origin::Static => "file",
        Origin::Default => "default",
        Origin::Unknown => "unknown",
    }
}

fn word(kind: ResourceType) -> &'static str {
    match kind {
        ResourceType::Topic => "topic",
        ResourceType::Broker => "broker",
        ResourceType::BrokerLogger => "broker-logger",
        ResourceType::ClientMetrics => "client-metrics",
        ResourceType::Group => "group",
    }
}

fn subject(kind: ResourceType, name: &str) -> String {
    if name.is_empty() && kind == ResourceType::Broker {
        "all brokers".to_owned()
    } else {
        format!("{} {name}", word(kind))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn private_keys_and_other_secrets_are_not_echoed() {
        for key in ["listener.name.tls.ssl.keystore.key", "delegation.token.secret.key", "plugin.password"] {
            assert!(is_sensitive(key), "{key}");
        }
        assert!(!is_sensitive("listener.name.tls.ssl.keystore.location"));
    }
}
