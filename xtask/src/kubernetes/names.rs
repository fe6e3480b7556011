//! Lets local programs resolve a cluster's names. Brokers advertise names such as
//! `my-cluster-kafka-0.my-cluster-kafka-brokers.kafka.svc`, which only the cluster's DNS knows.
//!
//! The program runs in its own mount namespace, where files such as `/etc/resolv.conf` are replaced. Running clients as
//! pods instead would need an image for each language. The local cluster's pods and Services are directly reachable.
//! For any other cluster, ports are forwarded and the names resolve to loopback.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use ottla_harness::cache;

use super::layout::Layout;

/// Bind-mounts each file over the machine's, then executes the program.
const ENTER: &str = r#"while [ "$1" != -- ]; do mount --bind "$1" "$2" || exit 1; shift 2; done; shift; exec "$@""#;

/// Other resolvers, such as systemd's, would ignore these files.
const SWITCH: &str = "passwd: files\ngroup: files\nhosts: files dns\n";

/// The files that a program needs in order to see the names of a cluster.
#[derive(Debug, Clone)]
pub struct Names {
    /// Each with the file of the machine that it hides.
    files: Vec<(PathBuf, &'static str)>,
}

impl Names {
    /// The names of the cluster in `layout`, by its DNS, as a pod sees them.
    pub fn of(layout: &Layout) -> Result<Self> {
        let resolver =
            format!("nameserver {}\nsearch svc.cluster.local cluster.local\noptions ndots:5\n", layout.dns_address());
        Self::write(&layout.run, &[("resolv.conf", "/etc/resolv.conf", &resolver)])
    }

    /// These names, all at loopback.
    pub fn forwarded(names: &[String]) -> Result<Self> {
        let hosts = format!("127.0.0.1 localhost {}\n", names.join(" "));
        Self::write(&cache::folder("kubernetes/forwarded")?, &[("hosts", "/etc/hosts", &hosts)])
    }

    fn write(directory: &Path, files: &[(&str, &'static str, &str)]) -> Result<Self> {
        let files = files.iter().chain([&("nsswitch.conf", "/etc/nsswitch.conf", SWITCH)]);
        let written = files.map(|(name, hides, text)| {
            let path = directory.join(name);
            // Running programs have the file mounted. If it were rewritten in place, they could find it empty.
            if fs::read_to_string(&path).ok().as_deref() != Some(text) {
                let draft = directory.join(format!("{name}.{}", std::process::id()));
                let replaced = fs::write(&draft, text).and_then(|()| fs::rename(&draft, &path));
                replaced.with_context(|| format!("write {}", path.display()))?;
            }
            Ok((path, *hides))
        });
        Ok(Self { files: written.collect::<Result<_>>()? })
    }

    /// Wraps `command` so that it resolves the names. The process id stays that of the program.
    pub fn seen_by(&self, command: &Command) -> Command {
        let mut seeing = Command::new("unshare");
        seeing.args(["--mount", "--propagation", "private"]);
        if !rustix::process::geteuid().is_root() {
            // Only root may mount, and in a new user namespace every user is root.
            seeing.args(["--user", "--map-root-user"]);
        }
        seeing.args(["sh", "-c", ENTER, "sh"]);
        for (file, hides) in &self.files {
            seeing.arg(file).arg(hides);
        }
        seeing.arg("--").arg(command.get_program()).args(command.get_args());
        for (name, value) in command.get_envs() {
            match value {
                Some(value) => seeing.env(name, value),
                None => seeing.env_remove(name),
            };
        }
        if let Some(directory) = command.get_current_dir() {
            seeing.current_dir(directory);
        }
        seeing
    }
}
