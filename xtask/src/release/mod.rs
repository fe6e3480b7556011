//! `cargo xtask release`: publishes the output of `cargo xtask dist` in an OCI registry, with ORAS. It builds and signs
//! nothing, so it needs no key.
//!
//! Everything is uploaded before anything is tagged, and a tag is never moved. An interrupted run can be repeated.

pub mod rehearsal;
#[cfg(test)]
mod tests;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use serde_json::json;

use crate::dist::layout::Layout;
use crate::dist::{self, SUMS, VERSION, provenance, sign};
use crate::images::Repository;
use crate::{long, packages, place, program, progress};

/// The repository of the chart. Helm demands that it ends in the chart's name.
const CHART: &str = "ottla";
/// A second address of the chart, which is left out in a registry that allows no such depth.
const NESTED_CHART: &str = "charts/ottla";
/// The repository of the archives and all other plain files.
const FILES: &str = "files";
const LOGIN: [&str; 2] = ["OTTLA_REGISTRY_USERNAME", "OTTLA_REGISTRY_PASSWORD"];

/// The arguments of `cargo xtask release`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Where to publish, such as registry.example.com/ottla. The login is OTTLA_REGISTRY_USERNAME with
    /// OTTLA_REGISTRY_PASSWORD, or else that of `docker login`.
    #[arg(env = dist::REGISTRY)]
    registry: Repository,
    /// Publish a release that was built for another registry. Its chart and installer keep that one as their default.
    #[arg(long)]
    mirror: bool,
    /// Publish even a build that is unoptimized, has uncommitted changes, or lacks an architecture or fresh long runs.
    #[arg(long)]
    test_build: bool,
    /// Use plain HTTP.
    #[arg(long)]
    insecure: bool,
}

/// A connection to the registry.
struct Session<'a> {
    arguments: &'a Arguments,
    /// The file with the login, unless that is Docker's.
    config: Option<PathBuf>,
}

/// Publishes the release in `target/dist`.
///
/// # Errors
/// When the release is unsigned or damaged, or the registry has another build of this version.
pub fn run(arguments: &Arguments) -> Result<()> {
    let variables = LOGIN.map(|name| std::env::var(name).unwrap_or_default());
    let login = match variables.each_ref().map(String::as_str) {
        ["", ""] => None,
        ["", _] | [_, ""] => bail!("{} must be set together; got only one", LOGIN.join(" and ")),
        login => Some(login),
    };
    publish(&place::target().join("dist"), arguments, login)?;
    let to = &arguments.registry;
    println!("Install it with\n  helm install ottla oci://{to}/{CHART} --version {VERSION} \\");
    if arguments.mirror {
        println!("    --set defaultImageRegistry={},defaultImageRepository={} \\", to.registry, to.repository);
    }
    println!("    --namespace ottla --create-namespace");
    Ok(())
}

fn publish(folder: &Path, arguments: &Arguments, login: Option<[&str; 2]>) -> Result<()> {
    let names = inspect(folder)?;
    let shortcomings = provenance::shortcomings(folder)?.join(", ");
    ensure!(
        arguments.test_build || shortcomings.is_empty(),
        "a published version cannot be replaced, and this build has {shortcomings}. Build it again, or pass --test-build"
    );
    if !arguments.test_build {
        long::ensure_releasable(&provenance::commit(folder)?)?;
    }
    let (to, built_for) = (&arguments.registry, provenance::registry(folder)?);
    ensure!(
        arguments.mirror || *to == built_for,
        "REGISTRY: must be {built_for}, where this release's chart looks for images; got {to}. \
         Run `cargo xtask dist --registry {to}`, or pass --mirror"
    );
    let scratch = tempfile::tempdir().context("make a folder")?;
    let mut layouts: Vec<(&str, PathBuf)> =
        names.iter().filter_map(|name| Some((repository_of(name)?, folder.join(name)))).collect();
    layouts.push((FILES, lay_out_files(folder, &names, scratch.path().join(FILES))?));
    // Whoever sees the chart must find its images.
    layouts.sort_by_key(|(name, _)| *name == CHART);

    let session = Session { arguments, config: login.map(|_| scratch.path().join("config.json")) };
    if let Some([user, password]) = login {
        program::feed(session.oras("login")?.args(["--username", user, "--password-stdin", &to.registry]), password)?;
    }
    let mut uploaded = layouts.iter().map(|(name, layout)| session.upload(name, layout)).collect::<Result<Vec<_>>>()?;
    if let Some((_, chart)) = layouts.last() {
        match session.upload(NESTED_CHART, chart) {
            Ok(reference) => uploaded.push(reference),
            Err(error) => {
                eprintln!("warning: the chart is only at {to}/{CHART}, and not at {to}/{NESTED_CHART}: {error:#}");
            }
        }
    }
    for reference in uploaded.iter().flatten() {
        program::run(session.oras("tag")?.args([reference, VERSION]))?;
    }
    Ok(())
}

/// Checks that the release in `folder` is signed and intact, and returns the names of its files.
fn inspect(folder: &Path) -> Result<Vec<String>> {
    let signature = sign::bundle_of(SUMS);
    ensure!(
        folder.join(&signature).exists() && folder.join(provenance::FILE).exists(),
        "{} must hold a signed release {VERSION}; run `cargo xtask dist --key KEY`",
        folder.display()
    );
    sign::verify_file(folder, SUMS, &folder.join(sign::PUBLIC_KEY))
        .and_then(|()| program::run(Command::new("sha256sum").args(["--check", "--quiet", SUMS]).current_dir(folder)))
        .context("the release changed after it was signed")?;
    let sums = fs::read_to_string(folder.join(SUMS))?;
    Ok(dist::parse_sums(&sums).map(|(name, _)| name).chain([SUMS, &signature]).map(str::to_owned).collect())
}

/// Returns the repository for a file that is a packed layout.
fn repository_of(file: &str) -> Option<&str> {
    let name = file.strip_prefix("ottla-")?.strip_suffix(&format!("-{VERSION}.oci.tar"))?;
    Some(if name == dist::CHART { CHART } else { name })
}

/// Makes one artifact of the files that are not images, as `oras pull` and the installer read it.
fn lay_out_files(folder: &Path, names: &[String], output: PathBuf) -> Result<PathBuf> {
    let (layout, mut layers) = (Layout::create(output)?, Vec::new());
    for name in names.iter().filter(|name| !name.ends_with(".oci.tar")) {
        let mut layer = layout.add_file("application/octet-stream", &folder.join(name))?;
        layer["annotations"] = json!({"org.opencontainers.image.title": name});
        layers.push(layer);
    }
    layout.finish(layout.add_manifest(json!({"artifactType": "application/vnd.ottla.files.v1", "layers": layers}))?)?;
    Ok(layout.folder)
}

impl Session<'_> {
    /// Uploads a layout with its signatures. Returns its reference by digest, unless it already has its tag.
    fn upload(&self, name: &str, layout: &Path) -> Result<Option<String>> {
        let repository = format!("{}/{name}", self.arguments.registry);
        let step = progress::step(format!("upload {repository}"));
        let source = format!("{}:{VERSION}", layout.display());
        let digest = program::output(oras()?.args(["resolve", "--oci-layout", &source]))?.trim().to_owned();
        let reference = format!("{repository}@{digest}");
        program::run(self.oras("cp")?.args(["--recursive", "--from-oci-layout", &source, &reference]))?;
        // Asked only now, because some registries deny access to a repository that does not exist.
        let tagged = match program::output(self.oras("resolve")?.arg(format!("{repository}:{VERSION}"))) {
            Err(error) if error.to_string().ends_with(": not found") => None,
            resolved => Some(resolved?),
        };
        if let Some(other) = tagged.as_deref().map(str::trim).filter(|tagged| *tagged != digest) {
            bail!("{repository}:{VERSION} is already published as {other}; this build is {digest}. Raise the version");
        }
        step.done_with(&digest);
        Ok(tagged.is_none().then_some(reference))
    }

    fn oras(&self, verb: &str) -> Result<Command> {
        let side = if verb == "cp" { "to-" } else { "" };
        let mut oras = oras()?;
        oras.arg(verb).arg(format!("--{side}plain-http={}", self.arguments.insecure));
        oras.args(self.config.iter().map(|file| format!("--{side}registry-config={}", file.display())));
        Ok(oras)
    }
}

/// Returns a command for ORAS, which is installed on first use.
pub fn oras() -> Result<Command> {
    packages::go_program("oras", "1.2.3", "oras.land/oras/cmd/oras").map(Command::new)
}
