//! Watches the source's groups and their members, and reports groups that run in both clusters.

use std::time::Duration;

use ottla_client::ClientError;
use ottla_client::admin::groups::ListedGroup;
use ottla_mirroring::migration::Stage;
use tokio::time::Instant;

use super::{Migration, REFRESH_INTERVAL};
use crate::endpoint::LazyAdmin;
use crate::report::Unit;

/// How often the members of a group are named again while it has any. That takes a request for each group.
const MEMBERS_INTERVAL: Duration = Duration::from_secs(15);
/// Keeps a group's record small.
const NAMED_MEMBERS_MAX: usize = 10;

/// Lists the groups until the future is dropped.
pub(super) async fn run(migration: &Migration<'_>, mut source: LazyAdmin) {
    let context = migration.context;
    let labels = vec![("source", context.settings.policy.source.clone())];
    let meter = context.report.meter("ottla_migration_groups_in_both", Unit::Gauge, labels);
    let mut next_naming = Instant::now();
    loop {
        let names_all = next_naming <= Instant::now();
        let result = Box::pin(round(migration, &mut source, names_all)).await;
        migration.report("list the source's groups", result);
        if names_all {
            next_naming = Instant::now() + MEMBERS_INTERVAL;
        }
        context.report.measure(meter, raise_alarms(migration) as f64);
        tokio::time::sleep(REFRESH_INTERVAL).await;
    }
}

/// Returns whether a listed group may have members. Brokers before Kafka 2.6 list no state.
pub(super) fn may_be_live(group: &ListedGroup) -> bool {
    !["Empty", "Dead"].iter().any(|state| group.state.eq_ignore_ascii_case(state))
}

/// Asks a group's coordinator for its first members.
pub(super) async fn read_members(source: &mut LazyAdmin, id: &str) -> Result<Vec<String>, ClientError> {
    let group = Box::pin(source.get().await?.group(id)).await?;
    let members = group.iter().flat_map(|group| &group.members);
    let mut names =
        Vec::from_iter(members.map(|one| format!("{}@{}", one.client_id, one.host.trim_start_matches('/'))));
    names.sort();
    names.truncate(NAMED_MEMBERS_MAX);
    Ok(names)
}

async fn round(migration: &Migration<'_>, source: &mut LazyAdmin, names_all: bool) -> Result<(), ClientError> {
    let mut listed = source.get().await?.groups().await?;
    listed.retain(|id, _| migration.selects_group(id));
    migration.state.lock().listed =
        Some(listed.iter().map(|(id, group)| (id.clone(), group.kind == "share")).collect());
    let known = migration.state.lock().status.groups.clone();
    let mut result = Ok(());
    for (id, before) in known {
        if !listed.get(&id).is_some_and(may_be_live) {
            migration.change_group(&id, |group| group.members.clear());
        } else if names_all || before.members.is_empty() {
            match read_members(source, &id).await {
                Ok(members) => migration.change_group(&id, |group| {
                    // An answer from before the hand-over would raise a false alarm.
                    if group.stage == before.stage {
                        group.note_members(members);
                    }
                }),
                Err(error) if error.is_retriable() => return Err(error),
                Err(error) => result = Err(error),
            }
        }
    }
    result
}

/// Reports the groups that are in both clusters, and returns their number.
fn raise_alarms(migration: &Migration<'_>) -> usize {
    let state = migration.state.lock();
    let mut returned = Vec::new();
    let mut conflicts = Vec::new();
    for (id, group) in &state.status.groups {
        match group.stage {
            Stage::Moved if !group.members.is_empty() => returned.push(id.as_str()),
            Stage::Conflict => conflicts.push(id.as_str()),
            Stage::Held | Stage::Moved => {}
        }
    }
    migration.report_names("groups that have moved and have members on the source", &returned, "stop those members");
    migration.report_names(
        "groups that got members on the target before they were held",
        &conflicts,
        "stop those members until the groups are held, or exclude the groups from the mirror",
    );
    returned.len() + conflicts.len()
}
