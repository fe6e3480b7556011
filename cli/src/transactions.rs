//! `ottla transactions`: shows transactions and producers, and finds and aborts hanging transactions.
//!
//! A transaction hangs when a partition has it open and no coordinator will ever end it. It blocks `read_committed`
//! consumers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Subcommand};
use ottla_client::Admin;
use ottla_client::admin::members::PartitionName;
use ottla_client::admin::transactions::{ActiveProducer, Transaction, TransactionFilter};
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, ProducerId};
use serde_json::{Value, json};

use crate::help::Examples;
use crate::output::{Output, Table, Unit, progress};
use crate::topics;
use crate::values::{self, OneTopic, shown};

/// The topic whose partition leaders are the transaction coordinators.
const STATE_TOPIC: &str = "__transaction_state";

pub(crate) const EXAMPLES: Examples = &[
    (
        "List the transactions that have been open for more than a minute",
        "ottla transactions list --state Ongoing --older-than 1m",
    ),
    ("Show the last transaction of a transactional id", "ottla transactions describe importer"),
    ("Show who has written to a partition", "ottla transactions describe-producers orders --partition 0"),
    ("Find transactions that block readers, and the commands that abort them", "ottla transactions find-hanging"),
    ("Fence a producer and abort its open transaction", "ottla transactions force-terminate importer"),
];

/// The number of partitions whose producers are requested at once. It bounds the size of a response.
const PARTITIONS_MAX: usize = 500;
const PRODUCER_COLUMNS: &str = "topic partition producer-id producer-epoch coordinator-epoch last-sequence last-timestamp transaction-start-offset";

/// The subcommands of `ottla transactions`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// List the transactional ids (the default).
    List(List),
    /// Show the current or last transaction of a transactional id.
    Describe(OneId),
    /// Show the producers that partitions remember.
    #[command(visible_alias = "producers")]
    DescribeProducers {
        #[command(flatten)]
        topic: OneTopic,
        /// Only this partition.
        #[arg(long, value_name = "NUMBER")]
        partition: Option<i32>,
    },
    /// Find open transactions that no coordinator will end.
    FindHanging(FindHanging),
    /// Abort a hanging transaction in one partition.
    Abort {
        #[command(flatten)]
        topic: OneTopic,
        /// The partition.
        #[arg(long, value_name = "NUMBER")]
        partition: i32,
        /// The first offset of the transaction, as find-hanging shows it.
        #[arg(long, value_name = "OFFSET")]
        start_offset: i64,
    },
    /// Fence the producer of a transactional id, and abort its open transaction in all partitions.
    ForceTerminate(OneId),
}

/// Options of `ottla transactions list`.
#[derive(Debug, Default, Args)]
pub(crate) struct List {
    /// Only those in one of these states, such as Ongoing or CompleteAbort.
    #[arg(long, value_delimiter = ',')]
    state: Vec<String>,
    /// Only those that began longer ago than this, such as 5m.
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    older_than: Option<Duration>,
}

/// One transactional id, given as an argument or with the option of Kafka's scripts.
#[derive(Debug, Args)]
pub(crate) struct OneId {
    /// The transactional id. `--transactional-id ID` works too.
    #[arg(required_unless_present = "transactional_id", conflicts_with = "transactional_id")]
    id: Option<String>,
    #[arg(long, hide = true)]
    transactional_id: Option<String>,
}

/// Options of `ottla transactions find-hanging`.
#[derive(Debug, Args)]
pub(crate) struct FindHanging {
    /// Only in this topic.
    #[arg(long)]
    topic: Option<String>,
    /// Only in this partition of the topic.
    #[arg(long, requires = "topic", value_name = "NUMBER")]
    partition: Option<i32>,
    /// Only in partitions that this broker has a replica of.
    #[arg(long, value_name = "ID")]
    broker_id: Option<i32>,
    /// Only transactions whose last record is at least this many minutes old.
    #[arg(long, value_name = "MINUTES", default_value_t = 15)]
    max_transaction_timeout: u32,
}

/// Runs a subcommand.
pub(crate) async fn run(admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    match action.unwrap_or(Action::List(List::default())) {
        Action::List(List { state, older_than }) => {
            let listed =
                admin.transactions(&TransactionFilter { states: state, older_than, ..Default::default() }).await?;
            let rows = listed.iter().map(|(id, one)| json!([id, one.coordinator.0, one.producer_id.0, one.state]));
            output.table(
                &Table::new("transactional-id coordinator producer-id state", rows),
                "there are no such transactions",
            );
        }
        Action::Describe(id) => {
            let (id, found) = find(admin, id).await?;
            let partitions: Vec<String> =
                found.partitions.iter().map(|(topic, number)| format!("{topic}-{number}")).collect();
            let (timeout_ms, started) = (found.timeout.as_millis() as u64, found.started.map(shown));
            let row =
                json!([id, found.state, found.producer_id.0, found.producer_epoch.0, timeout_ms, started, partitions]);
            output.table(
                &Table::new("transactional-id state producer-id producer-epoch timeout-ms started partitions", [row]),
                "",
            );
        }
        Action::DescribeProducers { topic, partition } => {
            let partitions = topics::select(admin, topic.name(), partition.as_slice()).await?;
            let producers = admin.producers(&partitions).await?;
            let rows = producers.iter().flat_map(|(name, all)| all.iter().map(move |one| producer_row(name, one)));
            output.table(&Table::new(PRODUCER_COLUMNS, rows), "the partitions remember no producers");
        }
        Action::FindHanging(options) => find_hanging(admin, &options, output).await?,
        Action::Abort { topic, partition, start_offset } => {
            abort(admin, &(topic.name().to_owned(), partition), Offset(start_offset), output).await?;
        }
        Action::ForceTerminate(id) => {
            let (id, _) = find(admin, id).await?;
            admin.fence_producer(&id).await.with_context(|| format!("cannot fence {id}"))?;
            let sentence = format!("fenced the producer of {id}; it has no open transaction now");
            output.done(&sentence, &json!({"transactionalId": id, "fenced": true}));
        }
    }
    Ok(())
}

async fn find(admin: &mut Admin, id: OneId) -> Result<(String, Transaction)> {
    let id = id.id.or(id.transactional_id).expect("one of the two is required");
    let found = admin.transaction(&id).await?;
    let found = found.with_context(|| format!("there is no transactional id {id}; `ottla transactions` lists them"))?;
    Ok((id, found))
}

fn producer_row((topic, partition): &PartitionName, producer: &ActiveProducer) -> Value {
    let ActiveProducer { id, epoch, last_sequence, last_timestamp, coordinator_epoch, transaction_start } = *producer;
    let start = transaction_start.map(|offset| offset.0);
    json!([topic, partition, id.0, epoch.0, coordinator_epoch, last_sequence, shown(last_timestamp), start])
}

async fn find_hanging(admin: &mut Admin, options: &FindHanging, output: Output) -> Result<()> {
    let found = topics::named(admin, options.topic.as_slice()).await?;
    let partitions: Vec<PartitionName> = topics::partitions(&found)
        .filter(|(name, _)| options.partition.is_none_or(|number| number == name.1))
        .filter(|(_, partition)| options.broker_id.is_none_or(|id| partition.replicas.contains(&NodeId(id))))
        .map(|(name, _)| name)
        .collect();
    let limit = values::ago(Duration::from_secs(60 * u64::from(options.max_transaction_timeout)));
    let bar = progress(Some(partitions.len() as u64), Unit::Items("partitions"));
    let mut hanging = Vec::new();
    for part in partitions.chunks(PARTITIONS_MAX) {
        let mut open = Vec::new();
        for (name, producers) in admin.producers(&part.iter().cloned().collect()).await? {
            let is_old = |one: &ActiveProducer| one.transaction_start.is_some() && one.last_timestamp <= limit;
            open.extend(producers.into_iter().filter(is_old).map(|producer| (name.clone(), producer)));
        }
        let coordinated = coordinated(admin, open.iter().map(|(_, producer)| producer.id).collect()).await?;
        open.retain(|(name, producer)| !coordinated.contains_key(&(producer.id, name.clone())));
        // A transaction that has ended since the first request is not hanging.
        let again = admin.producers(&open.iter().map(|(name, _)| name.clone()).collect()).await?;
        open.retain(|(name, producer)| again.get(name).is_some_and(|producers| producers.contains(producer)));
        hanging.extend(open);
        bar.inc(part.len() as u64);
    }
    drop(bar);
    let rows = hanging.iter().map(|(name, producer)| producer_row(name, producer));
    output.table(&Table::new(PRODUCER_COLUMNS, rows), "no transaction is hanging");
    for ((topic, partition), producer) in &hanging {
        let start = producer.transaction_start.expect("the transaction is open");
        output.remark(&format!(
            "to abort: `ottla transactions abort {topic} --partition {partition} --start-offset {start}`"
        ));
    }
    Ok(())
}

/// Returns the partitions in which coordinators will end a transaction of these producers, each with its transactional id.
async fn coordinated(
    admin: &mut Admin,
    producers: BTreeSet<ProducerId>,
) -> Result<BTreeMap<(ProducerId, PartitionName), String>> {
    let mut coordinated = BTreeMap::new();
    if producers.is_empty() {
        return Ok(coordinated);
    }
    // A coordinator that stops or moves around the requests is missed, and its live transactions would seem to hang.
    let (leaders, moved) =
        (coordinators(admin).await?, "a transaction coordinator has stopped or moved meanwhile; try again");
    ensure!(admin.confirm_transaction_coordinators(&leaders).await?, "{moved}");
    let filter = TransactionFilter { producers: producers.into_iter().collect(), ..TransactionFilter::default() };
    let by_broker = admin.transactions_by_broker(&filter).await?;
    let has_asked_all = leaders.iter().all(|(leader, _)| by_broker.contains_key(leader));
    for (id, listed) in by_broker.into_values().flatten() {
        let partitions = admin.transaction(&id).await?.map(|found| found.partitions).unwrap_or_default();
        coordinated.extend(partitions.into_iter().map(|name| ((listed.producer_id, name), id.clone())));
    }
    ensure!(has_asked_all && admin.confirm_transaction_coordinators(&leaders).await?, "{moved}");
    Ok(coordinated)
}

/// Returns the coordinator of each partition of the state topic, with its epoch. Fails if one is down: its transactions
/// would not be listed and would seem to hang, although it may still commit them.
async fn coordinators(admin: &mut Admin) -> Result<Vec<(NodeId, LeaderEpoch)>> {
    let state = admin.topic(STATE_TOPIC).await.with_context(|| format!("cannot describe {STATE_TOPIC}"))?;
    let partitions = state.map(|topic| topic.partitions).unwrap_or_default();
    if let Some(number) = partitions.iter().position(|partition| partition.leader == NodeId::NONE) {
        bail!(
            "{STATE_TOPIC}-{number} has no leader, and its coordinator may still commit open transactions; start its brokers first"
        );
    }
    Ok(partitions.iter().map(|partition| (partition.leader, partition.leader_epoch)).collect())
}

async fn abort(admin: &mut Admin, name: &PartitionName, start: Offset, output: Output) -> Result<()> {
    let (topic, partition) = name;
    let partitions = topics::select(admin, topic, &[*partition]).await?;
    let producers = admin.producers(&partitions).await?.remove(name).unwrap_or_default();
    let Some(producer) = producers.into_iter().find(|producer| producer.transaction_start == Some(start)) else {
        bail!(
            "no open transaction starts at offset {start} of {topic}-{partition}; `ottla transactions producers {topic}` shows the open ones"
        );
    };
    if let Some(id) = coordinated(admin, BTreeSet::from([producer.id])).await?.get(&(producer.id, name.clone())) {
        bail!(
            "this transaction is not hanging: the coordinator of {id} may still commit it. \
             `ottla transactions force-terminate {id}` aborts it in all its partitions"
        );
    }
    // Otherwise the marker could hit the producer's next transaction.
    let is_unchanged = admin.producers(&partitions).await?.get(name).is_some_and(|now| now.contains(&producer));
    ensure!(is_unchanged, "the producer has written to {topic}-{partition} meanwhile; run find-hanging again");
    admin.abort_transaction(name, &producer).await.context("cannot abort the transaction")?;
    let sentence =
        format!("aborted the transaction of producer {} at offset {start} of {topic}-{partition}", producer.id.0);
    output.done(
        &sentence,
        &json!({"topic": topic, "partition": partition, "producerId": producer.id.0, "aborted": true}),
    );
    Ok(())
}
