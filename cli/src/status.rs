//! `ottla status`: prints the advice about a cluster, and what its traffic between zones costs. For local clusters, it
//! also prints kubectl-style tables of their resources, with errors and warnings.

mod kubernetes;

use std::fmt;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;
use clap::Args;
use ottla_advice::zones::{Estimate, Price};
use ottla_advice::{ClusterFacts, Finding, Report, inspect_cluster};
use ottla_client::{Admin, Settings};
use ottla_console_cluster::services::Services;
use ottla_console_cluster::{Cluster, ClusterSettings, Connection};
use ottla_crds::kafka::KafkaStatus;
use ottla_crds::mirror_maker2::MirrorStatus;
use ottla_crds::raw::Kafka;
use ottla_crds::shared::ServerStatus;
use ottla_crds::{Part, Status};
use ottla_local::View;
use ottla_observer::migration::{self, Migration, alias_of};
use ottla_observer::{conditions, gap, now, observed};
use serde_json::{Value, json};

use crate::clusters::{self, Resource, Target, addresses, listeners, place_of, readiness};
use crate::help::Examples;
use crate::output::Output;
use crate::print::{one_line, print_advice, print_line};
use crate::{plugin, services};

pub(crate) const EXAMPLES: Examples = &[
    ("Show how the cluster is doing", "ottla status"),
    ("Print the findings with their facts as JSON", "ottla status --output json"),
    ("Estimate the cost of traffic between zones at one cent per GiB", "ottla status --zone-price 0.01"),
];

/// The facts of one finding about a migration. `ottla migrate status` lists all.
const MIGRATION_FACTS_MAX: usize = 6;

/// Options of `ottla status`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// List the clusters on Kubernetes and their pending upgrades, with kubectl [default: in all namespaces].
    #[arg(long, value_name = "NAMESPACE", conflicts_with_all = ["cluster", "context"])]
    kubernetes: Option<Option<String>>,
    /// The price of one GiB between zones, for both directions together [default: 0 on Azure, 0.01 on Google Cloud, else 0.02].
    #[arg(long, value_name = "DOLLARS", allow_negative_numbers = true, conflicts_with = "kubernetes")]
    zone_price: Option<Price>,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

/// Everything that was read about one cluster.
#[derive(Default)]
struct Observation {
    facts: ClusterFacts,
    /// The findings about each migration.
    migrations: Vec<Vec<Finding>>,
    zone_costs: Option<Estimate>,
}

/// The advice about one cluster.
struct Advice {
    report: Report,
    /// `None` for a cluster with fewer than two racks.
    zone_costs: Option<Estimate>,
    /// The warnings of its Kafka, unless they are printed with those of other resources.
    warnings: Vec<String>,
}

/// Prints the status of the cluster at an address, or of the clusters in a folder or on Kubernetes.
///
/// # Errors
/// If no broker at the address answers, no cluster was ever started in the folder, or kubectl fails.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let Arguments { kubernetes, zone_price, target, output } = arguments;
    if let Some(namespace) = kubernetes {
        return kubernetes::run(namespace.as_deref().or(plugin::namespace()), *output);
    }
    if plugin::is_running() {
        return run_as_plugin(state, arguments);
    }
    if target.is_explicit() {
        Advice::new(observe(target.connection(state, "")?, services::stored_services(target), *zone_price)?)
            .print(*output);
        return Ok(());
    }
    let view = clusters::view(state)?;
    let is_running = clusters::process(state)?.is_some();
    let kafkas = target.named(&view)?.into_iter();
    if output.is_json() {
        let reports = kafkas.map(|kafka| {
            let mut report = Advice::new(observe_local(state, &view, kafka, is_running, *zone_price)).json();
            report["cluster"] = json!(clusters::full_name(&view, kafka));
            report
        });
        print_line(&format!("{:#}", reports.collect::<Value>()));
        return Ok(());
    }
    print_line(&text(&view, is_running));
    for kafka in kafkas.filter(|_| is_running) {
        let kafka = with_escaped_conditions(kafka);
        let advice = Advice::new(observe_local(state, &view, &kafka, true, *zone_price));
        print_line(&format!("\n{}: {advice}", clusters::full_name(&view, &kafka)));
    }
    Ok(())
}

/// Prints the advice with the operator's conditions. If the brokers cannot be asked, those may say why.
fn run_as_plugin(state: &Path, Arguments { zone_price, target, output, .. }: &Arguments) -> Result<()> {
    let kafka = plugin::kafka()?;
    let observing = |connection| observe(connection, services::stored_services(target), *zone_price);
    let (mut observation, outcome) = match target.connection(state, "").and_then(observing) {
        Ok(observation) => (observation, Ok(())),
        Err(error) => (unknown(format!("{error:#}")), Err(error)),
    };
    observation.facts.operator = conditions(with_escaped_conditions(kafka).status.json());
    Advice { warnings: clusters::warnings_of(kafka), ..Advice::new(observation) }.print(*output);
    outcome
}

/// Returns a Kafka whose conditions can be printed. The advice quotes them, and they quote the manifest.
fn with_escaped_conditions(kafka: &Kafka) -> Kafka {
    let mut kafka = kafka.clone();
    KafkaStatus::edit(kafka.status.json_mut(), |status| {
        for condition in status.conditions.iter_mut().flatten() {
            condition.message = condition.message().map(|message| one_line(message).into_owned());
        }
    });
    kafka
}

impl Advice {
    fn new(Observation { facts, migrations, zone_costs }: Observation) -> Advice {
        let mut report = inspect_cluster(&facts, now());
        migrations.iter().for_each(|findings| report.add(findings));
        Advice { report, zone_costs, warnings: Vec::new() }
    }

    fn print(&self, output: Output) {
        match output.is_json() {
            true => print_line(&format!("{:#}", self.json())),
            false => print_advice(&self.to_string()),
        }
    }

    fn json(&self) -> Value {
        let mut report = json!(self.report);
        report["zoneCosts"] = json!(self.zone_costs);
        if !self.warnings.is_empty() {
            report["warnings"] = json!(self.warnings);
        }
        report
    }
}

impl fmt::Display for Advice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.report)?;
        self.warnings.iter().try_for_each(|warning| write!(f, "\n\n{warning}"))?;
        self.zone_costs.iter().try_for_each(|costs| write!(f, "\n\n{costs}"))
    }
}

/// Runs one round of the console's survey, so that both have the same findings.
fn observe(
    (bootstrap, settings): (Vec<String>, Settings),
    services: Result<(Services, Vec<anyhow::Error>)>,
    zone_price: Option<Price>,
) -> Result<Observation> {
    let (services, errors) = services.unwrap_or_else(|error| (Services::default(), vec![error]));
    let errors = Vec::from_iter(errors.iter().map(|error| format!("{error:#}")));
    let unusable = (!errors.is_empty()).then(|| gap("the workers or the registry", errors.join("; ")));
    let cluster = ClusterSettings { services, zone_price, ..ClusterSettings::default() };
    clusters::runtime()?.block_on(Box::pin(async {
        let view = Cluster::observe_once(cluster, Connection { bootstrap, settings: settings.clone() }).await?;
        let mut observation =
            Observation { facts: view.facts(), migrations: Vec::new(), zone_costs: view.zone_costs() };
        observation.facts.gaps.extend(unusable);
        let answering = view.brokers().iter().filter(|broker| !view.is_silent(broker.id));
        let answering = Vec::from_iter(answering.filter_map(|broker| broker.address.clone()));
        for alias in view.topics().filter_map(|topic| alias_of(&topic.name)) {
            let mut one = Migration::new(alias);
            match async { one.catch_up(&mut Admin::connect(&answering, settings.clone()).await?).await }.await {
                Ok(()) => observation.migrations.push(migration::inspect(&one, now(), MIGRATION_FACTS_MAX).findings),
                Err(error) => observation.facts.gaps.push(gap(&format!("the migration from {alias}"), error)),
            }
        }
        Ok(observation)
    }))
}

/// Returns the observation of a cluster whose brokers cannot be asked.
fn unknown(reason: String) -> Observation {
    let facts = ClusterFacts { brokers: observed("the brokers", Err(reason)), ..ClusterFacts::default() };
    Observation { facts, ..Observation::default() }
}

/// Observes a local cluster. If its brokers do not answer, the operator may know why.
fn observe_local(state: &Path, view: &View, kafka: &Kafka, is_running: bool, price: Option<Price>) -> Observation {
    if !is_running {
        return unknown("the cluster is stopped".to_owned());
    }
    let services = services::local::services(state, view, kafka);
    let read = clusters::operator_connection(state, kafka).and_then(|connection| observe(connection, services, price));
    let mut observation = read.unwrap_or_else(|error| unknown(format!("{error:#}")));
    observation.facts.operator = conditions(kafka.status.json());
    observation
}

fn text(view: &View, is_running: bool) -> String {
    let mut parts = Vec::new();
    let of_run = |word: String| if is_running { word } else { "Stopped".to_owned() };
    let kafkas = view.kafkas.iter().map(|kafka| {
        let brokers = kafka.status.ready_brokers.as_deref().unwrap_or_default();
        let brokers = if is_running { brokers } else { "" };
        [clusters::full_name(view, kafka), of_run(readiness(kafka).0), brokers.to_owned(), addresses(kafka).join(" ")]
    });
    parts.extend((!view.kafkas.is_empty()).then(|| table(["KAFKA", "STATUS", "BROKERS", "ADDRESSES"], kafkas)));
    let of_kafka = |kafka| {
        let cluster = clusters::full_name(view, kafka);
        listeners(kafka)
            .into_iter()
            .map(move |[name, addresses, security]| [name, cluster.clone(), addresses, security])
    };
    let listeners: Vec<[String; 4]> = view.kafkas.iter().flat_map(of_kafka).collect();
    parts.extend(
        (!listeners.is_empty()).then(|| table(["LISTENER", "KAFKA", "ADDRESSES", "SECURITY"], listeners.into_iter())),
    );
    parts.extend(connect_tables(view, is_running));
    if is_running && !view.nodes.is_empty() {
        let nodes = view.nodes.iter().map(|node| {
            let word = match (&node.trouble, node.is_ready) {
                _ if node.activity.is_some() => "Downloading",
                (Some(_), _) => "Failing",
                (None, true) => "Ready",
                (None, false) => "NotReady",
            };
            [node.name.clone(), node.roles.join(","), word.to_owned(), age(node.since)]
        });
        parts.push(table(["NODE", "ROLES", "STATUS", "SINCE"], nodes));
    }
    if !view.topics.is_empty() {
        let topics = view.topics.iter().map(|topic| {
            [
                topic.name().to_owned(),
                cell(topic.status.partitions.or(topic.spec.partitions)),
                cell(topic.spec.replicas),
                of_run(readiness(topic).0),
            ]
        });
        parts.push(table(["TOPIC", "PARTITIONS", "REPLICAS", "STATUS"], topics));
    }
    if !view.users.is_empty() {
        let users = view
            .users
            .iter()
            .map(|user| [user.name().to_owned(), cell(user.spec.authentication_type()), of_run(readiness(user).0)]);
        parts.push(table(["USER", "AUTHENTICATION", "STATUS"], users));
    }
    if !view.accesses.is_empty() {
        let accesses = view.accesses.iter().map(|access| [access.name().to_owned(), of_run(readiness(access).0)]);
        parts.push(table(["ACCESS", "STATUS"], accesses));
    }
    if !view.rebalances.is_empty() {
        let rebalances = view.rebalances.iter().map(|rebalance| {
            let state = rebalance.status.conditions().first().cloned().unwrap_or_default();
            [rebalance.name().to_owned(), cell(state.type_), cell(state.message)]
        });
        parts.push(table(["REBALANCE", "STATE", "MESSAGE"], rebalances));
    }
    parts.extend(server_tables(view, is_running));
    parts.extend(problem_reports(view, is_running));
    parts.join("\n\n")
}

/// Returns the tables of the resources with workers and of their connectors.
fn connect_tables(view: &View, is_running: bool) -> Vec<String> {
    let of_run = |word: String| if is_running { word } else { "Stopped".to_owned() };
    let workers = view.workers.iter().map(|one| {
        let status = MirrorStatus::decode(&one.status);
        let runtime = if one.kind.is_mirror() { cell(status.runtime) } else { "java".to_owned() };
        [one.name().to_owned(), one.kind.name().to_owned(), runtime, of_run(readiness(one).0), cell(status.url)]
    });
    let connectors = view.connectors.iter().map(|one| {
        let live = json!(one.status.connector_status.as_ref().filter(|_| is_running));
        let tasks = live["tasks"]
            .as_array()
            .map(|tasks| format!("{}/{}", tasks.iter().filter(|task| task["state"] == "RUNNING").count(), tasks.len()));
        [
            one.name().to_owned(),
            cell(live["connector"]["state"].as_str()),
            tasks.unwrap_or_default(),
            of_run(readiness(one).0),
        ]
    });
    let workers = (!view.workers.is_empty()).then(|| table(["WORKERS", "KIND", "RUNTIME", "STATUS", "URL"], workers));
    let connectors =
        (!view.connectors.is_empty()).then(|| table(["CONNECTOR", "STATE", "TASKS", "STATUS"], connectors));
    workers.into_iter().chain(connectors).collect()
}

/// Returns the tables of the bridges and registries, and of the Schemas.
fn server_tables(view: &View, is_running: bool) -> Vec<String> {
    let of_run = |word: String| if is_running { word } else { "Stopped".to_owned() };
    let servers = view.servers.iter().map(|one| {
        let url = ServerStatus::decode(&one.status).url;
        [one.name().to_owned(), one.kind.name().to_owned(), of_run(readiness(one).0), cell(url)]
    });
    let schemas = view.schemas.iter().map(|one| {
        let subject = cell(one.status.subject.as_ref());
        [one.name().to_owned(), subject, cell(one.status.version), cell(one.status.id), of_run(readiness(one).0)]
    });
    let servers = (!view.servers.is_empty()).then(|| table(["SERVERS", "KIND", "STATUS", "URL"], servers));
    let schemas = (!view.schemas.is_empty()).then(|| table(["SCHEMA", "SUBJECT", "VERSION", "ID", "STATUS"], schemas));
    servers.into_iter().chain(schemas).collect()
}

/// Returns the errors and the warnings, as one paragraph each. The errors of a Kafka are part of its advice.
fn problem_reports(view: &View, is_running: bool) -> Vec<String> {
    let mut problem_reports = Vec::new();
    if is_running {
        let problem = |resource: &dyn Resource, why: Option<String>| {
            Some(format!("{}: {}{}", resource.name(), why?, place_of(view, resource)))
        };
        problem_reports.extend(view.pools.iter().filter_map(|one| problem(one, readiness(one).1)));
        problem_reports.extend(view.topics.iter().filter_map(|one| problem(one, readiness(one).1)));
        problem_reports.extend(view.users.iter().filter_map(|one| problem(one, readiness(one).1)));
        problem_reports.extend(view.accesses.iter().filter_map(|one| problem(one, readiness(one).1)));
        problem_reports
            .extend(view.workers.iter().chain(&view.servers).filter_map(|one| problem(one, readiness(one).1)));
        problem_reports.extend(view.connectors.iter().filter_map(|one| problem(one, readiness(one).1)));
        problem_reports.extend(view.schemas.iter().filter_map(|one| problem(one, readiness(one).1)));
        let troubles = view.nodes.iter().filter_map(|node| Some((&node.name, node.trouble.as_ref()?)));
        problem_reports.extend(troubles.map(|(name, trouble)| format!("{name}: {trouble}")));
    }
    problem_reports.extend(view.complaints.iter().map(|complaint| one_line(complaint).into_owned()));
    let warnings = clusters::warnings(view);
    [problem_reports, warnings].into_iter().filter(|lines| !lines.is_empty()).map(|lines| lines.join("\n")).collect()
}

/// Formats rows as aligned columns without borders, and escapes their cells.
pub(crate) fn table<const N: usize>(heads: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    crate::output::aligned(
        heads.map(str::to_owned).into(),
        rows.map(|row| row.iter().map(|text| one_line(text).into_owned()).collect()),
    )
}

/// Formats a field, which is blank if it is absent.
fn cell(field: Option<impl ToString>) -> String {
    field.map(|value| value.to_string()).unwrap_or_default()
}

/// Formats the time since `since` in a single unit.
fn age(since: i64) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let seconds = (i64::try_from(now.as_millis()).unwrap_or(i64::MAX) - since).max(0) / 1000;
    match seconds {
        0..=119 => format!("{seconds}s"),
        120..=7199 => format!("{}m", seconds / 60),
        7200..=172_799 => format!("{}h", seconds / 3600),
        _ => format!("{}d", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_have_what_kubectl_would_show_and_troubles_follow() {
        let mut kafka = Kafka::new("default", "my-cluster", json!({}));
        kafka.status = json!({
            "readyBrokers": "1/3",
            "conditions": [
                {"type": "NotReady", "status": "True", "reason": "Creating", "message": "one node starts"},
                {"type": "Warning", "status": "True", "message": "no TLS yet"},
            ],
            "listeners": [{"bootstrapServers": "127.0.0.1:9092"}],
        })
        .into();
        let view = View { kafkas: vec![kafka], ..View::default() };
        let expected = "KAFKA       STATUS    BROKERS  ADDRESSES\nmy-cluster  Creating  1/3      127.0.0.1:9092\n\n\
                        warning about my-cluster: no TLS yet";
        assert_eq!(text(&view, true), expected);
        assert!(text(&view, false).contains("Stopped"));
    }
}
