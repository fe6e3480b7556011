//! The provenance of a release, in the format of SLSA 1: its commit, settings and compiler. It has no times and no host
//! names, so a second build gives the same.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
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

/// Returns the reasons why the release in `folder` is fit only for tests.
pub fn shortcomings(folder: &Path) -> Result<Vec<&'static str>> {
    let statement = read_json(&folder.join(FILE))?;
    let definition = &statement["predicate"]["buildDefinition"];
    let settings = &definition["externalParameters"];
    let has = |triple: &str| settings["targets"].as_array().is_some_and(|all| all.iter().any(|one| *one == triple));
    let reasons = [
        (settings["profile"] != "release", "another OTTLA_PROFILE than release"),
        (settings["prebuiltPrograms"] == true, "programs from OTTLA_PROGRAMS"),
        (definition["resolvedDependencies"][0]["annotations"]["modified"] == true, "uncommitted changes"),
        (!build::PLATFORMS.iter().all(|platform| has(platform.triple)), "only some targets"),
    ];
    Ok(reasons.into_iter().filter_map(|(applies, reason)| applies.then_some(reason)).collect())
}

/// Returns the commit that the release in `folder` was built from.
pub fn commit(folder: &Path) -> Result<String> {
    let statement = read_json(&folder.join(FILE))?;
    let commit = &statement["predicate"]["buildDefinition"]["resolvedDependencies"][0]["digest"]["gitCommit"];
    commit.as_str().map(str::to_owned).with_context(|| format!("{FILE} must name a commit"))
}

/// Returns the registry that the release in `folder` was built for.
pub fn registry(folder: &Path) -> Result<Repository> {
    let statement = read_json(&folder.join(FILE))?;
    statement["predicate"]["buildDefinition"]["externalParameters"]["registry"].as_str().unwrap_or_default().parse()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_clean_optimized_build_for_both_architectures_has_no_shortcomings() {
        let folder = tempfile::tempdir().unwrap();
        let count = |predicate: &Value| {
            std::fs::write(folder.path().join(FILE), statement([], KIND, predicate).to_string()).unwrap();
            shortcomings(folder.path()).unwrap().len()
        };
        let mut predicate = describe(&[], &Repository::local()).unwrap();
        let triples = build::PLATFORMS.each_ref().map(|platform| platform.triple);
        for (path, bad, good) in [
            ("externalParameters/profile", json!("quick"), json!("release")),
            ("externalParameters/prebuiltPrograms", json!(true), json!(false)),
            ("externalParameters/targets", json!([triples[0]]), json!(triples)),
            ("resolvedDependencies/0/annotations/modified", json!(true), json!(false)),
        ] {
            let [before, after] = [bad, good].map(|value| {
                *predicate.pointer_mut(&format!("/buildDefinition/{path}")).unwrap() = value;
                count(&predicate)
            });
            assert_eq!(before, after + 1, "{path}");
        }
        assert_eq!(count(&predicate), 0);
        assert_eq!(commit(folder.path()).unwrap(), git(&["rev-parse", "HEAD"]).unwrap());
    }
}
