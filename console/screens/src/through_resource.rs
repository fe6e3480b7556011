//! The steps of an action that changes a custom resource, because the operator would revert a direct change.
//!
//! The console writes the resource with its own rights, so the preview must already require the visitor's.

use ottla_console_cluster::kubernetes::{Change, ChangeError, Kind};
use ottla_console_cluster::{Call, Preview, Problem, Severity};
use ottla_http::StatusCode;
use serde_json::{Value, json};

/// The report of a change that is written to a resource, and has no effect yet.
pub(crate) const PENDING: &str = "The resource is changed. The operator applies it shortly.";

/// Replaces a preview's command by the change of the resource, and refuses a change that cannot be written. The YAML has only
/// the changed `field` of the spec, because others may hold secrets, or take other rights to see.
pub(crate) async fn preview(call: &Call, preview: Preview, change: &Change, field: &str) -> Preview {
    let part = json!({field: change.manifest["spec"][field]});
    preview_part(call, preview, change, &part).await
}

/// Works like [`preview`], with any part of the spec as the YAML.
pub(crate) async fn preview_part(call: &Call, preview: Preview, change: &Change, part: &Value) -> Preview {
    let resource = format!("{} {}", change.kind.map_or("Pod", Kind::name), change.name);
    let yaml = ottla_yaml::write(&json!({"spec": part}));
    let preview = Preview { command: None, ..preview }.yaml(format!("# Part of the {resource}\n{yaml}"));
    if let Some(owner) = &change.owner {
        return preview.refused(format!("The {resource} is managed by {owner}."), owner.remedy());
    }
    let preview = preview.command(change.command());
    let preview =
        preview.consequence(Severity::Note, format!("This changes the {resource}, which the operator applies."));
    let Some(platform) = call.cluster.platform().filter(|_| preview.refusal.is_none()) else { return preview };
    match platform.check(change).await {
        Ok(()) => preview,
        Err(error) => preview.refused(explain(change.kind, &error), error.remedy()),
    }
}

/// Warns of a direct change while the console may not know that a resource of this kind would revert it.
pub(crate) fn doubt(call: &Call, preview: Preview, kind: Kind) -> Preview {
    if call.cluster.platform().is_none_or(|platform| platform.facts().gaps.is_empty()) {
        return preview;
    }
    let text = format!("The console cannot read all resources now. A {} would revert this change.", kind.name());
    preview.consequence(Severity::Unknown, text)
}

/// Writes a change whose preview is cleared.
pub(crate) async fn apply(call: &Call, change: &Change) -> Result<(), Problem> {
    let written = match call.cluster.platform() {
        Some(platform) => platform.apply(change).await,
        None => Err(ChangeError::Outdated),
    };
    written.map_err(|error| {
        let status = match error {
            ChangeError::Owned(_) | ChangeError::Forbidden(_) => StatusCode::FORBIDDEN,
            ChangeError::Outdated => StatusCode::CONFLICT,
            ChangeError::Invalid(_) => StatusCode::UNPROCESSABLE_ENTITY,
            ChangeError::Unavailable(_) => StatusCode::BAD_GATEWAY,
        };
        Problem::new(status, format!("change {}", change.name), explain(change.kind, &error), error.remedy())
    })
}

/// Returns the text of an error. An admission policy may quote the whole resource, and that of a connector holds secrets.
fn explain(kind: Option<Kind>, error: &ChangeError) -> String {
    let hidden = "its answer is hidden, because it may quote a secret. The command shows it.".to_owned();
    match (kind, error) {
        (Some(Kind::KafkaConnector), ChangeError::Forbidden(_)) => ChangeError::Forbidden(hidden).to_string(),
        (Some(Kind::KafkaConnector), ChangeError::Invalid(_)) => ChangeError::Invalid(hidden).to_string(),
        (Some(Kind::KafkaConnector), ChangeError::Unavailable(_)) => "Kubernetes gave no usable answer.".to_owned(),
        _ => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kubernetes_is_not_quoted_about_a_connector() {
        for variant in [ChangeError::Forbidden, ChangeError::Invalid, ChangeError::Unavailable] {
            let error = variant("canary".to_owned());
            assert!(!explain(Some(Kind::KafkaConnector), &error).contains("canary"));
            assert!(explain(Some(Kind::KafkaTopic), &error).contains("canary"));
        }
    }
}
