//! The list of groups, from the shared image. It sends no request to the cluster.

use std::time::Duration;

use ottla_advice::groups::{Standing, summarize};
use ottla_console_cluster::image::Direction;
use ottla_console_cluster::{Call, Exact, Freshness, GroupLag, Page, Problem, Reply, Series};
use serde::Serialize;
use ts_rs::TS;

/// The points of a row's line, which is about 100 pixels wide.
const POINTS: usize = 40;

/// The topics that a row names. The rest are counted.
const TOPICS_MAX: usize = 3;

/// The groups in sight.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct GroupList {
    sentence: String,
    freshness: Freshness,
    /// The reason why some groups may be missing.
    gap: Option<Problem>,
    /// The number of groups before filtering.
    count: usize,
    page: Page<GroupRow>,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(crate) struct GroupRow {
    id: String,
    /// `classic`, `consumer`, `share` or `streams`; or the protocol of a group that reads no topics, such as `connect`.
    kind: String,
    has_members: bool,
    /// `null` if the group has committed nothing.
    direction: Option<Direction>,
    lag: Option<Exact>,
    seconds_behind: Option<f64>,
    /// The seconds behind in the last hour.
    history: Option<Series>,
    topics: Vec<String>,
    more_topics: usize,
}

pub(super) async fn answer(call: &Call) -> Result<Reply, Problem> {
    let (view, window) = (call.view().await?, call.window(&["-behind", "name", "direction", "lag"])?);
    let mut groups: Vec<GroupLag<'_>> = view.groups().collect();
    let readers = groups.iter().filter(|one| one.lag.is_some() || !one.group.is_for_coordination());
    let standings = readers.map(|one| Standing {
        id: &one.group.id,
        is_uncertain: one.lag.is_some_and(|lag| lag.direction == Direction::Uncommitted),
        seconds_behind: one.lag.and_then(|lag| lag.time).map(|time| time.as_secs_f64()),
        has_members: one.group.has_members(),
    });
    let (freshness, gap) = (view.freshness(), view.groups_gap().cloned());
    let is_complete = gap.is_none() && freshness.problem.is_none();
    let (count, sentence) = (groups.len(), summarize(&standings.collect::<Vec<_>>(), is_complete));
    groups.retain(|one| window.admits(&one.group.id) || one.readings().any(|reading| window.admits(&reading.topic)));
    // Groups that keep up stay in the order of their names, or they would trade places with every commit.
    let behind =
        |one: &GroupLag<'_>| one.lag.filter(|lag| lag.is_behind()).map(|lag| lag.time.unwrap_or(Duration::ZERO));
    let page = match window.sort {
        "name" => window.page(groups, |one, other| one.group.id.cmp(&other.group.id)),
        "direction" => window.page_by_key(groups, |one| (one.lag.map(|lag| lag.direction), behind(one))),
        "lag" => window.page_by_key(groups, |one| one.lag.map(|lag| lag.messages)),
        _ => window.page_by_key(groups, |one| (one.lag.is_some(), behind(one))),
    };
    Ok(Reply::json(&GroupList { sentence, freshness, gap, count, page: page.map(row) }))
}

pub(crate) fn row(one: GroupLag<'_>) -> GroupRow {
    let group = one.group;
    GroupRow {
        id: group.id.to_string(),
        kind: if group.is_for_coordination() { group.protocol.to_string() } else { group.kind.to_string() },
        has_members: group.has_members(),
        direction: one.lag.map(|lag| lag.direction),
        lag: one.lag.and_then(|lag| lag.messages).map(Exact::from),
        seconds_behind: one.lag.and_then(|lag| lag.time).map(|time| time.as_secs_f64()),
        history: one.history().map(|series| series.thinned(POINTS)),
        topics: one.readings().take(TOPICS_MAX).map(|reading| reading.topic.to_string()).collect(),
        more_topics: one.readings().count().saturating_sub(TOPICS_MAX),
    }
}
