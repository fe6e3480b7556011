//! The three connectors. Each creates the topics that its tasks need, and divides the work among them.
//!
//! The source connector also keeps the target's topics in line with the source, in `topics` and `acls`, and runs the `cut_over`
//! or a whole `migration`.

mod acls;
pub(crate) mod cut_over;
mod migration;
mod topics;

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_mirroring::client::Role;
use ottla_mirroring::kind::{checkpoint_tasks, heartbeat_tasks};
use ottla_mirroring::{Config, Kind};
use tokio::sync::watch;

use crate::endpoint::LazyAdmin;
use crate::internal::{InternalTopic, RETRY_PAUSE};
use crate::report::Failure;
use crate::{Context, SettingError};

/// How long a cluster that has never responded may be unreachable. Its address is then more likely wrong than it is down.
const FIRST_GRACE: Duration = Duration::from_secs(5);

/// The task configurations of a connector; `None` until they are known.
type Tasks = watch::Sender<Option<Vec<Config>>>;

/// Runs a connector until the future is dropped.
pub(crate) async fn run(kind: Kind, context: &Context, tasks: &Tasks) -> Result<(), SettingError> {
    let settings = &context.settings;
    match kind {
        Kind::Source if settings.is_enabled => {
            let syncs = settings.emits_syncs.then(|| InternalTopic::syncs(context)).transpose()?;
            let opposite = settings.policy.fails_back().then(|| InternalTopic::opposite_runs(context)).transpose()?;
            let internal = async {
                create(context, opposite).await?;
                create(context, syncs).await
            };
            tokio::try_join!(
                internal,
                topics::run(context, tasks),
                Box::pin(cut_over::run(context)),
                Box::pin(migration::run(context, tasks)),
                Box::pin(crate::schemas::run(context))
            )?;
        }
        Kind::Checkpoint if settings.is_enabled => {
            let topic = InternalTopic::checkpoints(context)?;
            tokio::try_join!(create(context, Some(topic)), assign_groups(context, tasks))?;
        }
        Kind::Heartbeat if settings.is_enabled && settings.emit_heartbeats.is_some() => {
            publish(tasks, heartbeat_tasks());
            create(context, Some(InternalTopic::heartbeats(context)?)).await?;
        }
        _ => publish(tasks, Vec::new()),
    }
    std::future::pending().await
}

/// Tries to create an internal topic until it exists.
async fn create(context: &Context, topic: Option<InternalTopic>) -> Result<(), SettingError> {
    let Some(topic) = topic else { return Ok(()) };
    loop {
        let created = topic.ensure().await;
        let created = created.map_err(|error| Failure::of(format_args!("create topic {}", topic.name), &error));
        if context.report.outcome("topic of the connector", created).is_some() {
            return Ok(());
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Divides the groups that have offsets in mirrored topics among the checkpoint tasks.
async fn assign_groups(context: &Context, tasks: &Tasks) -> Result<(), SettingError> {
    let mut source = LazyAdmin::new(context.endpoint(Role::SourceAdmin)?);
    let mut assigned = BTreeSet::new();
    loop {
        let found = find_groups(context, &mut source, &mut assigned).await;
        if context.report.outcome("groups", found.map_err(|failure| impatient(tasks, failure))).is_none() {
            tokio::time::sleep(RETRY_PAUSE).await;
            continue;
        }
        publish(tasks, checkpoint_tasks(&Vec::from_iter(assigned.iter().cloned()), context.settings.tasks_max));
        let Some(interval) = context.settings.refresh_groups else { return Ok(()) };
        tokio::time::sleep(interval).await;
    }
}

/// Updates the set of assigned groups. Only the offsets of the other groups are read.
async fn find_groups(
    context: &Context,
    source: &mut LazyAdmin,
    assigned: &mut BTreeSet<String>,
) -> Result<(), Failure> {
    let failure = |error| Failure::of(format_args!("list the groups of {}", context.source()), &error);
    // Each later request has its own timeout. With thousands of groups, a limit for all of them would never be met.
    let listed = async { source.get().await?.groups().await };
    let mut groups = within_timeout(context, async { listed.await.map_err(failure) }).await?;
    let source = source.get().await.map_err(failure)?;
    // A task's list of groups cannot express a comma.
    groups.retain(|id, group| context.settings.groups.selects(id) && !id.contains(',') && group.kind != "share");
    assigned.retain(|id| groups.contains_key(id));
    for id in groups.into_keys() {
        if assigned.contains(&id) {
            continue;
        }
        let offsets = match source.group_offsets(&id).await {
            Err(error) if error.code().is_some() && !error.is_retriable() => continue,
            offsets => offsets.map_err(failure)?,
        };
        if offsets.keys().any(|(topic, _)| context.settings.selects(topic)) {
            assigned.insert(id);
        }
    }
    Ok(())
}

fn publish(tasks: &Tasks, configs: Vec<Config>) {
    tasks.send_if_modified(|current| current.replace(configs).as_ref() != current.as_ref());
}

/// Shortens the grace period of a failure if the connector has not succeeded yet.
fn impatient(tasks: &Tasks, failure: Failure) -> Failure {
    let grace = if tasks.borrow().is_none() { failure.grace.min(FIRST_GRACE) } else { failure.grace };
    Failure { grace, ..failure }
}

/// Limits a round of requests to `admin.timeout.ms`.
async fn within_timeout<T>(context: &Context, round: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let timeout = context.settings.admin_timeout;
    tokio::time::timeout(timeout, round).await.unwrap_or_else(|_| {
        let (source, target, millis) = (context.source(), context.target(), timeout.as_millis());
        let text =
            format!("{source} and {target} did not respond within {millis} ms; check both, or raise admin.timeout.ms");
        Err(Failure::lasting(text))
    })
}
