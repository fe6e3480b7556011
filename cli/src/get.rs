//! `ottla get`: resources with their statuses, and the objects that were planned for them, as YAML.

use std::path::Path;

use anyhow::{Result, bail};
use clap::Args;
use ottla_local::folder;
use serde_json::{Value, json};

use crate::clusters;
use crate::print::print_line;

/// Options of `ottla get`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Only objects of this kind, such as `kafka`, `topic`, `connector` or `configmap`.
    kind: Option<String>,
    /// Only objects with this name.
    name: Option<String>,
}

/// Prints resources and objects.
///
/// # Errors
/// When there is nothing of that kind and name.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    let view = clusters::view(state)?;
    let mut documents: Vec<Value> = Vec::new();
    documents.extend(view.kafkas.iter().map(|kafka| json!(kafka)));
    documents.extend(view.pools.iter().map(|pool| json!(pool)));
    documents.extend(view.topics.iter().map(|topic| json!(topic)));
    documents.extend(view.users.iter().map(|user| json!(user)));
    documents.extend(view.accesses.iter().map(|access| json!(access)));
    documents.extend(view.rebalances.iter().map(|rebalance| json!(rebalance)));
    documents.extend(view.workers.iter().map(|workers| json!(workers)));
    documents.extend(view.connectors.iter().map(|connector| json!(connector)));
    documents.extend(view.servers.iter().map(|servers| json!(servers)));
    documents.extend(view.schemas.iter().map(|schema| json!(schema)));
    // The users that plans have applied are in the view, with their statuses.
    documents.extend(folder::objects(state)?.into_iter().filter(|object| object["kind"] != "KafkaUser"));
    let is_selected = |document: &Value| {
        let kind = document["kind"].as_str().unwrap_or_default().to_lowercase();
        let is_of_kind = arguments.kind.as_ref().is_none_or(|asked| {
            let asked = asked.to_lowercase();
            let mut singulars = ["", "s", "es"].into_iter().filter_map(|ending| asked.strip_suffix(ending));
            let is_registry =
                kind == "schemaregistry" && ["registry", "registries", "schemaregistries"].contains(&&*asked);
            is_registry || singulars.any(|singular| kind == singular || kind == format!("kafka{singular}"))
        });
        is_of_kind && arguments.name.as_ref().is_none_or(|name| document["metadata"]["name"] == name.as_str())
    };
    documents.retain(is_selected);
    if documents.is_empty() {
        let asked: Vec<&str> = [&arguments.kind, &arguments.name].into_iter().flatten().map(String::as_str).collect();
        bail!("there is no {}: `ottla get` prints everything", asked.join(" "));
    }
    for document in documents {
        print_line(&format!("---\n{}", serde_yaml::to_string(&document)?.trim_end()));
    }
    Ok(())
}
