//! Reproducible archives: entries are sorted, and times, owners and permissions are fixed. GNU tar does this, so no
//! crate is needed.

use std::path::Path;
use std::process::Command;

use anyhow::Result;

use crate::program;

/// Packs `entry` of `folder`, a file or a folder, into `archive`, compressed when the archive's name ends in `gz`. All times
/// are `time`, in seconds since 1970.
pub fn pack(folder: &Path, entry: &str, archive: &Path, time: u64) -> Result<()> {
    let mut tar = Command::new("tar");
    tar.args(["--create", "--format=ustar", "--sort=name", "--owner=0", "--group=0", "--numeric-owner"]);
    tar.args(["--mode=u=rwX,go=rX", &format!("--mtime=@{time}")]);
    // ORAS does not find the files of an OCI layout if their names begin with `./`.
    tar.arg(r"--transform=s,^\./,,");
    if archive.extension().is_some_and(|extension| extension == "gz" || extension == "tgz") {
        // Without `--no-name`, gzip would record the time.
        tar.arg("--use-compress-program=gzip --no-name --best");
    }
    program::run(tar.arg("--file").arg(archive).arg("--directory").arg(folder).arg(entry))
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File, Permissions};
    use std::os::unix::fs::PermissionsExt;
    use std::path::PathBuf;
    use std::time::{Duration, SystemTime};

    use super::*;
    use crate::place;

    /// Creates a folder with the program `run` and the text `note`. `is_other` changes their order, times and
    /// permissions.
    fn folder(name: &str, is_other: bool, note: &str) -> PathBuf {
        let folder = place::target().join("tmp").join(format!("dist-archive-{name}"));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(folder.join("ottla")).unwrap();
        let mut files = [("run", "#!/bin/sh\n", 0o700, 0o755), ("note", note, 0o600, 0o664)];
        if is_other {
            files.reverse();
        }
        for (name, text, mode, other_mode) in files {
            let path = folder.join("ottla").join(name);
            fs::write(&path, text).unwrap();
            let time = SystemTime::UNIX_EPOCH + Duration::from_secs(if is_other { 2_000_000 } else { 1_000_000 });
            File::options().write(true).open(&path).unwrap().set_modified(time).unwrap();
            fs::set_permissions(&path, Permissions::from_mode(if is_other { other_mode } else { mode })).unwrap();
        }
        folder
    }

    fn packed(folder: &Path, name: &str) -> Vec<u8> {
        let archive = folder.join(name);
        pack(folder, "ottla", &archive, 1_700_000_000).unwrap();
        fs::read(archive).unwrap()
    }

    #[test]
    fn the_same_files_give_the_same_bytes_whenever_and_by_whomever_they_were_made() {
        let (first, second, other) =
            (folder("first", false, "a"), folder("second", true, "a"), folder("other", false, "b"));
        for name in ["a.tar", "a.tar.gz", "a.tgz"] {
            assert_eq!(packed(&first, name), packed(&second, name), "{name}");
            assert_ne!(packed(&first, name), packed(&other, name), "{name}");
        }
        assert!(packed(&first, "a.tgz").starts_with(&[0x1f, 0x8b]), "the magic bytes of gzip");
    }

    #[test]
    fn programs_can_be_run_by_everybody_and_texts_read() {
        let folder = folder("modes", false, "a");
        packed(&folder, "a.tar");
        let listed = program::output(Command::new("tar").arg("-tvf").arg(folder.join("a.tar"))).unwrap();
        let modes: Vec<&str> = listed.lines().filter_map(|line| line.split_whitespace().next()).collect();
        assert_eq!(modes, ["drwxr-xr-x", "-rw-r--r--", "-rwxr-xr-x"], "{listed}");
    }
}
