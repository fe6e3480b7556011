//! A real Open Policy Agent on loopback. It takes minutes to compile, so only a long run uses it.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::ports;
use crate::process::Process;

/// A server whose port stays the same while it is stopped and started. Dropping it ends the process.
#[derive(Debug)]
pub struct Opa {
    port: u16,
    keystore: Option<PathBuf>,
    process: Option<Process>,
    folder: tempfile::TempDir,
}

impl Opa {
    /// Prepares a server, with HTTPS if a PEM file with a key and a certificate is given. Nothing runs yet.
    ///
    /// # Errors
    /// If no port is free, or no folder can be created.
    pub fn new(keystore: Option<&Path>) -> Result<Opa> {
        let (folder, [port]) = (tempfile::tempdir()?, ports::free()?);
        Ok(Opa { port, keystore: keystore.map(Path::to_owned), process: None, folder })
    }

    /// Starts or restarts the program that `OTTLA_OPA` names, with a policy in Rego.
    ///
    /// # Errors
    /// If the variable is not set, or the server rejects the policy.
    pub fn start(&mut self, policy: &str) -> Result<()> {
        self.stop();
        std::fs::write(self.folder.path().join("policy.rego"), policy).context("write the policy")?;
        let program = std::env::var_os("OTTLA_OPA").context("OTTLA_OPA is not set; run `cargo xtask long opa`")?;
        let mut command = Command::new(program);
        // The version check is OPA's only telemetry.
        command.args(["run", "--server", "--skip-version-check", &format!("--addr=127.0.0.1:{}", self.port)]);
        if let Some(keystore) = &self.keystore {
            command.arg("--tls-cert-file").arg(keystore).arg("--tls-private-key-file").arg(keystore);
        }
        command.arg("policy.rego").current_dir(&self.folder);
        let process = Process::start("OPA", &mut command, &self.folder.path().join("opa.log"))?;
        self.process.insert(process).wait_for_port(self.port, Duration::from_secs(60))
    }

    /// Kills the process.
    pub fn stop(&mut self) {
        self.process = None;
    }

    /// Returns the URL of a rule, such as `kafka/authz/allow`.
    pub fn url(&self, rule: &str) -> String {
        let scheme = if self.keystore.is_some() { "https" } else { "http" };
        format!("{scheme}://127.0.0.1:{}/v1/data/{rule}", self.port)
    }
}
