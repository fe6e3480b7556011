//! Kills, freezes and cuts off nodes and workers. Today, Brokers and `ottla status` must name them, and never say "healthy".

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::collections::BTreeSet;
use std::io::Write;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Result, ensure};
use ottla_harness::process::Process;
use ottla_harness::{http, ports};
use ottla_test_cluster::link::{Condition, Link};
use ottla_test_cluster::{Cluster, Shape, TIMEOUT, until};
use ottla_test_console::{Console, ottla, seeds};
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    Dead,
    Frozen,
    /// It runs, but its address for clients leads nowhere.
    Unreachable,
}

/// The console and the command line of one cluster.
struct Witnesses {
    console: Console,
    bootstrap: String,
    /// The keys that name the workers.
    properties: Vec<String>,
}

impl Witnesses {
    fn start(bootstrap: String, properties: Vec<String>) -> Witnesses {
        let console = Console::start(&bootstrap, &Vec::from_iter(properties.iter().map(String::as_str))).unwrap();
        Witnesses { console, bootstrap, properties }
    }

    /// Returns the sentence of `today`, `brokers` or `status`.
    fn sentence(&self, witness: &str) -> Result<String> {
        let sentence = match witness {
            "today" => self.console.get("today")?["sentence"].take(),
            "brokers" => self.console.get("brokers")?["opening"]["summary"].take(),
            _ => {
                let mut command = ottla(&self.bootstrap)?;
                let file = tempfile::NamedTempFile::new()?;
                std::fs::write(&file, self.properties.join("\n"))?;
                let output =
                    command.args(["status", "--output", "json", "--command-config"]).arg(file.path()).output()?;
                ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
                serde_json::from_slice::<Value>(&output.stdout)?["summary"].take()
            }
        };
        Ok(sentence.as_str().unwrap().to_owned())
    }

    fn await_calm(&self, witnesses: &[&str]) {
        for witness in witnesses {
            let attempt = || {
                let sentence = self.sentence(witness)?;
                // The disk of this machine may really be full, and a node that started late may really lead nothing.
                let is_excused = sentence.starts_with("The volume") || sentence.starts_with("The load is uneven");
                ensure!(is_calm(&sentence) || is_excused, "{sentence}");
                Ok(Some(()))
            };
            until(&format!("{witness} is calm"), attempt).unwrap();
        }
    }

    /// Waits until each witness names a fault that has just been injected, and fails at once if one denies it.
    fn expect(&self, case: &str, witnesses: &[&str], names_it: impl Fn(&str, &str) -> bool) {
        // The first round that ends may have begun before the fault.
        let mut since = i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()).unwrap();
        for _ in 0..2 {
            let later = || {
                Ok(self.console.get("today")?["freshness"]["asOf"]
                    .as_str()
                    .and_then(|at| at.parse().ok())
                    .filter(|at| since < *at))
            };
            since = until("the console has looked again", later).unwrap();
        }
        for witness in witnesses {
            let attempt = || {
                let sentence = self.sentence(witness)?;
                assert!(!is_calm(&sentence), "{case}: {witness} says {sentence}");
                ensure!(names_it(witness, &sentence), "{sentence}");
                Ok(Some(()))
            };
            until(&format!("{case}: {witness} names the fault"), attempt).unwrap();
        }
    }
}

fn is_calm(sentence: &str) -> bool {
    sentence.contains("healthy") || sentence.contains("serving")
}

/// Returns the brokers that a text calls away or silent.
fn named_brokers(text: &str) -> BTreeSet<i32> {
    let sentences = text.split('.').map(str::trim).filter(|one| one.starts_with("Broker"));
    sentences.flat_map(|one| one.split([' ', ','])).filter_map(|word| word.parse().ok()).collect()
}

/// Starts three nodes, which clients reach through links.
fn linked_cluster() -> (Cluster, Vec<Link>) {
    let mut cluster = Cluster::formatted(Shape::Combined(3), |_| Vec::new()).unwrap();
    let mut links = Vec::new();
    for id in cluster.ids() {
        let file = cluster.folder().join(format!("node-{id}/server.properties"));
        let text = std::fs::read_to_string(&file).unwrap();
        let clients = text.split_once("CLIENTS://").unwrap().1.split(',').next().unwrap();
        let link = Link::to(clients.parse().unwrap()).unwrap();
        let listeners = format!("CLIENTS://127.0.0.1:{},BROKERS://{}", link.port, cluster.replication_address(id));
        writeln!(std::fs::File::options().append(true).open(file).unwrap(), "advertised.listeners={listeners}")
            .unwrap();
        cluster.start_node(id).unwrap();
        links.push(link);
    }
    cluster.create("orders", 3, 3, 2).unwrap();
    (cluster, links)
}

fn check_nodes(fault: Fault) {
    for seed in seeds(2) {
        let mut random = fastrand::Rng::with_seed(seed + 1000 * fault as u64);
        let (mut cluster, links) = linked_cluster();
        let addresses = Vec::from_iter(links.iter().map(|link| format!("127.0.0.1:{}", link.port)));
        let witnesses = Witnesses::start(addresses.join(","), Vec::new());
        witnesses.await_calm(&["brokers"]);
        let victims = BTreeSet::from_iter(random.choose_multiple(1..=3, if seed % 2 == 0 { 2 } else { 1 }));
        for &id in &victims {
            match fault {
                Fault::Dead => cluster.kill_node(id).unwrap(),
                Fault::Frozen => cluster.pause_node(id).unwrap(),
                Fault::Unreachable => links[id as usize - 1].set(Condition::Unreachable),
            }
        }
        let has_majority = fault == Fault::Unreachable || victims.len() == 1;
        let case = format!("seed {seed}, nodes {victims:?} {fault:?}");
        witnesses.expect(&case, &["brokers", "today", "status"], |witness, sentence| {
            // The command line has never seen who votes.
            let lost =
                if witness == "status" { "No active controller" } else { "The metadata quorum has lost its majority" };
            named_brokers(sentence) == victims && sentence.starts_with(lost) != has_majority
        });
    }
}

#[test]
fn dead_nodes_are_named() {
    check_nodes(Fault::Dead);
}

#[test]
fn frozen_nodes_are_named() {
    check_nodes(Fault::Frozen);
}

#[test]
fn unreachable_nodes_are_named() {
    check_nodes(Fault::Unreachable);
}

/// Starts a worker of the native mirror, which reads secrets from the cluster's folder.
fn start_worker(cluster: &Cluster, address: &str) -> Process {
    let (bootstrap, file) = (&cluster.brokers()[&1], cluster.folder().join("worker.properties"));
    let stores = ["config", "offset", "status"]
        .map(|kind| format!("{kind}.storage.topic={kind}\n{kind}.storage.replication.factor=1\n"));
    let provider = "config.providers=dir\nconfig.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider";
    let own = format!("bootstrap.servers={bootstrap}\ngroup.id=workers\nlisteners=http://{address}\n{provider}\n");
    std::fs::write(&file, own + &stores.concat()).unwrap();
    let mut command = ottla(bootstrap).unwrap();
    Process::start("worker", command.args(["connect", "mirror"]).arg(file), &cluster.folder().join("worker.log"))
        .unwrap()
}

#[test]
fn workers_and_connectors_that_fail_are_named() {
    let mut cluster =
        Cluster::start_with(Shape::Combined(1), |_| vec!["offsets.topic.replication.factor=1".to_owned()]).unwrap();
    cluster.create("orders", 1, 1, 1).unwrap();
    let (bootstrap, [port]) = (cluster.brokers()[&1].clone(), ports::free().unwrap());
    let address = format!("127.0.0.1:{port}");
    let link = Link::to(address.parse().unwrap()).unwrap();
    let properties = vec!["connect=copiers".to_owned(), format!("connect.copiers.url=http://127.0.0.1:{}", link.port)];
    let mut worker = start_worker(&cluster, &address);
    let witnesses = Witnesses::start(bootstrap.clone(), properties);
    let call = |method: &str, path: &str, body: &str| {
        let (status, answer) = http::call(&address, method, &format!("/connectors{path}"), body, TIMEOUT)?;
        ensure!(status < 300, "{status}: {answer}");
        Ok(Some(answer))
    };
    for seed in seeds(1) {
        let mut faults = [Fault::Dead, Fault::Frozen, Fault::Unreachable];
        fastrand::Rng::with_seed(seed).shuffle(&mut faults);
        for fault in faults {
            until("the worker answers", || call("GET", "", "")).unwrap();
            witnesses.await_calm(&["today"]);
            match fault {
                Fault::Dead => worker.kill().unwrap(),
                Fault::Frozen => worker.signal("STOP").unwrap(),
                Fault::Unreachable => link.set(Condition::Unreachable),
            }
            let case = format!("seed {seed}, worker {fault:?}");
            witnesses.expect(&case, &["today", "status"], |_, sentence| sentence.contains("workers of copiers"));
            match fault {
                Fault::Dead => worker = start_worker(&cluster, &address),
                Fault::Frozen => worker.signal("CONT").unwrap(),
                Fault::Unreachable => link.set(Condition::Healthy),
            }
        }
    }
    // A task fails if it restarts without its secret.
    let secret = cluster.folder().join("topics");
    std::fs::write(&secret, "orders").unwrap();
    let config = json!({
        "connector.class": "MirrorSourceConnector", "topics": format!("${{dir:{}:topics}}", cluster.folder().display()),
        "source.cluster.alias": "east", "source.cluster.bootstrap.servers": bootstrap,
        "target.cluster.alias": "west", "target.cluster.bootstrap.servers": bootstrap,
        "replication.factor": "1", "offset-syncs.topic.replication.factor": "1", "sync.topic.acls.enabled": "false",
    });
    until("the connector is created", || call("PUT", "/archive/config", &config.to_string())).unwrap();
    let has_state =
        |state: &str| Ok(call("GET", "/archive/tasks/0/status", "")?.filter(|status| status.contains(state)));
    until("its task runs", || has_state("RUNNING")).unwrap();
    std::fs::remove_file(secret).unwrap();
    drop(call("POST", "/archive/tasks/0/restart", ""));
    until("its task fails", || has_state("FAILED")).unwrap();
    witnesses.expect("a failed task", &["today", "status"], |_, sentence| sentence.contains("archive has failed"));
}
