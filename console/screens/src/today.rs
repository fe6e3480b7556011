//! Today: the sentence of `ottla status`, the groups that are behind, and the traffic of the last hour.

mod migrations;

use std::cmp::Reverse;

use ottla_advice::{Finding, Report};
use ottla_console_cluster::image::{Direction, Lag};
use ottla_console_cluster::{Call, Exact, Freshness, GroupLag, Problem, Reply, Traffic, Verb, View};
use ottla_observer::gap;
use serde::Serialize;
use ts_rs::TS;

pub(crate) use self::migrations::report;
use crate::groups::list::{GroupRow, row};
use crate::typescript::Types;

/// The groups that are listed. Groups has the rest.
const GROUPS_MAX: usize = 5;

/// The whole screen.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct Today {
    freshness: Freshness,
    /// The sentence of `ottla status`. It differs from that of `advice` only while the cluster does not answer.
    sentence: String,
    /// The report of `ottla status`, from the latest image.
    advice: Report,
    /// The number of topics, without internal ones.
    topics: usize,
    /// The number of groups.
    groups: usize,
    /// The number of groups that are behind.
    groups_behind: usize,
    /// The worst of them.
    behind: Vec<GroupRow>,
    /// The reason why groups may be missing.
    groups_problem: Option<Problem>,
    traffic: Traffic,
    /// The disks; `null` if the visitor may not see them.
    storage: Option<Storage>,
}

/// The log directories. A figure is `null` unless all of its parts are known.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct Storage {
    /// The size of all replicas.
    bytes: Option<Exact>,
    /// The bytes that are written per second, without replication.
    bytes_per_second: Option<f64>,
    /// The used share of the fullest volume, from 0 to 1.
    fullest: Option<f64>,
}

pub(crate) fn types(types: &mut Types) {
    types.add::<Today>();
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, []) => {
            let view = call.view().await?;
            let report = Box::pin(report(call, &view)).await;
            Ok(Reply::json(&today(&view, report)))
        }
        _ => Err(call.unknown()),
    }
}

/// Returns the finding about a cluster that does not answer. A stale "The cluster is healthy" must not open a page.
pub(crate) fn outage(view: &View) -> Option<Finding> {
    let Problem { answer, remedy, .. } = view.freshness().problem?;
    let finding = Finding::of_gaps([&gap("the brokers", &answer)])?;
    Some(if view.hibernation().is_some() { Finding { what: answer, remedy, ..finding } } else { finding })
}

fn today(view: &View, advice: Report) -> Today {
    let behind = view.groups().filter_map(|group| Some((group, group.lag.filter(Lag::is_behind)?)));
    let mut behind: Vec<(GroupLag<'_>, Lag)> = behind.collect();
    // Groups that were abandoned long ago would otherwise crowd out the one that broke today.
    behind.sort_by_key(|(_, lag)| (lag.direction == Direction::Stopped && lag.moved_at.is_none(), Reverse(lag.time)));
    let rows = behind.iter().take(GROUPS_MAX).map(|(one, _)| row(*one));
    Today {
        freshness: view.freshness(),
        sentence: outage(view).map_or_else(|| advice.summary.clone(), |outage| outage.what),
        advice,
        topics: view.topics().filter(|topic| !topic.is_internal && !topic.name.starts_with("__")).count(),
        groups: view.groups().count(),
        groups_behind: behind.len(),
        behind: rows.collect(),
        groups_problem: view.groups_gap().cloned(),
        traffic: view.traffic(),
        storage: storage(view),
    }
}

fn storage(view: &View) -> Option<Storage> {
    let directories = view.directories()?;
    let has_all = view.brokers().iter().all(|broker| directories.iter().any(|one| one.facts.broker == broker.id));
    let is_whole = has_all && directories.iter().all(|one| !one.facts.is_offline);
    let spaces = directories.iter().filter_map(|directory| directory.facts.space).filter(|(total, _)| 0 < *total);
    // A rate needs two rounds.
    let rates =
        view.topics().filter(|topic| !topic.is_internal).map(|topic| topic.messages_per_second.and(view.size(topic)));
    Some(Storage {
        bytes: is_whole
            .then(|| directories.iter().map(|directory| directory.bytes).fold(0, u64::saturating_add).into()),
        bytes_per_second: rates
            .map(|size| size.map(|size| size.bytes_per_second))
            .sum::<Option<f64>>()
            .filter(|_| is_whole),
        fullest: spaces.map(|(total, free)| 1.0 - free as f64 / total as f64).reduce(f64::max).filter(|_| is_whole),
    })
}

#[cfg(test)]
mod tests {
    use ottla_console_cluster::kubernetes::{Facts, Item, Scope};
    use serde_json::json;

    use super::*;
    use crate::topics::tests::{call_with, post};

    #[tokio::test]
    async fn a_cluster_that_hibernates_is_told_from_one_that_does_not_answer() {
        for (phase, cause) in [
            ("Hibernated", Some("The cluster is hibernating.")),
            ("Waking", Some("The cluster is waking from hibernation.")),
            ("Ready", None),
        ] {
            let kafka = json!({"kind": "Kafka", "metadata": {"name": "shop"}, "status": {"phase": phase}});
            let scope = Scope { name: "shop".to_owned(), ..Scope::default() };
            let cluster = call_with(Facts::gather(scope, [Item::read(&kafka).unwrap()].iter())).cluster;
            let part = json!({"format": "text", "text": ""});
            let draft = json!({"topic": "t", "partition": "", "key": part, "value": part, "headers": []});
            let send = post(&cluster, "messages/send", &json!({"step": "preview", "input": draft}));
            // The first goes through the view, and the second straight to the brokers.
            let problems = [send.view().await.err(), crate::route(&send).await.err()];
            for Problem { answer, .. } in problems.map(Option::unwrap) {
                assert_eq!(answer.contains("hibernat").then_some(answer.as_str()), cause, "{phase}: {answer}");
            }
        }
    }
}
