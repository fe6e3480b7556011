//! `ottla init`: writes the manifest of a small cluster, as a starting point.

use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use clap::Args;

use crate::print::print_line;

/// The file that is written by default, and that `ottla up` looks for.
pub(crate) const FILE: &str = "kafka.yaml";
/// The manifest. `ottla up` runs the same one by default, so that the written file continues with its data.
pub(crate) const MANIFEST: &str = include_str!("init.yaml");

/// Options of `ottla init`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The file to write, which must not exist; `-` is standard output.
    #[arg(default_value = FILE)]
    file: PathBuf,
}

/// Writes the manifest.
///
/// # Errors
/// When the file exists, or cannot be written.
pub(crate) fn run(Arguments { file }: &Arguments) -> Result<()> {
    if file.as_os_str() == "-" {
        print_line(MANIFEST.trim_end());
        return Ok(());
    }
    let name = file.display();
    match File::create_new(file).and_then(|mut new| new.write_all(MANIFEST.as_bytes())) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            bail!("{name} already exists: name another file, as in `ottla init other.yaml`")
        }
        written => written.with_context(|| format!("write {name}"))?,
    }
    print_line(&format!("wrote {name}: `ottla apply -f {name}` runs it"));
    Ok(())
}
