//! Reads `spec.kafkaExporter` into the brokers' keys `ottla.lag.*`. The brokers serve the exporter's metrics themselves,
//! so the fields about its pod are not needed.

use std::collections::BTreeMap;

use ottla_config::lag;

use crate::document::Place;
use crate::finding::{Findings, Reason, Subject};

/// The fields that select names, each with its key.
const REGEXES: [(&str, &str); 4] = [
    ("topicRegex", lag::TOPIC_REGEX),
    ("topicExcludeRegex", lag::TOPIC_EXCLUDE_REGEX),
    ("groupRegex", lag::GROUP_REGEX),
    ("groupExcludeRegex", lag::GROUP_EXCLUDE_REGEX),
];

/// Adds the keys for a `kafkaExporter` section to the configuration that all nodes share.
pub(super) fn read(section: &Place<'_>, config: &mut BTreeMap<String, String>, findings: &mut Findings) {
    if !section.is_present() {
        return;
    }
    let mut settings = vec![(section.enter(), lag::ENABLE, "true".to_owned())];
    for (field, key) in REGEXES {
        let place = section.field(field);
        let Some(text) = place.text() else { continue };
        match lag::compile(text) {
            Ok(_) => settings.push((place, key, text.to_owned())),
            Err(error) => {
                let why = format!(
                    "must be a regular expression, and is {text:?} ({error}): correct it, for example to \".*\" for all \
                     names or \"^orders-\" for a prefix"
                );
                findings.refuse(&Subject::Kafka, place.path(), why);
            }
        }
    }
    let place = section.field("showAllOffsets");
    settings.extend(place.flag().map(|flag| (place.clone(), lag::SHOW_ALL_OFFSETS, flag.to_string())));
    for (place, key, value) in settings {
        if config.insert(key.to_owned(), value.clone()).is_some_and(|given| given != value) {
            let given = super::field(&["spec", "kafka", "config", key]);
            let message = format!("{given} has no effect: {} sets it", place.path());
            findings.warn(&Subject::Kafka, Reason::ForbiddenConfiguration, message);
        }
    }
}
