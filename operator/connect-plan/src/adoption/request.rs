//! Decides which operator should run a resource: by its own annotation, or else by the Kafka that it connects to.

use ottla_crds::connect::KafkaConnectSpec;
use ottla_crds::mirror_maker2::KafkaMirrorMaker2Spec;
use ottla_crds::raw::WorkerResource;
use ottla_crds::{Kind, Part};
use ottla_plan::adoption::{ADOPT, CONFIRMED, Custody, STAGE};
use ottla_plan::question::Inquiry;

use super::RETURNING;
use crate::validate::Address;

/// Where a resource should go.
#[derive(Clone, Copy)]
pub(super) enum Request {
    /// It keeps its direction.
    Stay,
    /// To Strimzi.
    Return,
    /// To Ottla, for now.
    Adopt,
    /// To Ottla, for good.
    Confirm,
}

/// Returns the namespace and the name of the Kafka that a resource follows. A mirror follows its target.
pub fn kafka_of(resource: &WorkerResource) -> Option<(String, String)> {
    let servers = match resource.kind {
        Kind::KafkaMirrorMaker2 => {
            KafkaMirrorMaker2Spec::decode(&resource.spec).target_cluster()?.bootstrap_servers.clone()
        }
        // Bridges and registries have the same field.
        _ => KafkaConnectSpec::decode(&resource.spec).bootstrap_servers,
    };
    Address::new(&servers?, resource.namespace()).kafka()
}

/// Returns the request, or why the annotation is invalid.
pub(super) fn read(resource: &WorkerResource, inquiry: &Inquiry<'_>) -> Result<Request, String> {
    match resource.annotation(ADOPT) {
        None => Ok(follow(resource, inquiry)),
        Some("false") => Ok(Request::Return),
        Some("true") => Ok(Request::Adopt),
        Some("confirm") => Ok(Request::Confirm),
        Some(other) => Err(format!("annotation {ADOPT} must be true, false or confirm (got {other:?}); correct it")),
    }
}

fn follow(resource: &WorkerResource, inquiry: &Inquiry<'_>) -> Request {
    let stage = resource.annotation(STAGE).filter(|stage| *stage != RETURNING);
    let kafka = kafka_of(resource).filter(|_| stage != Some(CONFIRMED));
    match kafka.and_then(|(namespace, name)| Custody::ask(namespace, name, inquiry)) {
        Some(Custody::Strimzi) => Request::Return,
        Some(Custody::Adopted) => Request::Adopt,
        Some(Custody::Confirmed) => Request::Confirm,
        Some(Custody::Ottla) if stage.is_some() => Request::Confirm,
        // Strimzi may run workers for one of Ottla's clusters on purpose.
        Some(Custody::Ottla | Custody::Mixed) | None => Request::Stay,
    }
}
