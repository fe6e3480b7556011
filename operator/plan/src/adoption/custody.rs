//! Says which operator runs a Kafka, for the workers and bridges that follow it.

use ottla_crds::raw::Kafka;
use ottla_model::names;

use super::{ADOPT, CONFIRMED, STAGE, members};
use crate::question::{Answer, Inquiry, Question};
use crate::world::World;

/// How far the adoption of a Kafka has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Custody {
    /// Strimzi runs it, or is taking it back.
    Strimzi,
    /// Some nodes are Strimzi's or are down.
    Mixed,
    /// Ottla runs all nodes, and can still return them.
    Adopted,
    /// The user has confirmed the adoption.
    Confirmed,
    /// Ottla runs it, and no adoption is under way.
    Ottla,
}

impl Custody {
    /// Judges a Kafka. `world` must have its StrimziPodSets and, during an adoption, its pods.
    pub fn of(kafka: &Kafka, world: &World) -> Custody {
        let members = members::of(kafka.name(), world);
        let is_withdrawn = matches!(kafka.annotation(ADOPT), None | Some("false" | "0"))
            || !names::is_true(kafka.annotation(names::PAUSE));
        let is_complete = members.iter().all(|one| one.pod.is_some_and(|pod| members::is_ottla(pod) && pod.is_up()));
        match kafka.annotation(STAGE) {
            Some(CONFIRMED) => Custody::Confirmed,
            None if members.is_empty() => Custody::Ottla,
            None => Custody::Strimzi,
            Some(_) if is_withdrawn => Custody::Strimzi,
            Some(_) if is_complete && !members.is_empty() => Custody::Adopted,
            Some(_) => Custody::Mixed,
        }
    }

    /// Asks for the custody of a Kafka. Returns `None` while the question is open, and if the Kafka cannot be found.
    pub fn ask(namespace: String, name: String, inquiry: &Inquiry<'_>) -> Option<Custody> {
        let Answer::Custody(custody) = inquiry.answer(Question::Custody { namespace, name })? else { return None };
        *custody
    }
}
