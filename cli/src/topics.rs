//! `ottla topics`: lists, describes, creates, grows, deletes and restores topics, and shows and trims their logs.

pub(crate) mod loss;
pub(crate) mod trash;
mod unused;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use clap::{Args, Subcommand};
use ottla_backup::Cluster;
use ottla_client::admin::configs::ResourceType;
use ottla_client::admin::members::PartitionName;
use ottla_client::admin::retention::Before;
use ottla_client::{Admin, ConfigSource, Edge, ErrorCode, NewTopic, OffsetQuery, Partition, Topic};
use ottla_vocabulary::{NodeId, Offset, Timestamp};
use serde_json::json;

use crate::help::Examples;
use crate::output::{Output, Table, cell, count, nodes};
use crate::print::{self, print_error};
use crate::values::{self, Changes, OneTopic};
use crate::{configs, confirm, hints, owners};

pub(crate) const EXAMPLES: Examples = &[
    ("Create a topic", "ottla topics create orders --partitions 3 --config retention.ms=1d"),
    ("Create several", "ottla topics create invoices refunds --if-not-exists"),
    ("List all topics", "ottla topics list"),
    ("Find topics that nobody seems to use", "ottla topics unused --for 30d"),
    ("Show leaders and replicas", "ottla topics describe orders"),
    ("Find partitions that lack a replica", "ottla topics describe --under-replicated-partitions"),
    ("Add partitions", "ottla topics alter orders --partitions 6"),
    ("Change a setting", "ottla topics alter orders --config retention.bytes=10GiB"),
    ("Show where each partition begins and ends", "ottla topics offsets orders"),
    ("Give the partitions back to their preferred leaders", "ottla topics elect-leaders"),
    ("Delete old records", "ottla topics delete-records orders --before-time 2026-03-01"),
    ("Delete all records and keep the topic", "ottla topics delete-records orders --all"),
    ("Delete a topic", "ottla topics delete old-orders --if-exists"),
    ("List the deleted topics that can be restored", "ottla topics list --deleted"),
];

/// The subcommands of `ottla topics`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// List the topics (the default).
    #[command(alias = "ls")]
    List {
        /// Omit internal topics.
        #[arg(long)]
        exclude_internal: bool,
        /// List the deleted topics in the brokers' trash instead.
        #[arg(long)]
        deleted: bool,
    },
    /// Show the leader and the replicas of each partition.
    Describe(Describe),
    /// List the topics that have no recent record and no consumer in a group.
    Unused {
        /// The time without a new record, such as 12h or 30d.
        #[arg(long = "for", value_name = "DURATION", value_parser = values::duration, default_value = "7d")]
        period: Duration,
    },
    /// Create topics.
    Create(Create),
    /// Add partitions to a topic, or change its settings.
    #[command(alias = "alter-config")]
    Alter(Alter),
    /// Delete a topic with all its records.
    #[command(alias = "rm")]
    Delete(Delete),
    /// Bring a deleted topic back from the trash, with its settings and its groups' offsets.
    #[command(alias = "undelete")]
    Restore(trash::Restore),
    /// Erase the deleted topics of a name from the trash.
    Purge(trash::Purge),
    /// Show the first and the next offset of each partition.
    Offsets {
        #[command(flatten)]
        topic: OneTopic,
        /// Also show the first offset at or after this time, such as 2026-03-01T14:30:00 (UTC).
        #[arg(long, value_parser = values::time)]
        time: Option<Timestamp>,
    },
    /// Delete the oldest records of a topic.
    DeleteRecords(DeleteRecords),
    /// Make the first replica of each partition its leader, where that replica is in sync.
    ElectLeaders {
        /// The topics; all if none is named.
        #[arg(value_name = "TOPIC")]
        names: Vec<String>,
    },
}

/// Options of `ottla topics describe`.
#[derive(Debug, Args)]
pub(crate) struct Describe {
    /// The topics; all if none is named. `--topic TOPIC` works too.
    #[arg(value_name = "TOPIC")]
    names: Vec<String>,
    #[arg(long, short, hide = true)]
    topic: Vec<String>,
    /// Only partitions with a replica that is not in sync.
    #[arg(long)]
    under_replicated_partitions: bool,
    /// Only partitions without a leader.
    #[arg(long)]
    unavailable_partitions: bool,
}

/// Options of `ottla topics create`.
#[derive(Debug, Args)]
pub(crate) struct Create {
    /// The topics, which all get the same options. `--topic TOPIC` and `-t TOPIC` work too.
    #[arg(value_name = "TOPIC", required_unless_present = "topic", conflicts_with = "topic")]
    names: Vec<String>,
    #[arg(long, short, hide = true)]
    topic: Vec<String>,
    /// The number of partitions [default: the brokers' num.partitions].
    #[arg(long, short, value_name = "COUNT", value_parser = clap::value_parser!(i32).range(1..))]
    partitions: Option<i32>,
    /// The number of replicas of each partition [default: the brokers' default.replication.factor].
    #[arg(long, short, alias = "replicas", value_name = "COUNT", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// A setting of the topic, such as retention.ms=7d or segment.bytes=256MiB; may be repeated.
    #[arg(long, short, alias = "topic-config", value_name = "KEY=VALUE")]
    config: Vec<String>,
    /// Succeed if the topic exists, and leave it as it is.
    #[arg(long)]
    if_not_exists: bool,
}

/// Options of `ottla topics alter`.
#[derive(Debug, Args)]
pub(crate) struct Alter {
    #[command(flatten)]
    topic: OneTopic,
    /// The new number of partitions. This changes which partition a key maps to.
    #[arg(long, short, value_name = "COUNT", required_unless_present_any = ["config", "delete_config"])]
    partitions: Option<i32>,
    /// A setting to set, such as retention.ms=7d; may be repeated.
    #[arg(long, short, aliases = ["add-config", "set"], short_alias = 's', value_name = "KEY=VALUE")]
    config: Vec<String>,
    /// Settings to remove, separated by commas.
    #[arg(long, alias = "delete", short = 'd', value_name = "KEY", value_delimiter = ',')]
    delete_config: Vec<String>,
    /// Validate the change and show which records it deletes, without applying it.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask on a terminal, even if a shorter retention deletes records.
    #[arg(long, short)]
    yes: bool,
}

/// Options of `ottla topics delete`.
#[derive(Debug, Args)]
pub(crate) struct Delete {
    #[command(flatten)]
    topic: OneTopic,
    /// Succeed if there is no such topic.
    #[arg(long)]
    if_exists: bool,
    /// Do not ask on a terminal, even if a KafkaTopic defines the topic.
    #[arg(long, short)]
    yes: bool,
}

/// Options of `ottla topics delete-records`.
#[derive(Debug, Args)]
pub(crate) struct DeleteRecords {
    #[command(flatten)]
    topic: OneTopic,
    /// Only in this partition.
    #[arg(long, value_name = "NUMBER")]
    partition: Option<i32>,
    /// Delete the records before this offset.
    #[arg(long, value_name = "OFFSET", requires = "partition", value_parser = clap::value_parser!(i64).range(0..))]
    before: Option<i64>,
    /// Delete the records before the first one of this time or later, such as 2026-03-01T14:30:00 (UTC).
    #[arg(long, value_name = "TIME", conflicts_with = "before", value_parser = values::time)]
    before_time: Option<Timestamp>,
    /// Delete all records.
    #[arg(long, required_unless_present_any = ["before", "before_time"], conflicts_with_all = ["before", "before_time"])]
    all: bool,
    /// Only show which records would be deleted.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask on a terminal.
    #[arg(long, short)]
    yes: bool,
}

/// Runs a subcommand.
pub(crate) async fn run(state: &Path, admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    match action.unwrap_or(Action::List { exclude_internal: false, deleted: false }) {
        Action::List { deleted: true, .. } => trash::list(&Cluster::of(admin), output).await,
        Action::List { exclude_internal, .. } => list(admin, exclude_internal, output).await,
        Action::Describe(options) => describe(admin, options, output).await,
        Action::Unused { period } => Box::pin(unused::run(admin, period, output)).await,
        Action::Create(options) => create(admin, options, output).await,
        Action::Alter(options) => alter(state, admin, options, output).await,
        Action::Delete(options) => delete(state, admin, options, output).await,
        Action::Restore(options) => Box::pin(trash::restore(&Cluster::of(admin), options, output)).await,
        Action::Purge(options) => Box::pin(trash::purge(&Cluster::of(admin), options, output)).await,
        Action::Offsets { topic, time } => offsets(admin, topic.name(), time, output).await,
        Action::DeleteRecords(options) => delete_records(admin, options, output).await,
        Action::ElectLeaders { names } => elect_leaders(admin, &names, output).await,
    }
}

/// Returns these topics, or all if none is named.
pub(crate) async fn named(admin: &mut Admin, names: &[impl AsRef<str>]) -> Result<Vec<Topic>> {
    if names.is_empty() {
        return Ok(admin.topics().await?);
    }
    let names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
    let found = admin.topics_named(&names).await?.into_iter();
    let described = |(name, topic): (String, Result<Topic, ottla_client::ClientError>)| match topic {
        Err(error) if error.is_unknown_topic() => Err(missing(&name)),
        topic => topic.with_context(|| format!("cannot describe topic {name}")),
    };
    found.map(described).collect()
}

fn missing(topic: &str) -> anyhow::Error {
    anyhow!("there is no topic {topic}; `ottla topics` lists the topics")
}

/// Returns the partitions of topics with their names.
pub(crate) fn partitions(topics: &[Topic]) -> impl Iterator<Item = (PartitionName, &Partition)> {
    topics
        .iter()
        .flat_map(|topic| (0..).zip(&topic.partitions).map(|(number, one)| ((topic.name.clone(), number), one)))
}

/// Returns the names of these partitions of a topic, or of all its partitions if none is named.
pub(crate) async fn select(admin: &mut Admin, topic: &str, numbers: &[i32]) -> Result<BTreeSet<PartitionName>> {
    let all: BTreeSet<PartitionName> = partitions(&named(admin, &[topic]).await?).map(|(name, _)| name).collect();
    if let Some(number) = numbers.iter().find(|number| !all.contains(&(topic.to_owned(), **number))) {
        bail!("topic {topic} has no partition {number}; it has {}, numbered from 0", count(all.len(), "partition"));
    }
    Ok(all.into_iter().filter(|(_, number)| numbers.is_empty() || numbers.contains(number)).collect())
}

fn is_under_replicated(partition: &Partition) -> bool {
    partition.in_sync.len() < partition.replicas.len()
}

async fn list(admin: &mut Admin, exclude_internal: bool, output: Output) -> Result<()> {
    let topics = admin.topics().await?;
    let rows = topics.iter().filter(|topic| !(exclude_internal && topic.is_internal)).map(|topic| {
        let replicas = topic.partitions.iter().map(|partition| partition.replicas.len()).min();
        let lacking = topic.partitions.iter().filter(|partition| is_under_replicated(partition)).count();
        json!([topic.name, topic.partitions.len(), replicas, lacking])
    });
    let table = Table::new("topic partitions replication-factor under-replicated", rows);
    output.table(&table, "there are no topics; `ottla topics create NAME` creates one");
    Ok(())
}

async fn describe(admin: &mut Admin, options: Describe, output: Output) -> Result<()> {
    let topics = named(admin, &[options.names, options.topic].concat()).await?;
    if let ([topic], false) = (topics.as_slice(), output.is_json()) {
        // A user who may not read the configuration still sees the partitions.
        let config = admin.topic_config(&topic.name).await.unwrap_or_default().into_iter();
        let own = config.filter(|(_, entry)| entry.source == ConfigSource::Topic);
        let own = own.map(|(key, entry)| format!("\n  {key}={}", cell(&json!(entry.value))));
        output.remark(&format!("topic {} has the id {}{}", topic.name, topic.id, own.collect::<String>()));
    }
    let rows = partitions(&topics)
        .filter(|(_, partition)| !options.under_replicated_partitions || is_under_replicated(partition))
        .filter(|(_, partition)| !options.unavailable_partitions || partition.leader == NodeId::NONE)
        .map(|((topic, number), partition)| {
            let leader = Some(partition.leader.0).filter(|leader| 0 <= *leader);
            json!([topic, number, leader, nodes(&partition.replicas), nodes(&partition.in_sync)])
        });
    output.table(&Table::new("topic partition leader replicas isr", rows), "there are no such partitions");
    Ok(())
}

/// Creates each topic, even if another is refused.
async fn create(admin: &mut Admin, options: Create, output: Output) -> Result<()> {
    let Create { names, topic, partitions, replication_factor, config, if_not_exists } = options;
    let config = values::settings(&config)?;
    let mut seen = BTreeSet::new();
    let mut failure = None;
    for name in names.iter().chain(&topic).filter(|name| seen.insert(*name)) {
        let new = NewTopic { name: name.clone(), partitions, replication_factor, config: config.clone() };
        let is_created = match admin.create_topic(&new).await {
            Ok(()) => true,
            Err(error) if if_not_exists && error.code() == Some(ErrorCode::TopicAlreadyExists) => false,
            Err(error) => {
                let is_unanswered = error.code().is_none();
                let error = anyhow::Error::new(error).context(format!("cannot create topic {name}"));
                if let Some(earlier) = failure.replace(error) {
                    print_error(&format!("ottla: {}", hints::message(&earlier)));
                }
                if is_unanswered {
                    break;
                }
                continue;
            }
        };
        await_partitions(admin, name, 1).await;
        let sentence =
            if is_created { format!("created topic {name}") } else { format!("topic {name} exists already") };
        output.done(&sentence, &json!({"topic": name, "created": is_created}));
    }
    failure.map_or(Ok(()), Err)
}

async fn alter(state: &Path, admin: &mut Admin, options: Alter, output: Output) -> Result<()> {
    let Alter { topic, partitions, config, delete_config, dry_run, yes } = options;
    let name = topic.name();
    // Settings come first: they can be changed back if the partitions are refused.
    if !config.is_empty() || !delete_config.is_empty() {
        let changes = Changes::new(config, delete_config).with_dry_run(dry_run);
        configs::alter(state, admin, (ResourceType::Topic, name), (&changes, yes), output).await?;
    }
    if let (Some(partitions), true) = (partitions, dry_run) {
        admin.check_partitions(name, partitions).await.with_context(|| format!("cannot grow topic {name}"))?;
        let sentence = format!("topic {name} would have {partitions} partitions");
        output.done(&sentence, &json!({"topic": name, "partitions": partitions}));
    } else if let Some(partitions) = partitions {
        admin.create_partitions(name, partitions).await.with_context(|| format!("cannot grow topic {name}"))?;
        await_partitions(admin, name, partitions as usize).await;
        let sentence = format!("topic {name} has {partitions} partitions now");
        output.done(&sentence, &json!({"topic": name, "partitions": partitions}));
        owners::note_topic(state, admin, name, "reports an error while it asks for fewer partitions").await;
    }
    Ok(())
}

async fn delete(state: &Path, admin: &mut Admin, options: Delete, output: Output) -> Result<()> {
    let name = options.topic.name();
    // Other topics are deleted without a question, because scripts run on terminals too.
    let is_owned = owners::note_topic(state, admin, name, "recreates it empty if it is deleted").await;
    if is_owned && !options.yes && print::confirm(&format!("Delete topic {name} with all its records?"))? == Some(false)
    {
        bail!("topic {name} was not deleted");
    }
    let is_deleted = match admin.delete_topic(name).await {
        Err(error) if error.is_unknown_topic() && options.if_exists => false,
        Err(error) if error.is_unknown_topic() => return Err(missing(name)),
        deleted => deleted.map(|()| true).with_context(|| format!("cannot delete topic {name}"))?,
    };
    let sentence = if is_deleted { format!("deleted topic {name}") } else { format!("there is no topic {name}") };
    output.done(&sentence, &json!({"topic": name, "deleted": is_deleted}));
    Ok(())
}

/// Waits until the connected broker knows `count` partitions of a topic, so that the next command of a script finds
/// them. The change has been made either way, so a timeout is not an error.
pub(crate) async fn await_partitions(admin: &mut Admin, topic: &str, count: usize) {
    const PAUSE: Duration = Duration::from_millis(20);
    const WAIT_MAX: Duration = Duration::from_secs(10);
    let waiting = async {
        while admin.topic(topic).await.is_ok_and(|found| found.is_none_or(|found| found.partitions.len() < count)) {
            tokio::time::sleep(PAUSE).await;
        }
    };
    let _ = tokio::time::timeout(WAIT_MAX, waiting).await;
}

async fn offsets(admin: &mut Admin, topic: &str, time: Option<Timestamp>, output: Output) -> Result<()> {
    let partitions = select(admin, topic, &[]).await?;
    let starts = admin.offsets(&partitions, OffsetQuery::Edge(Edge::Beginning)).await?;
    let ends = admin.offsets(&partitions, OffsetQuery::Edge(Edge::End)).await?;
    let (columns, at_time) = match time {
        Some(time) => (
            "topic partition log-start-offset log-end-offset offset-at-time",
            admin.offsets(&partitions, OffsetQuery::Time(time)).await?,
        ),
        None => ("topic partition log-start-offset log-end-offset", Default::default()),
    };
    let rows = partitions.iter().map(|name| {
        let [start, end, at_time] = [&starts, &ends, &at_time].map(|offsets| offsets.get(name).map(|offset| offset.0));
        json!([name.0, name.1, start, end, at_time])
    });
    output.table(&Table::new(columns, rows), "the topic has no partitions");
    Ok(())
}

async fn delete_records(admin: &mut Admin, options: DeleteRecords, output: Output) -> Result<()> {
    /// Kafka's special offset for "up to the high watermark".
    const ALL: i64 = -1;
    let topic = options.topic.name();
    let partitions = select(admin, topic, options.partition.as_slice()).await?;
    let starts = if options.dry_run || (!options.yes && confirm::is_possible(output)) {
        let before = options.before_time.map(Before::Time).or(options.before.map(Offset).map(Before::Offset));
        let numbers = Vec::from_iter(partitions.iter().map(|(_, number)| *number));
        let preview = Box::pin(loss::of_deletion(admin, topic, &numbers, before.unwrap_or(Before::End))).await?;
        if options.dry_run {
            let previews = [preview];
            let details = json!({"topic": topic, "consequences": loss::json(&previews)});
            output.done(&format!("would delete records of topic {topic}"), &details);
            loss::print(&previews, output);
            return Ok(());
        }
        preview.confirm(admin, output).await?;
        // Records that have arrived since the preview stay.
        preview.kept()
    } else if let Some(time) = options.before_time {
        admin.offsets_from(&partitions, time).await?
    } else {
        partitions.into_iter().map(|name| (name, Offset(options.before.unwrap_or(ALL)))).collect()
    };
    let starts = admin.delete_records(&starts).await.with_context(|| format!("cannot delete records of {topic}"))?;
    let rows = starts.iter().map(|((topic, partition), start)| json!([topic, partition, start.0]));
    output.table(&Table::new("topic partition log-start-offset", rows), "the topic has no partitions");
    Ok(())
}

async fn elect_leaders(admin: &mut Admin, names: &[String], output: Output) -> Result<()> {
    let topics = named(admin, names).await?;
    let is_due = |one: &Partition| one.replicas.first().is_some_and(|id| *id != one.leader && one.in_sync.contains(id));
    let due: BTreeSet<_> = partitions(&topics).filter(|(_, one)| is_due(one)).map(|(name, _)| name).collect();
    let refused = admin.elect_preferred_leaders(&due).await.context("cannot elect leaders")?;
    if let Some(((topic, number), error)) = refused.first_key_value() {
        bail!("{} of {} kept the leader; {topic}-{number}: {error}", refused.len(), count(due.len(), "partition"));
    }
    let sentence = format!("elected the preferred leaders of {}", count(due.len(), "partition"));
    output.done(&sentence, &json!({"elected": due.len()}));
    Ok(())
}
