//! Lists the files of the built page for `src/page.rs`, which embeds them. `cargo xtask console` writes the folder.

use std::fmt::Write;
use std::path::{Path, PathBuf};

fn main() -> std::io::Result<()> {
    let variable = |name| PathBuf::from(std::env::var_os(name).expect("cargo sets it"));
    let root = variable("CARGO_MANIFEST_DIR").join("page");
    println!("cargo::rerun-if-changed=page");
    let mut files = Vec::new();
    list(&root, &mut files)?;
    files.sort();
    let mut table = String::new();
    for file in files {
        let name = file.strip_prefix(&root).expect("it was found there");
        writeln!(table, "({name:?}, include_bytes!({file:?})),").expect("a string takes any text");
    }
    std::fs::write(variable("OUT_DIR").join("page.rs"), format!("&[\n{table}]"))
}

fn list(folder: &Path, files: &mut Vec<PathBuf>) -> std::io::Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            list(&path, files)?;
        } else {
            files.push(path);
        }
    }
    Ok(())
}
