//! Facts about the container: its memory limit and its names.

use std::fs;
use std::path::Path;

/// Version 1 of control groups reports "no limit" as a number near 2^63.
const UNLIMITED_BYTES: u64 = 1 << 60;

/// The names of this pod or machine.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Names {
    /// The host name in the headless Service, without the cluster's domain: `<pod>.<service>.<namespace>.svc`.
    pub(super) advertised: String,
    pub(super) address: Option<String>,
}

impl Names {
    pub(super) fn read() -> Self {
        let hosts = fs::read_to_string("/etc/hosts").unwrap_or_default();
        Self::find(&rustix::system::uname().nodename().to_string_lossy(), &hosts)
    }

    /// Looks `host` up in the text of `/etc/hosts`, where the kubelet records a pod's address and full name.
    fn find(host: &str, hosts: &str) -> Self {
        let lines = hosts.lines().map(|line| line.split('#').next().unwrap_or_default().split_whitespace());
        let line = lines.map(Vec::from_iter).find(|words| words.iter().skip(1).any(|name| *name == host));
        let full_name = line.as_ref().map_or(host, |words| words[1]);
        Self {
            advertised: full_name.split('.').take(4).collect::<Vec<_>>().join("."),
            address: line.map(|words| words[0].to_owned()),
        }
    }
}

/// Returns the lowest memory limit of this process's control group and its ancestors.
pub(super) fn memory_limit() -> Option<u64> {
    limit_in(Path::new("/sys/fs/cgroup"), &fs::read_to_string("/proc/self/cgroup").ok()?)
}

fn limit_in(root: &Path, memberships: &str) -> Option<u64> {
    let limit = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
        let (hierarchy, file) = match controllers {
            "" => (root.to_owned(), "memory.max"),
            _ if controllers.split(',').any(|name| name == "memory") => (root.join("memory"), "memory.limit_in_bytes"),
            _ => return None,
        };
        // A container may see only its own group, at the root of the hierarchy. That is the last ancestor.
        let groups = Path::new(group.trim_start_matches('/')).ancestors();
        groups.filter_map(|group| fs::read_to_string(hierarchy.join(group).join(file)).ok()?.trim().parse().ok()).min()
    };
    memberships.lines().filter_map(limit).filter(|bytes: &u64| *bytes < UNLIMITED_BYTES).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pod_advertises_its_name_in_the_headless_service() {
        let hosts = "# c-0\n127.0.0.1\tlocalhost\n10.1.2.3\tc-0.c.kafka.svc.cluster.local\tc-0\n";
        let expected = Names { advertised: "c-0.c.kafka.svc".to_owned(), address: Some("10.1.2.3".to_owned()) };
        assert_eq!(Names::find("c-0", hosts), expected);
        assert_eq!(Names::find("laptop", hosts), Names { advertised: "laptop".to_owned(), address: None });
    }

    #[test]
    fn the_limit_is_found_in_both_versions_of_control_groups() {
        let limit = |memberships: &str, files: &[(&str, &str)]| {
            let root = tempfile::tempdir().unwrap();
            for (name, text) in files {
                fs::create_dir_all(root.path().join(name).parent().unwrap()).unwrap();
                fs::write(root.path().join(name), text).unwrap();
            }
            limit_in(root.path(), memberships)
        };
        assert_eq!(limit("0::/\n", &[("memory.max", "1024\n")]), Some(1024));
        assert_eq!(limit("0::/\n", &[("memory.max", "max\n")]), None);
        assert_eq!(limit("0::/pod/c\n", &[("pod/c/memory.max", "max\n"), ("pod/memory.max", "7\n")]), Some(7));
        assert_eq!(limit("3:cpu:/a\n4:memory:/a\n", &[("memory/memory.limit_in_bytes", "9\n")]), Some(9));
        assert_eq!(limit("4:memory:/\n", &[("memory/memory.limit_in_bytes", "9223372036854771712\n")]), None);
    }
}
