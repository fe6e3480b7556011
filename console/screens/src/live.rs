//! The live stream: a server-sent event after each round of observing. The page then asks its routes again.
//!
//! Every event is complete, so a page that reconnects needs no replay.

use std::time::Duration;

use futures::{StreamExt, stream};
use ottla_console_cluster::{Call, Problem, Reply, Report, Severity, Time, Verb};
use ottla_http::Bytes;
use serde::Serialize;
use tokio::time::{Instant, sleep, sleep_until};
use ts_rs::TS;

use crate::typescript::Types;

/// The shortest time between two events. Rounds follow each other faster while changes are made.
const GAP_MIN: Duration = Duration::from_secs(1);

/// The longest time between two events. It keeps proxies from closing the stream, and reports a round that hangs.
const GAP_MAX: Duration = Duration::from_secs(10);

/// The lifetime of a stream. The browser then reconnects, and its session is checked again.
const LIFETIME: Duration = Duration::from_secs(300);

/// Tells the browser to reconnect after a second instead of its default of three.
const RETRY: &[u8] = b"retry: 1000\n\n";

/// The state of a cluster in one line.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct Pulse {
    /// The time of the latest image; `null` if the cluster has never answered.
    as_of: Option<Time>,
    /// The reason why there is no newer one.
    problem: Option<Problem>,
    /// The sentence of Today.
    summary: Option<String>,
    /// Its severity; `null` if all is well.
    severity: Option<Severity>,
}

pub(crate) fn types(types: &mut Types) {
    types.add::<Pulse>();
}

pub(crate) fn route(call: &Call) -> Result<Reply, Problem> {
    if call.verb != Verb::Get || !call.path().is_empty() {
        return Err(call.unknown());
    }
    let events = stream::unfold((call.clone(), None), |(call, sent): (Call, Option<Instant>)| async move {
        if let Some(sent) = sent {
            tokio::select! {
                is_open = call.cluster.next_round() => is_open.then_some(())?,
                () = sleep(GAP_MAX) => {}
            }
            sleep_until(sent + GAP_MIN).await;
        }
        let json = serde_json::to_string(&pulse(&call).await).ok()?;
        Some((Bytes::from(format!("data: {json}\n\n")), (call, Some(Instant::now()))))
    });
    let visitor = call.visitor.clone();
    let end = async move { drop(tokio::time::timeout(LIFETIME, visitor.left()).await) };
    Ok(Reply::Events(stream::iter([Bytes::from_static(RETRY)]).chain(events).take_until(end).boxed()))
}

async fn pulse(call: &Call) -> Pulse {
    match call.view().await {
        Ok(view) => {
            let Report { summary, findings, .. } = Box::pin(crate::today::report(call, &view)).await;
            let severity = findings.iter().map(|one| one.severity).min().filter(|worst| *worst < Severity::Note);
            let outage = crate::today::outage(&view).map(|outage| (outage.what, Some(Severity::Unknown)));
            let (summary, severity) = outage.unwrap_or((summary, severity));
            let freshness = view.freshness();
            Pulse { as_of: Some(freshness.as_of), problem: freshness.problem, summary: Some(summary), severity }
        }
        Err(problem) => Pulse { as_of: None, problem: Some(problem), summary: None, severity: Some(Severity::Unknown) },
    }
}
