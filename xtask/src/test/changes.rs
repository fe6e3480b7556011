//! Finds the packages whose files have changed since the tests last passed in this target directory.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use serde_json::Value;

use crate::{place, program};

/// The key of the files that belong to no package, such as `Cargo.lock` and the examples. Any test may depend on them.
const SHARED: &str = "";

/// A hash of the files of each package.
#[derive(Debug, Default)]
pub struct Snapshot(BTreeMap<String, u64>);

impl Snapshot {
    /// Hashes the files of the checkout.
    pub fn take() -> Result<Snapshot> {
        let mut git = Command::new("git");
        git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]).current_dir(place::checkout());
        let listed = program::output(&mut git)?;
        // A file that cannot be read was deleted.
        let read = |file| Some((file, fs::read(place::checkout().join(file)).ok()?));
        Ok(Snapshot::of(&packages()?, BTreeSet::from_iter(listed.split_terminator('\0')).into_iter().filter_map(read)))
    }

    fn of<'f>(packages: &BTreeMap<PathBuf, String>, files: impl Iterator<Item = (&'f str, Vec<u8>)>) -> Snapshot {
        let mut hashers = BTreeMap::<&str, DefaultHasher>::new();
        for (file, content) in files {
            let package = Path::new(file).ancestors().find_map(|folder| packages.get(folder));
            // Tidy checks the pages at every run, and a full run checks their examples.
            if package.is_some() || !file.ends_with(".md") {
                (file, content).hash(hashers.entry(package.map_or(SHARED, String::as_str)).or_default());
            }
        }
        Snapshot(hashers.into_iter().map(|(package, hasher)| (package.to_owned(), hasher.finish())).collect())
    }

    /// Returns the snapshot that last passed; an empty one if there is none.
    pub fn last_passed() -> Snapshot {
        Snapshot(fs::read(file()).ok().and_then(|saved| serde_json::from_slice(&saved).ok()).unwrap_or_default())
    }

    /// Records that the tests have passed with these files.
    pub fn save_as_passed(&self) -> Result<()> {
        fs::write(file(), serde_json::to_vec(&self.0)?).with_context(|| format!("write {}", file().display()))
    }

    /// Returns the names of all packages.
    pub fn packages(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str).filter(|name| *name != SHARED)
    }

    /// Returns the packages whose files differ from those in `earlier`; all of them if a shared file does.
    pub fn changed_since(&self, earlier: &Snapshot) -> Vec<&str> {
        let differs = |key: &str| self.0.get(key) != earlier.0.get(key);
        self.packages().filter(|package| differs(package) || differs(SHARED)).collect()
    }
}

fn file() -> PathBuf {
    place::target().join("tests-passed.json")
}

/// Returns the names of the workspace's packages, by their folders in the checkout.
fn packages() -> Result<BTreeMap<PathBuf, String>> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--format-version", "1", "--no-deps"]).current_dir(place::checkout());
    let metadata: Value = serde_json::from_str(&program::output(&mut cargo)?).context("read cargo's metadata")?;
    let read = |package: &Value| {
        let folder = Path::new(package["manifest_path"].as_str()?).parent()?.strip_prefix(place::checkout()).ok()?;
        Some((folder.to_owned(), package["name"].as_str()?.to_owned()))
    };
    let packages = metadata["packages"].as_array().and_then(|packages| packages.iter().map(read).collect());
    packages.context("read the packages in cargo's metadata")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_selects_the_innermost_package_or_all_for_a_shared_file() {
        let packages = [("wire", "wire"), ("wire/schema", "schema")].map(|(folder, name)| (folder.into(), name.into()));
        let snapshot = |changed: &str| {
            let files = ["Cargo.lock", "docs/a.md", "wire/README.md", "wire/schema/a.rs", "wire/tests/case.txt"];
            Snapshot::of(
                &packages.clone().into(),
                files.into_iter().map(|file| (file, vec![u8::from(file == changed)])),
            )
        };
        for (changed, expected) in [
            ("", &[][..]),
            ("docs/a.md", &[]),
            ("wire/schema/a.rs", &["schema"]),
            ("wire/tests/case.txt", &["wire"]),
            ("wire/README.md", &["wire"]),
            ("Cargo.lock", &["schema", "wire"]),
        ] {
            assert_eq!(snapshot(changed).changed_since(&snapshot("")), expected, "{changed}");
        }
        assert_eq!(snapshot("").changed_since(&Snapshot::default()), ["schema", "wire"]);
    }
}
