//! The root file system of the image `kafka`: a shell, and the scripts and folders that users of Kafka's images rely on.
//!
//! It is assembled from Debian's packages, so it needs no base image. It does not contain our binaries.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use super::java::Root;
use super::system::System;
use super::{contents, debian};
use crate::build::{Binary, Target};
use crate::{packages, place, program};

const SCRIPT: &str = "images/kafka/scripts.sh";
/// The files of the checkout that determine the result.
const RECIPE: [&str; 4] =
    [SCRIPT, "xtask/src/images/system.rs", "xtask/src/images/debian.rs", "xtask/src/images/kafka.rs"];
const USER: &str = "appuser:x:1000:1000::/opt/kafka:/bin/bash";
/// Health checks need bash's `/dev/tcp` and `nc -z`, which BusyBox lacks.
const PROGRAMS: [&str; 2] = ["/usr/bin/bash", "/usr/bin/nc.openbsd"];
/// Where the script is in the image.
const INSTALLED: &str = "usr/lib/ottla-scripts";

/// The scripts of Kafka's distribution. Each is in all of [`TOOL_FOLDERS`], with and without `.sh`.
const TOOLS: [&str; 18] = [
    "cub",
    "kafka-acls",
    "kafka-broker-api-versions",
    "kafka-cluster",
    "kafka-configs",
    "kafka-console-consumer",
    "kafka-console-producer",
    "kafka-consumer-groups",
    "kafka-dump-log",
    "kafka-features",
    "kafka-get-offsets",
    "kafka-log-dirs",
    "kafka-metadata-quorum",
    "kafka-reassign-partitions",
    "kafka-server-start",
    "kafka-storage",
    "kafka-topics",
    "zookeeper-server-start",
];
const TOOL_FOLDERS: [&str; 3] = ["usr/bin", "opt/kafka/bin", "opt/bitnami/kafka/bin"];
/// The scripts with which the images start a broker.
const STARTERS: [&str; 7] = [
    "etc/kafka/docker/run",
    "etc/confluent/docker/run",
    "etc/confluent/docker/launch",
    "opt/bitnami/scripts/kafka/entrypoint.sh",
    "opt/bitnami/scripts/kafka/run.sh",
    "entrypoint.sh",
    "run.sh",
];
/// The scripts that prepare a broker in the images. Here they are empty, and Testcontainers adds lines to them.
const HOOKS: [&str; 4] = [
    "etc/confluent/docker/bash-config",
    "etc/confluent/docker/configure",
    "etc/confluent/docker/ensure",
    "opt/bitnami/scripts/kafka/setup.sh",
];
/// The folders that every user may write to, because the images have different users and compose files choose others.
const WRITABLE: [&str; 11] = [
    "bitnami/kafka/data",
    "bitnami/kafka",
    "etc/confluent/docker",
    "etc/kafka/secrets",
    "etc/kafka",
    "opt/bitnami/kafka/config",
    "opt/bitnami/kafka",
    "opt/kafka",
    "var/lib/kafka/data",
    "var/lib/kafka",
    "var/log/kafka",
];

/// Assembles the root file system, with the libraries that `binaries` need if they are not static.
pub(super) fn root(binaries: &[Binary], target: &Target) -> Result<Root> {
    packages::ensure(&[packages::BUSYBOX, packages::NETCAT])?;
    let system = System::of(target, "kafka", &[packages::NETCAT.name])?;
    let folder = super::directory(target)?.join("kafka-root");
    program::run(Command::new("rm").args(["--recursive", "--force"]).arg(&folder))?;
    assemble(&system, &folder, binaries).with_context(|| format!("assemble {}", folder.display()))?;
    let recipe = program::output(Command::new("sha256sum").args(RECIPE).current_dir(place::checkout()))?;
    let versions = program::output(system.dpkg_query().arg("--show").args(contents::package_names(&folder)?))?;
    Ok(Root { components: contents::packages(&folder)?, inputs: recipe + &versions, folder })
}

fn assemble(system: &System, root: &Path, binaries: &[Binary]) -> Result<()> {
    debian::create(system, root, USER)?;
    // BusyBox's own shell would prefer its own `nc`.
    symlink("bash", root.join("usr/bin/sh"))?;
    symlink("nc.openbsd", root.join("usr/bin/nc"))?;
    let programs = binaries.iter().map(|binary| binary.path.clone()).chain(PROGRAMS.map(|file| system.path(file)));
    let mut files = system.libraries(root, programs);
    files.extend(PROGRAMS.map(PathBuf::from));
    contents::record_packages(system, root, &debian::install(system, root, files)?)?;
    install_scripts(root)?;
    for folder in WRITABLE.into_iter().chain(["usr/sbin"]) {
        fs::create_dir_all(root.join(folder))?;
    }
    debian::set_permissions(root)?;
    program::run(Command::new("chmod").arg("777").args(WRITABLE).args(HOOKS).current_dir(root))
}

fn install_scripts(root: &Path) -> Result<()> {
    let create = |path: &str| -> Result<PathBuf> {
        let path = root.join(path);
        fs::create_dir_all(path.parent().context("a script is in a folder")?)?;
        Ok(path)
    };
    fs::copy(place::checkout().join(SCRIPT), create(INSTALLED)?)?;
    let tools = TOOL_FOLDERS.into_iter().flat_map(|folder| TOOLS.map(|tool| format!("{folder}/{tool}")));
    for link in tools.flat_map(|tool| [format!("{tool}.sh"), tool]).chain(STARTERS.map(str::to_owned)) {
        symlink("../".repeat(link.matches('/').count()) + INSTALLED, create(&link)?)?;
    }
    for hook in HOOKS {
        fs::write(create(hook)?, "#!/bin/bash\n")?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Prints its name and arguments, or two rows if it is asked for JSON.
    const PROGRAM: &str = r#"#!/bin/bash
case "$*" in
  *json) printf '[\n  {\n    "broker": %s,\n    "clusterId": "c",\n    "topic": "%s"\n  }\n' 1 a 2 b ;;
  *) echo "$(basename "$0") $*" ;;
esac"#;

    #[test]
    fn the_scripts_of_the_images_call_our_programs() {
        let root = tempfile::tempdir().unwrap();
        install_scripts(root.path()).unwrap();
        // A shell writes the programs, because a file that this process has open for writing cannot be executed.
        let write = r#"cat >usr/bin/ottla && cp usr/bin/ottla usr/bin/ottla-broker && cp "$0" x && mv x "$0" &&
            chmod +x usr/bin/ottla*"#;
        program::feed(Command::new("sh").args(["-c", write, INSTALLED]).current_dir(&root), PROGRAM).unwrap();
        let run = |line: &str| {
            let mut shell = Command::new("bash");
            shell.args(["-c", line]).env("PATH", format!("{}/usr/bin:/usr/bin:/bin", root.path().display()));
            program::output(shell.env_remove("CLUSTER_ID").current_dir(&root)).map(|text| text.trim().to_owned()).ok()
        };
        let format = "kafka-storage format -g -t random -c /etc/kafka/kafka.properties";
        for (line, expected) in [
            ("etc/kafka/docker/run", Some("ottla-broker --from-env")),
            ("./entrypoint.sh ./run.sh", Some("ottla-broker --from-env")),
            (
                "cd etc/confluent/docker; echo 'echo added; false' >>ensure; ./run",
                Some("added\nottla-broker --from-env"),
            ),
            (format, Some("ottla-broker format -g --from-env --cluster-id=random")),
            (&format!("CLUSTER_ID=given {format}"), Some("ottla-broker format -g --from-env --cluster-id=given")),
            ("CLUSTER_ID=given kafka-storage.sh format -t own -c f", Some("ottla-broker format -c f --cluster-id=own")),
            ("kafka-storage random-uuid", Some("ottla-broker random-uuid")),
            ("kafka-server-start.sh f --override a=b", Some("ottla-broker --config f --override a=b")),
            ("opt/kafka/bin/kafka-topics.sh --create --topic a", Some("ottla script topics --create --topic a")),
            ("kafka-get-offsets --topic a", Some("ottla script get-offsets --topic a")),
            ("kafka-dump-log --files f", Some("ottla dump-log --files f")),
            ("kafka-cluster cluster-id -b k:1", Some("Cluster ID: c\nc")),
            ("cub kafka-ready -b k:1 2 0", Some("")),
            ("cub kafka-ready -b k:1 3 0", None),
            ("cub zk-ready z:1 0", None),
        ] {
            assert_eq!(run(line).as_deref(), expected, "{line}");
        }
    }
}
