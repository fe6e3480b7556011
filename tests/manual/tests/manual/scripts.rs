//! Runs `sh` blocks of the guides that need no Kubernetes. These blocks show no output, so the tests say what it must contain.

use std::fs;

use ottla_harness::{pages, process};
use ottla_test_local::Local;
use ottla_test_local::local::{signal, wait};

use crate::plans::{CLUSTER, first_manifest};
use crate::terminal::Terminal;

const DEPLOY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy");
/// A stand-in for kubectl that finds only one volume of a deleted cluster, and refuses changes.
const KUBECTL: &str = r#"#!/bin/sh
case " $* " in
  *" get"*" pv "*) echo '{"items": [{"metadata": {"name": "retained"}, "status": {"phase": "Released"}, "spec": {
    "capacity": {"storage": "1Gi"}, "claimRef": {"namespace": "kafka", "name": "data-0-my-cluster-dual-role-0"}}}]}' ;;
  *" get "*) ;;
  *) exit 1 ;;
esac
"#;

/// Returns the first `sh` block of a page that contains `text`.
pub(crate) fn script(page: &str, text: &str) -> String {
    let mut blocks = pages::blocks().unwrap().into_iter().filter(|block| block.place.starts_with(page));
    let block = blocks.find(|block| block.language == "sh" && block.text.contains(text));
    block.unwrap_or_else(|| panic!("{page} has no block with `{text}`")).text
}

fn run(terminal: &Terminal, script: &str) -> String {
    let output = terminal.shell(&format!("set -e\n{script}")).output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

/// Repeats a script until it succeeds with the expected output.
fn repeat(terminal: &Terminal, script: &str, is_expected: impl Fn(&str) -> bool) {
    let mut printed = String::new();
    let result = wait("the output is as expected", || {
        let output = terminal.shell(&format!("set -e\n{script}")).output()?;
        printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        Ok((output.status.success() && is_expected(&printed)).then_some(()))
    });
    assert!(result.is_ok(), "{script}: {result:?}\n{printed}");
}

/// The background jobs of a script, whose ids are in the file `jobs`. Dropping this kills them.
struct Jobs<'a>(&'a Terminal);

impl Drop for Jobs<'_> {
    fn drop(&mut self) {
        let ids = fs::read_to_string(self.0.0.manifests().join("jobs")).unwrap_or_default();
        for id in ids.lines().filter_map(|line| line.parse::<u32>().ok()) {
            let _ = signal("KILL", id);
        }
    }
}

#[test]
fn standalone_nodes_form_a_quorum_and_can_be_reconfigured_and_checked() {
    let terminal = Terminal(Local::new(), &[]);
    let _jobs = Jobs(&terminal);
    let host = terminal.0.host();
    // Without their first digit, the page's ports are below those that other tests reserve.
    let standalone = |text: &str| script("docs/run/standalone.md", text).replace("127.0.0.1:1", &format!("{host}:"));
    let broker = process::built("ottla-broker").unwrap();
    let start = standalone("random-uuid").replace("ottla-broker ", &format!("'{}' ", broker.display()));
    run(&terminal, &format!("trap 'jobs -p > jobs' EXIT\n{start}"));
    repeat(&terminal, &standalone("ottla quorum"), |printed| printed.matches("Follower").count() == 2);

    let address = format!("{host}:1092");
    let alter = script("docs/run/reconfiguring.md", "--entity-default").replace("localhost:9092", &address);
    repeat(&terminal, &alter, |printed| {
        printed.lines().any(|line| line.starts_with("log.retention.ms ") && line.contains("86400000"))
    });

    run(&terminal, "cp node-1.properties server.properties");
    let check = script("docs/migrate/from-kafka.md", "ottla adopt").replace("kafka-1:9092", &address);
    repeat(&terminal, &check, |printed| printed.contains("no obstacle was found"));
}

#[test]
fn the_cluster_of_the_installation_starts_and_has_a_console() {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    run(&terminal, &format!("ln -s '{DEPLOY}' deploy"));
    let install = script("docs/start/install.md", "ottla up");
    let lines = Vec::from_iter(install.lines());
    let [_build, up, status, down] = lines[..] else { panic!("{install}") };
    run(&terminal, up);
    repeat(&terminal, status, |printed| printed.contains("3/3") && printed.contains("my-topic"));
    for page in ["docs/observe/console.md", "docs/observe/console-setup.md"] {
        terminal.visit_console(script(page, "ottla console").split(['#', '\n']).next().unwrap());
        run(&terminal, "rm console.log");
    }
    assert!(run(&terminal, down).contains("everything has ended"));
}

#[test]
fn a_file_and_a_folder_of_manifests_are_checked() {
    let terminal = Terminal(Local::new(), &[]);
    run(&terminal, &format!("cp '{DEPLOY}/examples/kafka-three-brokers.yaml' kafka.yaml"));
    run(&terminal, &format!("mkdir topics; cp '{DEPLOY}/examples/topic.yaml' topics"));
    let printed = run(&terminal, &script("docs/run/manifests.md", "ottla check"));
    assert!(printed.contains("checked 3 resources: 0 errors"), "{printed}");
}

#[test]
fn the_first_rebalance_is_proposed_and_ends_after_its_approval() {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    let page = "docs/run/balancing.md";
    let cluster = CLUSTER.replace("  entityOperator:", "  cruiseControl: {}\n  entityOperator:");
    terminal.0.write("kafka.yaml", &cluster).unwrap();
    let mut rebalance = first_manifest(page).remove(0);
    terminal.0.write("rebalance.yaml", &rebalance.to_string()).unwrap();
    run(&terminal, "ottla up --detach -f kafka.yaml -f rebalance.yaml");
    let state = "ottla status | awk '$1 == \"my-rebalance\" { print $2 }'";
    repeat(&terminal, state, |printed| printed.lines().any(|line| line == "ProposalReady"));

    let approval = script(page, "kubectl annotate");
    let (key, value) = approval.split_whitespace().find_map(|word| word.split_once('=')).unwrap();
    rebalance["metadata"]["annotations"][key] = value.into();
    terminal.0.write("rebalance.yaml", &rebalance.to_string()).unwrap();
    repeat(&terminal, state, |printed| printed.lines().any(|line| line == "Ready"));
}

/// A whole recovery needs Kubernetes with nodes, and is among the end-to-end tests.
#[test]
fn a_dry_run_of_the_recovery_lists_the_retained_volume() {
    let terminal = Terminal(Local::at("127.0.0.1"), &[]);
    terminal.0.write("kubectl.sh", KUBECTL).unwrap();
    let recover = script("docs/run/recovery.md", "ottla recover");
    let printed = run(&terminal, &format!("install kubectl.sh kubectl\nPATH=$PWD:$PATH {} --dry-run", recover.trim()));
    let row = ["data-0-my-cluster-dual-role-0", "retained", "1Gi", "Released"];
    assert!(printed.lines().any(|line| line.split_whitespace().eq(row)), "{printed}");
}
