//! Conditions for the health checks of Flux and Argo CD. `docs/run/gitops.md` shows what each tool makes of them.

use serde_json::{Value, json};

use super::{RECONCILING, STALLED};

/// Returns the condition from which kstatus, and so Flux, learns that a resource is not ready.
pub fn for_kstatus(is_stalled: bool, reason: &str, message: &str) -> Value {
    let kind = if is_stalled { STALLED } else { RECONCILING };
    json!({"type": kind, "status": "True", "reason": reason, "message": message})
}

/// Returns the conditions of a resource, other than a Kafka, that only needs time.
///
/// Strimzi sets `NotReady=True` on other kinds only after a failure. Argo CD therefore shows it as degraded whatever its
/// reason, which fails a sync.
pub fn underway(reason: &str, message: &str) -> Vec<Value> {
    let unready = json!({"type": "NotReady", "status": "Unknown", "reason": reason, "message": message});
    vec![unready, for_kstatus(false, reason, message)]
}
