//! The check of a cluster outside Kubernetes: one node's file here, and the running cluster in `cluster`.

mod cluster;

use std::path::Path;

use anyhow::{Result, ensure};
use ottla_client::Admin;
use ottla_config::{BrokerConfig, ConfigErrors, Properties, Warnings};
use serde_json::json;

use super::segments;
use crate::clusters::{self, Target};
use crate::output::{Output, Table, count};

/// The kinds of findings, the most serious first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    Obstacle,
    /// A Java class that is not loaded, and that the node can run without.
    PlugIn,
    /// A key without effect, or with a different one.
    Setting,
    Change,
}

/// One row of the table.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Finding {
    kind: Kind,
    subject: String,
    detail: String,
}

impl Kind {
    fn of(self, subject: impl Into<String>, detail: impl Into<String>) -> Finding {
        Finding { kind: self, subject: subject.into(), detail: detail.into() }
    }
}

/// Prints the findings, and fails if one is an obstacle.
pub(super) fn run(state: &Path, file: &Path, target: &Target, store: &segments::Options, output: Output) -> Result<()> {
    let properties = ottla_server::settings::read_resolved(file)?;
    let (config, mut findings) = inspect_file(&properties);
    if store.read_store {
        findings.push(match store.check(&properties) {
            Ok(found) => Kind::Change
                .of("tiered storage", format!("{found}; all brokers must change at once, and cannot return")),
            Err(error) => Kind::Obstacle.of("tiered storage", format!("{error:#}")),
        });
    }
    let has_cluster = target.is_explicit() || target.is_named();
    if has_cluster {
        let (addresses, settings) = target.connection(state, "")?;
        findings.extend(clusters::runtime()?.block_on(async {
            cluster::inspect(&mut Admin::connect(&addresses, settings).await?, config.as_ref()).await
        })?);
    }
    findings.sort();
    findings.dedup();
    let rows = findings.iter().map(|finding| json!([finding.kind, finding.subject, finding.detail]));
    output.table(&Table::new("kind subject detail", rows), "nothing would change");
    if !has_cluster {
        output.remark("only the file was checked; add --bootstrap-server to check features, topics and replicas");
    }
    let obstacles = findings.iter().filter(|finding| finding.kind == Kind::Obstacle).count();
    ensure!(obstacles == 0, "the adoption is blocked by {}", count(obstacles, "obstacle"));
    output.remark("no obstacle was found");
    Ok(())
}

/// Returns the configuration, if a broker would accept it, and the findings about it.
fn inspect_file(properties: &Properties) -> (Option<BrokerConfig>, Vec<Finding>) {
    let is_migrating =
        properties.get("zookeeper.metadata.migration.enable").is_some_and(|is| is.trim().eq_ignore_ascii_case("true"));
    if is_migrating || (properties.contains("zookeeper.connect") && !properties.contains("process.roles")) {
        let detail = "Ottla has no ZooKeeper mode; finish the migration to KRaft first, or use `ottla migrate`";
        return (None, vec![Kind::Obstacle.of("zookeeper.connect", detail)]);
    }
    let (config, mut findings) = inspect_settings(BrokerConfig::load(properties));
    findings.extend(config.iter().flat_map(changes));
    (config, findings)
}

/// Turns the broker's own errors and warnings into findings.
fn inspect_settings(loaded: Result<(BrokerConfig, Warnings), ConfigErrors>) -> (Option<BrokerConfig>, Vec<Finding>) {
    let kind = |key: &str| {
        let is_class = [".class", ".classes", ".class.name", ".reporters"].iter().any(|suffix| key.ends_with(suffix));
        if is_class { Kind::PlugIn } else { Kind::Setting }
    };
    match loaded {
        Ok((config, warnings)) => {
            (Some(config), warnings.into_iter().map(|one| kind(&one.key).of(one.key, one.message)).collect())
        }
        Err(errors) => (None, errors.0.iter().map(|error| Kind::Obstacle.of(&error.key, error.to_string())).collect()),
    }
}

fn changes(config: &BrokerConfig) -> Vec<Finding> {
    let metrics = config.ottla.metrics_listener.as_ref().map(|at| format!("{}:{}", at.host, at.port));
    let metrics = metrics.unwrap_or_else(|| ottla_server::settings::METRICS.to_string());
    let mut changes = vec![
        Kind::Change.of(format!("node {}", config.node_id), "runs ottla-broker, on the same listeners and directories"),
        Kind::Change.of("metrics", format!("are served to Prometheus on {metrics}; there is no JMX")),
        Kind::Change.of("logs", "go to the console, with the levels of ottla.log.levels; Log4j's files are not read"),
    ];
    let quorum = &config.quorum;
    if config.roles.controller && !quorum.voters.is_empty() {
        let rises = "rises to 1 for good when this node leads";
        if quorum.voters.len() == 1 {
            changes.push(Kind::Change.of("kraft.version", format!("{rises}, because it is the only voter")));
        } else if !quorum.bootstrap_servers.is_empty() {
            let detail = format!("{rises}; remove controller.quorum.bootstrap.servers to keep a static quorum");
            changes.push(Kind::Change.of("kraft.version", detail));
        }
    }
    changes
}
