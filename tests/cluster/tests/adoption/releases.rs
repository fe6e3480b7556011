//! The long run: round trips from each release of Apache Kafka, also at the feature levels of clusters that were upgraded.

use ottla_harness::java::Jars;
use ottla_test_cluster::Program;

use crate::traffic::Clients;
use crate::{Kill, Migration, levels};

/// The levels after upgrades by Strimzi, which raises only `metadata.version`.
const UPGRADED: &[&str] = &[
    "--feature=group.version=0",
    "--feature=transaction.version=0",
    "--feature=eligible.leader.replicas.version=0",
    "--feature=share.version=0",
    "--feature=streams.version=0",
];

/// Defines a test for each row: the release, whether nodes have both roles, and the arguments of the storage tool.
macro_rules! clusters {
    ($($name:ident: $jars:ident, $is_combined:literal, $format:expr;)*) => {$(
        #[test]
        #[ignore = "cargo xtask long adoption, or adoption-older"]
        fn $name() {
            let name = stringify!($name).trim_start_matches("long_").replacen('_', ".", 1).replace('_', ", ");
            println!("Kafka {name}: {}", there_and_back(Program::ApacheKafkaOf(Jars::$jars), $is_combined, $format));
        }
    )*};
}

clusters! {
    long_4_4_combined: Kafka, true, &[];
    long_4_4_separate: Kafka, false, &[];
    long_4_3_combined: Tools, true, &[];
    long_4_3_separate: Tools, false, &[];
    long_4_2_combined: Kafka4_2, true, &[];
    long_4_2_separate: Kafka4_2, false, &[];
    long_4_2_upgraded: Kafka4_2, true, UPGRADED;
    long_4_1_combined: Kafka4_1, true, &[];
    long_4_1_separate: Kafka4_1, false, &[];
    long_4_1_pinned: Kafka4_1, true, &["--release-version", "3.9"];
    long_4_1_queues: Kafka4_1, true, &["--feature", "share.version=1"];
    long_4_0_combined: Kafka4_0, true, &[];
    long_4_0_separate: Kafka4_0, false, &[];
    long_4_0_pinned: Kafka4_0, true, &["--release-version", "3.8"];
    long_3_9_combined: Kafka3_9, true, &[];
    long_3_9_separate: Kafka3_9, false, &[];
    long_3_9_pinned: Kafka3_9, true, &["--release-version", "3.6"];
}

/// Goes there and back with a kill at every step, and returns a summary. In three trips, each step meets each kind of kill.
/// At the default levels, the quorum becomes dynamic before the last of several ways back.
fn there_and_back(apache: Program, is_combined: bool, format: &'static [&'static str]) -> String {
    let trips: usize = std::env::var("OTTLA_ADOPTION_TRIPS").map_or(3, |trips| trips.parse().unwrap());
    let mut migration = Migration::start(apache, is_combined, format, Clients::Strict);
    let mut expected = levels(&migration.cluster);
    println!("levels: {:?}", expected[0]);
    for trip in 0..trips {
        for program in [Program::Ottla, apache] {
            if format.is_empty() && 0 < trip && trip == trips - 1 && program == apache {
                migration.raise_kraft_version();
                expected = levels(&migration.cluster);
            }
            let mut ids = migration.active_last();
            if trip % 2 == 1 {
                ids.reverse();
            }
            let kills = [Kill::Old, Kill::ActiveController, Kill::New].into_iter().cycle().skip(trip);
            for (id, kill) in ids.into_iter().zip(kills) {
                migration.replace(id, program, kill);
            }
            assert_eq!(levels(&migration.cluster), expected);
        }
    }
    format!("{} replacements and kills, {}", migration.steps, migration.traffic.end(&migration.cluster))
}
