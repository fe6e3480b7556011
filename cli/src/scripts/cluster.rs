//! The scripts that health checks run: `kafka-broker-api-versions` and `kafka-metadata-quorum describe --status`.

use anyhow::{Context, Result};
use clap::{Args, Subcommand};
use ottla_client::address;
use ottla_client::connection::Connection;
use ottla_wire::{ApiKey, ApiVersionsRequest, ApiVersionsResponse, MetadataRequest, MetadataResponse};

use super::joined;
use crate::print::{one_line, print_line};
use crate::session::Session;

/// Shows the versions of the requests that each broker supports.
#[derive(Debug, Args)]
pub(super) struct VersionOptions {}

/// Shows the metadata quorum.
#[derive(Debug, Args)]
pub(super) struct QuorumOptions {
    #[command(subcommand)]
    _action: QuorumAction,
}

#[derive(Debug, Subcommand)]
enum QuorumAction {
    /// Show the quorum.
    Describe {
        /// Show a summary. With --replication instead, each node is shown.
        #[arg(long = "status", required = true)]
        _status: bool,
    },
}

/// Runs `kafka-broker-api-versions`. As in Kafka, an advertised address that cannot be reached is no failure.
pub(super) async fn versions(session: &mut Session, _: VersionOptions) -> Result<()> {
    let request = MetadataRequest { topics: Some(Vec::new().into()), ..Default::default() };
    let mut connection = session.connection();
    let answer = connection.call_idempotent(session.bounds(i16::MAX), &request).await?;
    let response: MetadataResponse<'_> = answer.read()?;
    for broker in &response.brokers {
        let place = address(&broker.host, broker.port);
        let versions = versions_at(session, &place).await.unwrap_or_else(|error| format!("ERROR: {error}"));
        let rack = one_line(broker.rack.as_deref().unwrap_or("null"));
        print_line(&format!("{place} (id: {} rack: {rack} isFenced: false) -> {versions}", broker.node_id));
    }
    Ok(())
}

/// Runs `kafka-metadata-quorum describe --status`.
pub(super) async fn quorum(session: &mut Session, _: QuorumOptions) -> Result<()> {
    let log = session.admin.metadata_log().await?;
    let of_role = |is_voter: bool| log.replicas.iter().filter(move |replica| replica.is_voter == is_voter);
    let leader = of_role(true).find(|voter| Some(voter.id) == log.leader).context("the quorum has no leader")?;
    let last =
        of_role(true).filter(|voter| voter.end.0 < leader.end.0).min_by_key(|voter| voter.end.0).unwrap_or(leader);
    let lag_ms = if last.caught_up.0 < 0 { -1 } else { leader.caught_up.0.saturating_sub(last.caught_up.0) };
    let [voters, observers] = [true, false].map(|role| {
        let nodes = of_role(role).map(|one| format!(r#"{{"id": {}, "directoryId": "{}"}}"#, one.id.0, one.directory));
        format!("[{}]", joined(nodes, ", "))
    });
    for (name, value) in [
        ("ClusterId:", session.admin.cluster().await?.id),
        ("LeaderId:", leader.id.0.to_string()),
        ("LeaderEpoch:", log.epoch.to_string()),
        ("HighWatermark:", log.high_watermark.0.to_string()),
        ("MaxFollowerLag:", leader.end.0.saturating_sub(last.end.0).to_string()),
        ("MaxFollowerLagTimeMs:", lag_ms.to_string()),
        ("CurrentVoters:", voters),
        ("CurrentObservers:", observers),
    ] {
        print_line(&format!("{name:24}{value}"));
    }
    Ok(())
}

async fn versions_at(session: &Session, place: &str) -> Result<String> {
    /// The last version in which a client need not name its software.
    const VERSION: i16 = 2;
    let request = ApiVersionsRequest::default();
    let mut connection = Connection::new(vec![place.to_owned()], session.settings.clone());
    let answer = connection.call_idempotent(session.bounds(VERSION), &request).await?;
    let response: ApiVersionsResponse<'_> = answer.read()?;
    let mut lines = Vec::new();
    for api in &response.api_keys {
        let known = ApiKey::from_key(api.api_key);
        let name = known.map_or("UNKNOWN", ApiKey::name);
        let from = if api.min_version < api.max_version { format!("{} to ", api.min_version) } else { String::new() };
        let usable = known.map(|key| format!(" [usable: {}]", key.advertised_max().min(api.max_version)));
        lines.push(format!("\t{name}({}): {from}{}{}", api.api_key, api.max_version, usable.unwrap_or_default()));
    }
    Ok(format!("(\n{}\n)", lines.join(",\n")))
}
