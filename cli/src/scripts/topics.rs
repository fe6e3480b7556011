//! `kafka-topics` and `kafka-get-offsets`.

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::{Context, Result, ensure};
use clap::{ArgGroup, Args};
use ottla_client::admin::configs::{Config, Origin, ResourceType};
use ottla_client::{Admin, ClientError, Edge, ErrorCode, NewTopic, NodeId, OffsetQuery, Partition, Timestamp, Topic};
use ottla_vocabulary::Uuid;
use regex_lite::Regex;

use super::joined;
use super::replicas::{Replicas, UNKNOWN, create, eligible, grow};
use crate::print::{one_line, print_line};
use crate::session::Session;
use crate::topics::{await_partitions, partitions};
use crate::values;

/// Lists, describes, creates, grows and deletes topics.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("action").required(true)))]
pub(super) struct Options {
    /// Print the names of the topics.
    #[arg(long, group = "action")]
    list: bool,
    /// Show topics and their partitions.
    #[arg(long, group = "action")]
    describe: bool,
    /// Create a topic.
    #[arg(long, group = "action", requires = "topic")]
    create: bool,
    /// Add partitions.
    #[arg(long, group = "action", requires = "topic", requires = "partitions")]
    alter: bool,
    /// Delete topics.
    #[arg(long, group = "action", requires = "topic")]
    delete: bool,
    /// A name, or a regular expression.
    #[arg(long)]
    topic: Option<String>,
    /// The id of the topic to describe. It overrides --topic unless it is zero.
    #[arg(long, allow_hyphen_values = true, conflicts_with_all = ["list", "create", "alter", "delete"])]
    topic_id: Option<Uuid>,
    /// The number of partitions.
    #[arg(long, conflicts_with_all = ["list", "describe", "delete"])]
    partitions: Option<i32>,
    /// The number of replicas of a new topic.
    #[arg(long, conflicts_with_all = ["list", "describe", "alter", "delete"])]
    replication_factor: Option<i16>,
    /// The brokers of every partition, such as `1:2,2:3`.
    #[arg(long, value_name = "IDS,…", value_delimiter = ',', value_parser = Replicas::parse)]
    #[arg(conflicts_with_all = ["list", "describe", "delete", "replication_factor"])]
    replica_assignment: Vec<Replicas>,
    /// A setting of a new topic; may be repeated.
    #[arg(long, value_name = "KEY=VALUE", conflicts_with_all = ["list", "describe", "alter", "delete"])]
    config: Vec<String>,
    /// Succeed if there is no such topic.
    #[arg(long, conflicts_with = "create")]
    if_exists: bool,
    /// Succeed if the topic exists.
    #[arg(long, conflicts_with_all = ["list", "describe", "alter", "delete"])]
    if_not_exists: bool,
    /// Omit internal topics.
    #[arg(long)]
    exclude_internal: bool,
    /// Describe only topics with settings, without their partitions.
    #[arg(long, conflicts_with_all = ["list", "create", "alter", "delete"])]
    topics_with_overrides: bool,
    /// Describe only partitions with a replica that is not in sync.
    #[arg(long, conflicts_with_all = ["list", "create", "alter", "delete"])]
    under_replicated_partitions: bool,
    /// Describe only partitions without a leader.
    #[arg(long, conflicts_with_all = ["list", "create", "alter", "delete"])]
    unavailable_partitions: bool,
    /// Describe only partitions below min.insync.replicas.
    #[arg(long, conflicts_with_all = ["list", "create", "alter", "delete"])]
    under_min_isr_partitions: bool,
    /// Describe only partitions at min.insync.replicas.
    #[arg(long, conflicts_with_all = ["list", "create", "alter", "delete"])]
    at_min_isr_partitions: bool,
}

/// Prints an offset of each partition.
#[derive(Debug, Args)]
pub(super) struct OffsetOptions {
    /// A name, or a regular expression.
    #[arg(long)]
    topic: Option<String>,
    /// Only these partitions, separated by commas.
    #[arg(long, value_delimiter = ',')]
    partitions: Vec<i32>,
    /// Topics or patterns with their partitions, such as `a:1,b:0-3,c,d:5-,:-3`. A range excludes its end.
    #[arg(long, value_delimiter = ',', value_parser = selection, conflicts_with_all = ["topic", "partitions"])]
    topic_partitions: Vec<Selection>,
    /// `latest` or -1, `earliest` or -2, or a timestamp in milliseconds.
    #[arg(long, default_value = "latest", allow_negative_numbers = true, value_parser = query)]
    time: OffsetQuery,
    /// Omit internal topics.
    #[arg(long)]
    exclude_internal_topics: bool,
}

/// An item of `--topic-partitions`.
#[derive(Clone, Debug)]
struct Selection {
    topic: Option<String>,
    numbers: Range<i32>,
}

/// Runs `kafka-topics`. Kafka's script prints a refusal to standard output, where init steps look for "already exists".
pub(super) async fn run(session: &mut Session, options: Options) -> Result<()> {
    Box::pin(act(session, &options)).await.inspect_err(|error| {
        let message = match error.downcast_ref::<ClientError>() {
            Some(ClientError::Refused { message, .. }) => message.clone(),
            _ => error.to_string(),
        };
        print_line(&format!("Error while executing topic command : {}", one_line(&message)));
    })
}

/// Runs `kafka-get-offsets`.
pub(super) async fn offsets(session: &mut Session, options: OffsetOptions) -> Result<()> {
    let mut selections = options.topic_partitions;
    if selections.is_empty() {
        selections.push(Selection { topic: options.topic, numbers: 0..i32::MAX });
    }
    let only = selections[0].topic.as_deref().filter(|_| selections.len() == 1);
    let topics = matching(&mut session.admin, only, options.exclude_internal_topics).await?;
    let mut names: Vec<(String, i32)> = Vec::new();
    for Selection { topic, numbers } in selections {
        let pattern = pattern(topic.as_deref())?;
        let all = partitions(&topics).map(|(name, _)| name);
        names.extend(all.filter(|(name, number)| numbers.contains(number) && pattern.is_match(name)));
    }
    names.retain(|(_, number)| options.partitions.is_empty() || options.partitions.contains(number));
    ensure!(!names.is_empty(), "no partition matches --topic and --partitions, or --topic-partitions");
    for ((topic, number), offset) in session.admin.offsets(&names, options.time).await? {
        if 0 <= offset.0 {
            print_line(&format!("{topic}:{number}:{}", offset.0));
        }
    }
    Ok(())
}

async fn act(session: &mut Session, options: &Options) -> Result<()> {
    let name = options.topic.as_deref().unwrap_or_default();
    if options.create {
        let new = NewTopic {
            name: name.to_owned(),
            partitions: options.partitions,
            replication_factor: options.replication_factor,
            config: values::settings(&options.config)?,
        };
        match create(session, &new, &options.replica_assignment).await {
            Ok(()) => print_line(&format!("Created topic {name}.")),
            Err(error) if options.if_not_exists && error.code() == Some(ErrorCode::TopicAlreadyExists) => {}
            Err(error) => return Err(error.into()),
        }
        await_partitions(&mut session.admin, name, 1).await;
        return Ok(());
    }
    let id = options.topic_id.filter(|id| !id.is_zero());
    let wanted = options.topic.as_deref().filter(|_| id.is_none());
    let mut topics = matching(&mut session.admin, wanted, options.exclude_internal).await?;
    if let Some(id) = id {
        topics.retain(|topic| topic.id.0 == id);
        ensure!(options.if_exists || !topics.is_empty(), "TopicId '{id}' does not exist as expected");
    }
    let may_be_empty = options.list || options.if_exists || options.topic.is_none();
    ensure!(may_be_empty || !topics.is_empty(), "Topic '{name}' does not exist as expected");
    let mut connection = session.connection();
    for topic in &topics {
        if options.describe {
            let leaders = eligible(&mut connection, session.bounds(i16::MAX), &topic.name).await?;
            describe(&mut session.admin, topic, &leaders, options).await?;
        } else if options.delete {
            session.admin.delete_topic(&topic.name).await?;
        } else if let Some(count) = options.partitions.filter(|_| options.alter) {
            grow(session, topic, count, &options.replica_assignment).await?;
            await_partitions(&mut session.admin, &topic.name, count as usize).await;
        } else {
            print_line(&topic.name);
        }
    }
    Ok(())
}

/// Returns the topics that `--topic` selects. A valid name is no pattern, so that deleting `a.b` spares `a-b`.
async fn matching(admin: &mut Admin, wanted: Option<&str>, excludes_internal: bool) -> Result<Vec<Topic>> {
    let mut topics: Vec<Topic> = if let Some(name) = wanted.filter(|text| is_name(text)) {
        admin.topic(name).await?.into_iter().collect()
    } else {
        let pattern = pattern(wanted)?;
        admin.topics().await?.into_iter().filter(|topic| pattern.is_match(&topic.name)).collect()
    };
    topics.retain(|topic| !(excludes_internal && topic.is_internal));
    Ok(topics)
}

fn is_name(text: &str) -> bool {
    text.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter))
}

/// Returns the pattern for a name, for a regular expression, or else for all topics.
fn pattern(wanted: Option<&str>) -> Result<Regex> {
    let wanted = wanted.unwrap_or(".*");
    let choices = if is_name(wanted) { regex_lite::escape(wanted) } else { wanted.replace(',', "|").replace(' ', "") };
    let pattern = Regex::new(&format!("^(?:{})$", choices.trim_matches(['"', '\''])));
    pattern.with_context(|| format!("--topic must be a name or a regular expression (got {wanted:?})"))
}

async fn describe(
    admin: &mut Admin,
    topic: &Topic,
    leaders: &BTreeMap<i32, [String; 2]>,
    options: &Options,
) -> Result<()> {
    let name = &topic.name;
    let needs_minimum = options.under_min_isr_partitions || options.at_min_isr_partitions;
    let is_filtered = needs_minimum || options.under_replicated_partitions || options.unavailable_partitions;
    let mut configs: BTreeMap<String, Config> = match admin.config(ResourceType::Topic, name).await {
        // A user who may not read the configuration still sees the partitions.
        Err(error) if !needs_minimum && error.code() == Some(ErrorCode::TopicAuthorizationFailed) => BTreeMap::new(),
        configs => configs?,
    };
    let minimum: usize =
        configs.get("min.insync.replicas").and_then(|one| one.value.as_deref()?.parse().ok()).unwrap_or(1);
    configs.retain(|_, config| config.origin != Origin::Default);
    let has_heading = if options.topics_with_overrides { !configs.is_empty() } else { !is_filtered };
    if has_heading {
        let settings = configs.iter().map(|(key, one)| format!("{key}={}", one.value.as_deref().unwrap_or("null")));
        print_line(&format!(
            "Topic: {name}\tTopicId: {}\tPartitionCount: {}\tReplicationFactor: {}\tConfigs: {}",
            topic.id,
            topic.partitions.len(),
            topic.partitions.first().map_or(0, |first| first.replicas.len()),
            one_line(&joined(settings, ","))
        ));
    }
    for (number, Partition { leader, replicas, in_sync, .. }) in (0_i32..).zip(&topic.partitions) {
        let is_unavailable = *leader == NodeId::NONE;
        let reasons = [
            !is_filtered && !options.topics_with_overrides,
            options.under_replicated_partitions && in_sync.len() < replicas.len(),
            options.unavailable_partitions && is_unavailable,
            options.under_min_isr_partitions && (is_unavailable || in_sync.len() < minimum),
            options.at_min_isr_partitions && in_sync.len() == minimum,
        ];
        if reasons.contains(&true) {
            let leader = if is_unavailable { "none".to_owned() } else { leader.0.to_string() };
            let [replicas, in_sync] = [replicas, in_sync].map(|ids| joined(ids.iter().map(|id| id.0), ","));
            let [elr, last_known] =
                leaders.get(&number).map_or([UNKNOWN; 2], |lists| lists.each_ref().map(String::as_str));
            print_line(&format!(
                "\tTopic: {name}\tPartition: {number}\tLeader: {leader}\tReplicas: {replicas}\tIsr: {in_sync}\t\
                 Elr: {elr}\tLastKnownElr: {last_known}"
            ));
        }
    }
    Ok(())
}

fn selection(text: &str) -> Result<Selection, &'static str> {
    let (topic, range) = text.split_once(':').unwrap_or((text, ""));
    let bound = |digits: &str, open: i32| match digits.parse::<i32>() {
        Ok(number @ 0..) => Ok(number),
        _ if digits.is_empty() => Ok(open),
        _ => Err("the partitions after the colon must be a number, or a range such as 0-3, 5- or -3"),
    };
    let numbers = match range.split_once('-') {
        Some((start, end)) => bound(start, 0)?..bound(end, i32::MAX)?,
        // An empty item, as after a trailing comma, selects nothing.
        None if text.is_empty() => Range::default(),
        None => bound(range, 0)?..bound(range, i32::MAX)?.saturating_add(1),
    };
    Ok(Selection { topic: (!topic.is_empty()).then(|| topic.to_owned()), numbers })
}

fn query(text: &str) -> Result<OffsetQuery, &'static str> {
    match (text, text.parse::<i64>()) {
        ("latest" | "-1", _) => Ok(OffsetQuery::Edge(Edge::End)),
        ("earliest" | "-2", _) => Ok(OffsetQuery::Edge(Edge::Beginning)),
        (_, Ok(millis @ 0..)) => Ok(OffsetQuery::Time(Timestamp(millis))),
        _ => Err("must be latest, -1, earliest, -2, or a timestamp in milliseconds"),
    }
}
