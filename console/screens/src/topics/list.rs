//! The list of topics. It is sorted and cut from the image; only the ages of the rows in sight cost requests.

use std::cmp::Reverse;

use ottla_advice::Kind;
use ottla_advice::topics::{Headline, Totals, summarize_topics};
use ottla_console_cluster::image::{Direction, Topic, Trouble};
use ottla_console_cluster::{Call, Exact, Freshness, Page, Problem, Refusal, Reply, Time, View, Window};
use serde::Serialize;
use ts_rs::TS;

use super::ages;

/// The answer to `topics`. With `internal=true` it includes the topics whose names begin with `_`.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct TopicList {
    opening: Headline,
    page: Page<TopicRow>,
    /// The number of topics before the filter.
    unfiltered: usize,
    /// The number of internal topics.
    internal: usize,
    /// The addresses for clients.
    bootstrap: String,
    /// The reason why no topic can be created here.
    create_refusal: Option<Refusal>,
    freshness: Freshness,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct TopicRow {
    name: String,
    partitions: usize,
    trouble: Option<Trouble>,
    /// The size of one copy; `null` if it is hidden or not known.
    bytes: Option<Exact>,
    messages_per_second: Option<f64>,
    /// The time of the oldest message; `null` if there is none or it is not known yet.
    oldest: Option<Time>,
    is_empty: bool,
    /// The number of groups that read it.
    readers: usize,
    /// The reader that is furthest behind.
    slowest: Option<SlowestReader>,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct SlowestReader {
    group: String,
    seconds_behind: Option<f64>,
    direction: Direction,
}

type Listed<'a> = (&'a Topic, Option<Trouble>);

pub(super) async fn list(call: &Call) -> Result<Reply, Problem> {
    let view = call.view().await?;
    let window = call.window(&["state", "name", "partitions", "size", "rate", "lag"])?;
    let wants_internal = call.query("internal") == Some("true");
    let all = view.topics().map(|topic| (topic, view.troubles(topic).map(|(_, trouble)| trouble).max()));
    // Trouble in an internal topic is everybody's trouble.
    let listed: Vec<Listed<'_>> =
        all.filter(|(topic, trouble)| wants_internal || trouble.is_some() || !is_internal(topic)).collect();
    let (opening, unfiltered) = (summarize_topics(&totals(&view, &listed)), listed.len());
    let page = sorted(&view, &window, listed);
    let in_sight: Vec<&Topic> = page.rows.iter().map(|(topic, _)| *topic).collect();
    let ages = ages::of(call, &in_sight).await;
    let addresses = view.brokers().iter().filter_map(|broker| broker.address.as_deref());
    Ok(Reply::json(&TopicList {
        opening,
        page: page.map(|listed| row(&view, listed, ages.get(&listed.0.id).copied())),
        unfiltered,
        internal: view.topics().filter(|topic| is_internal(topic)).count(),
        bootstrap: call.cluster.client_listeners().unwrap_or_else(|| addresses.take(3).collect::<Vec<_>>().join(",")),
        create_refusal: Refusal::of_read_only(call),
        freshness: view.freshness(),
    }))
}

fn is_internal(topic: &Topic) -> bool {
    topic.is_internal || topic.name.starts_with('_')
}

fn totals<'a>(view: &View, listed: &[Listed<'a>]) -> Totals<'a> {
    let rates = listed.iter().map(|(topic, _)| (topic.messages_per_second.unwrap_or(0.0), &*topic.name));
    let kind = |trouble| match trouble {
        Trouble::NoLeader => Kind::NoLeader,
        Trouble::BelowMinIsr => Kind::BelowMinIsr,
        Trouble::ReplicasMissing => Kind::ReplicasMissing,
    };
    Totals {
        topics: listed.len(),
        partitions: listed.iter().map(|(topic, _)| topic.partitions.len()).sum(),
        bytes: listed.iter().map(|(topic, _)| Some(view.size(topic)?.bytes)).sum(),
        messages_per_second: rates.clone().map(|(rate, _)| rate).sum(),
        busiest: rates.max_by(|one, other| one.0.total_cmp(&other.0)).map(|(_, name)| name),
        away: view.brokers().iter().filter(|broker| broker.is_fenced).map(|broker| broker.id).collect(),
        is_stale: view.freshness().problem.is_some() || view.brokers().iter().any(|broker| view.is_silent(broker.id)),
        troubled: listed.iter().filter_map(|(topic, trouble)| Some((kind((*trouble)?), &*topic.name))).collect(),
    }
}

fn sorted<'a>(view: &View, window: &Window, mut rows: Vec<Listed<'a>>) -> Page<Listed<'a>> {
    rows.retain(|(topic, _)| window.admits(&topic.name));
    match window.sort {
        "name" => window.page(rows, |one, other| one.0.name.cmp(&other.0.name)),
        "partitions" => window.page_by_key(rows, |(topic, _)| topic.partitions.len()),
        "size" => window.page_by_key(rows, |(topic, _)| view.size(topic).map(|size| size.bytes)),
        "rate" => window.page_by_key(rows, |(topic, _)| topic.messages_per_second.map(|rate| (rate * 1e3) as u64)),
        "lag" => window.page_by_key(rows, |(topic, _)| {
            view.readers(topic).map(|(_, reading)| (reading.lag.time, reading.lag.messages)).max()
        }),
        _ => window.page_by_key(rows, |(topic, trouble)| (Reverse(*trouble), is_internal(topic))),
    }
}

fn row(view: &View, (topic, trouble): Listed<'_>, age: Option<ages::Age>) -> TopicRow {
    let slowest = view.readers(topic).max_by_key(|(_, reading)| (reading.lag.time, reading.lag.messages));
    TopicRow {
        name: topic.name.to_string(),
        partitions: topic.partitions.len(),
        trouble,
        bytes: view.size(topic).map(|size| size.bytes.into()),
        messages_per_second: topic.messages_per_second,
        oldest: age.and_then(|age| age.oldest).map(Time::from),
        is_empty: age.is_some_and(|age| age.is_empty),
        readers: view.readers(topic).count(),
        slowest: slowest.map(|(group, reading)| SlowestReader {
            group: group.id.to_string(),
            seconds_behind: reading.lag.time.map(|time| time.as_secs_f64()),
            direction: reading.lag.direction,
        }),
    }
}
