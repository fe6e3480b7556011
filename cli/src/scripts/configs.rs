//! `kafka-configs`. The quotas and passwords of users, client ids and addresses are in [`super::clients`].

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::{ArgGroup, Args};
use ottla_client::admin::configs::{Origin, ResourceType};
use ottla_client::{Admin, ConfigChange, Effect};

use super::{clients, joined};
use crate::print::{one_line, print_line};
use crate::session::Session;
use crate::values::Changes;

/// The entity types that have settings.
const RESOURCES: [(&str, ResourceType); 5] = [
    ("topics", ResourceType::Topic),
    ("brokers", ResourceType::Broker),
    ("broker-loggers", ResourceType::BrokerLogger),
    ("groups", ResourceType::Group),
    ("client-metrics", ResourceType::ClientMetrics),
];

/// Shows and changes settings, quotas and SCRAM passwords.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("action").required(true)), group(ArgGroup::new("changes").multiple(true)))]
pub(super) struct Options {
    /// Show settings.
    #[arg(long, group = "action", conflicts_with_all = ["add_config", "add_config_file", "delete_config"])]
    describe: bool,
    /// Change settings.
    #[arg(long, group = "action", requires = "changes")]
    alter: bool,
    /// Include inherited settings.
    #[arg(long, conflicts_with = "alter")]
    all: bool,
    /// The type of the entity. Options such as `--topic NAME` and `--user-defaults` give both type and name.
    #[arg(long, required = true)]
    #[arg(value_parser = ["topics", "brokers", "broker-loggers", "groups", "client-metrics", "users", "clients", "ips"])]
    entity_type: Vec<String>,
    /// The name of the entity. `--entity-default` stands for all that have no settings of their own.
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    entity_name: Vec<String>,
    /// Settings to set, such as `a=1,b=[x,y]` or `SCRAM-SHA-512=[password=secret]`.
    #[arg(long, group = "changes")]
    add_config: Vec<String>,
    /// A properties file with settings to set.
    #[arg(long, group = "changes", conflicts_with = "add_config")]
    add_config_file: Option<PathBuf>,
    /// Settings to remove, separated by commas.
    #[arg(long, group = "changes", value_delimiter = ',')]
    delete_config: Vec<String>,
}

/// The name that stands for `--entity-default`. No argument of a program can contain it.
pub(super) const DEFAULT: &str = "\0";

/// Rewrites every way to name an entity as `--entity-type` and `--entity-name`, which are paired by their order.
pub(super) fn with_entities(words: &[String]) -> Vec<String> {
    let default = format!("--entity-name={DEFAULT}");
    let rewrite = |word: &String| {
        let (option, value) = word.split_at(word.find('=').unwrap_or(word.len()));
        let kind = |name: &str| format!("--entity-type={}s", name.trim_end_matches("-defaults").trim_end_matches('s'));
        match option.strip_prefix("--") {
            Some("entity-default") => vec![default.clone()],
            Some(name @ ("broker-defaults" | "user-defaults" | "client-defaults" | "ip-defaults")) => {
                vec![kind(name), default.clone()]
            }
            Some(
                name @ ("topic" | "broker" | "broker-logger" | "group" | "client-metrics" | "user" | "client" | "ip"),
            ) => {
                vec![kind(name), format!("--entity-name{value}")]
            }
            _ => vec![word.clone()],
        }
    };
    words.iter().flat_map(rewrite).collect()
}

/// Runs `kafka-configs`.
pub(super) async fn run(session: &mut Session, options: Options) -> Result<()> {
    let Options { entity_type: types, entity_name: names, .. } = &options;
    ensure!(
        names.len() == types.len() || (!options.alter && names.len() < types.len()),
        "each --entity-type needs one --entity-name or --entity-default (got {} for {})",
        names.len(),
        types.len()
    );
    let resource = RESOURCES.into_iter().find(|(word, _)| types.iter().any(|one| one == word));
    let is_pair = *types == ["users", "clients"] || *types == ["clients", "users"];
    ensure!(types.len() == 1 || is_pair, "only users and clients can be combined (got {})", types.join(", "));
    match resource {
        Some(resource) if options.describe => return describe(&mut session.admin, resource, &options).await,
        None if options.describe => return clients::describe(&mut session.admin, types, names).await,
        Some((_, kind)) => {
            let changes = options.changes()?.into_iter();
            let changes =
                changes.map(|(key, value)| (key, value.map_or(ConfigChange::Delete, ConfigChange::Set))).collect();
            session.admin.alter_config((kind, resource_name(kind, &names[0])?), &changes, Effect::Apply).await?;
        }
        None => clients::alter(session, types, names, &options.changes()?).await?,
    }
    print_line(&match names[0].as_str() {
        DEFAULT => format!("Completed updating default config for {} in the cluster.", types[0]),
        name => format!("Completed updating config for {} {name}.", types[0].trim_end_matches('s')),
    });
    Ok(())
}

impl Options {
    fn changes(&self) -> Result<BTreeMap<String, Option<String>>> {
        let deleted = self.delete_config.iter().map(|key| key.trim().to_owned()).collect();
        let mut changes = Changes::new(self.add_config.clone(), deleted).by_key()?;
        if let Some(path) = &self.add_config_file {
            let file = ottla_http::program::load(path)?;
            changes.extend(file.iter().map(|(key, value)| (key.to_owned(), Some(value.to_owned()))));
        }
        Ok(changes)
    }
}

/// Returns the name of a resource in requests.
fn resource_name(kind: ResourceType, name: &str) -> Result<&str> {
    ensure!(name != DEFAULT || kind == ResourceType::Broker, "--entity-default is for brokers, users, clients and ips");
    Ok(if name == DEFAULT { "" } else { name })
}

async fn describe(admin: &mut Admin, (word, kind): (&str, ResourceType), options: &Options) -> Result<()> {
    let names: Vec<String> = match kind {
        _ if !options.entity_name.is_empty() => options.entity_name.clone(),
        ResourceType::Topic => admin.topics().await?.into_iter().map(|topic| topic.name).collect(),
        ResourceType::Broker => {
            admin.cluster().await?.brokers.iter().map(|id| id.0.to_string()).chain([DEFAULT.to_owned()]).collect()
        }
        _ => admin.config_resources(kind).await?,
    };
    for name in &names {
        let name = resource_name(kind, name)?;
        let subject = format!("{} {}", word.trim_end_matches('s'), one_line(name));
        let configs = admin.config(kind, name).await.with_context(|| format!("cannot describe {subject}"))?;
        print_line(&match name {
            "" => format!("Default configs for {word} in the cluster are:"),
            _ => format!("{} configs for {subject} are:", if options.all { "All" } else { "Dynamic" }),
        });
        let own = if name.is_empty() { Origin::ClusterDefault } else { Origin::Dynamic(kind) };
        for (key, config) in configs.iter().filter(|(_, config)| options.all || config.origin == own) {
            let synonyms = config.synonyms.iter().map(|(key, value, origin)| {
                format!("{}:{key}={}", source(*origin), value.as_deref().unwrap_or("null"))
            });
            print_line(&one_line(&format!(
                "  {key}={} sensitive={} synonyms={{{}}}",
                config.value.as_deref().unwrap_or("null"),
                config.is_sensitive,
                joined(synonyms, ", ")
            )));
        }
    }
    Ok(())
}

fn source(origin: Origin) -> &'static str {
    match origin {
        Origin::Dynamic(ResourceType::Topic) => "DYNAMIC_TOPIC_CONFIG",
        Origin::Dynamic(ResourceType::Broker) => "DYNAMIC_BROKER_CONFIG",
        Origin::Dynamic(ResourceType::BrokerLogger) => "DYNAMIC_BROKER_LOGGER_CONFIG",
        Origin::Dynamic(ResourceType::ClientMetrics) => "DYNAMIC_CLIENT_METRICS_CONFIG",
        Origin::Dynamic(ResourceType::Group) => "DYNAMIC_GROUP_CONFIG",
        Origin::ClusterDefault => "DYNAMIC_DEFAULT_BROKER_CONFIG",
        Origin::Static => "STATIC_BROKER_CONFIG",
        Origin::Default => "DEFAULT_CONFIG",
        Origin::Unknown => "UNKNOWN",
    }
}
