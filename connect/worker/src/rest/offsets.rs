//! Lists, alters and resets the source offsets of a connector (KIP-875).
//!
//! A stopped connector's tasks may still be storing their last offsets, so these requests first wait for them to end.

use std::time::Duration;

use ottla_coordination::Entry;
use ottla_coordination::configs::TargetState;
use ottla_coordination::offsets::write_offset;
use ottla_http::StatusCode;
use ottla_mirroring::Kind;
use serde_json::{Value, json};
use tokio::sync::MutexGuard;

use super::call::{Answer, Call, Refusal, ok};
use super::plugins;
use crate::job::unknown_class;
use crate::worker::{Group, Worker};

/// Long enough for tasks to stop, and for the group to miss a worker that has died.
const DRAIN_WAIT_MAX: Duration = Duration::from_secs(20);

/// `GET /connectors/{name}/offsets`.
pub(super) async fn list(worker: &Worker, name: &str) -> Answer {
    worker.configs.read_to_end().await?;
    if is_stopped(worker, name)? {
        wait_until_drained(worker, name).await;
    }
    worker.offsets.read_to_end().await?;
    let describe = |(partition, offset)| json!({ "partition": partition, "offset": offset });
    ok(&json!({ "offsets": worker.offsets.state.borrow().of(name).map(describe).collect::<Vec<_>>() }))
}

/// `PATCH /connectors/{name}/offsets`.
pub(super) async fn alter(worker: &Worker, name: &str, call: &Call) -> Answer {
    let body = call.json()?;
    let missing = || Refusal::bad_request("Partitions / offsets need to be provided for an alter offsets request");
    let changes = body["offsets"].as_array().filter(|changes| !changes.is_empty()).ok_or_else(missing)?;
    let _leading = lead_stopped(worker, name).await?;
    let class = worker.configs.state.borrow().connectors.get(name).map(|one| plugins::class_of(&one.config).to_owned());
    let class = class.unwrap_or_default();
    let kind = Kind::of_class(&class).ok_or_else(|| Refusal::bad_request(unknown_class(&class)))?;
    let entries = changes.iter().map(|change| read_change(name, kind, change)).collect::<Result<_, _>>()?;
    worker.offsets.apply(entries).await?;
    ok(&json!({ "message": "The offsets for this connector have been altered successfully" }))
}

/// `DELETE /connectors/{name}/offsets`.
pub(super) async fn reset(worker: &Worker, name: &str) -> Answer {
    let _leading = lead_stopped(worker, name).await?;
    worker.offsets.read_to_end().await?;
    let entries = worker.offsets.state.borrow().reset(name);
    worker.offsets.apply(entries).await?;
    ok(&json!({ "message": "The offsets for this connector have been reset successfully" }))
}

fn read_change(name: &str, kind: Kind, change: &Value) -> Result<Entry, Refusal> {
    let offset = Some(&change["offset"]).filter(|offset| !offset.is_null());
    // Apache's worker reports what a connector refuses with 500.
    let refused = |why: String| Refusal::new(StatusCode::INTERNAL_SERVER_ERROR, why);
    ottla_mirroring::offsets::validate(kind, &change["partition"], offset).map_err(refused)?;
    match (change["partition"].as_object(), offset.map(Value::as_object)) {
        (None, _) | (_, Some(None)) => {
            Err(Refusal::bad_request(format!("offsets: the partition and the offset must be objects (got {change})")))
        }
        (Some(partition), offset) => Ok(write_offset(name, partition, offset.flatten())),
    }
}

/// Waits until nothing else can write the offsets of a stopped connector. New tasks need the returned lock.
async fn lead_stopped<'a>(worker: &'a Worker, name: &str) -> Result<MutexGuard<'a, ()>, Refusal> {
    let leading = worker.lead().await?;
    if !is_stopped(worker, name)? {
        return Err(Refusal::bad_request(format!(
            "Connectors must be in the STOPPED state before their offsets can be modified. This can be done for the \
             specified connector by issuing a 'PUT' request to the '/connectors/{name}/stop' endpoint"
        )));
    }
    if !wait_until_drained(worker, name).await {
        return Err(Refusal::new(
            StatusCode::CONFLICT,
            format!("The tasks of the connector {name} are still stopping"),
        ));
    }
    Ok(leading)
}

fn is_stopped(worker: &Worker, name: &str) -> Result<bool, Refusal> {
    let configs = worker.configs.state.borrow();
    let connector = configs.connectors.get(name).ok_or_else(|| Refusal::no_connector(name))?;
    Ok(configs.target_state(name) == TargetState::Stopped && connector.tasks.is_empty())
}

/// Returns whether all tasks of the connector have ended in time.
async fn wait_until_drained(worker: &Worker, name: &str) -> bool {
    let is_drained = |group: &Group| group.seat_at(worker.now()).is_some_and(|seat| seat.assignment.is_drained(name));
    tokio::time::timeout(DRAIN_WAIT_MAX, worker.group.subscribe().wait_for(is_drained)).await.is_ok()
}
