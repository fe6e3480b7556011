//! The provenance of a release, in the format of SLSA 1: its commit, settings and compiler. It has no times and no host
//! names, so a second build gives the same.

use std::path::Path;
use std::process::Command;

use anyhow::Result;
use serde_json::{Value, json};

use super::{git, read_json, sha256};
use crate::build::{self, Target};
use crate::images::Repository;
use crate::{place, program};

/// The predicate type.
pub const KIND: &str = "https://slsa.dev/provenance/v1";
/// The file with the statement about all other files.
pub const FILE: &str = concat!("ottla-", env!("CARGO_PKG_VERSION"), ".intoto.json");

/// Describes a build of this checkout.
pub fn describe(targets: &[Target], registry: &Repository) -> Result<Value> {
    let triples: Vec<&str> = targets.iter().map(|target| &*target.triple).collect();
    let source = json!({
        "name": "ottla",
        "digest": {"gitCommit": git(&["rev-parse", "HEAD"])?},
        "annotations": {"modified": !git(&["status", "--porcelain"])?.is_empty()},
    });
    let lock = json!({"name": "Cargo.lock", "digest": {"sha256": sha256(&place::checkout().join("Cargo.lock"))?}});
    let rustc = program::output(Command::new("rustc").arg("--version"))?;
    Ok(json!({
        "buildDefinition": {
            "buildType": "urn:ottla:dist:v1",
            "externalParameters": {
                "targets": triples,
                "registry": registry.to_string(),
                "profile": build::profile(),
                "rustflags": std::env::var("RUSTFLAGS").unwrap_or_default(),
                "prebuiltPrograms": std::env::var_os(build::PROGRAMS).is_some(),
            },
            "resolvedDependencies": [source, lock],
        },
        "runDetails": {"builder": {"id": "urn:ottla:xtask", "version": {"rustc": rustc.trim()}}},
    }))
}

/// Returns an in-toto statement about `subjects`, which are names with their SHA-256 hashes.
pub fn statement<'s>(subjects: impl IntoIterator<Item = (&'s str, &'s str)>, kind: &str, predicate: &Value) -> Value {
    let subject = |(name, hash): (&str, &str)| json!({"name": name, "digest": {"sha256": hash}});
    let subjects: Vec<Value> = subjects.into_iter().map(subject).collect();
    json!({
        "_type": "https://in-toto.io/Statement/v1", "subject": subjects, "predicateType": kind, "predicate": predicate,
    })
}

/// Returns the registry that the release in `folder` was built for.
pub fn registry(folder: &Path) -> Result<Repository> {
    let statement = read_json(&folder.join(FILE))?;
    statement["predicate"]["buildDefinition"]["externalParameters"]["registry"].as_str().unwrap_or_default().parse()
}
