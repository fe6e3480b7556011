//! Finds the tool that keeps a resource equal to a source elsewhere, and would revert a change by the console.

use std::fmt;

use ottla_model::view::Meta;
use serde_json::Value;

use super::{list, text};

/// The tool that a resource comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    /// The tool.
    pub tool: Tool,
    /// Its name for the source, such as an application or a release.
    pub name: Option<String>,
}

/// A tool that writes resources.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tool {
    /// Argo CD.
    ArgoCd,
    /// Flux.
    Flux,
    /// Helm.
    Helm,
    /// Terraform or OpenTofu.
    Terraform,
    /// Pulumi.
    Pulumi,
    /// The controller of another resource.
    Controller,
    /// `ottla up`, which reads files.
    Manifests,
}

/// The prefixes of the tools' field managers. Helm comes last, because the others can drive it.
const MANAGERS: [(&str, Tool); 6] = [
    ("argocd", Tool::ArgoCd),
    ("kustomize-controller", Tool::Flux),
    ("helm-controller", Tool::Flux),
    ("terraform", Tool::Terraform),
    ("pulumi", Tool::Pulumi),
    ("helm", Tool::Helm),
];

impl Owner {
    /// The owner of every resource of `ottla up`.
    pub const MANIFESTS: Owner = Owner { tool: Tool::Manifests, name: None };

    /// Returns the owner of a resource. `app.kubernetes.io/instance` alone proves nothing, since people set it by hand.
    pub(super) fn of(document: &Value) -> Option<Owner> {
        let object = Meta::of(document);
        let named = |tool: Tool, name: Option<&str>| name.map(|name| Owner { tool, name: Some(name.to_owned()) });
        let application = object.annotation("argocd.argoproj.io/tracking-id").and_then(|id| id.split(':').next());
        let controller = list(&document["metadata"]["ownerReferences"]).next();
        let controller = controller.map(|owner| format!("{} {}", text(&owner["kind"]), text(&owner["name"])));
        named(Tool::Controller, controller.as_deref())
            .or_else(|| named(Tool::ArgoCd, application.or(object.label("argocd.argoproj.io/instance"))))
            .or_else(|| named(Tool::Flux, object.label("kustomize.toolkit.fluxcd.io/name")))
            .or_else(|| named(Tool::Flux, object.label("helm.toolkit.fluxcd.io/name")))
            .or_else(|| named(Tool::Helm, object.annotation("meta.helm.sh/release-name")))
            .or_else(|| Owner::among_managers(document))
    }

    fn among_managers(document: &Value) -> Option<Owner> {
        let managers: Vec<String> = writers_of_spec(document).map(|one| text(&one["manager"]).to_lowercase()).collect();
        let (_, tool) = MANAGERS.into_iter().find(|(prefix, _)| managers.iter().any(|one| one.starts_with(prefix)))?;
        let name = Meta::of(document).label(ottla_model::names::INSTANCE).filter(|_| tool == Tool::ArgoCd);
        Some(Owner { tool, name: name.map(str::to_owned) })
    }

    /// Returns a sentence that says where to make a change instead.
    pub fn remedy(&self) -> &'static str {
        match self.tool {
            Tool::ArgoCd | Tool::Flux => "Commit the change to its repository.",
            Tool::Helm => "Make the change in its chart or values, and upgrade the release.",
            Tool::Terraform | Tool::Pulumi => "Make the change in its source, and apply that.",
            Tool::Controller => "Change that resource instead.",
            Tool::Manifests => "Make the change in that file; ottla up applies it when you save.",
        }
    }
}

/// Returns the entries of a resource's managed fields that own a part of its spec.
pub(super) fn writers_of_spec(document: &Value) -> impl Iterator<Item = &Value> {
    list(&document["metadata"]["managedFields"]).filter(|entry| entry["fieldsV1"].get("f:spec").is_some())
}

/// Writes a phrase that fits after "managed by", such as `Argo CD (shop)`.
impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tool = match self.tool {
            Tool::ArgoCd => "Argo CD",
            Tool::Flux => "Flux",
            Tool::Helm => "Helm",
            Tool::Terraform => "Terraform",
            Tool::Pulumi => "Pulumi",
            Tool::Controller => return write!(f, "the {}", self.name.as_deref().unwrap_or("operator")),
            Tool::Manifests => "a manifest of ottla up",
        };
        match &self.name {
            Some(name) => write!(f, "{tool} ({name})"),
            None => f.write_str(tool),
        }
    }
}
