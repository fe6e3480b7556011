//! `ottla quorum`: shows who leads the metadata log and how far each node has copied it.

use anyhow::Result;
use clap::Subcommand;
use ottla_client::Admin;
use ottla_client::admin::members::MetadataReplica;
use serde_json::json;

use crate::help::Examples;
use crate::output::{Output, Table};
use crate::values::shown;

pub(crate) const EXAMPLES: Examples = &[
    ("Show how far each controller and broker is behind", "ottla quorum describe"),
    ("Get the active controller for a script", "ottla quorum describe --status --output json"),
];

/// The subcommands of `ottla quorum`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// Show the metadata quorum (the default).
    Describe {
        /// Show a summary.
        #[arg(long)]
        status: bool,
        /// Show each node (the default).
        #[arg(long, conflicts_with = "status")]
        replication: bool,
    },
}

/// Runs a subcommand.
pub(crate) async fn run(admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    let log = admin.metadata_log().await?;
    let is_leader = |replica: &MetadataReplica| replica.is_voter && Some(replica.id) == log.leader;
    let end = log.replicas.iter().find(|replica| is_leader(replica)).map_or(log.high_watermark, |leader| leader.end);
    let lag = |replica: &MetadataReplica| (0 <= replica.end.0).then(|| end.0.saturating_sub(replica.end.0));
    let table = if let Some(Action::Describe { status: true, .. }) = action {
        let of_role = |is_voter| log.replicas.iter().filter(move |replica| replica.is_voter == is_voter);
        let [voters, observers] = [true, false].map(|role| of_role(role).map(|one| one.id.0).collect::<Vec<_>>());
        let (cluster, leader) = (admin.cluster().await?.id, log.leader.map(|leader| leader.0));
        let lag_max = of_role(true).filter_map(lag).max();
        let row = json!([cluster, leader, log.epoch, log.high_watermark.0, lag_max, voters, observers]);
        Table::new("cluster-id leader leader-epoch high-watermark max-follower-lag voters observers", [row])
    } else {
        let rows = log.replicas.iter().map(|replica| {
            let role = if is_leader(replica) {
                "Leader"
            } else if replica.is_voter {
                "Follower"
            } else {
                "Observer"
            };
            let end = Some(replica.end.0).filter(|end| 0 <= *end);
            let (fetched, caught_up) = (shown(replica.fetched), shown(replica.caught_up));
            json!([replica.id.0, role, end, lag(replica), fetched, caught_up, replica.directory.to_string()])
        });
        Table::new("node role log-end-offset lag last-fetch last-caught-up directory-id", rows)
    };
    output.table(&table, "the quorum has no members");
    Ok(())
}
