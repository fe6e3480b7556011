//! Validates `rack`, the source of the rack of a broker or worker.

use ottla_model::document::Place;
use ottla_model::finding::{Findings, Subject};

use crate::model::Rack;

/// Reads the section. Without `type`, it is the original form with a `topologyKey`.
pub fn read(place: &Place<'_>, subject: &Subject, findings: &mut Findings) -> Option<Rack> {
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
        let member = if *subject == Subject::Workers { "pod" } else { "broker" };
        findings.refuse(subject, field.path(), format!("is missing: without it no {member} can know its rack"));
    }
    rack
}
