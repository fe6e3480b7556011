//! Sends the same requests to Apache Kafka and to our broker, and compares the answers. README.md describes the cases.
//!
//! Each broker plays all conversations separately, with its own ids. The two transcripts are compared afterwards.
//!
//! Reading order: [`notation`] and [`script`] read the cases; [`api`], [`request`], [`batch`] and [`mutate`] make requests of
//! them; [`connection`], [`side`] and [`play`] send them; [`answer`], [`compare`] and [`known`] judge the answers;
//! [`coverage`] counts; [`recorded`] and [`recorder`] add the traffic of real clients; [`suite`] runs it all.

pub mod answer;
pub mod api;
pub mod batch;
pub mod compare;
pub mod connection;
pub mod coverage;
pub mod known;
pub mod mutate;
pub mod notation;
pub mod play;
pub mod recorded;
pub mod recorder;
pub mod request;
pub mod script;
pub mod side;
pub mod suite;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// Returns the path of a file of this crate.
pub fn source(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// Returns the name without extension and the text of every file in a folder of this crate, sorted by name.
fn read_folder(folder: &str) -> Result<Vec<(String, String)>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(source(folder)).with_context(|| format!("list {folder}"))? {
        let path = entry?.path();
        let text = std::fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?;
        files.push((path.file_stem().unwrap_or_default().to_string_lossy().into_owned(), text));
    }
    files.sort();
    Ok(files)
}
