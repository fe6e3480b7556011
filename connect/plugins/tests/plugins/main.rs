//! Plugins from local web servers, through Apache Maven, and into a real registry.
#![allow(clippy::unwrap_used, reason = "a panic fails the test")]

mod discovery;
mod fetch;
mod ftp;
mod maven;
mod push;
mod server;

use std::fs;
use std::io::{Cursor, Write};
use std::path::Path;
use std::process::Command;

use ottla_plugins::{Credentials, Plugin};
use serde_json::{Value, json};

/// The `Authorization` header of the user `me` with the password `secret`.
const LOGIN: &str = "Basic bWU6c2VjcmV0";

/// Returns one plugin called `p`.
fn plugin(artifacts: &[Value]) -> Vec<Plugin> {
    serde_json::from_value(json!([{"name": "p", "artifacts": artifacts}])).unwrap()
}

/// Returns credentials of the user `me` for `host`.
fn credentials(host: &str, password: &str) -> Credentials {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    write!(file, "{}", json!({"auths": {host: {"username": "me", "password": password}}})).unwrap();
    Credentials::read(&[file.path().to_owned()]).unwrap()
}

/// Returns a line `path=content` for each file below `root` that is not hidden.
fn files(root: &Path) -> Vec<String> {
    let found = run(Command::new("find").arg(root).args(["!", "-type", "d", "!", "-name", ".*", "-printf", "%P\\n"]));
    let mut files: Vec<String> =
        found.lines().map(|path| format!("{path}={}", fs::read_to_string(root.join(path)).unwrap())).collect();
    files.sort();
    files
}

fn zip(entries: &[(&str, &[u8])], links: &[(&str, &str)]) -> Vec<u8> {
    let (mut archive, options) =
        (zip::ZipWriter::new(Cursor::new(Vec::new())), zip::write::SimpleFileOptions::default());
    for (name, content) in entries {
        archive.start_file(*name, options).unwrap();
        archive.write_all(content).unwrap();
    }
    for (name, target) in links {
        archive.add_symlink(*name, *target, options).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

fn run(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[track_caller]
fn assert_fails<T: std::fmt::Debug>(result: anyhow::Result<T>, expected: &[&str]) -> String {
    let message = format!("{:#}", result.unwrap_err());
    assert!(expected.iter().all(|part| message.contains(part)), "{message}");
    message
}
