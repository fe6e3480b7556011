//! `ottla migrate release`: asks the mirror to move topics and groups, and waits for it, or opens them by force.
//!
//! A request is a mark on the new cluster ([`marks`]), so it outlives this command. [`ending`] removes the fences and the
//! other traces of a migration.

mod ending;
mod leftovers;
mod marks;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::{ArgGroup, Args};
use ottla_client::{Admin, Edge, NewRecord, OffsetQuery, Producer, ProducerSettings};
use ottla_mirroring::filter::Patterns;
use ottla_mirroring::migration::{Hold, METADATA_DELAY_MAX, Stage, Status, status_topic};
use ottla_mirroring::settings::FENCE;
use ottla_observer::migration::Migration;
use ottla_observer::now;
use serde_json::json;
use tokio::time::Instant;

use self::marks::{Item, Marks};
use super::source::NewRegistry;
use super::status::{NO_MIGRATION, Which, connect};
use crate::clusters::{self, Target};
use crate::output::{Output, Table};
use crate::print::{one_line, print_error};
use crate::values;

/// The pause between two readings of the marks.
const POLL: Duration = Duration::from_millis(100);
/// The pause between two readings of the status, and the most time that one may take from the wait.
const STATUS_POLL: Duration = Duration::from_secs(1);
const COLUMNS: &str = "kind name result detail";

/// Options of `ottla migrate release`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("subject").required(true).multiple(true)))]
pub(crate) struct Arguments {
    /// The topics whose producers have the new address, as a regular expression; may be repeated.
    #[arg(long, group = "subject", value_name = "REGEX")]
    topic: Vec<String>,
    /// Groups to move, as a regular expression; may be repeated. With a fence, a group moves by itself once a member
    /// waits on the new cluster.
    #[arg(long, group = "subject", value_name = "REGEX")]
    group: Vec<String>,
    /// All topics and groups.
    #[arg(long, group = "subject", conflicts_with_all = ["topic", "group"])]
    all: bool,
    /// Confirm that the old producers and consumers have stopped for good, so that topics and groups move even if they
    /// cannot be fenced. Also lets --unfence go on if the new cluster is lost.
    #[arg(long)]
    confirm: bool,
    /// Open them at once, because the mirror or the old cluster is lost, or a share group cannot finish. Records that
    /// were not copied stay behind, and groups may repeat records.
    #[arg(long)]
    force: bool,
    /// Remove the mirror's fences from the old cluster, to go back. Delete the mirror first.
    #[arg(long, group = "subject", requires = "from", conflicts_with_all = ["topic", "group", "all", "force", "finish"])]
    unfence: bool,
    /// The client properties of the old cluster, for --unfence.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["topic", "group", "all", "finish"])]
    from: Option<PathBuf>,
    /// End the migration: open the new registry for writes, and delete the mirror's topics. Delete the mirror first.
    #[arg(long, group = "subject", conflicts_with_all = ["topic", "group", "all", "force"])]
    finish: bool,
    /// How long to wait for the mirror.
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = values::duration)]
    timeout: Duration,
    #[command(flatten)]
    which: Which,
    #[command(flatten)]
    registry: NewRegistry,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

/// Runs the step that the options name. Each can be repeated.
///
/// # Errors
/// If the step is refused, or something chosen has not moved in time.
pub(super) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    clusters::runtime()?.block_on(Box::pin(async {
        if let Some(file) = arguments.from.as_deref().filter(|_| arguments.unfence) {
            return Box::pin(ending::unfence(state, file, arguments)).await;
        }
        let mut admin = connect(state, &arguments.target).await?;
        let (migration, others) = arguments.which.one(&mut admin).await?;
        if arguments.finish {
            Box::pin(ending::finish(&mut admin, migration, others, state, arguments)).await
        } else if arguments.force {
            Box::pin(force(state, &mut admin, &migration.unwrap_or_default(), others, arguments)).await
        } else {
            Box::pin(request(&mut admin, migration.context(NO_MIGRATION)?, arguments)).await
        }
    }))
}

async fn request(admin: &mut Admin, mut migration: Migration, arguments: &Arguments) -> Result<()> {
    ensure!(
        !migration.status.summary.is_stale(now().0),
        "the status is stale, because the mirror does not report\nhint: start the mirror; if it is lost, add --force"
    );
    let stages = marks::stages(&migration.status);
    let chosen = choose(&stages.keys().cloned().collect(), arguments)?;
    let mut held = marks::read(admin, &chosen).await?;
    held.retain(|item, mark| mark.is_some() && stages[item] == Stage::Held);
    let requests = plan_requests(&held, &migration.status, arguments.confirm)?;
    marks::write(admin, &requests).await?;
    Box::pin(await_moves(admin, &mut migration, held.into_keys().collect(), arguments)).await?;

    let found = marks::read(admin, &chosen).await?;
    migration.catch_up(admin).await?;
    let outcomes: BTreeMap<_, _> =
        chosen.iter().map(|item| (item, decide_outcome(item, &found, stages[item], &migration.status))).collect();
    let rows = outcomes.iter().map(|(item, (result, detail))| json!([item.kind(), item.name(), result, detail]));
    arguments.output.table(&Table::new(COLUMNS, rows), "the migration has no topics or groups");
    let failures = outcomes.iter().filter_map(|(item, (_, detail))| Some(format!("{item}: {}", detail.as_ref()?)));
    let failures: Vec<String> = failures.collect();
    ensure!(failures.is_empty(), "{} of {} did not move; {}", failures.len(), chosen.len(), one_line(&failures[0]));
    ensure!(
        !arguments.all || migration.status.summary.is_ready,
        "the migration is not ready, so topics or groups may be missing\nhint: `ottla migrate status` says why"
    );
    Ok(())
}

/// Returns the items that the options name. A pattern that matches nothing is an error, since producers would wait on.
fn choose(known: &BTreeSet<Item>, arguments: &Arguments) -> Result<BTreeSet<Item>> {
    let mut chosen = if arguments.all { known.clone() } else { BTreeSet::new() };
    for (kind, texts) in [("topic", &arguments.topic), ("group", &arguments.group)] {
        for text in texts {
            let patterns = Patterns::parse(text).map_err(anyhow::Error::msg).with_context(|| format!("--{kind}"))?;
            let mut found = known.iter().filter(|item| item.kind() == kind && patterns.matches(item.name())).peekable();
            ensure!(
                found.peek().is_some(),
                "--{kind} must match the whole name of a {kind} of the migration (got {text}); see `ottla migrate status`"
            );
            chosen.extend(found.cloned());
        }
    }
    Ok(chosen)
}

/// Returns the new marks of held items. A plain release leaves a pending confirmation alone.
fn plan_requests(held: &Marks, status: &Status, is_confirmed: bool) -> Result<Marks> {
    let mut requests = Marks::new();
    for (item, mark) in held {
        if is_confirmed {
            requests.insert(item.clone(), Some(Hold::Confirm));
        } else if *mark != Some(Hold::Confirm) {
            ensure!(
                status.summary.may_fence,
                "the mirror may not fence the old cluster, so a forgotten client could go on using {item} there\n\
                 hint: set {FENCE}=true, or stop the old clients for good and add --confirm"
            );
            requests.insert(item.clone(), Some(Hold::Fence));
        }
    }
    Ok(requests)
}

fn is_share(item: &Item, status: &Status) -> bool {
    matches!(item, Item::Group(id) if status.groups.get(id).is_some_and(|group| group.is_share))
}

/// Waits until each item has moved, was refused or has a failed copy, or until the timeout. Names each failed copy at
/// once, since groups may wait for it too.
async fn await_moves(
    admin: &mut Admin,
    migration: &mut Migration,
    mut pending: BTreeSet<Item>,
    arguments: &Arguments,
) -> Result<()> {
    let (began, mut status_read) = (Instant::now(), Instant::now());
    let mut unseen = pending.clone();
    let mut failed = BTreeSet::new();
    // Even with a short timeout, the earlier mark must not pass for a refusal.
    while !pending.is_empty() && (began.elapsed() < arguments.timeout || !unseen.is_empty()) {
        tokio::time::sleep(POLL).await;
        if STATUS_POLL <= status_read.elapsed() {
            // The last reading, after the wait, reports an error.
            let _ = tokio::time::timeout(STATUS_POLL, migration.catch_up(admin)).await;
            status_read = Instant::now();
        }
        for (name, topic) in &migration.status.topics {
            if let Some(failure) = topic.failure.as_ref().filter(|_| failed.insert(name.clone())) {
                arguments.output.remark(&one_line(&format!("the copy of topic {name} has failed: {failure}")));
            }
        }
        if METADATA_DELAY_MAX < began.elapsed() {
            unseen.clear();
        }
        let found = match marks::read(admin, &pending).await {
            Err(error) if error.is_retriable() => continue,
            found => found?,
        };
        unseen.retain(|item| found.get(item) == Some(&Some(Hold::Wait)));
        pending.retain(|item| {
            let is_asked = matches!(found.get(item), Some(Some(Hold::Fence | Hold::Confirm)));
            unseen.contains(item) || (is_asked && failure(item, &migration.status).is_none())
        });
    }
    Ok(())
}

/// Returns why the copy of a topic has stopped.
fn failure<'a>(item: &Item, status: &'a Status) -> Option<&'a str> {
    let Item::Topic(name) = item else { return None };
    status.topics.get(name)?.failure.as_deref()
}

/// Returns the result for an item, and the reason unless it has moved.
fn decide_outcome(item: &Item, found: &Marks, stage: Stage, status: &Status) -> (&'static str, Option<String>) {
    const LAPSED: &str = "it had a member or a commit on the old cluster just before or after the confirmation; \
        stop its old instances, wait until `ottla migrate status` shows no members, and confirm again";
    let reasons = match item {
        Item::Topic(name) => status.topics.get(name).map(|topic| (topic.delay.as_deref(), topic.refusal.as_deref())),
        Item::Group(id) => status.groups.get(id).map(|group| (group.delay.as_deref(), Some(LAPSED))),
    };
    let (delay, refusal) = reasons.unwrap_or_default();
    let unknown = "`ottla migrate status` says why";
    match found.get(item) {
        _ if stage == Stage::Conflict => {
            ("Refused", Some("it was in use on the new cluster before it could be held".into()))
        }
        None => ("Refused", Some("it is missing on the new cluster".into())),
        Some(None) => ("Moved", None),
        Some(Some(Hold::Wait)) => ("Refused", Some(refusal.unwrap_or(unknown).into())),
        Some(Some(Hold::Fence | Hold::Confirm)) => {
            let failure = failure(item, status).map(|cause| format!("its copy has failed: {cause}"));
            ("Waiting", Some(format!("{}; the request stands", failure.as_deref().or(delay).unwrap_or(unknown))))
        }
    }
}

async fn force(
    state: &Path,
    admin: &mut Admin,
    migration: &Migration,
    others: Vec<Migration>,
    arguments: &Arguments,
) -> Result<()> {
    let status = &migration.status;
    let found = marks::read_all(admin, status, others).await?;
    let known = found.keys().cloned().chain(marks::stages(status).into_keys()).collect();
    let mut chosen = choose(&known, arguments)?;
    chosen.retain(|item| matches!(found.get(item), Some(Some(_))));
    let names = chosen.iter().filter(|item| matches!(item, Item::Topic(name) if status.topics.contains_key(name)));
    let names = Vec::from_iter(names.map(Item::name));
    if !names.is_empty() {
        match Box::pin(store_ends(admin, (state, &arguments.target), &migration.alias, &names)).await {
            Ok(are_final) => ensure!(are_final, "the mirror still copies these topics; stop it, or omit --force"),
            // The last resort must work in a damaged cluster too.
            Err(error) => print_error(&format!(
                "cannot store where the copies end, so groups that move later may repeat records: {error:#}"
            )),
        }
    }
    let age = ottla_advice::duration(now().0.saturating_sub(status.summary.source_seen_ms) as f64 / 1000.0);
    let rows = chosen.iter().map(|item| {
        let last = match item {
            Item::Topic(name) => status.topics.get(name).map(|topic| format!("lag {}", topic.lag)),
            Item::Group(id) => {
                status.groups.get(id).map(|group| format!("old members: {}", ottla_advice::list(&group.members)))
            }
        };
        let detail = last.map_or("its last state is not known".to_owned(), |last| format!("{last}, as of {age} ago"));
        json!([item.kind(), item.name(), "Forced", detail])
    });
    let table = Table::new(COLUMNS, rows);
    if !table.is_empty() {
        print_error(
            "records that were not copied stay on the old cluster, and groups resume at their last copied offsets",
        );
    }
    for item in chosen.iter().filter(|item| is_share(item, status)) {
        print_error(&format!("share {item} repeats any records that it acknowledged beyond its start offsets"));
    }
    marks::write(admin, &chosen.into_iter().map(|item| (item, None)).collect()).await?;
    arguments.output.table(&table, "none of them is held");
    Ok(())
}

/// Stores the ends of copies, which nothing tells once producers write. Returns whether they are still the same.
async fn store_ends(admin: &mut Admin, (state, target): (&Path, &Target), alias: &str, names: &[&str]) -> Result<bool> {
    let mut partitions = Vec::new();
    for (name, topic) in admin.topics_named(names).await? {
        partitions.extend((0..topic?.partitions.len() as i32).map(|number| (name.clone(), number)));
    }
    let ends = admin.offsets(&partitions, OffsetQuery::Edge(Edge::End)).await?;
    let mut status = Status::default();
    for name in &partitions {
        status.forced.entry(name.0.clone()).or_default().push(ends.get(name).context("a partition has no leader")?.0);
    }
    let changes = status.changes_since(&Status::default()).into_iter();
    let records = changes.map(|(key, value)| NewRecord { key: Some(key), value: Some(value), ..NewRecord::default() });
    let (addresses, connection) = target.connection(state, "")?;
    let settings = ProducerSettings { delivery_max: connection.timeout, connection, ..ProducerSettings::default() };
    let mut producer = Producer::connect(&addresses, settings).await?;
    producer.send(&status_topic(alias), &Vec::from_iter(records)).await?;
    tokio::time::sleep(POLL).await;
    Ok(admin.offsets(&partitions, OffsetQuery::Edge(Edge::End)).await? == ends)
}
