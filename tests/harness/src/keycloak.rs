//! A real Keycloak on loopback, with one realm. It takes about a minute to start, so only a long run uses it.

use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::java::Jars;
use crate::ports;
use crate::process::Process;

/// The version in `java/keycloak.xml`.
pub const VERSION: &str = "26.7.3";

/// A running server. Dropping it ends the process.
#[derive(Debug)]
pub struct Keycloak {
    port: u16,
    _process: Process,
    _folder: tempfile::TempDir,
}

impl Keycloak {
    /// Starts a server and imports a realm, given in Keycloak's JSON.
    ///
    /// # Errors
    /// If the server cannot be fetched or does not start.
    pub fn start(realm: &str) -> Result<Keycloak> {
        let archive = Jars::Keycloak.folder()?.join(format!("keycloak-quarkus-dist-{VERSION}.tar.gz"));
        let (folder, [port]) = (tempfile::tempdir()?, ports::free()?);
        let mut tar = Command::new("tar");
        tar.args(["--strip-components=1", "-xf"]).arg(&archive).current_dir(&folder);
        ensure!(tar.status().context("run tar")?.success(), "cannot unpack {}", archive.display());
        let imports = folder.path().join("data/import");
        std::fs::create_dir_all(&imports).context("create the folder for imports")?;
        std::fs::write(imports.join("import.json"), realm).context("write the realm")?;
        let mut command = Command::new(folder.path().join("bin/kc.sh"));
        command.args(["start-dev", "--import-realm", "--http-host=127.0.0.1", &format!("--http-port={port}")]);
        command.env("JAVA_OPTS_APPEND", "-XX:TieredStopAtLevel=1");
        let mut process = Process::start("Keycloak", &mut command, &folder.path().join("keycloak.log"))?;
        for line in ["Import finished successfully", "Listening on"] {
            process.wait_for_output(line, Duration::from_secs(600))?;
        }
        Ok(Keycloak { port, _process: process, _folder: folder })
    }

    /// Returns the URL of a path on this server.
    pub fn url(&self, path: &str) -> String {
        format!("http://127.0.0.1:{}/{path}", self.port)
    }
}
