//! Findings about slow requests: the phase in which they spend their time, and what usually causes that.

use std::collections::BTreeSet;

use ottla_vocabulary::NodeId;

use super::ClusterFacts;
use crate::report::{Finding, Kind, Seen, Severity};
use crate::words;

/// Fewer slow requests in a minute are not reported, because every election causes some.
const SLOW_MIN: u64 = 10;

/// A phase of a request.
struct Phase {
    /// Its name in a broker's report.
    key: &'static str,
    name: &'static str,
    cause: &'static str,
    remedy: &'static str,
}

const PHASES: [Phase; 5] = [
    Phase {
        key: "requestqueue",
        name: "request queue",
        cause: "they wait for a processor or for memory before they are handled",
        remedy: "Give the brokers more CPU or memory, or set quotas for the busiest clients.",
    },
    Phase {
        key: "local",
        name: "local",
        cause: "the broker is handling them, which includes reading and writing its logs",
        remedy: "Check the latency of the brokers' disks, and whether their CPU is throttled.",
    },
    Phase {
        key: "remote",
        name: "remote",
        cause: "they wait for followers, for a disk, or for the object store of a diskless topic",
        remedy: "Check the followers and the network to them, and then the latency of the disks and of the store.",
    },
    Phase {
        key: "responsequeue",
        name: "response queue",
        cause: "their responses wait for memory, for a processor, or behind earlier responses",
        remedy: "Give the brokers more memory or CPU, or let consumers fetch less at a time.",
    },
    Phase {
        key: "responsesend",
        name: "response send",
        cause: "their responses are being sent, which includes reading records that are not cached",
        remedy: "Check the receivers and the network to them, and then the brokers' disks.",
    },
];

/// The requests of one kind that took a broker at least half a second, during the last minute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlowRequests {
    broker: NodeId,
    request: String,
    /// The number of all requests of this kind.
    all: u64,
    slow: u64,
    /// The mean time of the slow requests in each phase.
    phases_ms: [u64; PHASES.len()],
}

impl SlowRequests {
    /// The read-only entry of a broker's configuration that reports them. They are not read from the metrics port,
    /// because `ottla status` may have no route to it.
    pub const KEY: &str = "ottla.slow.requests";

    /// Reads one line of that entry. Returns `None` if it is malformed.
    pub fn parse(broker: NodeId, line: &str) -> Option<SlowRequests> {
        let (request, fields) = line.split_once(' ')?;
        let number =
            |key: &str| fields.split(' ').find_map(|field| field.strip_prefix(key)?.strip_prefix('=')?.parse().ok());
        let phases_ms = PHASES.iter().map(|phase| number(phase.key)).collect::<Option<Vec<u64>>>()?.try_into().ok()?;
        Some(SlowRequests {
            broker,
            request: request.to_owned(),
            all: number("all")?,
            slow: number("slow")?,
            phases_ms,
        })
    }

    /// Returns the place of the longest phase, if enough requests are slow to affect the 99th percentile.
    fn bottleneck(&self) -> Option<usize> {
        (0..PHASES.len())
            .max_by_key(|place| self.phases_ms[*place])
            .filter(|_| SLOW_MIN.max(self.all / 100) <= self.slow)
    }

    fn describe(&self) -> String {
        let SlowRequests { broker, request, all, slow, phases_ms } = self;
        let phases = PHASES.iter().zip(phases_ms).filter(|(_, ms)| 0 < **ms);
        let phases: Vec<String> = phases.map(|(phase, ms)| format!("{} {ms} ms", phase.name)).collect();
        format!("broker {broker}, {request}: {slow} of {all} in the last minute; on average {}", phases.join(", "))
    }
}

/// Returns a finding for each phase that holds requests up.
pub(super) fn inspect(facts: &ClusterFacts) -> impl Iterator<Item = Finding> {
    PHASES.iter().enumerate().filter_map(|(place, phase)| {
        let slow: Vec<&Seen<SlowRequests>> =
            facts.slow_requests.iter().filter(|seen| seen.value.bottleneck() == Some(place)).collect();
        if slow.is_empty() {
            return None;
        }
        let brokers: BTreeSet<NodeId> = slow.iter().map(|seen| seen.value.broker).collect();
        let texts = [
            format!("Some requests to {} take half a second or more.", words::named("broker", brokers)),
            format!("Their longest phase is {} time: {}.", phase.name, phase.cause),
            phase.remedy.to_owned(),
        ];
        let facts = slow.iter().map(|seen| seen.fact(seen.value.describe()));
        Some(Finding::new(Kind::SlowRequests, Severity::Note, texts).with(facts))
    })
}
