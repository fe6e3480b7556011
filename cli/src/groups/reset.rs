//! `ottla groups reset-offsets`: computes a group's new offsets, shows them beside the old ones, and commits them on request.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Args;
use ottla_client::admin::members::PartitionName;
use ottla_client::{Admin, Edge, OffsetQuery, Offsets};
use ottla_vocabulary::{Offset, Timestamp};
use serde_json::json;

use super::{OneGroup, ensure_idle, select};
use crate::output::{Output, Table};
use crate::values;

/// Options of `ottla groups reset-offsets`.
#[derive(Debug, Args)]
pub(crate) struct Reset {
    #[command(flatten)]
    group: OneGroup,
    /// The topic, or some of its partitions as `orders:0,2`; may be repeated.
    #[arg(long, required_unless_present = "all_topics")]
    topic: Vec<String>,
    /// All partitions for which the group has an offset.
    #[arg(long, conflicts_with = "topic")]
    all_topics: bool,
    #[command(flatten)]
    to: Destination,
    /// Commit the new offsets.
    #[arg(long)]
    execute: bool,
    /// Only show the new offsets (the default).
    #[arg(long, conflicts_with = "execute")]
    dry_run: bool,
}

/// The new offsets. An offset out of range is clamped to the partition's start or end.
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Destination {
    /// To the oldest retained record.
    #[arg(long)]
    to_earliest: bool,
    /// To the end: skip everything.
    #[arg(long)]
    to_latest: bool,
    /// To this offset.
    #[arg(long, value_name = "OFFSET")]
    to_offset: Option<i64>,
    /// Forward by this many offsets, or back if negative.
    #[arg(long, value_name = "COUNT", allow_negative_numbers = true)]
    shift_by: Option<i64>,
    /// To the first record at or after this time, such as 2026-03-01T14:30:00 (UTC).
    #[arg(long, value_name = "TIME", value_parser = values::time)]
    to_datetime: Option<Timestamp>,
    /// To the first record that is at most this old, such as 2h or PT2H.
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    by_duration: Option<Duration>,
}

/// Shows the new offsets, and commits them with `--execute`.
pub(super) async fn run(admin: &mut Admin, options: &Reset, output: Output) -> Result<()> {
    let id = options.group.name();
    let current = admin.group_offsets(id).await?;
    let partitions =
        if options.all_topics { current.keys().cloned().collect() } else { select(admin, &options.topic).await? };
    ensure!(!partitions.is_empty(), "group {id} has no offsets; check its name, or name a topic with --topic");
    let starts = admin.offsets(&partitions, OffsetQuery::Edge(Edge::Beginning)).await?;
    let ends = admin.offsets(&partitions, OffsetQuery::Edge(Edge::End)).await?;
    let wanted = destinations(admin, &options.to, &partitions, &current).await?;
    let (mut new, mut rows, mut is_limited) = (Offsets::new(), Vec::new(), false);
    for name in &partitions {
        let range = starts.get(name).zip(ends.get(name));
        let (start, end) =
            range.with_context(|| format!("the leader of {}-{} does not report its offsets", name.0, name.1))?;
        let asked = wanted.get(name).unwrap_or(if options.to.to_earliest { start } else { end });
        let offset = *asked.max(start).min(end);
        is_limited |= offset != *asked;
        let old = current.get(name).map(|old| old.0);
        rows.push(json!([id, name.0, name.1, old, offset.0, old.map(|old| offset.0 - old), end.0 - offset.0]));
        new.insert(name.clone(), offset);
    }
    if options.execute {
        ensure_idle(admin, id).await?;
        admin.set_group_offsets(id, &new).await.with_context(|| format!("cannot set the offsets of group {id}"))?;
    }
    output.table(&Table::new("group topic partition current-offset new-offset change new-lag", rows), "");
    if is_limited {
        output.remark("offsets outside of a partition were moved to its nearer end");
    }
    output.remark(if options.execute {
        "the offsets were reset"
    } else {
        "this is a preview; add --execute to reset the offsets"
    });
    Ok(())
}

/// Returns the requested offsets, omitting partitions that move to their start or end.
async fn destinations(
    admin: &mut Admin,
    to: &Destination,
    partitions: &BTreeSet<PartitionName>,
    current: &Offsets,
) -> Result<Offsets> {
    if let Some(time) = to.to_datetime.or(to.by_duration.map(values::ago)) {
        return Ok(admin.offsets(partitions, OffsetQuery::Time(time)).await?);
    }
    if let Some(shift) = to.shift_by {
        let shifted = partitions.iter().map(|name| {
            let missing = || {
                format!(
                    "the group has no offset to shift in {}-{}; use --to-offset, or name other partitions",
                    name.0, name.1
                )
            };
            Ok((name.clone(), Offset(current.get(name).with_context(missing)?.0.saturating_add(shift))))
        });
        return shifted.collect();
    }
    Ok(partitions.iter().filter_map(|name| Some((name.clone(), Offset(to.to_offset?)))).collect())
}
