//! Finds the workers that have started with an older content of a Secret or ConfigMap, from [`names::WORKER_INPUTS`].
//!
//! The annotation has a revision for each input, unlike the hash of the configuration. So an input can be added without a
//! restart, and a changed one is noticed even while the rest of the pod template must stay as it is.

use std::collections::BTreeMap;

use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names as shared};
use ottla_plan::Action;
use serde_json::Value;

use crate::names;

/// The revision of each input, by its name.
pub(crate) type Revisions = BTreeMap<String, String>;

/// Formats revisions as the value of the annotation. Without revisions, there is no annotation.
pub(crate) fn text(revisions: &Revisions) -> Option<String> {
    let entries: Vec<String> = revisions.iter().map(|(name, revision)| format!("{name}={revision}")).collect();
    (!entries.is_empty()).then(|| entries.join(","))
}

/// Returns whether a pod has another revision of an input than the template.
pub(crate) fn is_outdated(pod: &Value, template: &Value) -> bool {
    let started = of(pod);
    of(template).iter().any(|(name, revision)| started.get(name).is_some_and(|old| old != revision))
}

/// Adds the inputs that a pod has no revision of, so that their next change restarts it.
pub(crate) fn decide_baseline(name: &str, pod: &Value, template: &Value) -> Option<Action> {
    let stays = !Meta::of(pod).is_terminating()
        && Meta::of(pod).annotation(shared::REVISION) == Meta::of(template).annotation(shared::REVISION);
    let (started, mut all) = (of(pod), of(template));
    all.extend(started.clone());
    (stays && all != started).then(|| Action::Annotate {
        key: ObjectKind::Pod.named(name),
        annotation: names::WORKER_INPUTS,
        value: text(&all),
    })
}

fn of(pod: &Value) -> Revisions {
    let entries = Meta::of(pod).annotation(names::WORKER_INPUTS).unwrap_or_default().split(',');
    entries.filter_map(|entry| entry.split_once('=')).map(|(name, revision)| (name.into(), revision.into())).collect()
}
