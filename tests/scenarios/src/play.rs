//! Plays a script on a driver, and compares the final statuses.

use std::collections::BTreeMap;
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use ottla_test_clients::tool::Tools;
use serde::Deserialize;
use serde_json::Value;
use similar::TextDiff;

use crate::driver::{Driver, Node};
use crate::records::{Door, Ledger};
use crate::script::{Act, Restarted, Step, parse};
use crate::status::comparable;
use crate::{checkout, scripts};

/// The timeout for waits. They take seconds on an idle machine, but may take minutes on one that is compiling.
const TIMEOUT: Duration = Duration::from_secs(180);
/// How long the final statuses may take to match the accepted ones.
const FINAL_STATUS_TIMEOUT: Duration = Duration::from_secs(20);
/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The polling interval for the most expensive checks.
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(600);

/// The JVM for Kafka's tools. It exits with this process.
static TOOLS: Mutex<Option<Tools>> = Mutex::new(None);

/// Plays the script of this name.
///
/// # Errors
/// When a step or the final comparison fails. The error includes the line and diagnostics.
pub fn play(driver: &dyn Driver, name: &str) -> Result<()> {
    let file = scripts().join(name).with_extension("txt");
    let text = std::fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))?;
    perform(driver, &text, |player| player.compare(name)).with_context(|| format!("{} fails", file.display()))
}

/// Plays steps given as text, without comparing statuses.
///
/// # Errors
/// When a step fails. The error includes the line and diagnostics.
pub fn play_steps(driver: &dyn Driver, text: &str) -> Result<()> {
    perform(driver, text, |_| Ok(())).with_context(|| format!("these steps fail:\n{text}"))
}

fn perform(driver: &dyn Driver, text: &str, end: impl FnOnce(&Player<'_>) -> Result<()>) -> Result<()> {
    let steps = parse(text)?;
    let mut player = Player { driver, documents: BTreeMap::new(), nodes: BTreeMap::new(), began: Instant::now() };
    let played = player.play(&steps, &mut Ledger::default()).and_then(|()| end(&player));
    played.map_err(|error| error.context(driver.diagnosis()))
}

/// The state of a running script.
struct Player<'d> {
    driver: &'d dyn Driver,
    /// The resources as the script last applied them.
    documents: BTreeMap<String, Value>,
    /// The nodes at the last check for restarts.
    nodes: BTreeMap<String, Node>,
    began: Instant,
}

impl<'d> Player<'d> {
    fn play(&mut self, steps: &[Step], ledger: &mut Ledger) -> Result<()> {
        for step in steps {
            self.act(&step.act, ledger).with_context(|| format!("line {}: `{}`", step.line, step.text))?;
            eprintln!("{:6.1} s  {}", self.began.elapsed().as_secs_f64(), step.text);
        }
        Ok(())
    }

    fn act(&mut self, act: &Act, ledger: &mut Ledger) -> Result<()> {
        match act {
            Act::Apply { file } => self.apply(file),
            Act::Set { resource, field, value } => self.change(resource, |document| field.set(document, value.clone())),
            Act::Remove { resource, field } => self.change(resource, |document| field.remove(document)),
            Act::Delete { resource } => {
                self.documents.remove(resource).with_context(|| format!("there is no {resource}"))?;
                self.driver.delete(resource)
            }
            Act::Await { resource, condition, words } => self.await_condition(resource, condition, words),
            Act::Write { topic, count } => ledger.write(&self.door()?, topic, *count),
            Act::Read { topic, group } => ledger.read(&self.door()?, topic, group),
            Act::Tool { tool, arguments, words } => self.run_tool(tool, arguments, words),
            Act::Curl { resource, path, options, words } => self.curl(resource, path, options, words),
            Act::Kill { node } => self.kill(node),
            Act::Nodes { names } => self.await_nodes(names),
            Act::Restarted { nodes } => self.check_restarts(nodes),
            Act::Writing { topic, steps } => {
                let door = self.door()?;
                ledger.write_during(&door, topic, |ledger| self.play(steps, ledger))
            }
        }
    }

    fn apply(&mut self, file: &str) -> Result<()> {
        let path = checkout().join(file);
        let text = std::fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?;
        let mut documents = Vec::new();
        for document in serde_yaml::Deserializer::from_str(&text) {
            let document = Value::deserialize(document).context("read the manifest")?;
            if !document.is_null() {
                self.documents.insert(name_of(&document), document.clone());
                documents.push(document);
            }
        }
        self.driver.apply(&documents)
    }

    fn change(&mut self, resource: &str, change: impl FnOnce(&mut Value) -> Result<()>) -> Result<()> {
        let document = self.documents.get_mut(resource).with_context(|| format!("there is no {resource}"))?;
        change(document)?;
        self.driver.apply(std::slice::from_ref(document))
    }

    fn await_condition(&mut self, resource: &str, condition: &str, words: &str) -> Result<()> {
        let mut found = Value::Null;
        self.wait(|player| {
            found = player.driver.get(resource)?;
            Ok(has(&found, condition, words))
        })
        .with_context(|| format!("it is {found:#}"))?;
        if self.nodes.is_empty() {
            self.nodes = self.driver.nodes()?;
        }
        Ok(())
    }

    /// Returns the clients' way into the first cluster.
    fn door(&self) -> Result<Door<'d>> {
        let kafka = self.documents.keys().find(|name| name.starts_with("kafka/")).context("there is no Kafka")?;
        Ok(Door { driver: self.driver, kafka: kafka.clone() })
    }

    fn run_tool(&mut self, tool: &str, arguments: &[String], words: &str) -> Result<()> {
        let address = self.door()?.address()?;
        let arguments: Vec<&str> =
            ["--bootstrap-server", &address].into_iter().chain(arguments.iter().map(String::as_str)).collect();
        let mut said = String::new();
        self.wait(|player| {
            // Starting a JVM takes most of a tool's time, so all scripts of a process share one.
            let mut tools = TOOLS.lock().unwrap_or_else(PoisonError::into_inner);
            if tools.is_none() {
                *tools = Some(Tools::start_by(|machine| player.driver.reach(machine))?);
            }
            let ran = tools.as_mut().context("a tool is there")?.run(tool, &arguments, None)?;
            said = ran.output + &ran.errors;
            Ok(ran.status == 0 && said.contains(words))
        })
        .with_context(|| format!("it said {said}"))
    }

    fn curl(&self, resource: &str, path: &str, options: &[String], words: &str) -> Result<()> {
        let mut said = String::new();
        self.wait(|player| {
            let url =
                format!("{}{path}", player.driver.get(resource)?["status"]["url"].as_str().context("it has no URL")?);
            let mut curl = Command::new("curl");
            curl.args([
                "--silent",
                "--show-error",
                "--noproxy",
                "*",
                "--max-time",
                "30",
                "--write-out",
                " HTTP %{http_code}",
                &url,
            ])
            .args(options);
            let output = player.driver.reach(curl).output().context("run curl")?;
            said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
            Ok(said.contains(words))
        })
        .with_context(|| format!("it said {said}"))
    }

    fn kill(&mut self, name: &str) -> Result<()> {
        let before = self.driver.nodes()?.remove(name).with_context(|| format!("there is no node {name}"))?;
        self.driver.kill(name)?;
        let mut after = None;
        self.wait(|player| {
            after = player.driver.nodes()?.remove(name);
            Ok(after.as_ref().is_some_and(|after| after.is_ready && after.identity != before.identity))
        })?;
        self.nodes.extend(after.map(|after| (name.to_owned(), after)));
        Ok(())
    }

    fn await_nodes(&self, names: &[String]) -> Result<()> {
        let mut nodes = BTreeMap::new();
        self.wait(|player| {
            nodes = player.driver.nodes()?;
            Ok(nodes.keys().eq(names) && nodes.values().all(|node| node.is_ready))
        })
        .with_context(|| format!("there are {nodes:?}"))
    }

    fn check_restarts(&mut self, expected: &Restarted) -> Result<()> {
        let present = self.driver.nodes()?;
        let is_another = |(name, node): &(&String, &Node)| {
            self.nodes.get(*name).is_some_and(|before| before.identity != node.identity)
        };
        let restarted: Vec<&String> = present.iter().filter(is_another).map(|(name, _)| name).collect();
        let expected: Vec<&String> = match expected {
            Restarted::None => Vec::new(),
            Restarted::All => present.keys().collect(),
            Restarted::These(names) => names.iter().collect(),
        };
        ensure!(restarted == expected, "restarted were {restarted:?}, not {expected:?}");
        self.nodes = present;
        Ok(())
    }

    /// Compares the statuses of all resources with those that were accepted, or accepts them.
    fn compare(&self, name: &str) -> Result<()> {
        let file = scripts().join(name).with_extension("yaml");
        if std::env::var_os("OTTLA_ACCEPT").is_some() {
            self.wait(|player| player.is_settled())?;
            return std::fs::write(&file, self.statuses()?).with_context(|| format!("write {}", file.display()));
        }
        let accepted = std::fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))?;
        let deadline = Instant::now() + FINAL_STATUS_TIMEOUT;
        loop {
            let statuses = self.statuses()?;
            if statuses == accepted {
                return Ok(());
            }
            if deadline < Instant::now() {
                let difference = TextDiff::from_lines(&accepted, &statuses).unified_diff().to_string();
                bail!("the statuses are not those of {}; OTTLA_ACCEPT=1 accepts them:\n{difference}", file.display());
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    fn statuses(&self) -> Result<String> {
        let mut statuses = BTreeMap::new();
        for name in self.documents.keys() {
            statuses.insert(name, comparable(&self.driver.get(name)?["status"]));
        }
        serde_yaml::to_string(&statuses).context("write the statuses as YAML")
    }

    fn is_settled(&self) -> Result<bool> {
        for name in self.documents.keys() {
            if !is_observed(&self.driver.get(name)?) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn wait(&self, mut is_so: impl FnMut(&Self) -> Result<bool>) -> Result<()> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let began = Instant::now();
            if is_so(self)? {
                return Ok(());
            }
            ensure!(Instant::now() < deadline, "timed out after {} s", TIMEOUT.as_secs());
            // A check that starts kubectl would otherwise keep a core busy.
            std::thread::sleep((began.elapsed() * 2).clamp(POLL_INTERVAL, POLL_INTERVAL_MAX));
        }
    }
}

/// Returns a resource's name as scripts write it: `kafkatopic/my-topic`.
#[must_use]
pub fn name_of(document: &Value) -> String {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    format!("{}/{}", text(&document["kind"]).to_lowercase(), text(&document["metadata"]["name"]))
}

fn is_observed(resource: &Value) -> bool {
    resource["status"]["observedGeneration"] == resource["metadata"]["generation"]
}

/// Returns whether a condition holds for the latest generation, with `words` in its reason or message. `Ready=False`
/// counts as `NotReady` if the resource lacks that condition, as topics do.
#[must_use]
pub fn has(resource: &Value, kind: &str, words: &str) -> bool {
    let conditions = || resource["status"]["conditions"].as_array().into_iter().flatten();
    let holds = |condition: &&Value| {
        let is_so = |kind: &str, status: &str| condition["type"] == kind && condition["status"] == status;
        is_so(kind, "True")
            || (kind == "NotReady" && is_so("Ready", "False") && !conditions().any(|one| one["type"] == kind))
    };
    let tells = |condition: &Value| {
        let texts = [&condition["reason"], &condition["message"]];
        words.is_empty() || texts.iter().any(|text| text.as_str().is_some_and(|text| text.contains(words)))
    };
    let phase = &resource["status"]["phase"];
    is_observed(resource)
        && conditions().filter(holds).any(tells)
        && (kind != "Ready" || phase.is_null() || phase == "Ready")
}
