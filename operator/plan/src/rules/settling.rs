//! The time that a node needs after it has become ready until everyone can reach it.
//!
//! A new pod is ready within seconds, but DNS caches keep its old address for up to 30 s, and load balancers take as long
//! to accept it. Stopping another node meanwhile would move leaders to a broker that followers and clients cannot find.

use ottla_crds::raw::Kafka;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_vocabulary::Timestamp;

use crate::rules::Pass;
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

/// Returns the last of these pods to settle, with the time, unless all have settled.
pub(crate) fn last_to_settle<'a>(
    pods: impl Iterator<Item = &'a str>,
    settling_ms: i64,
    pass: &Pass<'_>,
) -> Option<(Timestamp, &'a str)> {
    let end = |name: &'a str| {
        let pod = pass.world.pod(name).filter(|pod| pod.is_ready())?;
        Some((Timestamp(pod.ready_since().0 + settling_ms), name))
    };
    // Without a settling time, a machine whose clock is ahead must not cause a wait.
    pods.filter_map(end).max().filter(|(end, _)| 0 < settling_ms && pass.now < *end)
}
