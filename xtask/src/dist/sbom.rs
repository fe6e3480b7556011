//! The software bill of materials (SBOM) of the shipped programs, as CycloneDX JSON for vulnerability scanners.
//!
//! It lists the crates that cargo reports as compiled into the programs, and the toolchain's libraries. cargo-cyclonedx
//! and cargo-sbom only read `cargo metadata`, which includes the features that tests enable, so they would list crates
//! that are in no program.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;
use std::sync::OnceLock;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::build::Target;
use crate::{place, program};

/// Returns cargo's metadata for the workspace. Cargo runs only on the first call.
pub fn metadata() -> Result<&'static Value> {
    static METADATA: OnceLock<Value> = OnceLock::new();
    if let Some(metadata) = METADATA.get() {
        return Ok(metadata);
    }
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--format-version", "1", "--locked"]).current_dir(place::checkout());
    let metadata = serde_json::from_str(&program::output(&mut cargo)?).context("read cargo's metadata")?;
    Ok(METADATA.get_or_init(|| metadata))
}

/// Returns the components that come with the toolchain: Rust's standard library and the C library.
pub fn system(target: &Target) -> Result<Vec<Value>> {
    let rustc = program::output(Command::new("rustc").arg("--version"))?;
    let rust = rustc.split_whitespace().nth(1).context("rustc tells its version")?;
    let mut components = vec![json!({
        "type": "library", "bom-ref": "rust", "name": "rust", "version": rust,
        "description": "Rust's standard library",
        "licenses": [{"expression": "MIT OR Apache-2.0"}],
        "cpe": format!("cpe:2.3:a:rust-lang:rust:{rust}:*:*:*:*:*:*:*"),
    })];
    let is_musl = target.triple.ends_with("musl");
    components.push(if is_musl {
        json!({"type": "library", "bom-ref": "musl", "name": "musl", "licenses": [{"expression": "MIT"}]})
    } else {
        json!({"type": "library", "bom-ref": "glibc", "name": "glibc", "licenses": [{"expression": "LGPL-2.1-or-later"}]})
    });
    let linker = target.linker()?.or(target.is_native()?.then(|| "cc".to_owned()));
    if !is_musl && let Some(version) = linker.as_deref().and_then(glibc_version) {
        components[1]["version"] = version.as_str().into();
        components[1]["cpe"] = format!("cpe:2.3:a:gnu:glibc:{version}:*:*:*:*:*:*:*").into();
    }
    Ok(components)
}

/// Returns the version of the C library that `linker` uses, if that is a C compiler.
fn glibc_version(linker: &str) -> Option<String> {
    let source = "#include <features.h>\n__GLIBC__ __GLIBC_MINOR__\n";
    let expanded = program::feed(Command::new(linker).args(["-E", "-P", "-"]), source).ok()?;
    Some(expanded.trim().replace(' ', "."))
}

/// Renders the list of `crates`, given by their ids in `metadata`, and of the components `system`, which every program has.
pub fn render(metadata: &Value, crates: &BTreeSet<String>, system: &[Value]) -> Result<String> {
    let packages = by_id(&metadata["packages"], crates);
    let nodes = by_id(&metadata["resolve"]["nodes"], crates);
    ensure!(packages.len() == crates.len(), "cargo has compiled crates that its metadata lacks");

    let components: Vec<Value> = packages.values().map(|package| component(package)).chain(system.to_owned()).collect();
    let mut uses = uses(&packages, &nodes);
    // A program is a package that nothing else depends on.
    let used: BTreeSet<&String> = uses.values().flatten().collect();
    let programs = uses.keys().filter(|name| !used.contains(name)).cloned();
    let linked = system.iter().filter_map(|component| component["bom-ref"].as_str().map(str::to_owned));
    let release = programs.chain(linked).collect();
    uses.insert("ottla".to_owned(), release);
    let dependencies: Vec<Value> = uses.iter().map(|(name, used)| json!({"ref": name, "dependsOn": used})).collect();
    let document = json!({
        "$schema": "http://cyclonedx.org/schema/bom-1.6.schema.json",
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {"component": {
            "type": "application", "bom-ref": "ottla", "name": "ottla", "version": env!("CARGO_PKG_VERSION"),
            "licenses": [{"expression": "Apache-2.0"}],
        }},
        "components": components,
        "dependencies": dependencies,
    });
    Ok(format!("{document:#}\n"))
}

/// Returns the dependencies among `packages`.
fn uses(packages: &BTreeMap<&str, &Value>, nodes: &BTreeMap<&str, &Value>) -> BTreeMap<String, BTreeSet<String>> {
    let used = |id: &str| {
        let edges = nodes.get(id).into_iter().flat_map(|node| list(&node["deps"])).filter(|edge| is_linked(edge));
        edges.filter_map(|edge| packages.get(edge["pkg"].as_str()?)).map(|package| reference(package)).collect()
    };
    packages.iter().map(|(id, package)| (reference(package), used(id))).collect()
}

fn by_id<'m>(described: &'m Value, crates: &BTreeSet<String>) -> BTreeMap<&'m str, &'m Value> {
    let with_id = list(described).iter().filter_map(|value| Some((value["id"].as_str()?, value)));
    with_id.filter(|(id, _)| crates.contains(*id)).collect()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns whether an edge is a normal dependency, as opposed to one of tests or build scripts.
fn is_linked(edge: &Value) -> bool {
    list(&edge["dep_kinds"]).iter().any(|kind| kind["kind"].is_null())
}

/// Returns a package's reference in the document.
fn reference(package: &Value) -> String {
    let text = |field: &str| package[field].as_str().unwrap_or_default();
    format!("{}@{}", text("name"), text("version"))
}

fn component(package: &Value) -> Value {
    let mut component = json!({
        "type": "library",
        "bom-ref": reference(package),
        "name": package["name"],
        "version": package["version"],
    });
    if let Some(license) = package["license"].as_str() {
        // Older crates write `MIT/Apache-2.0`, which SPDX does not know.
        component["licenses"] = json!([{"expression": license.replace('/', " OR ")}]);
    }
    // Our crates are not on crates.io, where someone else may take their names.
    if !package["source"].is_null() {
        component["purl"] = format!("pkg:cargo/{}", reference(package)).into();
    }
    component
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_compiled_is_listed_with_version_license_and_edges() {
        let crates_io = "registry+https://github.com/rust-lang/crates.io-index";
        let package = |id: &str, source: Option<&str>, license: &str| json!({"id": id, "name": id, "version": "1.2.0", "source": source, "license": license});
        let edge = |id: &str, kind: Option<&str>| json!({"pkg": id, "dep_kinds": [{"kind": kind}]});
        let metadata = json!({
            "packages": [
                package("ottla-cli", None, "Apache-2.0"),
                package("walkdir", Some(crates_io), "Unlicense/MIT"),
                package("cc", Some(crates_io), "MIT"),
                package("insta", Some(crates_io), "MIT"),
            ],
            "resolve": {"nodes": [
                {"id": "ottla-cli", "deps": [edge("walkdir", None), edge("cc", Some("build")), edge("insta", Some("dev"))]},
                {"id": "walkdir", "deps": []},
            ]},
        });
        let system = [json!({"type": "library", "bom-ref": "rust", "name": "rust", "version": "1.95.0"})];
        let compiled = |ids: &[&str]| ids.iter().map(|id| (*id).to_owned()).collect::<BTreeSet<_>>();
        let text = render(&metadata, &compiled(&["ottla-cli", "walkdir"]), &system).unwrap();
        let document: Value = serde_json::from_str(&text).unwrap();
        assert_eq!(
            document["components"],
            json!([
                {
                    "type": "library", "bom-ref": "ottla-cli@1.2.0", "name": "ottla-cli", "version": "1.2.0",
                    "licenses": [{"expression": "Apache-2.0"}],
                },
                {
                    "type": "library", "bom-ref": "walkdir@1.2.0", "name": "walkdir", "version": "1.2.0",
                    "licenses": [{"expression": "Unlicense OR MIT"}], "purl": "pkg:cargo/walkdir@1.2.0",
                },
                {"type": "library", "bom-ref": "rust", "name": "rust", "version": "1.95.0"},
            ])
        );
        assert_eq!(
            document["dependencies"],
            json!([
                {"ref": "ottla", "dependsOn": ["ottla-cli@1.2.0", "rust"]},
                {"ref": "ottla-cli@1.2.0", "dependsOn": ["walkdir@1.2.0"]},
                {"ref": "walkdir@1.2.0", "dependsOn": []},
            ])
        );
        assert!(render(&metadata, &compiled(&["ottla-cli", "unheard-of"]), &system).is_err());
    }
}
