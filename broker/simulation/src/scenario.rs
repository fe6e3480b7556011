//! The topics, clients and faults that a seed chooses for a single node. Each seed enables only some of the faults
//! (swarm testing), because with all of them at once a rare ordering of two faults would never occur.

use crate::random::Random;

/// A topic of a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// Its name.
    pub name: String,
    /// The number of partitions.
    pub partitions: i32,
    /// Whether it has `flush.messages=1`, so that acknowledged records survive a power loss.
    pub is_flushed: bool,
    /// `segment.ms`: how soon its logs roll.
    pub segment_ms: u64,
}

/// The rate of each fault per thousand steps. Most are 0 in most seeds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    /// The process is killed between two requests.
    pub kill: u64,
    /// The process is killed during a later disk operation.
    pub kill_midway: u64,
    /// The power fails between two requests.
    pub power: u64,
    /// The power fails during a later disk operation.
    pub power_midway: u64,
    /// The process shuts down gracefully.
    pub stop: u64,
    /// Syncs fail for a while.
    pub failing_syncs: u64,
    /// One operation fails.
    pub input_output: u64,
    /// The disk is full for a while.
    pub full: u64,
    /// Reads fail for a while.
    pub failing_reads: u64,
    /// The wall clock jumps, back by minutes or forward by hours.
    pub clock: u64,
}

/// A bug planted between the node and its environment, to verify that the checks find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// Syncs report success without making anything durable.
    SyncsAreLies,
    /// The same, only for the metadata log.
    MetadataUnsynced,
    /// The same, only for folders: file contents are durable, but their names are not.
    FoldersUnsynced,
    /// Batches are acknowledged while they are only in the memory of the process.
    AppendsBuffered,
    /// A failed sync is retried, and the retry is trusted.
    FailedSyncsRepeated,
    /// Producer state is lost at a restart, so a retried batch is appended again.
    ProducersForgotten,
    /// A batch is acknowledged although its write failed.
    RefusalsAcknowledged,
    /// A commit from an earlier generation of a group is accepted.
    OldGenerationsCommit,
    /// For a few seconds after a disk failure in one log, readers of another log get storage errors.
    RefusalsMisdirected,
}

impl Mutant {
    /// All mutants.
    pub const ALL: [Mutant; 9] = [
        Mutant::SyncsAreLies,
        Mutant::MetadataUnsynced,
        Mutant::FoldersUnsynced,
        Mutant::AppendsBuffered,
        Mutant::FailedSyncsRepeated,
        Mutant::ProducersForgotten,
        Mutant::RefusalsAcknowledged,
        Mutant::OldGenerationsCommit,
        Mutant::RefusalsMisdirected,
    ];

    /// Returns the name used on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Mutant::SyncsAreLies => "syncs-are-lies",
            Mutant::MetadataUnsynced => "metadata-unsynced",
            Mutant::FoldersUnsynced => "folders-unsynced",
            Mutant::AppendsBuffered => "appends-buffered",
            Mutant::FailedSyncsRepeated => "failed-syncs-repeated",
            Mutant::ProducersForgotten => "producers-forgotten",
            Mutant::RefusalsAcknowledged => "refusals-acknowledged",
            Mutant::OldGenerationsCommit => "old-generations-commit",
            Mutant::RefusalsMisdirected => "refusals-misdirected",
        }
    }

    /// Returns the mutant with this name.
    pub fn named(name: &str) -> Option<Mutant> {
        Mutant::ALL.into_iter().find(|mutant| mutant.name() == name)
    }
}

/// The parameters of a single-node run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scenario {
    /// The seed from which everything else is derived.
    pub seed: u64,
    /// The topics that the administrator creates.
    pub topics: Vec<Topic>,
    /// The number of producers, assigned to the partitions round-robin.
    pub producers: usize,
    /// The number of consumers, assigned likewise.
    pub consumers: usize,
    /// The number of members in the group.
    pub members: usize,
    /// Steps before the world is healed.
    pub steps: u64,
    /// The fault rates.
    pub faults: Faults,
    /// The longest time for which disk work hangs.
    pub stall_ms: u64,
    /// Whether the broker flushes every topic, including the group's offsets.
    pub flushes_all: bool,
    /// Whether metadata snapshots are taken frequently.
    pub makes_snapshots: bool,
    /// The rate of topic deletions per thousand actions of the administrator.
    pub deletions: u64,
    /// The planted bug.
    pub mutant: Option<Mutant>,
}

/// A stall that is longer than any session.
pub const LONG_STALL_MS: u64 = 30_000;

impl Scenario {
    /// Derives the scenario of a seed.
    pub fn of(seed: u64, mutant: Option<Mutant>) -> Scenario {
        let mut random = Random::new(seed);
        let flushes_all = random.percent(20);
        let topics = (0..1 + random.below(3)).map(|place| Topic {
            name: format!("topic-{place}"),
            partitions: 1 + random.below(2) as i32,
            is_flushed: random.percent(60) || flushes_all,
            segment_ms: [50, 500, 60_000][random.index(3)],
        });
        let topics = topics.collect();
        let mut faults = Faults::default();
        let swarm: [(&mut u64, u64); 10] = [
            (&mut faults.kill, 8),
            (&mut faults.kill_midway, 8),
            (&mut faults.power, 8),
            (&mut faults.power_midway, 8),
            (&mut faults.stop, 6),
            (&mut faults.failing_syncs, 6),
            (&mut faults.input_output, 6),
            (&mut faults.full, 8),
            (&mut faults.failing_reads, 6),
            (&mut faults.clock, 20),
        ];
        for (rate, often) in swarm {
            if random.percent(35) {
                *rate = 1 + random.below(often);
            }
        }
        Scenario {
            seed,
            topics,
            producers: 1 + random.index(4),
            consumers: 1 + random.index(2),
            members: random.index(3),
            steps: 300 + random.below(900),
            faults,
            stall_ms: if random.percent(10) { LONG_STALL_MS } else { 500 + random.below(1000) },
            flushes_all,
            makes_snapshots: random.percent(40),
            deletions: if random.percent(40) { 5 + random.below(60) } else { 0 },
            mutant,
        }
    }
}
