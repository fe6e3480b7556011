//! Holds the dependencies in cargo's metadata to the rules of `layers`, and keeps runtimes, sockets and random sources
//! out of cores. Tests may depend on anything.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use serde_json::Value;

use super::layers::Crate;
use crate::{place, program};

/// Crates that no core may depend on, even indirectly. They belong to the shell.
const BANNED_IN_CORES: &[&str] = &["tokio", "kube", "hyper", "rustls", "socket2", "rustix", "rand"];

/// Returns the dependencies that the rules do not allow.
///
/// # Errors
/// When cargo cannot describe the workspace.
pub fn findings() -> Result<Vec<String>> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--format-version", "1", "--locked"]).current_dir(place::checkout());
    let metadata: Value = serde_json::from_str(&program::output(&mut cargo)?).context("read cargo's metadata")?;
    let packages = metadata["packages"].as_array().context("cargo's metadata has packages")?;
    let ours: Vec<&Value> = packages.iter().filter(|package| package["source"].is_null()).collect();
    let graph = Graph::of(&metadata);
    let product = || ours.iter().copied().filter(|package| is_product(folder(package)));
    let cores = product().filter(|package| is_core(folder(package)));
    let reached = cores.flat_map(|package| graph.banned_behind(package));
    let unbanned = product().filter_map(|package| lacks_bans(folder(package)));
    let apart = ours.iter().copied().filter_map(without_shared_features);
    Ok(product().flat_map(judge).chain(reached).chain(unbanned).chain(apart).collect())
}

/// Returns a finding if a package does not depend on the shared features, which would recompile dependencies for its
/// tests.
fn without_shared_features(package: &Value) -> Option<String> {
    const FEATURES: &str = "ottla-features";
    let dependencies = package["dependencies"].as_array().into_iter().flatten();
    let has_them = package["name"] == FEATURES || dependencies.into_iter().any(|used| used["name"] == FEATURES);
    (!has_them).then(|| format!("{}: add {FEATURES} to its dev-dependencies", folder(package)))
}

/// The resolved dependency graph, without test and build dependencies.
struct Graph<'m> {
    names: BTreeMap<&'m str, &'m str>,
    uses: BTreeMap<&'m str, Vec<&'m str>>,
}

impl<'m> Graph<'m> {
    fn of(metadata: &'m Value) -> Self {
        let text = |value: &'m Value| value.as_str().unwrap_or_default();
        let list = |value: &'m Value| value.as_array().map_or(&[][..], Vec::as_slice);
        let names = list(&metadata["packages"]).iter().map(|package| (text(&package["id"]), text(&package["name"])));
        let is_product = |edge: &&'m Value| list(&edge["dep_kinds"]).iter().any(|kind| kind["kind"].is_null());
        let uses =
            |node: &'m Value| list(&node["deps"]).iter().filter(is_product).map(|edge| text(&edge["pkg"])).collect();
        let nodes = list(&metadata["resolve"]["nodes"]);
        Self { names: names.collect(), uses: nodes.iter().map(|node| (text(&node["id"]), uses(node))).collect() }
    }

    /// Returns a finding for each banned crate that a core reaches, with the path to it.
    fn banned_behind(&self, package: &'m Value) -> Vec<String> {
        let id = package["id"].as_str().unwrap_or_default();
        let (mut seen, mut ways) = (BTreeSet::from([id]), vec![vec![id]]);
        let mut findings = Vec::new();
        while let Some(way) = ways.pop() {
            for next in way.last().and_then(|last| self.uses.get(last)).into_iter().flatten() {
                if !seen.insert(next) {
                    continue;
                }
                let way: Vec<&str> = way.iter().chain([next]).copied().collect();
                let name = self.names.get(next).copied().unwrap_or_default();
                if BANNED_IN_CORES.contains(&name) {
                    let names: Vec<&str> = way.iter().filter_map(|id| self.names.get(id).copied()).collect();
                    findings.push(format!("a core may not use {name}; the shell owns it: {}", names.join(" → ")));
                }
                ways.push(way);
            }
        }
        findings
    }
}

/// Returns false for xtask and the test suites, which may use anything.
fn is_product(folder: &str) -> bool {
    folder != "xtask" && !folder.starts_with("tests/")
}

/// Returns the text of the clippy.toml that applies to a crate, unless that is the workspace's own.
fn bans(folder: &str) -> Option<String> {
    let mut folders = Path::new(folder).ancestors().filter(|folder| *folder != Path::new(""));
    folders.find_map(|folder| fs::read_to_string(place::checkout().join(folder).join("clippy.toml")).ok())
}

fn is_core(folder: &str) -> bool {
    bans(folder).is_some()
}

/// Returns a finding if a core has a clippy.toml of its own that leaves out a ban of all cores.
fn lacks_bans(folder: &str) -> Option<String> {
    let (own, shared) = (bans(folder)?, bans("lib/core")?);
    let missing = shared.lines().find(|line| line.contains("path =") && !own.contains(line))?;
    Some(format!("{folder}: its clippy.toml lacks a ban of lib/core/clippy.toml: {}", missing.trim()))
}

/// Returns a package's folder, relative to the checkout.
fn folder(package: &Value) -> &str {
    relative(package["manifest_path"].as_str().unwrap_or_default().trim_end_matches("/Cargo.toml"))
}

fn relative(path: &str) -> &str {
    path.strip_prefix(&*place::checkout().to_string_lossy()).unwrap_or(path).trim_start_matches('/')
}

fn judge(package: &Value) -> Vec<String> {
    let at = |path| Crate { path, is_core: is_core(path) };
    let user = at(folder(package));
    let misplaced = user.misplaced(package["name"].as_str().unwrap_or_default());
    let dependencies = package["dependencies"].as_array().into_iter().flatten();
    let ours = dependencies.filter(|used| used["kind"] != "dev").filter_map(|used| used["path"].as_str());
    let forbidden = ours.map(relative).filter_map(|used| {
        let rule = user.may_not_use(&at(used))?;
        Some(format!("{} may not use {used}: {rule}", user.path))
    });
    misplaced.map(|rule| format!("{}: {rule}", user.path)).into_iter().chain(forbidden).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn package(folder: &str, name: &str, uses: &str, kind: Option<&str>) -> Value {
        let (manifest, path) = (place::checkout().join(folder).join("Cargo.toml"), place::checkout().join(uses));
        let used = serde_json::json!({"name": name, "path": path, "kind": kind});
        serde_json::json!({"name": "ottla-wire", "manifest_path": manifest, "dependencies": [used]})
    }

    #[test]
    fn a_dependency_upwards_is_found_unless_it_is_for_tests() {
        let judged = |kind| judge(&package("lib/core/wire", "ottla-client", "lib/client", kind));
        assert_eq!(judged(None), ["lib/core/wire may not use lib/client: a core uses only cores"]);
        assert_eq!(judged(Some("dev")), Vec::<String>::new());
    }

    #[test]
    fn a_crate_is_a_core_by_its_own_bans_or_by_its_folders() {
        assert!(["lib/core/wire/schema", "broker/core/api", "bridge/api", "operator/plan"].into_iter().all(is_core));
        assert!(!["lib/client", "broker/disk", "cli"].into_iter().any(is_core));
    }

    #[test]
    fn a_crate_that_compiles_dependencies_for_itself_is_found() {
        let found = |name| without_shared_features(&package("lib/core/wire", name, "", Some("dev")));
        assert!(found("tempfile").is_some());
        assert_eq!(found("ottla-features"), None);
    }

    #[test]
    fn a_runtime_behind_another_crate_is_found_and_one_of_its_tests_is_not() {
        let node = |id: &str, uses: &[(&str, Value)]| {
            let edges = uses.iter().map(|(id, kind)| serde_json::json!({"pkg": id, "dep_kinds": [{"kind": kind}]}));
            serde_json::json!({"id": id, "deps": edges.collect::<Vec<_>>()})
        };
        let metadata = serde_json::json!({
            "packages": (["ottla-node", "helper", "tokio"].map(|name| serde_json::json!({"id": name, "name": name}))),
            "resolve": {"nodes": [
                node("ottla-node", &[("helper", Value::Null)]),
                node("helper", &[("tokio", Value::Null)]),
                node("tokio", &[]),
            ]},
        });
        let package = serde_json::json!({"id": "ottla-node"});
        let found = Graph::of(&metadata).banned_behind(&package);
        assert_eq!(found, ["a core may not use tokio; the shell owns it: ottla-node → helper → tokio"]);
        let mut metadata = metadata;
        metadata["resolve"]["nodes"][1] = node("helper", &[("tokio", "dev".into())]);
        assert_eq!(Graph::of(&metadata).banned_behind(&package), Vec::<String>::new());
    }
}
