//! Applications move while the mirror and leaders are killed. No client is restarted after an error.

use anyhow::{Result, ensure};
use ottla_harness::process::Process;
use ottla_test_clients::Client::{self, Java};
use ottla_test_clients::Copier;
use ottla_test_local::Local;
use ottla_test_scenarios::Driver;
use serde_json::{Value, json};

use crate::clusters::Side::{self, New, Old};
use crate::clusters::{Clusters, ROUND, check_sequences, passwords, retry};

/// Two producers and a group move one instance at a time.
pub(crate) fn library(both: &Clusters, who: Client) -> Result<()> {
    let consume = |side, rounds| both.read(side, who, "orders", "shop", rounds);
    both.write(Old, who, 0, 0..1)?;
    both.write(Old, who, 1, 0..1)?;
    let mut seen = consume(Old, 2)?;
    both.begin("--fence")?;
    std::thread::scope(|scope| {
        let old_member = scope.spawn(|| consume(Old, 2));
        both.await_status("/groups/shop/members/0", Value::is_string)?;
        both.write(Old, who, 0, 1..2)?;
        let new_member = scope.spawn(|| consume(New, 4));
        both.await_status("/groups/shop/isWaiting", |waits| waits.as_bool() == Some(true))?;
        let early = scope.spawn(|| both.write(New, who, 0, 2..4));
        both.kill()?;
        both.write(Old, who, 1, 1..2)?;
        seen.extend(old_member.join().unwrap()?);
        both.write(Old, who, 1, 2..3)?;
        let moved = both.await_status("/groups/shop/stage", |stage| stage == "moved");
        ensure!(!new_member.is_finished(), "a consumer did not wait: {:?}", new_member.join());
        moved?;
        ensure!(!early.is_finished(), "a producer did not wait: {:?}", early.join());
        let last = scope.spawn(|| both.write(New, who, 1, 3..4));
        both.release_with_kills()?;
        early.join().unwrap()?;
        last.join().unwrap()?;
        seen.extend(new_member.join().unwrap()?);
        anyhow::Ok(())
    })?;
    check_sequences(&seen, 8)?;
    both.compare("orders", 8)
}

/// The output counts the input, so it is right only if the state has moved too.
pub(crate) fn streams(both: &Clusters) -> Result<()> {
    let settings = both.new.state().join("streams.properties");
    std::fs::write(&settings, "transaction.timeout.ms=240000\nmax.block.ms=240000\n")?;
    let start = |side: Side| {
        let mut command = both.login(side, "app", Copier::Streams.command()?);
        command.args(["copy", both.address(side), "orders", "counts", "shop"]).env("CLIENT_SESSION_MS", "10000");
        // The old instance is killed, and its transaction must expire soon.
        command.envs(matches!(side, New).then_some(("CLIENT_SETTINGS", &settings)));
        Process::start("Streams", &mut command, &both.new.state().join(format!("streams-{side:?}.log")))
    };
    both.write(Old, Java, 0, 0..1)?;
    let mut old = start(Old)?;
    both.read(Old, Java, "counts", "reports", 1)?;
    both.begin("--fence")?;
    let new = start(New)?;
    both.await_status("/groups/shop/isWaiting", |waits| waits.as_bool() == Some(true))?;
    both.kill()?;
    both.write(Old, Java, 0, 1..3)?;
    old.kill()?;
    both.write(Old, Java, 0, 3..4)?;
    both.await_status("/groups/shop/stage", |stage| stage == "moved")?;
    both.release_with_kills()?;
    both.write(New, Java, 0, 4..5)?;
    both.compare("counts", 5).map_err(|error| error.context(new.last_lines()))
}

/// The new worker waits for the old one, finds its connector in the copied topics, and appends to the same file.
pub(crate) fn sink(both: &Clusters) -> Result<()> {
    let file = both.new.state().join("sink.txt");
    let await_lines = |rounds: usize| {
        let expected: String = (0..rounds * ROUND).map(|number| format!("{number}\n")).collect();
        retry(|| {
            let found = std::fs::read_to_string(&file)?;
            ensure!(found == expected, "the sink's {} lines are not the {rounds} rounds", found.lines().count());
            Ok(())
        })
    };
    let connector = json!({
        "apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaConnector",
        "metadata": {"name": "sink", "labels": {"strimzi.io/cluster": "my"}},
        "spec": {"class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "config": {"file": file, "topics": "orders"}},
    });
    let mut connect = workers(both.address(Old));
    connect["metadata"]["annotations"] = json!({"strimzi.io/use-connector-resources": "true"});
    let old = Local::new();
    old.write("all.yaml", &format!("---\n{}\n---\n{connect}\n---\n{connector}\n", passwords()))?;
    old.up()?;
    both.write(Old, Java, 0, 0..1)?;
    await_lines(1).map_err(|error| error.context(old.diagnosis()))?;
    both.begin("--fence")?;
    let mut connect = workers("my-cluster-kafka-bootstrap:9093");
    let authority = json!({"secretName": "my-cluster-cluster-ca-cert", "certificate": "ca.crt"});
    connect["spec"]["tls"] = json!({"trustedCertificates": [authority]});
    both.new.apply(&[connect])?;
    both.await_status("/groups/workers/isWaiting", |waits| waits.as_bool() == Some(true))?;
    both.kill()?;
    both.write(Old, Java, 0, 1..2)?;
    old.end()?;
    both.write(Old, Java, 0, 2..3)?;
    // A task that restarts repeats its uncommitted records, with any broker.
    both.await_commit(New, "connect-sink", 3)?;
    both.release_with_kills()?;
    both.write(New, Java, 0, 3..4)?;
    await_lines(4)?;
    both.compare("orders", 4)
}

fn workers(bootstrap: &str) -> Value {
    let converter = "org.apache.kafka.connect.storage.StringConverter";
    let password = json!({"secretName": "migration-passwords", "password": "app"});
    json!({
        "apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaConnect", "metadata": {"name": "my"},
        "spec": {
            "replicas": 1, "bootstrapServers": bootstrap, "groupId": "workers",
            "configStorageTopic": "configs", "offsetStorageTopic": "offsets", "statusStorageTopic": "statuses",
            "authentication": {"type": "scram-sha-512", "username": "app", "passwordSecret": password},
            "config": {
                "key.converter": converter, "value.converter": converter, "offset.flush.interval.ms": 1000,
                // A worker that has lost its coordinator may otherwise leave its tasks stopped for five minutes.
                "scheduled.rebalance.max.delay.ms": 0,
            },
        },
    })
}
