//! Runs `ottla-console` and `ottla` against a cluster, as the page and a user do.
//!
//! Each suite in `tests/` generates situations from seeds, and compares a verdict or a preview with what then happens.
//! `OTTLA_TEST_CONSOLE` and `OTTLA_TEST_CLI` name other programs than those of this build.

use std::ops::Range;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_harness::process::{self, Process};
use ottla_harness::{http, ports};
use serde_json::{Value, json};
use tempfile::TempDir;

/// Only ends a test that hangs.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A console without a login, for one cluster.
#[derive(Debug)]
pub struct Console {
    address: String,
    _process: Process,
    _folder: TempDir,
}

impl Console {
    /// Starts a console. `properties` are further keys of the cluster, such as `registry.url=…`.
    ///
    /// # Errors
    /// If it does not start.
    pub fn start(bootstrap: &str, properties: &[&str]) -> Result<Console> {
        let (folder, [port]) = (tempfile::tempdir()?, ports::free()?);
        let (address, file) = (format!("127.0.0.1:{port}"), folder.path().join("console.properties"));
        let keys = String::from_iter(properties.iter().map(|line| format!("cluster.shop.{line}\n")));
        let own = format!("listener=http://{address}\nclusters=shop\ncluster.shop.kafka.bootstrap.servers={bootstrap}");
        std::fs::write(&file, format!("{own}\n{keys}"))?;
        let mut command = Command::new(process::built("ottla-console")?);
        let mut process =
            Process::start("console", command.arg("--config-file").arg(file), &folder.path().join("log"))?;
        process.wait_for_output("the console listens at", TIMEOUT)?;
        Ok(Console { address, _process: process, _folder: folder })
    }

    /// Reads a route, such as `groups/billing`.
    ///
    /// # Errors
    /// If the console answers with a problem.
    pub fn get(&self, route: &str) -> Result<Value> {
        self.call("GET", route, "")
    }

    /// Posts to a route.
    ///
    /// # Errors
    /// If the console answers with a problem.
    pub fn post(&self, route: &str, body: &Value) -> Result<Value> {
        self.call("POST", route, &body.to_string())
    }

    /// Returns the outcome of an action's preview.
    ///
    /// # Errors
    /// If the console answers with a problem.
    pub fn preview(&self, route: &str, input: &Value) -> Result<Value> {
        self.post(route, &json!({"step": "preview", "input": input}))
    }

    /// Confirms and applies an action that was previewed.
    ///
    /// # Errors
    /// If the console answers with a problem, such as `PREVIEW_CHANGED`.
    pub fn apply(&self, route: &str, input: &Value, seen: &Value) -> Result<Value> {
        let (confirmation, basis, seal) = (&seen["preview"]["confirmation"], &seen["preview"]["basis"], &seen["seal"]);
        self.post(
            route,
            &json!({"step": "apply", "input": input, "confirmation": confirmation, "basis": basis, "seal": seal}),
        )
    }

    fn call(&self, method: &str, route: &str, body: &str) -> Result<Value> {
        let (status, body) = http::call(&self.address, method, &format!("/api/clusters/shop/{route}"), body, TIMEOUT)?;
        ensure!(status == 200, "{method} {route} failed with {status}: {body}");
        serde_json::from_str(&body).with_context(|| format!("{method} {route} answered {body}"))
    }
}

/// Returns the command `ottla` for a cluster, without the developer's contexts.
///
/// # Errors
/// If the program is not built.
pub fn ottla(bootstrap: &str) -> Result<Command> {
    let mut command = Command::new(process::built("ottla")?);
    command.env("OTTLA_BOOTSTRAP_SERVER", bootstrap).env("OTTLA_CONTEXT", "").env("XDG_CONFIG_HOME", "/nonexistent");
    Ok(command)
}

/// Returns this many seeds, times `OTTLA_FUZZ_FACTOR`.
pub fn seeds(count: u64) -> Range<u64> {
    0..count * std::env::var("OTTLA_FUZZ_FACTOR").ok().and_then(|factor| factor.parse().ok()).unwrap_or(1)
}
