//! The table of all long runs. [`Run`] explains its columns.

use super::steps::Run;
use super::steps::Step::{Cargo, Function, Tests, Xtask};
use super::{architectures, containers, fuzz, install, prepare, supply_chain, upgrade};
use crate::demo;
use crate::packages::{
    CLIENTS, CONNECT_IMAGE, IPROUTE, IPTABLES, JDK, KCAT, KEYCLOAK, MAVEN, MMDEBSTRAP, OPENSSL, POSTGRES, QEMU,
    SSLSCAN, TESTSSL, VENV,
};

/// The one row that `cargo xtask long` does not perform itself.
pub(super) const FULL_TESTS: &str = "test --full";

/// The columns that a row leaves out. It covers the whole checkout, as runs on Kubernetes do: they use the chart, the
/// examples, xtask and every image.
pub(super) const USUAL: Run = Run {
    name: "",
    description: "",
    needs_root: false,
    packages: &[],
    prepare: |_| Ok(()),
    steps: &[],
    variables: "",
    unit: "",
    minutes: 0,
    folders: &[""],
    guards_release: false,
};

const SIMULATOR: &[&str] = &["broker/simulation"];
const BROKERS: &[&str] = &["tests/cluster", "broker/program"];

pub(super) const RUNS: &[Run] = &[
    Run {
        name: "adoption",
        description: "Replace the nodes of Kafka 4.3 and 4.4 with ours and back, with a kill at every step",
        packages: &[CLIENTS],
        prepare: |_| prepare::kafka(),
        steps: &[Tests("tests/cluster/adoption", "long_4_4 long_4_3 long_logs --ignored --test-threads=1")],
        variables: "OTTLA_ADOPTION_TRIPS=3",
        unit: "records exactly once",
        minutes: 40,
        folders: BROKERS,
        ..USUAL
    },
    Run {
        name: "adoption-older",
        description: "The same with Kafka 3.9 to 4.2, also at the feature levels of upgraded clusters",
        packages: &[CLIENTS],
        prepare: |_| prepare::kafka(),
        steps: &[Tests("tests/cluster/adoption", "long_4_2 long_4_1 long_4_0 long_3_9 --ignored --test-threads=1")],
        variables: "OTTLA_ADOPTION_TRIPS=1",
        unit: "records exactly once",
        minutes: 45,
        folders: BROKERS,
        ..USUAL
    },
    Run {
        name: "architectures",
        description: "The brokers for amd64 and arm64 continue each other's data, one of them under qemu",
        packages: &[&[QEMU]],
        steps: &[Function(architectures::run)],
        unit: "records in five codecs",
        minutes: 60,
        ..USUAL
    },
    Run {
        name: "archive",
        description: "Run the quick start's commands with the program from a release's archive",
        needs_root: true,
        packages: &[&[MMDEBSTRAP]],
        steps: &[Function(install::from_archive)],
        unit: "records were written",
        minutes: 40,
        ..USUAL
    },
    Run {
        name: "cert-manager",
        description: "cert-manager's own controllers issue and renew the certificates of running nodes",
        needs_root: true,
        packages: &[&[OPENSSL]],
        prepare: prepare::cert_manager,
        steps: &[Tests("tests/kubernetes/certificates", "cert_manager:: --ignored")],
        minutes: 15,
        ..USUAL
    },
    Run {
        name: "connect",
        description: "Play the scenarios of Kafka Connect and the mirrors in full size",
        packages: &[CLIENTS, &[POSTGRES]],
        prepare: |_| prepare::kafka(),
        steps: &[Tests("tests/connect/scenarios", "--ignored")],
        variables: "OTTLA_CONNECT_BROKER=ottla OTTLA_CONNECT_SEED={seed}",
        unit: "scenarios passed",
        minutes: 40,
        folders: &["tests/connect", "connect", "broker/program"],
        ..USUAL
    },
    Run {
        name: "connect-demo",
        description: "Run the database example on Kubernetes, with three faults",
        needs_root: true,
        steps: &[Function(demo::connect::run)],
        unit: "rows",
        minutes: 45,
        ..USUAL
    },
    Run {
        name: "containers",
        description: "The image `kafka` runs the compose example and Testcontainers for Python",
        needs_root: true,
        packages: &[&[VENV, IPROUTE, IPTABLES]],
        steps: &[Function(containers::run)],
        minutes: 40,
        ..USUAL
    },
    Run {
        name: "dependencies",
        description: "Check the licenses, bans and sources of deny.toml with cargo-deny",
        prepare: |_| supply_chain::cargo_deny().map(drop),
        steps: &[Function(supply_chain::dependencies)],
        minutes: 5,
        ..USUAL
    },
    Run {
        name: "diskless",
        description: "Six brokers serve diskless topics while the store fails and brokers are killed",
        packages: &[CLIENTS],
        steps: &[Tests("tests/cluster/tiered", "diskless::long:: --ignored")],
        unit: "records are where they were acknowledged",
        minutes: 15,
        folders: BROKERS,
        ..USUAL
    },
    Run {
        name: "ecosystem",
        description: "Flink, Spark and rust-rdkafka copy a topic during a kill, and Kafka Streams runs its smoke test",
        packages: &[CLIENTS],
        steps: &[Tests("tests/cluster/exactly_once", "--ignored"), Tests("tests/cluster/streams_smoke", "--ignored")],
        unit: "records once",
        minutes: 20,
        folders: BROKERS,
        ..USUAL
    },
    Run {
        name: "fire",
        description: "Break pods, disks, the network, the store and the operator under checked load",
        needs_root: true,
        packages: &[CLIENTS, CONNECT_IMAGE],
        steps: &[Tests("tests/end-to-end/fire", "long_ --ignored --test-threads=1")],
        variables: "OTTLA_KUBERNETES=slow OTTLA_FIRE_MINUTES=20 OTTLA_FIRE_SEED={seed}",
        unit: "records were read exactly once",
        minutes: 35,
        guards_release: true,
        ..USUAL
    },
    Run {
        name: "fuzz",
        description: "Fuzz the decoders with libFuzzer",
        prepare: |_| fuzz::cargo_fuzz().map(drop),
        steps: &[Function(fuzz::run)],
        variables: "OTTLA_FUZZ_MINUTES=30",
        unit: "runs",
        minutes: 45,
        folders: &["fuzz", "tests/hostile"],
        ..USUAL
    },
    Run {
        name: "gitops",
        description: "kstatus and Argo CD's own health checks judge every kind through its life",
        needs_root: true,
        prepare: prepare::gitops,
        steps: &[Tests("tests/kubernetes/connect", "health:: --ignored")],
        minutes: 10,
        ..USUAL
    },
    Run {
        name: "hostile",
        description: "A release broker gets hostile frames, unfinished logins and TLS scans. Needs a quiet machine",
        packages: &[&[OPENSSL, SSLSCAN, TESTSSL]],
        prepare: prepare::release_broker,
        steps: &[Tests("tests/hostile/hostile", "::in_full --ignored --test-threads=1")],
        minutes: 30,
        folders: &["tests/hostile", "broker/program"],
        ..USUAL
    },
    Run {
        name: "http",
        description: "Run schemathesis against the registry and the bridge, and serializers of five languages",
        packages: &[CLIENTS],
        steps: &[
            Tests("registry/program/registry", "schemathesis_finds_nothing in_five_languages --ignored"),
            Tests("bridge/program/bridge", "schemathesis_finds_nothing --ignored"),
        ],
        variables: "OTTLA_EXAMPLES=200 OTTLA_SEED={seed}",
        minutes: 20,
        folders: &["registry", "bridge", "broker/program"],
        ..USUAL
    },
    Run {
        name: "install",
        description: "Run the quick start's commands with the program from `cargo install`",
        steps: &[Function(install::with_cargo)],
        unit: "records were written",
        minutes: 25,
        ..USUAL
    },
    Run {
        name: "keycloak",
        description: "Check logins and permissions against a real Keycloak",
        packages: &[KEYCLOAK],
        steps: &[Tests("broker/external/services", "keycloak:: --ignored")],
        minutes: 5,
        folders: &["broker/external"],
        ..USUAL
    },
    Run {
        name: "kubernetes-newest",
        description: "Run the tests and the demo on the newest Kubernetes, with enforced NetworkPolicies",
        needs_root: true,
        packages: &[CLIENTS, CONNECT_IMAGE],
        // The end-to-end tests mostly wait for pods.
        steps: &[Tests("tests/kubernetes", ""), Tests("tests/end-to-end", "--test-threads=4"), Xtask("demo --down")],
        variables: "OTTLA_KUBERNETES=newest,policies",
        minutes: 45,
        ..USUAL
    },
    Run {
        name: "kubernetes-oldest",
        description: "The same on the oldest Kubernetes, with IPv6",
        needs_root: true,
        packages: &[CLIENTS, CONNECT_IMAGE],
        // It lacks mutating admission policies, and image volumes, from which the stand-in for Strimzi gets its jars.
        steps: &[
            Tests("tests/kubernetes", "--skip admission::"),
            Tests(
                "tests/end-to-end",
                "--test-threads=4 --skip admission:: --skip with_plugins_from_an_image --skip a_strimzi_cluster_is_adopted",
            ),
            Xtask("demo --down"),
        ],
        variables: "OTTLA_KUBERNETES=oldest,ipv6",
        minutes: 35,
        ..USUAL
    },
    Run {
        name: "log-crashes",
        description: "Inject a power loss or an I/O error at every operation of a log",
        packages: &[&[JDK, MAVEN]],
        steps: &[Tests("broker/simulation/log", "--include-ignored")],
        variables: "OTTLA_CRASH_SEEDS=0..300",
        unit: "images",
        minutes: 10,
        folders: SIMULATOR,
        guards_release: true,
        ..USUAL
    },
    Run {
        name: "migration",
        description: "Applications move in from Kafka 2.8 and 4.3, while the mirror and leaders are killed",
        packages: &[CLIENTS, CONNECT_IMAGE],
        steps: &[Tests("tests/local/migration", "--ignored --test-threads=1")],
        unit: "records arrived once",
        minutes: 25,
        folders: &["cli", "tests/local"],
        ..USUAL
    },
    Run {
        name: "monitoring",
        description: "Cause each problem that has an alert, and run its runbook",
        prepare: |_| crate::packages::unpack_prometheus(),
        steps: &[Tests("tests/monitoring/lib", "--ignored")],
        unit: "alerts fired",
        minutes: 15,
        ..USUAL
    },
    Run {
        name: "odd-values",
        description: "Run the operator's plan with every odd value in every field",
        steps: &[Tests("operator/plan/plan", "odd::no_value")],
        variables: "OTTLA_ALL_ODD_VALUES=1",
        minutes: 10,
        folders: &["operator/plan", "tests/manifests"],
        ..USUAL
    },
    Run {
        name: "opa",
        description: "Check policies, the cache and an outage against a real Open Policy Agent",
        packages: &[&[OPENSSL]],
        prepare: prepare::opa,
        steps: &[Tests("broker/external/services", "opa:: --ignored"), Tests("tests/local/local", "opa:: --ignored")],
        minutes: 10,
        folders: &["broker/external", "cli", "tests/local", "xtask/modules/opa"],
        ..USUAL
    },
    Run {
        name: "overload",
        description: "One user overloads three release brokers while another is timed. Needs a quiet machine",
        needs_root: true,
        prepare: prepare::release_broker,
        steps: &[Tests("tests/cluster/overload", "--ignored")],
        variables: "OTTLA_LIMIT_MIB=256",
        unit: "batches were kept",
        minutes: 30,
        folders: BROKERS,
        ..USUAL
    },
    Run {
        name: "package",
        description: "Build the client library from the packages of its crates",
        steps: &[Cargo(
            "package -p ottla-vocabulary -p ottla-wire -p ottla-records -p ottla-replicated -p ottla-authorization \
             -p ottla-sasl -p ottla-client",
        )],
        minutes: 5,
        folders: &["lib/client"],
        ..USUAL
    },
    Run {
        name: "quick-start",
        description: "Time `./quick-start` in a new clone, and a million records with its program",
        steps: &[Function(install::quick_start)],
        unit: "seconds in all",
        minutes: 15,
        ..USUAL
    },
    Run {
        name: "quorum",
        description: "Check the quorum in every order of events, with more events than the tests use",
        steps: &[Cargo("test --profile simulation -p ottla-quorum --lib more_of_everything -- --ignored --nocapture")],
        unit: "states",
        minutes: 10,
        folders: &["broker/core/quorum"],
        guards_release: true,
        ..USUAL
    },
    Run {
        name: "release",
        description: "Build an unoptimized release, publish it on loopback, verify it and install it",
        needs_root: true,
        steps: &[Function(install::from_release)],
        variables: "OTTLA_PROFILE=quick",
        unit: "images, the chart and the files verified",
        minutes: 45,
        ..USUAL
    },
    Run {
        name: "reproducible",
        description: "Build release programs here and in a clone with another cargo home, and compare them",
        prepare: |_| supply_chain::ensure_committed(),
        steps: &[Function(supply_chain::reproducible)],
        variables: "OTTLA_BINARIES=ottla-broker",
        unit: "identical programs",
        minutes: 45,
        ..USUAL
    },
    Run {
        name: "roll",
        description: "Measure the pause of producers in a roll behind slow DNS and load balancers",
        needs_root: true,
        packages: &[CLIENTS, CONNECT_IMAGE],
        steps: &[Tests("tests/end-to-end/fire", "roll:: --ignored")],
        variables: "OTTLA_KUBERNETES=slow",
        unit: "records were read exactly once",
        minutes: 10,
        ..USUAL
    },
    Run {
        name: "safety-net",
        description: "Restore a deleted topic after the loss of a disk, and grow a volume. Needs 7 GiB",
        needs_root: true,
        packages: &[CLIENTS, CONNECT_IMAGE, &[KCAT]],
        // Kubernetes starts last, because it would disturb the figures.
        steps: &[
            Tests("tests/cluster/safety_net", "--ignored --test-threads=1"),
            Tests("tests/end-to-end/workloads", "growth:: --ignored"),
        ],
        unit: "records were restored",
        minutes: 30,
        ..USUAL
    },
    Run {
        name: "simulation",
        description: "Simulate nodes and clusters with faults and all features, from new seeds",
        // With far fewer seeds, the simulator would not demand that every pair of features meets.
        steps: &[Cargo("run --profile simulation -p ottla-simulation -- --seed {seed} --count 4600 --keep-going")],
        unit: "seeds kept all promises",
        minutes: 40,
        folders: SIMULATOR,
        guards_release: true,
        ..USUAL
    },
    Run {
        name: "stores",
        description: "Check tiered storage on Azurite and fake-gcs-server",
        packages: &[CLIENTS],
        steps: &[Tests("tests/cluster/tiered", "clouds:: --ignored")],
        minutes: 5,
        folders: BROKERS,
        ..USUAL
    },
    Run {
        name: "strimzi",
        description: "Adopt and return Strimzi clusters of Kafka 3.9 and 4.4 while the operator is killed",
        needs_root: true,
        packages: &[CLIENTS, CONNECT_IMAGE],
        steps: &[Tests("tests/end-to-end/strimzi", "--ignored")],
        unit: "records arrived once",
        minutes: 35,
        guards_release: true,
        ..USUAL
    },
    Run { name: FULL_TESTS, minutes: 60, guards_release: true, ..USUAL },
    Run {
        name: "upgrade",
        description: "Upgrade clusters from the last release and downgrade them, under load",
        needs_root: true,
        packages: &[CLIENTS, CONNECT_IMAGE],
        prepare: upgrade::prepare,
        // Each test replaces the operator.
        steps: &[Tests("tests/end-to-end/upgrade", "--ignored --test-threads=1")],
        variables: "OTTLA_UPGRADE_FROM=288e41c5",
        unit: "records arrived once",
        minutes: 35,
        guards_release: true,
        ..USUAL
    },
];

pub(super) fn find(name: &str) -> Option<&'static Run> {
    RUNS.iter().find(|run| run.name == name)
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::place;

    /// The time in which two cores compile the tests, which only `test --full` counts.
    const SHARED_BUILD_MINUTES: u64 = 15;

    #[test]
    fn no_run_is_estimated_above_an_hour_and_the_release_set_fits_into_four() {
        for run in RUNS {
            let has_tests = run.steps.iter().any(|step| matches!(step, Tests(..)));
            assert!((1..=60 - u64::from(has_tests) * SHARED_BUILD_MINUTES).contains(&run.minutes), "{}", run.name);
        }
        assert!(RUNS.iter().filter(|run| run.guards_release).map(|run| run.minutes).sum::<u64>() <= 240);
    }

    #[test]
    fn every_command_parses_and_every_path_exists() {
        let parse = |words: Vec<&str>| crate::Arguments::try_parse_from([vec!["xtask"], words].concat()).map(drop);
        let exists = |path: &str| place::checkout().join(path).exists();
        for run in RUNS {
            parse(run.arguments()).unwrap();
            assert!(run.folders.iter().all(|folder| exists(folder)), "{}", run.name);
            for step in run.steps {
                match step {
                    Tests(path, _) => {
                        let (folder, binary) = path.rsplit_once('/').unwrap();
                        let files = [
                            format!("{path}/Cargo.toml"),
                            format!("{folder}/tests/{binary}.rs"),
                            format!("{folder}/tests/{binary}/main.rs"),
                            format!("{folder}/src/{binary}.rs"),
                        ];
                        assert!(files.iter().any(|file| exists(file)), "{path}");
                    }
                    Xtask(arguments) => parse(arguments.split(' ').collect()).unwrap(),
                    Function(_) => parse(vec!["long", run.name, "--function"]).unwrap(),
                    Cargo(_) => {}
                }
            }
        }
    }
}
