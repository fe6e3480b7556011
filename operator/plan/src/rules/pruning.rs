//! Deletes the objects of a cluster that are no longer wanted.

use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind};

use crate::model::Spec;
use crate::rules::{Pass, Steps};
use crate::{cruise_control, difference, prune, validate};

/// Deletes the objects that are not rendered, except for those that `earlier` steps hold or that other controllers manage.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, objects: &[Object], earlier: &Steps) -> Steps {
    let has_rejected_listener = validate::listener_count(pass.kafka) != spec.draft.listeners.len();
    let is_held = |key: &ObjectKey| {
        // A mistake in a listener's authentication must not cost the addresses of its load balancers.
        let has_address = key.kind == ObjectKind::Service || key.kind.is_route();
        (has_rejected_listener && has_address)
            || earlier.held.contains(key)
            || cruise_control::is_of_balancer(key, &spec.name)
            || prune::is_of_topics(key, pass.world)
    };
    let unwanted = difference::prune(objects, |body| spec.owns(Meta::of(body)), pass.world);
    Steps::of(unwanted.into_iter().filter(|action| !is_held(&action.target())))
}
