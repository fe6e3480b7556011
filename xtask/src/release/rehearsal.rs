//! Publishes a release in a registry on loopback, and checks it with the commands of docs/reference/installation.md. The tests do so
//! with stand-in programs, and `cargo xtask long release` with the real ones.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_harness::ports;
use ottla_harness::process::Process;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{Arguments, CHART, FILES, oras};
use crate::dist::sign::{self, Signer};
use crate::dist::{self, SUMS, VERSION, provenance};
use crate::images::Repository;
use crate::{kubernetes, packages, program};

/// A registry and a key, which are gone when it is dropped.
pub struct Rehearsal {
    /// Where releases are published.
    pub registry: Repository,
    /// The address of a web server for the folder.
    #[cfg(test)]
    pub(super) web: String,
    _servers: [Process; 2],
    folder: TempDir,
}

impl Rehearsal {
    /// Makes a key and starts a registry. Like the public ones, it demands a token, which anybody gets.
    pub fn start() -> Result<Self> {
        packages::ensure(&[packages::REGISTRY, packages::BUSYBOX, packages::OPENSSL, packages::CURL])?;
        let folder = tempfile::tempdir().context("make a folder")?;
        program::run(sign::cosign()?.arg("generate-key-pair").current_dir(&folder))?;
        let ports = ports::free()?;
        let [registry, web] = ports.map(|port| format!("127.0.0.1:{port}"));
        let config = json!({
            "version": "0.1",
            "storage": {"filesystem": {"rootdirectory": folder.path()}},
            "http": {"addr": registry},
            "auth": {"silly": {"realm": format!("http://{web}/token"), "service": "rehearsal"}},
        });
        fs::write(folder.path().join("registry.yml"), config.to_string())?;
        fs::write(folder.path().join("token"), r#"{"token": "anybody"}"#)?;
        let start = |name: &str, arguments: &[&str], port| -> Result<Process> {
            let log = folder.path().join(format!("{name}.log"));
            let mut server = Process::start(name, Command::new(name).args(arguments).current_dir(&folder), &log)?;
            server.wait_for_port(port, Duration::from_secs(120))?;
            Ok(server)
        };
        Ok(Self {
            _servers: [
                start("docker-registry", &["serve", "registry.yml"], ports[0])?,
                start("busybox", &["httpd", "-f", "-p", &web], ports[1])?,
            ],
            registry: Repository { registry, repository: "streams/ottla".to_owned() },
            #[cfg(test)]
            web,
            folder,
        })
    }

    /// Returns the path of a file in the rehearsal's folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Returns the key.
    pub fn signer(&self) -> Result<Signer> {
        Signer::open(&self.path("cosign.key").to_string_lossy())
    }

    /// Publishes the release in `folder`.
    pub fn publish(&self, folder: &Path, mirror: bool) -> Result<()> {
        let arguments = Arguments { registry: self.registry.clone(), mirror, test_build: true, insecure: true };
        super::publish(folder, &arguments, Some(["user", "password"]))
    }

    /// Checks that an image has both architectures, and that they and their index are signed and described.
    pub fn verify_image(&self, name: &str) -> Result<()> {
        let fetch = |what: &str, reference: &str| -> Result<Value> {
            let reference = format!("{}/{reference}", self.registry);
            Ok(serde_json::from_str(&self.run(oras()?.args(["manifest", what, "--plain-http", &reference]))?)?)
        };
        let mut references = vec![format!("{name}:{VERSION}")];
        let index = fetch("fetch", &references[0])?;
        for (position, architecture) in ["amd64", "arm64"].into_iter().enumerate() {
            let image = &index["manifests"][position];
            ensure!(image["platform"]["architecture"] == architecture, "{name} lacks {architecture}: {index}");
            let reference = format!("{name}@{}", image["digest"].as_str().unwrap_or_default());
            let config = fetch("fetch-config", &reference)?;
            ensure!(config["architecture"] == architecture, "{reference} is not for {architecture}: {config}");
            references.push(reference);
        }
        references.iter().try_for_each(|reference| self.verify(reference, &["cyclonedx", "slsaprovenance1"]))
    }

    /// Checks that the chart is signed, and that it runs this registry's images on any architecture.
    pub fn verify_chart(&self) -> Result<()> {
        self.verify(&format!("{CHART}:{VERSION}"), &["slsaprovenance1"])?;
        let chart = format!("oci://{}/{CHART}", self.registry);
        for values in ["replicas=1", "defaultImageRegistry=quay.io,defaultImageRepository=strimzi"] {
            let template = ["template", &chart, "--plain-http", "--version", VERSION, "--set", values];
            let rendered = self.run(Command::new(kubernetes::helm()?).args(template))?.replace('"', "");
            let words = Vec::from_iter(rendered.split_whitespace()).join(" ");
            for expected in [&format!(" {}/broker:{VERSION} ", self.registry), "OTTLA_ARCHITECTURE value: any"] {
                ensure!(words.contains(expected), "with {values}, the chart must render {expected:?}");
            }
        }
        Ok(())
    }

    /// Downloads the plain files, checks them, and returns their folder.
    pub fn download(&self) -> Result<PathBuf> {
        let (folder, files) = (self.path(FILES), format!("{}/{FILES}:{VERSION}", self.registry));
        self.run(oras()?.args(["pull", "--plain-http", &files, "--output", FILES]))?;
        for name in [SUMS, &format!("ottla-{VERSION}.tgz")] {
            sign::verify_file(&folder, name, &self.path(sign::PUBLIC_KEY))?;
        }
        program::run(Command::new("sha256sum").args(["--check", "--ignore-missing", SUMS]).current_dir(&folder))?;
        let operator = format!("{}/operator:{VERSION}", self.registry);
        ensure!(fs::read_to_string(folder.join("ottla.yaml"))?.contains(&operator), "ottla.yaml lacks {operator}");
        let schema = "json-schema/kafka.strimzi.io/kafka.json";
        program::run(Command::new("tar").args(["-tf", "json-schema.tar.gz", schema]).current_dir(&folder))?;
        ensure!(provenance::registry(&folder)? == self.registry, "the provenance names another registry");
        Ok(folder)
    }

    /// Runs the downloaded installer, and returns the folder with `ottla`.
    pub fn install(&self, arguments: &[&str]) -> Result<PathBuf> {
        let mut installer = Command::new("sh");
        installer.env_clear().env("HOME", self.folder.path());
        installer.env("PATH", format!("{}:/usr/bin:/bin", self.path("bin").display()));
        self.run(installer.arg(self.path(FILES).join(dist::INSTALLER)).args(arguments))?;
        Ok(self.path(".local/bin"))
    }

    /// Checks the signature of a reference in the registry, and its attestations of these types.
    pub(super) fn verify(&self, reference: &str, attestations: &[&str]) -> Result<()> {
        let cosign = |verb: &[&str]| {
            let mut cosign = sign::cosign()?;
            cosign.args(verb).args(["--key", sign::PUBLIC_KEY, "--insecure-ignore-tlog", "--allow-http-registry"]);
            self.run(cosign.arg(format!("{}/{reference}", self.registry)))
        };
        // `verify` is content with any attestation.
        ensure!(cosign(&["verify"])?.contains(sign::SIGNATURE), "{reference} has no plain signature");
        attestations.iter().try_for_each(|kind| cosign(&["verify-attestation", "--type", kind]).map(drop))
    }

    /// Runs a client in the folder, without the logins and caches of this machine's user.
    fn run(&self, client: &mut Command) -> Result<String> {
        let homes = ["DOCKER_CONFIG", "HELM_CONFIG_HOME", "HELM_CACHE_HOME", "HOME"];
        program::output(client.envs(homes.map(|name| (name, self.folder.path()))).current_dir(&self.folder))
    }
}
