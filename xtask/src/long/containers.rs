//! The long run with a container engine: the image `kafka` runs the compose example, and Testcontainers' module for Python.
//!
//! The engine is Debian's Docker, in namespaces of its own. It sees neither the machine's network nor another engine, and
//! pulls nothing.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_harness::process::Process;
use ottla_harness::{cache, conda};
use ottla_test_clients::install;
use tempfile::TempDir;

use crate::{images, packages, place, program};

const IMAGE: &str = "ottla/kafka";
const COMPOSE_VERSION: &str = "5.5.1";
/// The time for the engine to start on a busy machine.
const PATIENCE: Duration = Duration::from_secs(120);

/// A running engine. Dropping it ends all its containers.
struct Engine {
    process: Process,
    folder: TempDir,
    /// The value of `PATH` that has its programs.
    path: String,
}

pub(super) fn run() -> Result<String> {
    let sources = place::checkout().join("tests/containers");
    let python = install::python_with("testcontainers", &sources.join("requirements.txt"))?;
    let (context, compose) = (images::kafka_context()?, compose()?);
    let engine = Engine::start()?;
    program::run(engine.command("docker").args(["build", "--tag", IMAGE]).arg(context))?;
    let example = example(&engine, &compose)?;
    let mut module = engine.command(python);
    module.arg(sources.join("with_testcontainers.py")).arg(IMAGE).env("TESTCONTAINERS_RYUK_DISABLED", "true");
    Ok(format!("{example}; {}", program::output(module.env("TESTCONTAINERS_HOST_OVERRIDE", "localhost"))?.trim()))
}

/// Returns the program `docker-compose`. Debian's is too old for the example.
fn compose() -> Result<PathBuf> {
    let folder = cache::folder("programs")?.join(format!("docker-compose-{}", COMPOSE_VERSION.replace('.', "-")));
    let (path, _lock) = (folder.join("bin/docker-compose"), cache::fill(&folder)?);
    if !path.exists() {
        let mut install = conda::install(&folder, &["docker-compose"], COMPOSE_VERSION);
        program::run(&mut install).context("install docker-compose, which needs micromamba")?;
    }
    Ok(path)
}

/// Writes a record to the example's topic, and reads it from a new container on the same volume.
fn example(engine: &Engine, compose: &Path) -> Result<String> {
    let run = |arguments: &[&str]| {
        program::output(engine.command(compose).args(arguments).current_dir(place::checkout().join("deploy/compose")))
    };
    let shell = |line: &str| run(&["exec", "-T", "kafka", "sh", "-c", line]);
    let topic = "--bootstrap-server localhost:9092 --topic orders";
    run(&["run", "--rm", "-T", "topics"])?;
    shell("nc -z localhost 9092 && cub kafka-ready -b kafka:19092 1 60")?;
    shell(&format!("echo kept | kafka-console-producer {topic}"))?;
    run(&["down"])?;
    run(&["up", "--wait", "kafka"])?;
    let listed = shell("kafka-topics --list --bootstrap-server kafka:19092")?;
    let read =
        shell(&format!("kafka-console-consumer.sh {topic} --from-beginning --max-messages 1 --timeout-ms 60000"))?;
    run(&["down", "--volumes"])?;
    ensure!(listed == "orders\n" && read == "kept\n", "the example lists the topics {listed:?}, and returns {read:?}");
    Ok("the compose example kept its record".to_owned())
}

impl Engine {
    fn start() -> Result<Engine> {
        let programs = packages::unpack("docker", &["docker.io", "containerd", "runc"])?;
        let path = format!("{0}/usr/bin:{0}/usr/sbin:/usr/bin:/usr/sbin", programs.display());
        let folder = tempfile::tempdir().context("make a folder")?;
        let own = |name: &str| folder.path().join(name).display().to_string();
        let settings = serde_json::json!({
            "hosts": [format!("unix://{}", own("socket"))], "data-root": own("data"), "exec-root": own("run"),
            "pidfile": own("pid"), "deprecated-key-path": own("key"), "iptables": false, "cgroup-parent": "/ottla-containers",
        });
        fs::write(own("daemon.json"), settings.to_string())?;
        // A new /run hides the sockets of the machine's own engine.
        let script = r#"ip link set lo up && mount -t tmpfs tmpfs /run && exec dockerd --config-file "$0""#;
        let mut command = Command::new("unshare");
        command.args(["--net", "--mount", "--pid", "--mount-proc", "--kill-child", "sh", "-c", script]);
        let mut process =
            Process::start("dockerd", command.arg(own("daemon.json")).env("PATH", &path), &folder.path().join("log"))?;
        process.wait_for_output("API listen on", PATIENCE)?;
        Ok(Engine { process, folder, path })
    }

    /// Returns a command that uses the engine, and runs in its network, where the containers' ports are published.
    fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new("nsenter");
        command.arg(format!("--net=/proc/{}/ns/net", self.process.id())).arg(program);
        command.env("PATH", &self.path).env("DOCKER_CONFIG", self.folder.path().join("client"));
        command.env("DOCKER_HOST", format!("unix://{}", self.folder.path().join("socket").display()));
        command.env_remove("DOCKER_CONTEXT").env_remove("DOCKER_TLS_VERIFY");
        command
    }
}
