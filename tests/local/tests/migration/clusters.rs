//! Both clusters of a migration, with the owner's commands, the faults and the clients.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_test_clients::{Client, Record, client};
use ottla_test_local::Local;
use ottla_test_local::example::KAFKA;
use ottla_test_local::local::{signal, wait};
use ottla_test_scenarios::Driver;
use ottla_test_scenarios::play::name_of;
use serde::Deserialize;
use serde_json::{Value, json};

use self::Side::{New, Old};
use crate::source::{PASSWORD, Source};

pub(crate) const MIRROR: &str = "kafkamirrormaker2/migration";
/// The records that a producer writes in one round. They fill several batches, which could overtake each other.
pub(crate) const ROUND: usize = 5000;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Side {
    Old,
    New,
}

pub(crate) struct Clusters {
    pub(crate) new: Local,
    pub(crate) old: Source,
    bootstrap: String,
}

impl Clusters {
    /// Starts the new cluster, gives the old one its users and topics, and runs a test. A failure shows their logs.
    pub(crate) fn run(old: Source, test: fn(&Clusters) -> Result<()>) -> Result<()> {
        let new = Local::new();
        new.write("kafka.yaml", include_str!("new.yaml"))?;
        new.up()?;
        let kafka = new.await_condition(KAFKA, "Ready", "")?;
        let bootstrap = kafka["status"]["listeners"][0]["bootstrapServers"].as_str().context("no listener")?.to_owned();
        let both = Clusters { new, old, bootstrap };
        both.prepare().and_then(|()| test(&both)).with_context(|| {
            let logs = Vec::from_iter(both.old.processes.iter().map(ottla_harness::process::Process::last_lines));
            let status = both.ottla(New, "migrate status").unwrap_or_default();
            format!("{}\n{}\n{status}", logs.join("\n"), both.new.diagnosis())
        })
    }

    fn prepare(&self) -> Result<()> {
        std::fs::write(self.new.state().join("old.properties"), self.old.client_properties())?;
        self.create_old("orders counts", "--partitions 3")?;
        for user in ["app", "eve"] {
            for kind in ["topic", "group", "transactional-id"] {
                self.ottla(Old, &format!("acls add --allow-principal User:{user} --operation All --{kind} *"))?;
            }
        }
        let prefix = "--topic ord --resource-pattern-type prefixed";
        self.ottla(Old, &format!("acls add --deny-principal User:eve --operation All {prefix}"))?;
        self.ottla(Old, "quotas alter --user eve --add-config producer_byte_rate=1048576")?;
        for user in ["app", "eve", "mirror"] {
            self.ottla(Old, &format!("users create {user} --password {PASSWORD}"))?;
        }
        retry(|| self.ottla(New, "migrate plan --from old.properties")).map(drop)
    }

    /// Creates topics in the old cluster, and waits until every partition answers. If a new leader of Apache Kafka refuses
    /// a producer's first batch and accepts its second, the first stays out of sequence for good.
    pub(crate) fn create_old(&self, names: &str, options: &str) -> Result<()> {
        retry(|| self.ottla(Old, &format!("topics create {names} {options} --if-not-exists")))?;
        retry(|| self.ottla(Old, &format!("consume {names} --end"))).map(drop)
    }

    /// Runs a command that must succeed, and returns its output.
    pub(crate) fn ottla(&self, side: Side, line: &str) -> Result<String> {
        let mut command = self.new.command(&Vec::from_iter(line.split_whitespace()))?;
        if matches!(side, Old) {
            command.args(["--bootstrap-server", &self.old.open]);
        }
        let output = command.current_dir(self.new.state()).output()?;
        let printed = String::from_utf8(output.stdout)?;
        ensure!(output.status.success(), "{side:?}: {line}: {printed}{}", String::from_utf8_lossy(&output.stderr));
        Ok(printed)
    }

    pub(crate) fn json(&self, side: Side, line: &str) -> Result<Value> {
        Ok(serde_json::from_str(&self.ottla(side, &format!("{line} --output json"))?)?)
    }

    /// Applies the unchanged output of `plan` with its Secrets, and waits until the migration is ready.
    pub(crate) fn begin(&self, options: &str) -> Result<()> {
        let text = self.ottla(New, &format!("migrate plan --from old.properties {options}"))?;
        let documents = serde_yaml::Deserializer::from_str(&text).map(Value::deserialize);
        let documents = documents.collect::<Result<Vec<_>, _>>()?;
        let login = secret("migration-old", &json!({"sasl.jaas.config": self.old.jaas()}));
        self.new.write("secrets.yaml", &format!("---\n{login}\n---\n{}\n", passwords()))?;
        self.new.apply(&documents)?;
        for document in &documents {
            self.new.await_condition(&name_of(document), "Ready", "")?;
        }
        self.await_status("/summary/isReady", |ready| ready.as_bool() == Some(true))
    }

    pub(crate) fn await_status(&self, pointer: &str, holds: fn(&Value) -> bool) -> Result<()> {
        retry(|| {
            let status = self.json(New, "migrate status")?;
            let found = status["old"].pointer(pointer);
            ensure!(found.is_some_and(holds), "{pointer} of the status is {found:?}");
            Ok(())
        })
    }

    /// Waits until a group has committed so many rounds in one partition.
    pub(crate) fn await_commit(&self, side: Side, group: &str, rounds: usize) -> Result<()> {
        retry(|| {
            let rows = self.json(side, &format!("groups describe {group}"))?;
            let has_arrived = rows.as_array().unwrap().iter().any(|row| row["currentOffset"] == rounds * ROUND);
            ensure!(has_arrived, "the group is at {rows}");
            Ok(())
        })
    }

    /// Kills the mirror and a leader of the new cluster. `ottla up` starts them again.
    pub(crate) fn kill(&self) -> Result<()> {
        retry(|| {
            let is_mirror = |word: &String| word.contains("/workers/migration-");
            let found = self.new.processes()?.into_iter().find(|(_, command)| command.iter().any(is_mirror));
            signal("KILL", found.context("the mirror does not run")?.0)
        })?;
        retry(|| {
            // The copies have the source's min.insync.replicas of 1, so the last victim must be back.
            let lacking = self.json(New, "topics describe --under-replicated-partitions")?;
            ensure!(lacking.get(0).is_none(), "replicas are missing: {lacking}");
            self.new.kill(&format!("my-cluster-broker-{}", self.json(New, "topics describe orders")?[0]["leader"]))
        })
    }

    /// Asks for the cut-over, interrupts it with kills, and repeats the command.
    pub(crate) fn release_with_kills(&self) -> Result<()> {
        retry(|| match self.ottla(New, "migrate release --all --timeout 1ms") {
            Err(error) if error.to_string().contains("the request stands") => Ok(()),
            result => result.map(drop),
        })?;
        self.kill()?;
        retry(|| self.ottla(New, "migrate release --all")).map(drop)
    }

    pub(crate) fn address(&self, side: Side) -> &str {
        match side {
            Old => &self.old.secured,
            New => &self.bootstrap,
        }
    }

    pub(crate) fn login(&self, side: Side, user: &str, mut command: Command) -> Command {
        match side {
            Old => command.env("CLIENT_LOGIN", self.old.login(user)),
            New => command
                .env("CLIENT_LOGIN", format!("SCRAM-SHA-512 {user} {PASSWORD}"))
                .env("CLIENT_AUTHORITY", self.new.state().join("default/users/app/cluster-ca.crt")),
        };
        // An early client waits through two rounds of kills.
        command.env("CLIENT_ID", user).env("CLIENT_PATIENCE_SECONDS", "240");
        command
    }

    /// Writes to `orders` as one instance of a producer. Each has its own key, and counts from 0.
    pub(crate) fn write(&self, side: Side, who: Client, instance: u8, rounds: Range<usize>) -> Result<()> {
        let records = Vec::from_iter((rounds.start * ROUND..rounds.end * ROUND).map(|number| Record {
            key: Some(instance.to_string()),
            value: Some(number.to_string()),
            ..Record::default()
        }));
        client::produce(self.login(side, "app", who.command()?), self.address(side), "orders", "none", &records)
    }

    pub(crate) fn read(&self, side: Side, who: Client, topic: &str, group: &str, rounds: usize) -> Result<Vec<Record>> {
        client::consume(self.login(side, "app", who.command()?), self.address(side), topic, group, rounds * ROUND)
    }

    /// Reads a whole topic that has at least so many rounds with Java's consumer.
    pub(crate) fn read_all(&self, side: Side, topic: &str, rounds: usize) -> Result<Vec<Record>> {
        let read = |rounds| self.read(side, Client::Java, topic, &format!("console-consumer-{side:?}"), rounds);
        Ok([read(rounds)?, read(0)?].concat())
    }

    /// Compares the clusters, with Java's consumer and with `verify`.
    pub(crate) fn compare(&self, topic: &str, rounds: usize) -> Result<()> {
        let new = self.read_all(New, topic, rounds)?;
        check_sequences(&new, rounds)?;
        let new = BTreeSet::from_iter(new);
        let missing = self.read_all(Old, topic, 1)?.into_iter().find(|record| !new.contains(record));
        ensure!(missing.is_none(), "the new cluster lacks {missing:?}");
        self.ottla(New, "migrate verify --from old.properties")?;
        println!("migration: {} records arrived once", new.len());
        Ok(())
    }
}

/// Checks that no record is lost, repeated or reordered.
pub(crate) fn check_sequences(records: &[Record], rounds: usize) -> Result<()> {
    let mut counts = BTreeMap::new();
    for record in records {
        let next = counts.entry(&record.key).or_insert(0_usize);
        ensure!(record.value == Some(next.to_string()), "expected {next}, found {record:?}");
        *next += 1;
    }
    ensure!(records.len() == rounds * ROUND, "expected {} records, found {counts:?}", rounds * ROUND);
    Ok(())
}

/// Repeats an attempt until it succeeds. The timeout has the last error.
pub(crate) fn retry<T>(mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let mut last = String::new();
    let result = wait("an attempt succeeds", || match attempt() {
        Ok(value) => Ok(Some(value)),
        Err(error) => {
            last = format!("{error:#}");
            // Each attempt starts a program, which takes CPU time from the clusters.
            std::thread::sleep(Duration::from_millis(200));
            Ok(None)
        }
    });
    result.context(last)
}

pub(crate) fn passwords() -> Value {
    secret("migration-passwords", &json!({"app": PASSWORD, "eve": PASSWORD, "mirror": PASSWORD}))
}

fn secret(name: &str, entries: &Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": entries})
}
