//! `load`: imports an image archive into the cluster's nodes, without a registry.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail};

use super::access::Access;
use super::layout::{Layout, Shape};
use super::node;
use super::state::State;
use crate::build::Target;
use crate::{images, program, progress};

/// Loads `archive` into every node of the cluster behind `access`.
pub fn load(access: &Access, archive: &Path) -> Result<()> {
    if !archive.is_file() {
        bail!("{} is no file; `cargo xtask images` makes image archives", archive.display());
    }
    match access.named_context() {
        Some(context) => load_elsewhere(context, archive),
        None => on_nodes(|layout, node| node::import(layout, node, archive)),
    }
}

/// Loads this checkout's images. On the local cluster they are also tagged with the chart's default names. Other
/// clusters' nodes cannot tag images, so the tags to pass to helm are printed.
pub fn load_own(access: &Access) -> Result<()> {
    let images = images::all(&Target::host()?)?;
    for image in &images {
        let step = progress::step(format!("load {}", image.reference()));
        load(access, &image.archive)?;
        if access.named_context().is_none() {
            on_nodes(|layout, node| node::tag(layout, node, &image.reference(), &image.reference_by_version()))?;
        }
        step.done();
    }
    let tags = match access.named_context() {
        Some(_) => images.iter().map(|image| format!(" \\\n    --set {}.tag={}", image.values, image.tag)).collect(),
        None => String::new(),
    };
    println!("Install them with\n  helm install ottla charts/ottla --namespace kafka --create-namespace{tags}");
    Ok(())
}

/// Does something on each node of the local cluster.
fn on_nodes(act: impl Fn(&Layout, u8) -> Result<()>) -> Result<()> {
    let layout = Layout::new(Shape::Whole)?;
    let state = State::read(&layout).context("there is no local Kubernetes; `cargo xtask kubernetes up` makes one")?;
    (1..=state.nodes).try_for_each(|node| act(&layout, node))
}

/// Loads an archive into a kind or minikube cluster. Other clusters need a registry.
fn load_elsewhere(context: &str, archive: &Path) -> Result<()> {
    if let Some(cluster) = context.strip_prefix("kind-") {
        return program::run(Command::new("kind").args(["load", "image-archive", "--name", cluster]).arg(archive));
    }
    if context.starts_with("minikube") {
        return program::run(Command::new("minikube").args(["--profile", context, "image", "load"]).arg(archive));
    }
    bail!(
        "the nodes of the context {context} take no archive: `cargo xtask images --push REGISTRY/REPOSITORY` puts the \
         images where they can pull them from"
    )
}
