//! `ottla reassign`: plans how partitions move between brokers, starts the moves, and waits for them.
//!
//! Plans use the JSON format of `kafka-reassign-partitions`, so either program can execute the other's plans.

mod file;
mod generate;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Subcommand};
use ottla_administration::balancing::throttle::{self, Owner, Throttle};
use ottla_client::admin::members::{PartitionName, Reassignment};
use ottla_client::{Admin, ClientError};
use ottla_vocabulary::NodeId;
use serde_json::json;

use crate::help::Examples;
use crate::output::{Output, Table, Unit, count, nodes, progress};
use crate::print::print_error;
use crate::{topics, values};

pub(crate) const EXAMPLES: Examples = &[
    (
        "Plan two replicas of each partition, spread over three brokers",
        "ottla reassign generate --topic orders --broker-list 1,2,3 --replication-factor 2 > plan.json",
    ),
    ("Carry out the plan at a limited rate, and wait for it", "ottla reassign execute plan.json --throttle 50MiB"),
    ("Show what is moving", "ottla reassign list"),
    ("Check that the plan is complete", "ottla reassign verify plan.json"),
    ("Stop the moves of a plan", "ottla reassign cancel plan.json"),
];

/// The first and the longest pause between polls. The pause doubles each time.
const PAUSES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(1));
/// The number of polls after which replicas that differ from the plan, with nothing moving, count as final. The
/// connected broker learns of a completed move slightly later than the controller.
const POLLS_MAX: usize = 8;

/// The replicas of each partition, the preferred leader first.
type Plan = BTreeMap<PartitionName, Vec<NodeId>>;

/// The subcommands of `ottla reassign`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// Show the partitions that are moving (the default).
    List,
    /// Print a plan that spreads topics evenly over brokers and racks, and moves few replicas.
    Generate(generate::Options),
    /// Start the moves of a plan, and wait until they are complete.
    Execute(Execute),
    /// Check that a plan is complete and remove its throttle. Fails if it is not complete.
    Verify(PlanFile),
    /// Stop the moves of a plan. Partitions that are still moving keep their old replicas.
    Cancel(PlanFile),
}

/// Options of `ottla reassign execute`.
#[derive(Debug, Args)]
pub(crate) struct Execute {
    #[command(flatten)]
    plan: PlanFile,
    /// The bytes per second that each broker may copy for the moves, such as 50MiB.
    #[arg(long, value_name = "RATE", value_parser = values::bytes_per_second)]
    throttle: Option<u64>,
    /// Return once the moves have started. `ottla reassign verify` then removes the throttle.
    #[arg(long)]
    no_wait: bool,
    /// Start even though other partitions are moving.
    #[arg(long)]
    additional: bool,
}

/// A plan file, given as an argument or with the option of Kafka's script.
#[derive(Debug, Args)]
pub(crate) struct PlanFile {
    /// The plan. `--reassignment-json-file FILE` works too.
    #[arg(required_unless_present = "reassignment_json_file", conflicts_with = "reassignment_json_file")]
    file: Option<PathBuf>,
    #[arg(long, hide = true)]
    reassignment_json_file: Option<PathBuf>,
}

impl PlanFile {
    pub(crate) fn read(&self) -> Result<Plan> {
        file::read_plan(
            self.file.as_ref().or(self.reassignment_json_file.as_ref()).expect("one of the two is required"),
        )
    }
}

/// Runs a subcommand.
pub(crate) async fn run(admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    match action.unwrap_or(Action::List) {
        Action::List => {
            let moving = admin.describe_reassignments().await?.into_iter();
            let rows = moving.map(|(name, one)| {
                json!([name.0, name.1, nodes(&one.replicas), nodes(&one.adding), nodes(&one.removing)])
            });
            output.table(&Table::new("topic partition replicas adding removing", rows), "no partition is moving");
            Ok(())
        }
        Action::Generate(options) => generate::run(admin, options).await,
        Action::Execute(options) => execute(admin, &options, output).await,
        Action::Verify(plan) => verify(admin, &plan.read()?, output).await,
        Action::Cancel(plan) => {
            let (plan, moving) = (plan.read()?, admin.reassignments().await?);
            let stopped: BTreeSet<PartitionName> = plan.keys().filter(|name| moving.contains(*name)).cloned().collect();
            ensure_accepted("cancel", admin.cancel_reassignments(&stopped).await?)?;
            remove_throttle(admin).await?;
            let sentence = format!("cancelled the moves of {}", count(stopped.len(), "partition"));
            output.done(&sentence, &json!({"cancelled": stopped.len()}));
            Ok(())
        }
    }
}

async fn execute(admin: &mut Admin, options: &Execute, output: Output) -> Result<()> {
    let plan = options.plan.read()?;
    let others = admin.reassignments().await?.iter().filter(|name| !plan.contains_key(*name)).count();
    ensure!(
        others == 0 || options.additional,
        "other partitions are moving; wait for `ottla reassign list` to be empty, or add --additional"
    );
    let current = replicas(admin, &plan).await?;
    let current = before_moves(admin, current).await?;
    let known: BTreeSet<NodeId> = admin.registered_brokers().await?.iter().map(|broker| broker.id).collect();
    if let Some(id) = plan.values().flatten().find(|id| !known.contains(id)) {
        bail!("the plan names broker {id}, which the cluster does not have");
    }
    output.remark(&format!("to undo the moves, save and execute this plan:\n{}", file::render_plan(&current)));
    if let Some(rate) = options.throttle {
        set_throttle(admin, &current, &plan, rate).await.context("cannot set the throttle")?;
    }
    if let Err(error) = ensure_accepted("move", admin.reassign(&plan).await?) {
        if let Err(cause) = remove_throttle(admin).await {
            print_error(&format!("{cause:#}"));
        }
        return Err(error);
    }
    if options.no_wait {
        let sentence = format!(
            "started the moves of {}; `ottla reassign verify FILE` checks them",
            count(plan.len(), "partition")
        );
        output.done(&sentence, &json!({"started": plan.len()}));
        return Ok(());
    }
    tokio::select! {
        done = wait(admin, &plan) => done.context("the moves go on; `ottla reassign verify FILE` checks them")?,
        _ = tokio::signal::ctrl_c() => bail!("the moves go on; `ottla reassign verify FILE` checks them, `ottla reassign cancel FILE` stops them"),
    }
    verify(admin, &plan, output).await
}

/// Throttles the moves of a plan, and those that are already in progress.
async fn set_throttle(admin: &mut Admin, current: &Plan, plan: &Plan, rate: u64) -> Result<()> {
    let mut moves = admin.describe_reassignments().await?;
    moves.extend(plan.iter().map(|(name, to)| (name.clone(), throttle::reassignment(&current[name], to))));
    let wanted = Throttle { replication_rate: Some(rate), moves, directory_rate: None };
    for warning in throttle::set(admin, Owner::Reassign, &wanted).await? {
        print_error(&format!("warning: {warning}"));
    }
    Ok(())
}

pub(crate) async fn remove_throttle(admin: &mut Admin) -> Result<()> {
    throttle::clear_if_unused(admin, Owner::Reassign).await.context("cannot remove the throttle")
}

/// Waits until no partition of the plan is moving, and shows the bytes that have been copied.
async fn wait(admin: &mut Admin, plan: &Plan) -> Result<()> {
    let bar = progress(Some(0), Unit::Bytes);
    let (mut pause, mut polls) = (PAUSES.0, 0);
    loop {
        let mut moving = admin.describe_reassignments().await?;
        moving.retain(|name, _| plan.contains_key(name));
        if moving.is_empty() {
            polls += 1;
            if polls == POLLS_MAX || replicas(admin, plan).await? == *plan {
                return Ok(());
            }
        } else if !bar.is_hidden() {
            let left = bytes_left(admin, &moving).await;
            let total = bar.length().unwrap_or(0).max(left);
            bar.set_length(total);
            bar.set_position(total - left);
            bar.set_message(format!("{} moving", count(moving.len(), "partition")));
        }
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(PAUSES.1);
    }
}

/// Returns how many bytes remain to be copied. This is only for display, so unresponsive brokers are skipped.
async fn bytes_left(admin: &mut Admin, moving: &BTreeMap<PartitionName, Reassignment>) -> u64 {
    let mut sizes: BTreeMap<(NodeId, PartitionName), u64> = BTreeMap::new();
    for broker in moving.values().flat_map(|one| &one.replicas).collect::<BTreeSet<_>>() {
        let Ok(mut there) = admin.at_broker(*broker).await else { continue };
        let replicas = there.log_directories().await.into_iter().flatten().flat_map(|directory| directory.replicas);
        sizes.extend(replicas.map(|(name, bytes)| ((*broker, name), bytes)));
    }
    let left = moving.iter().map(|(name, one)| {
        let size = |broker: &NodeId| sizes.get(&(*broker, name.clone())).copied().unwrap_or(0);
        let whole = one.replicas.iter().map(size).max().unwrap_or(0);
        one.adding.iter().map(|broker| whole.saturating_sub(size(broker))).sum::<u64>()
    });
    left.sum()
}

async fn verify(admin: &mut Admin, plan: &Plan, output: Output) -> Result<()> {
    let (moving, current) = (admin.reassignments().await?, replicas(admin, plan).await?);
    let state = |name: &PartitionName| match moving.contains(name) {
        true => "Moving",
        false if current[name] == plan[name] => "Complete",
        false => "Different",
    };
    let rows =
        plan.iter().map(|(name, planned)| json!([name.0, name.1, state(name), nodes(&current[name]), nodes(planned)]));
    output.table(&Table::new("topic partition state replicas planned", rows), "");
    ensure!(plan.keys().all(|name| !moving.contains(name)), "partitions are still moving; verify again later");
    remove_throttle(admin).await?;
    ensure!(
        current == *plan,
        "some partitions have other replicas than planned; `ottla reassign execute FILE` moves them"
    );
    Ok(())
}

/// Returns the replicas that the partitions of a plan have now.
pub(crate) async fn replicas(admin: &mut Admin, plan: &Plan) -> Result<Plan> {
    let names: Vec<&String> = plan.keys().map(|(topic, _)| topic).collect::<BTreeSet<_>>().into_iter().collect();
    let found = topics::named(admin, &names).await?;
    let current = topics::partitions(&found).filter(|(name, _)| plan.contains_key(name));
    let current: Plan = current.map(|(name, partition)| (name, partition.replicas.clone())).collect();
    match plan.keys().find(|name| !current.contains_key(*name)) {
        Some((topic, number)) => bail!("the plan names partition {number} of topic {topic}, which does not exist"),
        None => Ok(current),
    }
}

/// Removes the replicas that are being added. A moving partition lists them with the old ones, which would inflate its
/// replication factor.
async fn before_moves(admin: &mut Admin, mut current: Plan) -> Result<Plan> {
    for (name, moving) in admin.describe_reassignments().await? {
        current.entry(name).and_modify(|replicas| replicas.retain(|id| !moving.adding.contains(id)));
    }
    Ok(current)
}

fn ensure_accepted(attempt: &str, refused: BTreeMap<PartitionName, ClientError>) -> Result<()> {
    let number = count(refused.len(), "partition");
    let Some(((topic, partition), error)) = refused.into_iter().next() else { return Ok(()) };
    Err(error).context(format!("cannot {attempt} {number} (the rest of the plan was accepted); {topic}-{partition}"))
}
