//! Reads the memory limit of a container from its control group, of version 1 or 2.

pub mod budget;

use std::fs;
use std::path::Path;

/// Version 1 of control groups reports "no limit" as a number near 2^63.
const UNLIMITED_BYTES: u64 = 1 << 60;

/// Returns the lowest memory limit of this process's control group and its ancestors. `memory.high`, which systemd sets
/// for `MemoryHigh=`, counts too, because the kernel throttles a process above it.
pub fn memory_limit() -> Option<u64> {
    limit_in(Path::new("/sys/fs/cgroup"), &fs::read_to_string("/proc/self/cgroup").ok()?)
}

fn limit_in(root: &Path, memberships: &str) -> Option<u64> {
    let limit = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
        let (hierarchy, files): (_, &[&str]) = match controllers {
            "" => (root.to_owned(), &["memory.max", "memory.high"]),
            _ if controllers.split(',').any(|name| name == "memory") => {
                (root.join("memory"), &["memory.limit_in_bytes"])
            }
            _ => return None,
        };
        // A container may see only its own group, at the root of the hierarchy. That is the last ancestor.
        let groups = Path::new(group.trim_start_matches('/')).ancestors();
        let paths = groups.flat_map(|group| files.iter().map(move |file| group.join(file)));
        paths.filter_map(|path| fs::read_to_string(hierarchy.join(path)).ok()?.trim().parse().ok()).min()
    };
    memberships.lines().filter_map(limit).filter(|bytes: &u64| *bytes < UNLIMITED_BYTES).min()
}

#[cfg(test)]
mod tests {
    use super::*;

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
        assert_eq!(limit("0::/a\n", &[("a/memory.max", "max\n"), ("a/memory.high", "5\n")]), Some(5));
        assert_eq!(limit("0::/a\n", &[("a/memory.max", "4\n"), ("memory.high", "5\n")]), Some(4));
        assert_eq!(limit("3:cpu:/a\n4:memory:/a\n", &[("memory/memory.limit_in_bytes", "9\n")]), Some(9));
        assert_eq!(limit("4:memory:/\n", &[("memory/memory.limit_in_bytes", "9223372036854771712\n")]), None);
    }
}
