//! The loads, with the figures that each reports and their goals.

use super::Side::{self, Baseline, Kafka};
use super::rig::Setup;

/// A run of the client in `tests/clients/go/load`.
pub struct Load {
    /// The name for `--loads`.
    pub name: &'static str,
    /// The description in the chart.
    pub title: &'static str,
    /// The cluster. Neighbors in [`LOADS`] with the same setup share it.
    pub setup: Setup,
    /// The rate and the length.
    pub pace: Pace,
    /// The client's flags. By default, one group tails keyed records of 1 KiB on 100 partitions.
    pub flags: &'static str,
    /// The rows of the table.
    pub rows: &'static [(Metric, &'static [Goal])],
}

impl Load {
    /// Returns whether the load reports [`CPU`], and so is worth running on Kafka.
    pub fn is_compared_with_kafka(&self) -> bool {
        self.rows.iter().any(|row| row.0 == CPU)
    }
}

/// The rate and the length of a load.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Pace {
    /// `--rate` for `--latency-seconds`.
    Latency,
    /// `--rate` for `--seconds`.
    Cost,
    /// The highest rate with a p99 below 50 ms.
    Search,
    /// As fast as possible for `--seconds`.
    Unbounded,
}

/// A figure of the client. Less is better, except for [`RATE`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Metric {
    /// The key in the client's JSON.
    pub key: &'static str,
    /// The name in the table.
    pub name: &'static str,
    /// The unit, with a space before it where it needs one.
    pub unit: &'static str,
}

/// A bound for Ottla's figure, as a multiple of another one.
#[derive(Clone, Copy)]
pub enum Goal {
    /// The same load on another side.
    Beside(Side, f64),
    /// Another load on Ottla.
    Against(&'static str, f64),
}

/// The acknowledged records a second.
pub const RATE: Metric = Metric { key: "rate", name: "rate", unit: "/s" };
/// The only metric that is compared with Kafka. Three JVMs starve each other on few cores, so their latencies and
/// highest rates describe the machine, and not Kafka.
pub const CPU: Metric = Metric { key: "broker_us_per_record", name: "CPU a record", unit: " µs" };
/// The load whose clients use TLS.
pub const TLS: &str = "tls";

const MESSAGES: Metric = Metric { key: "messages_per_produce", name: "messages a produce", unit: "" };

const TAILED: &[(Metric, &[Goal])] = &[
    (CPU, &[Goal::Beside(Baseline, 0.5), Goal::Beside(Kafka, 0.25)]),
    (latency("end_to_end_p50_ms", "p50"), &[]),
    (latency("end_to_end_p99_ms", "p99"), &[]),
    (latency("end_to_end_p999_ms", "p99.9"), &[]),
];

/// All loads, in the order in which they run. A load that leaves much data or many partitions is late in its cluster.
pub const LOADS: &[Load] = &[
    Load {
        name: "keyed",
        title: "keyed, one group",
        setup: Setup::Plain,
        pace: Pace::Latency,
        flags: "",
        rows: TAILED,
    },
    Load {
        name: TLS,
        title: "keyed, TLS, three groups",
        setup: Setup::Plain,
        pace: Pace::Latency,
        flags: "-groups 3",
        rows: TAILED,
    },
    Load {
        name: "unkeyed",
        title: "without keys",
        setup: Setup::Plain,
        pace: Pace::Cost,
        flags: "-keyed=false",
        rows: &[(CPU, &[])],
    },
    Load {
        name: "min-bytes",
        title: "fetch.min.bytes of 1 MB",
        setup: Setup::Plain,
        pace: Pace::Cost,
        flags: "-fetch-min-bytes 1000000",
        rows: &[(CPU, &[Goal::Against("keyed", 1.0)])],
    },
    Load {
        name: "committed",
        title: "read_committed",
        setup: Setup::Plain,
        pace: Pace::Cost,
        flags: "-read-committed",
        rows: &[(CPU, &[])],
    },
    Load {
        name: "min-bytes-committed",
        title: "fetch.min.bytes of 1 MB, read_committed",
        setup: Setup::Plain,
        pace: Pace::Cost,
        flags: "-fetch-min-bytes 1000000 -read-committed",
        rows: &[(CPU, &[Goal::Against("committed", 1.0)])],
    },
    Load {
        name: "highest",
        title: "keyed, p99 below 50 ms",
        setup: Setup::Plain,
        pace: Pace::Search,
        flags: "",
        rows: &[(RATE, &[Goal::Beside(Baseline, 1.5)])],
    },
    Load {
        name: "sessionless",
        title: "no fetch sessions, 500 partitions",
        setup: Setup::Plain,
        pace: Pace::Cost,
        flags: "-fetch-sessions=false -topic wide -partitions 500",
        rows: &[(CPU, &[Goal::Beside(Baseline, 0.5)])],
    },
    Load {
        name: "synced",
        title: "synced at 3,000 IOPS, p99 below 50 ms",
        setup: Setup::SlowDisks,
        pace: Pace::Search,
        flags: "-topic-config flush.messages=1",
        rows: &[(RATE, &[Goal::Beside(Baseline, 5.0)])],
    },
    Load {
        name: "distant-one",
        title: "nodes 2 ms apart, one partition",
        setup: Setup::Distant,
        pace: Pace::Unbounded,
        flags: "-groups 0 -topic one -partitions 1 -batch-bytes 16384 -buffered 128",
        rows: &[(RATE, &[])],
    },
    Load {
        name: "transactions-one",
        title: "transactions, 2 ms apart, one partition",
        setup: Setup::Distant,
        pace: Pace::Unbounded,
        flags: "-groups 0 -topic one -partitions 1 -batch-bytes 16384 -buffered 128 -commit-every 100ms",
        rows: &[(RATE, &[Goal::Against("distant-one", 0.8)])],
    },
    Load {
        name: "distant",
        title: "nodes 2 ms apart",
        setup: Setup::Distant,
        pace: Pace::Unbounded,
        flags: "-groups 0 -buffered 1024",
        rows: &[(RATE, &[])],
    },
    Load {
        name: "transactions",
        title: "transactions, 2 ms apart",
        setup: Setup::Distant,
        pace: Pace::Unbounded,
        flags: "-groups 0 -buffered 1024 -commit-every 100ms",
        rows: &[(RATE, &[Goal::Against("distant", 0.8)])],
    },
    Load {
        name: "2-cores",
        title: "the defaults of 2 cores",
        setup: Setup::Cores(2),
        pace: Pace::Cost,
        flags: "-groups 0 -burst 48",
        rows: &[(MESSAGES, &[])],
    },
    Load {
        name: "16-cores",
        title: "the defaults of 16 cores",
        setup: Setup::Cores(16),
        pace: Pace::Cost,
        flags: "-groups 0 -burst 48",
        rows: &[(MESSAGES, &[Goal::Against("2-cores", 1.0)])],
    },
];

const fn latency(key: &'static str, name: &'static str) -> Metric {
    Metric { key, name, unit: " ms" }
}
