//! Reads from a route's status whether an OpenShift router or a Gateway has admitted it.

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Condition, Status};
use serde_json::Value;

use super::routes;
use crate::model::{Listener, Nodes, Spec};
use crate::world::World;

/// The condition of a Route, and the two of a TLSRoute, that are false when no traffic is forwarded.
const CONDITIONS: [&str; 3] = ["Admitted", "Accepted", "ResolvedRefs"];

/// Returns the host of a Route. A router that rejects the Route also writes a host, which may belong to somebody else.
pub(super) fn admitted_host(route: &Value) -> Option<String> {
    let admitted = verdicts(route).iter().find(|verdict| objection(verdict).is_none())?;
    admitted["host"].as_str().filter(|host| !host.is_empty()).map(str::to_owned)
}

/// Warns about the listener's first route that all of its routers reject.
pub(super) fn check(spec: &Spec, nodes: &Nodes, listener: &Listener, world: &World, findings: &mut Findings) {
    let warning = routes(spec, nodes, listener).into_iter().find_map(|key| {
        let objections: Vec<Condition<'_>> = verdicts(world.get(&key)?).iter().map(objection).collect::<Option<_>>()?;
        let first = objections.first()?;
        let (reason, message) = (first.reason(), first.message().unwrap_or_default());
        Some(format!(
            "listener {} cannot be reached by {key}, which is rejected ({reason}: {message}); change {}.configuration, or let the \
             router or Gateway admit it",
            listener.name, listener.path
        ))
    });
    if let Some(warning) = warning {
        findings.warn(&Subject::Kafka, Reason::ListenerIncomplete, warning);
    }
}

/// Returns the status entry of each router or Gateway.
fn verdicts(route: &Value) -> &[Value] {
    ["ingress", "parents"].iter().find_map(|field| route["status"][field].as_array()).map_or(&[], Vec::as_slice)
}

fn objection(verdict: &Value) -> Option<Condition<'_>> {
    Status::of(verdict).conditions().find(|condition| condition.is_false() && CONDITIONS.contains(&condition.kind()))
}
