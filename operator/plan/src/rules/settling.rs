//! The time that a node needs after it has become ready until everyone can reach it.
//!
//! A new pod is ready within seconds, but DNS caches keep its old address for up to 30 s, and load balancers take as long
//! to accept it. Stopping another node meanwhile would move leaders to a broker that followers and clients cannot find.

use ottla_crds::Kafka;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Pod;
use ottla_vocabulary::Timestamp;

use crate::settings::Settings;
use crate::world::World;

/// Annotation that users set on a cluster: its settling time in seconds.
pub const SECONDS: &str = "ottla.io/settling-seconds";
/// The default outlasts the 30 s of CoreDNS, and the three health checks of an AWS load balancer.
pub(crate) const DEFAULT_MS: i64 = 35_000;
/// The valid values, for messages.
pub(crate) const RULE: &str = "a number of seconds from 0 to 3600";

/// Parses a value that follows [`RULE`].
pub(crate) fn parse_ms(seconds: &str) -> Option<i64> {
    seconds.trim().parse::<i64>().ok().filter(|seconds| (0..=3600).contains(seconds)).map(|seconds| seconds * 1000)
}

/// Returns the settling time of a cluster. Processes on one machine keep their addresses, and need none.
pub(crate) fn read_ms(kafka: &Kafka, world: &World, settings: &Settings, findings: &mut Findings) -> i64 {
    let default = if world.platform.machine().is_some() { 0 } else { settings.settling_ms };
    let Some(text) = kafka.annotation(SECONDS) else { return default };
    parse_ms(text).unwrap_or_else(|| {
        let message = format!(
            "the annotation {SECONDS} must be {RULE} (got {text:?}); {} applies until it is corrected",
            default / 1000
        );
        findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
        default
    })
}

/// Returns when a ready pod will have settled, unless it has already.
pub(crate) fn ends_at(pod: Pod<'_>, settling_ms: i64, now: Timestamp) -> Option<Timestamp> {
    let end = Timestamp(pod.ready_since().0 + settling_ms);
    // Without a settling time, a machine whose clock is ahead must not cause a wait.
    (0 < settling_ms && pod.is_ready() && now < end).then_some(end)
}
