//! Compares the offsets and settings of groups, which may be committing meanwhile.

use std::time::Duration;

use anyhow::Result;
use ottla_client::admin::groups::ListedGroup;
use ottla_client::{Edge, ErrorCode, Offset, OffsetQuery, Offsets};
use ottla_config::catalogue::HOLD_KEY;
use ottla_mirror::rights::group_configs;
use ottla_mirroring::migration::{Stage, Status};
use tokio::time::Instant;

use super::{Comparison, Pair};

/// How long a commit may take to arrive. The mirror copies them every second.
const COPY_WAIT_MAX: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(250);

/// The first reading of a group on the old cluster.
struct Reading {
    id: String,
    is_share: bool,
    offsets: Offsets,
}

/// Reports the groups that would repeat or skip records of these topics, and those that run in both clusters.
pub(super) async fn compare(comparison: &mut Comparison, pairs: &[Pair], status: &Status) -> Result<()> {
    let mut limits = Offsets::new();
    let mut open_ended = Vec::new();
    for pair in pairs {
        for number in pair.numbers() {
            let name = (pair.old.name.clone(), number);
            match pair.cut_over(status, number) {
                Some(end) => _ = limits.insert(name, end),
                None => open_ended.push(name),
            }
        }
    }
    limits.extend(comparison.new.admin.offsets(&open_ended, OffsetQuery::Edge(Edge::End)).await?);
    let mut groups = comparison.old.admin.groups().await?;
    // The list omits groups that this user may not see. Asking for their offsets fails.
    for id in status.groups.keys() {
        groups.entry(id.clone()).or_insert_with(|| ListedGroup { kind: String::new(), state: String::new() });
    }
    groups.retain(|id, _| comparison.settings.groups.selects(id));
    let mut readings = Vec::new();
    for (id, listed) in groups {
        let stage = status.groups.get(&id).map(|group| group.stage);
        if stage == Some(Stage::Conflict) || (stage == Some(Stage::Moved) && listed.state == "Stable") {
            comparison.findings.differs("group", &id, "is in use on both clusters");
        }
        let is_share = listed.kind == "share";
        let read = comparison.old.admin.offsets_of_group(&id, is_share).await.map_err(anyhow::Error::from);
        let offsets = comparison.findings.checked("group", &id, read);
        readings.extend(offsets.map(|offsets| Reading { id, is_share, offsets }));
    }
    let deadline = Instant::now() + COPY_WAIT_MAX;
    for first in &readings {
        let result = Box::pin(compare_group(comparison, first, &limits, deadline)).await;
        comparison.findings.checked("group", &first.id, result);
    }
    Ok(())
}

/// Reports the settings of groups that have not arrived.
pub(super) async fn compare_configs(comparison: &mut Comparison) -> Result<()> {
    let old = group_configs(&mut comparison.old.admin).await?;
    let new = group_configs(&mut comparison.new.admin).await?;
    for (id, config) in old.iter().filter(|(id, _)| comparison.settings.groups.selects(id)) {
        comparison.findings.compare_values("setting", &format!("group {id}"), config, new.get(id));
    }
    Ok(())
}

async fn compare_group(
    comparison: &mut Comparison,
    first: &Reading,
    limits: &Offsets,
    deadline: Instant,
) -> Result<()> {
    let Reading { id, is_share, offsets } = first;
    loop {
        let copied = match comparison.new.admin.offsets_of_group(id, *is_share).await {
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Offsets::new(),
            read => read?,
        };
        let is_held = !comparison.new.admin.group_values(&[id.as_str()], HOLD_KEY).await?.is_empty();
        let latest = comparison.old.admin.offsets_of_group(id, *is_share).await?;
        let difference = offsets.iter().find_map(|(name, before)| {
            let after = *latest.get(name)?;
            let found = copied.get(name).copied();
            (!is_copied([*before, after], *limits.get(name)?, found, is_held)).then(|| {
                let found = found.map_or("none".to_owned(), |offset| offset.to_string());
                format!("has offset {after} in {}-{} on the old cluster, and {found} on the new", name.0, name.1)
            })
        });
        let Some(detail) = difference else { return Ok(()) };
        if !is_held || deadline <= Instant::now() {
            comparison.findings.differs("group", id, detail);
            return Ok(());
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Returns whether an offset fits two readings of the old cluster. The mirror commits none beyond the copied records, and a
/// group that has moved reads on.
fn is_copied([before, after]: [Offset; 2], limit: Offset, found: Option<Offset>, is_held: bool) -> bool {
    found.is_some_and(|found| before.min(after).min(limit) <= found && (!is_held || found <= before.max(after)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_moved_group_may_be_ahead_and_only_the_lag_may_keep_one_behind() {
        for (limit, found, is_held, expected) in [
            (9, Some(5), true, true),
            (9, Some(3), true, false),
            (3, Some(3), true, true),
            (9, Some(7), true, false),
            (9, Some(7), false, true),
            (9, Some(3), false, false),
            (9, None, false, false),
        ] {
            let verdict = is_copied([4, 6].map(Offset), Offset(limit), found.map(Offset), is_held);
            assert_eq!(verdict, expected, "{limit} {found:?} {is_held}");
        }
    }
}
