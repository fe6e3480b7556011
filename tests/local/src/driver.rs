//! Runs scenario scripts with local processes.

use std::collections::BTreeMap;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use ottla_test_scenarios::play::{has, name_of};
use ottla_test_scenarios::{Driver, Node};
use serde::Deserialize;
use serde_json::Value;

use crate::Local;
use crate::local::{signal, wait};

/// The file that holds all resources of a script, so that resources applied together appear atomically.
const FILE: &str = "resources.yaml";

impl Driver for Local {
    fn apply(&self, documents: &[Value]) -> Result<()> {
        let mut all = self.documents()?;
        all.extend(documents.iter().map(|document| (name_of(document), document.clone())));
        self.replace(&all)?;
        if !self.is_up() {
            self.up()?;
        }
        for document in documents {
            let name = name_of(document);
            let fields = [&["spec"][..], &["metadata", "annotations"], &["metadata", "labels"]];
            let is_same = |found: &Value| {
                let part = |of: &Value, path: &[&str]| path.iter().fold(of.clone(), |part, key| part[*key].clone());
                fields.iter().all(|path| part(found, path) == part(document, path))
            };
            wait(&format!("{name} is taken up"), || Ok(is_same(&self.get(&name)?).then_some(())))?;
        }
        Ok(())
    }

    fn delete(&self, resource: &str) -> Result<()> {
        let mut all = self.documents()?;
        all.remove(resource).with_context(|| format!("there is no {resource}"))?;
        self.replace(&all)?;
        wait(&format!("{resource} is gone"), || Ok(self.get(resource)?.is_null().then_some(())))
    }

    fn get(&self, resource: &str) -> Result<Value> {
        let (kind, name) = resource.split_once('/').context("a resource has a kind and a name")?;
        let output = self.run(&["get", kind, name])?;
        if output.status.success() {
            return serde_yaml::from_slice(&output.stdout).context("read what `ottla get` prints");
        }
        let errors = String::from_utf8_lossy(&output.stderr);
        let is_missing = errors.contains("there is no ") || errors.contains("nothing was started");
        ensure!(is_missing, "ottla get {kind} {name} fails: {errors}");
        Ok(Value::Null)
    }

    fn nodes(&self) -> Result<BTreeMap<String, Node>> {
        let node = |(name, (id, health)): (String, (u32, String))| {
            (name, Node { identity: id.to_string(), is_ready: is_ready(&health) })
        };
        Ok(Local::nodes(self)?.into_iter().map(node).collect())
    }

    fn kill(&self, node: &str) -> Result<()> {
        let (id, _) = Local::nodes(self)?.remove(node).with_context(|| format!("there is no node {node}"))?;
        signal("KILL", id)
    }

    fn reach(&self, client: Command) -> Command {
        client
    }

    fn diagnosis(&self) -> String {
        let said = |arguments: &[&str]| self.said(arguments).unwrap_or_else(|error| format!("{error:#}"));
        let mut text = format!("── ottla up\n{}\n── ottla status\n{}", self.log_of_up(), said(&["status"]));
        let all = said(&["logs"]);
        for node in all.lines().skip(1).filter_map(|line| line.split(' ').next()) {
            let log = said(&["logs", node]);
            let lines: Vec<&str> = log.lines().collect();
            text += &format!("\n── ottla logs {node}\n{}", lines[lines.len().saturating_sub(15)..].join("\n"));
        }
        text
    }
}

impl Local {
    /// Waits until a resource has a condition with `words` in its reason or message, and returns the resource.
    ///
    /// # Errors
    /// On timeout. The error includes diagnostics.
    pub fn await_condition(&self, resource: &str, condition: &str, words: &str) -> Result<Value> {
        let look = || Ok(Some(self.get(resource)?).filter(|found| has(found, condition, words)));
        wait(&format!("{resource} is {condition} {words}"), look).with_context(|| self.diagnosis())
    }

    fn documents(&self) -> Result<BTreeMap<String, Value>> {
        let text = std::fs::read_to_string(self.manifests().join(FILE)).unwrap_or_default();
        let documents = serde_yaml::Deserializer::from_str(&text).map(Value::deserialize);
        let documents = documents.filter(|document| !document.as_ref().is_ok_and(Value::is_null));
        documents.map(|document| document.map(|document| (name_of(&document), document)).context("read it")).collect()
    }

    fn replace(&self, documents: &BTreeMap<String, Value>) -> Result<()> {
        let mut text = String::new();
        for document in documents.values() {
            text += &format!("---\n{}", serde_yaml::to_string(document)?);
        }
        self.write(FILE, &text)
    }
}

/// Returns whether a node's readiness probe succeeds.
fn is_ready(health: &str) -> bool {
    ottla_harness::http::get(health, "/readyz").is_ok_and(|response| response.starts_with("HTTP/1.1 200"))
}
