//! Forwards a request to the worker that runs its connector or task. Every worker knows all owners, so one hop suffices.

use std::time::Duration;

use anyhow::Context;
use ottla_coordination::Job;
use ottla_http::{ForwardError, Origin, Peers, Response, StatusCode, Uri};

use super::call::{Call, Refusal};
use crate::worker::{Group, NotLeader, Worker};

/// How long a request waits for a rebalance to name an owner, before the client is told to retry.
const OWNER_WAIT_MAX: Duration = Duration::from_secs(10);
/// The time limit for catching up with the owner's change.
const CATCH_UP_MAX: Duration = Duration::from_secs(5);

/// Returns the owner's response, or `None` if this worker must handle the request itself.
pub(super) async fn unless_owned(worker: &Worker, job: &Job, call: &Call) -> Result<Option<Response>, Refusal> {
    // Any worker can tell that a task does not exist.
    if job.task.is_some() && worker.configs.state.borrow().job(job).is_none() {
        return Ok(None);
    }
    // The address is `None` if this worker is the owner.
    let owner = |group: &Group| {
        let seat = group.seat_at(worker.now())?;
        let owner = seat.assignment.owner(job)?;
        Some(seat.assignment.shares.get(owner).filter(|_| owner != seat.member_id).map(|share| share.address.clone()))
    };
    let mut group = worker.group.subscribe();
    let _ = tokio::time::timeout(OWNER_WAIT_MAX, group.wait_for(|group| owner(group).is_some())).await;
    let unknown =
        "Cannot complete request momentarily due to no known leader URL, likely because a rebalance was underway.";
    let Some(address) = owner(&group.borrow()).ok_or_else(|| Refusal::new(StatusCode::CONFLICT, unknown))? else {
        return Ok(None);
    };
    if !call.flag("forward", true) {
        return Err(anyhow::Error::from(NotLeader).into());
    }
    let response = send(&address, call).await?;
    if response.status().is_success() {
        // Lets the client read its own change here. The change itself has succeeded either way.
        let _ = tokio::time::timeout(CATCH_UP_MAX, worker.configs.read_to_end()).await;
    }
    Ok(Some(response))
}

async fn send(address: &str, call: &Call) -> Result<Response, Refusal> {
    let failed = || format!("IO Error trying to forward REST request to {address}");
    let owner = Origin::parse(&format!("http://{address}")).with_context(failed)?;
    let mut request = call.request.clone();
    let target = format!("{}?forward=false&{}", request.uri.path(), request.uri.query().unwrap_or_default());
    request.uri = target.parse::<Uri>().with_context(failed)?;
    match Peers::default().forward(&owner, request, super::REQUEST_TIME_MAX).await {
        // Nothing has been sent, and the group replaces a dead worker within seconds. So the client should retry.
        Err(ForwardError::Unreachable(_, why)) => {
            let remedy = "if this lasts, check that worker's listeners and rest.advertised.host.name";
            let message = format!("Cannot forward the request to the worker {address}: {why}; {remedy}");
            Err(Refusal::new(StatusCode::CONFLICT, message))
        }
        forwarded => Ok(forwarded.with_context(failed)?),
    }
}
