//! The catalogue of long runs: the folders that each covers, its duration, its figure, and whether a release needs it.

/// A run that has a row in docs/internals/runs.md.
pub(super) struct Entry {
    /// The name of the row, and the arguments of `cargo xtask long` for a full run.
    pub(super) name: &'static str,
    /// The estimated duration on two cores, with compiling. `None` if the run needs paths that only a person knows.
    pub(super) minutes: Option<u64>,
    /// The words that follow the run's figure in its output. Without them, the figure is the output's first clause.
    pub(super) unit: &'static str,
    /// The folders of its tests and of the programs that they start. [`super::coverage`] adds their dependencies.
    pub(super) folders: &'static [&'static str],
}

/// The one entry that is not a subcommand of `long`.
pub(super) const FULL_TESTS: &str = "test --full";

/// The runs that guard stored data and the promises to users. A release needs a fresh pass of each.
pub(super) const RELEASE_SET: [&str; 10] = [
    FULL_TESTS,
    "log-crashes",
    "quorum",
    "simulation",
    "simulation --clusters",
    "simulation --diskless",
    "simulation --mixed",
    "cluster",
    "fuzz",
    "upgrade",
];

/// The whole checkout. Runs on Kubernetes need it, because they use the chart, the examples, xtask and every image.
const ALL: &[&str] = &[""];
const SIMULATOR: &[&str] = &["broker/simulation"];
const BROKERS: &[&str] = &["tests/cluster", "broker/program"];
const HOSTILE: &[&str] = &["tests/hostile", "broker/program"];
const HTTP: &[&str] = &["registry", "bridge", "broker/program"];

pub(super) const ENTRIES: &[Entry] = &[
    entry("adoption", 180, "records exactly once", BROKERS),
    entry("architectures", 60, "records", ALL),
    entry("archive", 40, "records were written", ALL),
    entry("cert-manager", 30, "", ALL),
    entry("cluster", 35, "records are where they were acknowledged", BROKERS),
    entry("connect", 90, "scenarios passed with Ottla", &["tests/connect", "connect", "broker/program"]),
    entry("connect-demo", 45, "rows", ALL),
    entry("containers", 40, "", ALL),
    entry("dependencies", 5, "", ALL),
    entry("diskless", 30, "records are where they were acknowledged", BROKERS),
    entry("ecosystem", 30, "records once", BROKERS),
    entry("fire", 110, "records were read exactly once", ALL),
    entry("fuzz", 75, "runs", &["fuzz", "tests/hostile"]),
    entry("gitops", 20, "resources", ALL),
    entry("half-open", 25, "connections", HOSTILE),
    entry("hostile-frames", 25, "frames", HOSTILE),
    entry("install", 40, "records were written", ALL),
    entry("keycloak", 15, "", &["broker/external"]),
    entry("kubernetes --newest", 60, "tests passed", ALL),
    entry("kubernetes --oldest --ipv6", 60, "tests passed", ALL),
    entry("kubernetes --policies", 60, "tests passed", ALL),
    entry("log-crashes", 20, "images", SIMULATOR),
    entry("migration", 50, "records arrived once", &["cli", "tests/local"]),
    entry("monitoring", 45, "alerts fired", ALL),
    entry("odd-values", 15, "passed", &["operator/plan", "tests/manifests"]),
    entry("opa", 20, "", &["broker/external", "cli", "tests/local", "xtask/modules/opa"]),
    entry("overload", 35, "batches were kept", BROKERS),
    entry("package", 5, "crates", &["lib/client"]),
    Entry { name: "public-suites", minutes: None, unit: "", folders: HTTP },
    entry("quick-start", 15, "", ALL),
    entry("quorum", 10, "states", &["broker/core/quorum"]),
    entry("release", 150, "", ALL),
    entry("reproducible", 120, "", ALL),
    entry("roll", 25, "records were read exactly once", ALL),
    entry("safety-net", 45, "records were restored", ALL),
    entry("scanners", 25, "checks", HOSTILE),
    entry("schemathesis", 25, "passed", HTTP),
    entry("serializers", 20, "", HTTP),
    entry("simulation", 35, "seeds kept all promises", SIMULATOR),
    entry("simulation --balancing", 35, "clusters kept all promises", SIMULATOR),
    entry("simulation --clusters", 35, "clusters kept all promises", SIMULATOR),
    entry("simulation --diskless", 35, "clusters kept all promises", SIMULATOR),
    entry("simulation --journal", 35, "clusters kept all promises", SIMULATOR),
    entry("simulation --mixed", 90, "clusters kept all promises", SIMULATOR),
    entry("simulation --safety-net", 35, "clusters kept all promises", SIMULATOR),
    entry("stores", 15, "passed", BROKERS),
    entry("strimzi", 60, "records arrived once", ALL),
    entry("strimzi --older", 60, "records arrived once", ALL),
    Entry { name: "takeover", minutes: None, unit: "schemas kept their ids", folders: HTTP },
    entry(FULL_TESTS, 70, "minutes", ALL),
    entry("upgrade", 60, "records arrived once", ALL),
];

const fn entry(name: &'static str, minutes: u64, unit: &'static str, folders: &'static [&'static str]) -> Entry {
    Entry { name, minutes: Some(minutes), unit, folders }
}

pub(super) fn find(name: &str) -> Option<&'static Entry> {
    ENTRIES.iter().find(|entry| entry.name == name)
}

impl Entry {
    pub(super) fn guards_release(&self) -> bool {
        RELEASE_SET.contains(&self.name)
    }

    /// Returns the arguments of `cargo xtask` for a full run.
    pub(super) fn arguments(&self) -> Vec<&'static str> {
        (self.name != FULL_TESTS).then_some("long").into_iter().chain(self.name.split(' ')).collect()
    }

    /// Reduces the output of a run to one figure: the sum of the numbers that precede its unit.
    pub(super) fn figure(&self, output: &str) -> String {
        let number_before = |(at, _)| output[..at].split_whitespace().last()?.parse::<u64>().ok();
        let numbers: Vec<u64> = output.match_indices(self.unit).filter_map(number_before).collect();
        if self.unit.is_empty() || numbers.is_empty() {
            return output.split([';', ',']).next().unwrap_or_default().to_owned();
        }
        format!("{} {}", numbers.iter().sum::<u64>(), self.unit)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::{Parser, Subcommand};

    use super::*;
    use crate::long::Run;
    use crate::place;

    #[test]
    fn every_run_is_listed_with_a_command_that_parses() {
        let entries = ENTRIES.iter().filter(|entry| entry.name != FULL_TESTS);
        let command = Run::augment_subcommands(clap::Command::new("long"));
        let runs: BTreeSet<_> = command.get_subcommands().map(clap::Command::get_name).collect();
        assert_eq!(runs, entries.map(|entry| entry.arguments()[1]).collect());
        for entry in ENTRIES.iter().filter(|entry| entry.minutes.is_some()) {
            crate::Arguments::try_parse_from([vec!["xtask"], entry.arguments()].concat()).expect(entry.name);
        }
        assert!(RELEASE_SET.iter().all(|name| find(name).expect(name).minutes.is_some()));
    }

    #[test]
    fn every_covered_folder_exists() {
        for folder in ENTRIES.iter().flat_map(|entry| entry.folders) {
            assert!(place::checkout().join(folder).is_dir(), "{folder}");
        }
    }

    #[test]
    fn the_output_is_reduced_to_one_figure() {
        for (name, output, figure) in [
            ("fuzz", "sasl: Done 30 runs in 4 second(s), wire: Done 12 runs in 4 second(s)", "42 runs"),
            ("quick-start", "took 681 s, with 611 + 82 s of CPU time; more", "took 681 s"),
            ("quorum", "other words; more", "other words"),
        ] {
            assert_eq!(find(name).unwrap().figure(output), figure);
        }
    }
}
