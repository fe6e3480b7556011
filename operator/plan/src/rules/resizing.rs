//! Follows claims that grow. The API server accepts a larger request at once, and the storage driver meets it later or
//! never, which shows only in the claim's status.

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Claim, Pod};
use ottla_model::{names, quantity};
use ottla_vocabulary::Timestamp;

use crate::model::Cluster;
use crate::rules::Pass;
use crate::world::World;

/// The condition of a claim whose volume has grown, and whose file system has not.
const FILE_SYSTEM_PENDING: &str = "FileSystemResizePending";
/// The condition of a claim whose file system the kubelet has failed to grow.
const NODE_ERROR: &str = "NodeResizeError";
/// The time that a kubelet gets to grow a mounted file system. It looks for such claims about once a minute.
const ONLINE_MS_MAX: i64 = 300_000;

/// Warns about each claim whose volume is smaller than its request.
pub(crate) fn inspect(pass: &Pass<'_>, cluster: &Cluster, findings: &mut Findings) {
    for pool in &cluster.nodes.pools {
        let volumes = pool.storage.ids().into_iter().map(names::volume);
        for name in volumes.flat_map(|volume| pool.nodes.iter().map(move |node| names::claim(&volume, &node.pod))) {
            let Some(claim) = pass.world.claim(&name) else { continue };
            let Some((capacity, request)) = shortfall(claim) else { continue };
            let message =
                format!("the claim {name} asks for {request}, and its volume has {capacity}: {}", explain(claim));
            findings.warn(&Subject::Kafka, Reason::Resizing, message);
        }
    }
}

/// Returns the size that a claim has reached: its request, unless the volume is smaller.
pub(crate) fn reached(claim: Claim<'_>) -> Option<&str> {
    shortfall(claim).map(|(capacity, _)| capacity).or_else(|| claim.request())
}

/// Returns the request for an existing claim, which is `wanted` unless the API server would reject that. It lets a
/// request shrink only while the volume is smaller still, and only if the driver reports what it has allocated.
pub(crate) fn request<'a>(wanted: &'a str, claim: Claim<'a>) -> &'a str {
    let may_shrink = claim.body()["status"]["allocatedResources"].is_object()
        && shortfall(claim).is_some_and(|(capacity, _)| quantity::parse(capacity) < quantity::parse(wanted));
    claim.request().filter(|_| !may_shrink).map_or(wanted, |present| quantity::larger(wanted, present))
}

/// Returns whether a pod has a file system that does not grow while it is mounted. A pod that was created after its
/// volume had grown has mounted it since, so another restart would not help.
pub(crate) fn needs_remount(pod: Pod<'_>, world: &World, now: Timestamp) -> bool {
    let claims = pod.claims().filter_map(|name| world.claim(name));
    // A kubelet that fails to grow a file system does not mount it, unless it has failed only because it was mounted.
    let can_mount = |claim: &Claim<'_>| {
        let error = claim.status().condition(NODE_ERROR);
        error.is_none_or(|error| error.message().is_some_and(|text| text.contains("FailedPrecondition")))
    };
    let mut pending = claims.filter(can_mount).filter_map(|claim| claim.status().since(FILE_SYSTEM_PENDING));
    pending.any(|since| pod.created() < Some(since) && since.0 + ONLINE_MS_MAX <= now.0)
}

/// Returns the capacity and the request of a claim, if the former is less.
fn shortfall(claim: Claim<'_>) -> Option<(&str, &str)> {
    let (capacity, request) = (claim.capacity()?, claim.request()?);
    (quantity::parse(capacity) < quantity::parse(request)).then_some((capacity, request))
}

fn explain(claim: Claim<'_>) -> String {
    let condition = |kind: &str| claim.status().condition(kind);
    let error = ["ControllerResizeError", NODE_ERROR].into_iter().find_map(|kind| condition(kind)?.message());
    match error {
        Some(error) => format!("the storage driver reports: {error}"),
        None if condition(FILE_SYSTEM_PENDING).is_some() => "its file system has yet to grow".to_owned(),
        None => "it has yet to grow, and if it does not, the claim's events say why".to_owned(),
    }
}
