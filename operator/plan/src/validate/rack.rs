//! Validates `spec.kafka.rack`, the source of a broker's rack.

use crate::document::Place;
use crate::finding::{Findings, Subject};
use crate::model::Rack;

/// Reads the section. Without `type`, it is the original form with a `topologyKey`.
pub(super) fn read(place: &Place<'_>, findings: &mut Findings) -> Option<Rack> {
    if !place.is_present() {
        return None;
    }
    let place = place.enter();
    let (kind, label, variable) = (place.field("type"), place.field("topologyKey"), place.field("envVarName"));
    let (field, rack) = match kind.text() {
        Some("environment-variable") => (variable.clone(), variable.text().map(|name| Rack::Variable(name.to_owned()))),
        _ => (label.clone(), label.text().map(|key| Rack::Label(key.to_owned()))),
    };
    if rack.is_none() {
        findings.refuse(&Subject::Kafka, field.path(), "is missing: without it no broker can know its rack");
    }
    rack
}
