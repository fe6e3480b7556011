//! Finds the registries and the Connect workers that `ottla up` runs here.

use std::path::Path;

use anyhow::Result;
use ottla_config::Properties;
use ottla_console_cluster::services::Services;
use ottla_crds::Kind;
use ottla_crds::raw::{Kafka, WorkerResource};
use ottla_http_plan::RegistryApi;
use ottla_local::{View, folder};

use super::{Known, below};
use crate::clusters::{self, Target};

/// Returns the registries, each with the operator's token.
pub(super) fn registries(state: &Path, target: &Target) -> Result<Known> {
    let view = running(state)?;
    let mut known = Known::new();
    for one in view.servers.iter().filter(|one| one.kind == Kind::SchemaRegistry) {
        let api = RegistryApi::within(&folder::world(state, one.namespace())?, one);
        let keys: Properties = api.iter().flat_map(|api| api.publication(one).properties).collect();
        known.push((name_of(one, &view.servers), below(&keys, "registry.")));
    }
    of_cluster(state, target, &view, known)
}

/// Returns how the operator reaches the registry at a URL, if `ottla up` runs one there.
pub(crate) fn registry_at(state: &Path, url: &str) -> Result<Option<RegistryApi>> {
    let url = url.trim_end_matches('/').replace("://localhost:", "://127.0.0.1:");
    for one in running(state)?.servers.iter().filter(|one| one.kind == Kind::SchemaRegistry) {
        if let Some(api) =
            RegistryApi::within(&folder::world(state, one.namespace())?, one).filter(|api| api.url == url)
        {
            return Ok(Some(api));
        }
    }
    Ok(None)
}

/// Returns the groups of workers, including those of mirrors.
pub(super) fn connects(state: &Path, target: &Target) -> Result<Known> {
    let view = running(state)?;
    let mut known = Known::new();
    for one in &view.workers {
        let keys: Properties = one.status["url"].as_str().map(|url| ("url", url)).into_iter().collect();
        known.push((name_of(one, &view.workers), keys));
    }
    of_cluster(state, target, &view, known)
}

/// Returns the registry and the workers that the console shows for a cluster, and why some cannot be asked.
pub(crate) fn services(state: &Path, view: &View, kafka: &Kafka) -> Result<(Services, Vec<anyhow::Error>)> {
    let name = clusters::full_name(view, kafka).replace('/', "_");
    let found = ottla_console_kubernetes::local::find(state)?.into_iter().find(|one| one.name == name);
    let Some(found) = found else { return Ok(Default::default()) };
    let errors = found.kubernetes.facts().unlisted_workers().map(anyhow::Error::msg).collect();
    Ok((Services::read(&found.properties)?, errors))
}

/// Returns the view, or an empty one if nothing runs: other programs may have its ports by now.
pub(super) fn running(state: &Path) -> Result<View> {
    if clusters::process(state)?.is_some() { clusters::view(state) } else { Ok(View::default()) }
}

fn name_of(one: &WorkerResource, all: &[WorkerResource]) -> String {
    match all.iter().all(|other| other.namespace() == one.namespace()) {
        true => one.name().to_owned(),
        false => format!("{}/{}", one.namespace(), one.name()),
    }
}

/// Keeps the services that the console shows for the cluster of `--cluster`.
fn of_cluster(state: &Path, target: &Target, view: &View, mut known: Known) -> Result<Known> {
    if target.is_named() && !known.is_empty() {
        let named = target.named(view)?;
        let names: Vec<String> = named.iter().map(|kafka| clusters::full_name(view, kafka).replace('/', "_")).collect();
        let found = ottla_console_kubernetes::local::find(state)?;
        let chosen = found.iter().filter(|one| names.contains(&one.name));
        let values: Vec<&str> = chosen.flat_map(|one| one.properties.iter().map(|(_, value)| value)).collect();
        known.retain(|(_, keys)| keys.get("url").is_some_and(|url| values.contains(&url)));
    }
    Ok(known)
}
