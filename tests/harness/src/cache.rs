//! The cache for the downloads and builds of tests: `OTTLA_CACHE`, or `ottla` in the user's cache directory.
//!
//! It outlives checkouts, so that a fresh clone on the same machine starts warm. Nothing in it is needed to build Ottla.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// Returns the cache's folder `name`, and creates it if needed.
///
/// # Errors
/// When none of `OTTLA_CACHE`, `XDG_CACHE_HOME` and `HOME` is set, or the folder cannot be made.
pub fn folder(name: &str) -> Result<PathBuf> {
    let root = match std::env::var_os("OTTLA_CACHE") {
        Some(root) => PathBuf::from(root),
        None => match std::env::var_os("XDG_CACHE_HOME") {
            Some(caches) => PathBuf::from(caches).join("ottla"),
            None => PathBuf::from(std::env::var_os("HOME").context("find the cache: set OTTLA_CACHE or HOME")?)
                .join(".cache/ottla"),
        },
    };
    let folder = root.join(name);
    std::fs::create_dir_all(&folder).with_context(|| format!("make the cache's folder {}", folder.display()))?;
    Ok(folder)
}

/// Returns `folder`, which `make` creates anew unless it was completed from the same `inputs`.
///
/// # Errors
/// When `make` fails, or the folder cannot be written.
pub fn made_from(folder: PathBuf, inputs: &[u8], make: impl FnOnce(&Path) -> Result<()>) -> Result<PathBuf> {
    let _filling = fill(&folder)?;
    let mark = folder.join("made-from");
    if std::fs::read(&mark).is_ok_and(|known| known == inputs) {
        return Ok(folder);
    }
    if folder.exists() {
        std::fs::remove_dir_all(&folder).with_context(|| format!("empty {}", folder.display()))?;
    }
    make(&folder)?;
    std::fs::write(&mark, inputs).with_context(|| format!("write {}", mark.display()))?;
    Ok(folder)
}

/// A lock on `<folder>.lock`, so that two test processes do not fill one folder at once.
pub struct Filling {
    _file: std::fs::File,
}

/// Waits until nobody else fills this folder.
///
/// # Errors
/// When the lock's file cannot be opened or locked.
pub fn fill(folder: &Path) -> Result<Filling> {
    let path = folder.with_extension("lock");
    let file = std::fs::File::create(&path).with_context(|| format!("open {}", path.display()))?;
    file.lock().with_context(|| format!("lock {}", path.display()))?;
    Ok(Filling { _file: file })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_made_again_after_a_failure_and_for_other_inputs() {
        let cache = tempfile::tempdir().unwrap();
        let make = |inputs: &str, content: &str| {
            let folder = made_from(cache.path().join("tool"), inputs.as_bytes(), |folder| {
                std::fs::create_dir(folder)?;
                std::fs::write(folder.join("file"), content)?;
                anyhow::ensure!(content != "broken");
                Ok(())
            });
            folder.map(|folder| std::fs::read_to_string(folder.join("file")).unwrap())
        };
        make("1", "broken").unwrap_err();
        assert_eq!(make("1", "first").unwrap(), "first");
        assert_eq!(make("1", "second").unwrap(), "first");
        assert_eq!(make("2", "third").unwrap(), "third");
    }
}
