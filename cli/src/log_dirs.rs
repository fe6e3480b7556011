//! `ottla log-dirs`: shows the disk usage of the brokers.

use anyhow::Result;
use clap::{Args, Subcommand};
use indicatif::HumanBytes;
use ottla_client::Admin;
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::help::Examples;
use crate::output::{Output, Table};
use crate::topics;

pub(crate) const EXAMPLES: Examples = &[
    ("Show how full each disk is", "ottla log-dirs describe"),
    ("Show the size of each replica of a topic", "ottla log-dirs describe --topic-list orders"),
];

/// The subcommands of `ottla log-dirs`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// Show the log directories, or the replicas of some topics in them (the default).
    Describe(Describe),
}

/// Options of `ottla log-dirs describe`.
#[derive(Debug, Default, Args)]
pub(crate) struct Describe {
    /// Only these brokers.
    #[arg(long, value_name = "ID,…", value_delimiter = ',')]
    broker_list: Vec<i32>,
    /// Show each replica of these topics.
    #[arg(long, visible_alias = "topic", value_name = "TOPIC,…", value_delimiter = ',')]
    pub(crate) topic_list: Vec<String>,
}

impl Describe {
    /// Returns the brokers to ask.
    pub(crate) async fn brokers(&self, admin: &mut Admin) -> Result<Vec<NodeId>> {
        if !self.broker_list.is_empty() {
            return Ok(self.broker_list.iter().copied().map(NodeId).collect());
        }
        let mut all = admin.cluster().await?.brokers;
        all.sort();
        Ok(all)
    }
}

/// Runs a subcommand.
pub(crate) async fn run(admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    let options = action.map(|Action::Describe(options)| options).unwrap_or_default();
    let brokers = options.brokers(admin).await?;
    let topic_list = options.topic_list;
    if !topic_list.is_empty() {
        topics::named(admin, &topic_list).await?;
    }
    let size = |bytes: u64| if output.is_json() { json!(bytes) } else { json!(HumanBytes(bytes).to_string()) };
    let mut rows: Vec<Value> = Vec::new();
    for broker in brokers {
        for directory in admin.at_broker(broker).await?.log_directories().await? {
            if topic_list.is_empty() {
                let state = if directory.is_offline {
                    "Offline"
                } else if directory.is_cordoned {
                    "Cordoned"
                } else {
                    "Online"
                };
                let (used, space) = (size(directory.replicas.values().sum()), directory.space);
                let (total, free) = (space.map(|(total, _)| size(total)), space.map(|(_, free)| size(free)));
                rows.push(json!([broker.0, state, directory.replicas.len(), used, free, total, directory.path]));
            }
            for ((topic, partition), bytes) in
                directory.replicas.iter().filter(|(name, _)| topic_list.contains(&name.0))
            {
                rows.push(json!([topic, partition, broker.0, size(*bytes), directory.path]));
            }
        }
    }
    let columns = match topic_list.is_empty() {
        true => "broker state replicas size free capacity directory",
        false => "topic partition broker size directory",
    };
    output.table(&Table::new(columns, rows), "these brokers have no such replicas");
    Ok(())
}
