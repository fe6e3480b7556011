//! `ottla migrate plan`: reads both clusters, prints the manifests of a migration, and lists what cannot move.
//!
//! `survey` reads the clusters, and the other modules compute from its result. The manifests have no secret and no time,
//! so that they can be kept in Git and written again.

mod clients;
mod contents;
mod mirror;
mod rights;
mod secrets;
mod survey;
#[cfg(test)]
mod tests;
mod topics;
mod users;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use clap::Args;
use ottla_mirroring::Settings;
use serde_json::{Value, json};

use self::secrets::Secrets;
use self::survey::{Copies, Survey};
use super::source::NewRegistry;
use crate::clusters::{self, Target};
use crate::output::{Table, count};
use crate::print::{print_error, print_line};

/// Brokers export several series for each partition, so their pages are larger than other input.
const METRICS_BYTES_MAX: u64 = 512 << 20;
/// Leaves room for the suffixes of the workers' objects, whose names have at most 63 characters.
const NAME_LENGTH_MAX: usize = 30;

/// Options of `ottla migrate plan`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// A client's properties file for the old cluster: bootstrap.servers, its login, and any schema.registry.url.
    #[arg(long, value_name = "FILE")]
    from: PathBuf,
    /// Let the mirror lock moved topics and groups on the old cluster. Otherwise you confirm each move.
    #[arg(long)]
    fence: bool,
    /// The topics to move, as regular expressions separated by commas.
    #[arg(long, value_name = "REGEX", default_value = ".*")]
    topics: String,
    /// The groups to move, as regular expressions separated by commas.
    #[arg(long, value_name = "REGEX", default_value = ".*")]
    groups: String,
    /// The name of the KafkaMirrorMaker2.
    #[arg(long, default_value = "migration", value_parser = parse_name)]
    name: String,
    /// The name of the new cluster's Kafka resource [default: that of the cluster, if it is known, or my-cluster].
    #[arg(long, value_name = "NAME")]
    kafka: Option<String>,
    /// Where the mirror reaches the new cluster, with the same kind of login [default: where this command does].
    #[arg(long, value_name = "HOST:PORT")]
    target_address: Option<String>,
    #[command(flatten)]
    registry: NewRegistry,
    /// Write no KafkaUsers. The mirror then copies all ACLs and quotas itself.
    #[arg(long)]
    no_users: bool,
    /// Print only a KafkaTopic for each topic that has moved. Keep these in a file of their own.
    #[arg(long, conflicts_with_all = [
        "fence", "groups", "name", "target_address", "registry", "no_users", "no_iam_clients", "without_rights", "metrics",
    ])]
    kafka_topics: bool,
    /// State that no client of the old MSK cluster logs in with IAM. Such a client would pass the fence.
    #[arg(long)]
    no_iam_clients: bool,
    /// Move no ACLs, quotas or users, because you set up the rights on the new cluster yourself.
    #[arg(long)]
    without_rights: bool,
    /// The saved Prometheus pages of the old brokers, to find clients that are too old.
    #[arg(long, value_name = "FILE")]
    metrics: Option<PathBuf>,
    #[command(flatten)]
    target: Target,
}

/// The kinds of findings, the most serious first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    Obstacle,
    /// An entry of a Secret that the manifests refer to, and that the owner must create.
    Secret,
    Note,
}

/// The results of a plan apart from its resources.
#[derive(Debug, Default)]
struct Findings {
    /// The rows of the table: kind, subject and detail.
    rows: BTreeSet<(Kind, String, String)>,
    secrets: Secrets,
}

/// Prints the findings, and the manifests unless there is an obstacle: a pipe into kubectl would ignore the exit status.
///
/// # Errors
/// If a cluster cannot be read, or there is an obstacle.
pub(super) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let settings = mirror::settings(arguments)?;
    if arguments.kafka_topics {
        return print_kafka_topics(state, arguments, &settings);
    }
    let page = arguments.metrics.as_deref().map(|file| crate::services::read_input_at_most(file, METRICS_BYTES_MAX));
    let mut findings = Findings::default();
    clients::inspect(&page.transpose()?.unwrap_or_default(), &mut findings);
    let survey = clusters::runtime()?.block_on(survey::observe(state, arguments, &settings, &mut findings))?;
    let manifests = plan(arguments, &settings, &survey, &mut findings);
    print_error(&Table::new("kind subject detail", findings.rows.iter().map(|finding| json!(finding))).text());
    let obstacles = findings.rows.iter().filter(|(kind, ..)| *kind == Kind::Obstacle).count();
    ensure!(obstacles == 0, "the migration is blocked by {}, so no manifest was written", count(obstacles, "obstacle"));
    for line in secrets::outline(&findings.secrets) {
        print_line(&line);
    }
    for manifest in &manifests {
        print_line(&format!("---\n{}", crate::get::yaml(manifest)));
    }
    print_error("no obstacle was found; apply the manifests, and wait until `ottla migrate status` says ready");
    Ok(())
}

/// Prints the KafkaTopics. One for a topic that has yet to move could create it before the mirror does.
fn print_kafka_topics(state: &Path, arguments: &Arguments, settings: &Settings) -> Result<()> {
    let Copies { kafka, moved, waiting } =
        clusters::runtime()?.block_on(survey::observe_copies(state, arguments, settings))?;
    ensure!(!moved.is_empty(), "no topic has moved yet; write the KafkaTopics after `ottla migrate release`");
    for (topic, copy) in &moved {
        print_line(&format!("---\n{}", crate::get::yaml(&topics::render(&kafka, topic, copy))));
    }
    if !waiting.is_empty() {
        print_error(&format!(
            "these topics have not moved, so they got no KafkaTopic: {}",
            ottla_advice::list(waiting)
        ));
    }
    Ok(())
}

fn plan(arguments: &Arguments, settings: &Settings, survey: &Survey, findings: &mut Findings) -> Vec<Value> {
    contents::inspect(settings, survey, findings);
    rights::inspect(arguments, survey, findings);
    let mut manifests = vec![mirror::render(arguments, survey, findings)];
    manifests.extend(users::render(arguments, survey, findings));
    manifests
}

fn parse_name(text: &str) -> Result<String, String> {
    let is_label = ottla_model::names::is_namespace(text) && text.starts_with(char::is_alphabetic);
    if !is_label || NAME_LENGTH_MAX < text.len() {
        return Err(format!(
            "must be at most {NAME_LENGTH_MAX} lowercase letters, digits and -, starting with a letter"
        ));
    }
    Ok(text.to_owned())
}

impl Arguments {
    /// Returns whether the old cluster's principals become KafkaUsers.
    fn moves_users(&self) -> bool {
        !self.no_users && !self.without_rights
    }

    /// Returns the name of the mirror's own KafkaUser, Secret and group.
    fn mirror_name(&self) -> String {
        format!("{}-mirror", self.name)
    }
}

impl Findings {
    fn add(&mut self, kind: Kind, subject: impl Into<String>, detail: impl Into<String>) {
        self.rows.insert((kind, subject.into(), detail.into()));
    }

    fn obstacle(&mut self, subject: impl Into<String>, detail: impl Into<String>) {
        self.add(Kind::Obstacle, subject, detail);
    }

    /// Adds an entry that the owner must put into a Secret. `content` describes its value.
    fn secret(&mut self, name: &str, key: &str, content: &str) {
        self.add(Kind::Secret, name, format!("needs the entry {key}: {content}"));
        self.secrets.entry(name.to_owned()).or_default().insert(key.to_owned(), content.to_owned());
    }

    fn note(&mut self, subject: impl Into<String>, detail: impl Into<String>) {
        self.add(Kind::Note, subject, detail);
    }

    /// Adds one note for many names, if there are any.
    fn note_all<'n>(&mut self, subject: &str, detail: &str, names: impl IntoIterator<Item = &'n String>) {
        let names: BTreeSet<&String> = names.into_iter().collect();
        if !names.is_empty() {
            self.note(subject, format!("{detail}: {}", ottla_advice::list(names)));
        }
    }
}
