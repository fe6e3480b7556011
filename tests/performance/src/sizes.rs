//! The flags that size the scenarios. The defaults are the sizes for which the goals are set.

use clap::value_parser;

/// The sizes of the scenarios that imitate production, and the limits of warm-ups.
#[derive(Clone, Copy, Debug, clap::Args)]
#[group(id = "production")]
pub struct Sizes {
    /// The time after which a warm-up ends although the server is not steady.
    #[arg(long, default_value_t = 90)]
    pub warm_up_seconds: u64,
    /// The produces a second at which latency is measured. Lower it if a server is reported as overloaded.
    #[arg(long, default_value_t = 500, value_parser = value_parser!(u32).range(1..))]
    pub produce_rate: u32,
    /// `at-rest`: the size of all logs together.
    #[arg(long, default_value_t = 20_480, value_parser = value_parser!(u32).range(1..))]
    pub rest_mib: u32,
    /// `at-rest`: the number of logs.
    #[arg(long, default_value_t = 40, value_parser = value_parser!(u32).range(1..))]
    pub rest_partitions: u32,
    /// `clean-stop`: the number of written partitions.
    #[arg(long, default_value_t = 4000, value_parser = value_parser!(u32).range(1..))]
    pub stop_partitions: u32,
    /// `clean-stop`: the time that is added to each sync.
    #[arg(long, default_value_t = 2)]
    pub sync_delay_ms: u32,
    /// `cold-reads`: the size of the topic that is read.
    #[arg(long, default_value_t = 1024, value_parser = value_parser!(u32).range(4..))]
    pub cold_mib: u32,
    /// `cold-reads`: the read rate of the disk.
    #[arg(long, default_value_t = 50, value_parser = value_parser!(u64).range(1..))]
    pub disk_mb_per_second: u64,
    /// `distance`: the time that is added to a round trip between brokers.
    #[arg(long, default_value_t = 10)]
    pub round_trip_ms: u64,
    /// `distance`: the unacknowledged data of all producers together.
    #[arg(long, default_value_t = 32, value_parser = value_parser!(u32).range(1..))]
    pub in_flight_mib: u32,
    /// `idle-partitions`: the number of idle partitions, each with three replicas.
    #[arg(long, default_value_t = 20_000)]
    pub idle_partitions: u32,
    /// `memory`: the number of nodes. Each has a replica of every partition.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(i32).range(1..=3))]
    pub memory_nodes: i32,
    /// `memory`: the replicas on each node.
    #[arg(long, default_value_t = 20_000, value_parser = value_parser!(u32).range(3..))]
    pub memory_replicas: u32,
    /// `memory`: the connections to the measured node.
    #[arg(long, default_value_t = 10_000)]
    pub memory_connections: u32,
    /// `idempotent` and `node-tls`: the number of partitions.
    #[arg(long, default_value_t = 300, value_parser = value_parser!(u32).range(3..=1000))]
    pub busy_partitions: u32,
}

impl Sizes {
    /// Returns sizes that are just large enough to check that everything runs.
    pub fn brief(self) -> Sizes {
        Sizes {
            warm_up_seconds: 0,
            rest_mib: self.rest_mib.min(100),
            stop_partitions: self.stop_partitions.min(100),
            cold_mib: self.cold_mib.min(128),
            in_flight_mib: self.in_flight_mib.min(8),
            idle_partitions: self.idle_partitions.min(100),
            memory_replicas: self.memory_replicas.min(100),
            memory_connections: self.memory_connections.min(100),
            busy_partitions: self.busy_partitions.min(30),
            ..self
        }
    }
}
