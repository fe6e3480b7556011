//! Reads `spec.kafkaExporter` into the brokers' keys `ottla.lag.*`. The brokers serve the exporter's metrics themselves,
//! so the fields about its pod are not needed.
//!
//! An invalid expression gets a warning, and the earlier settings stay. A rejected cluster would be neither restarted nor healed.

use std::collections::BTreeMap;

use ottla_config::{Properties, lag};
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};

use crate::world::World;

/// The fields that select names, each with its key.
const REGEXES: [(&str, &str); 4] = [
    ("topicRegex", lag::TOPIC_REGEX),
    ("topicExcludeRegex", lag::TOPIC_EXCLUDE_REGEX),
    ("groupRegex", lag::GROUP_REGEX),
    ("groupExcludeRegex", lag::GROUP_EXCLUDE_REGEX),
];

/// Adds the keys for a `kafkaExporter` section to the configuration that all nodes share.
pub(super) fn read(
    section: &Place<'_>,
    cluster: &str,
    world: &World,
    config: &mut BTreeMap<String, String>,
    findings: &mut Findings,
) {
    if !section.is_present() {
        return;
    }
    let mut settings = vec![(section.enter(), lag::ENABLE, "true".to_owned())];
    let mut is_valid = true;
    for (field, key) in REGEXES {
        let place = section.field(field);
        let Some(text) = place.text() else { continue };
        match lag::compile(text) {
            Ok(_) => settings.push((place, key, text.to_owned())),
            Err(error) => {
                let message = format!(
                    "{} must be a regular expression, and is {text:?} ({error}): correct it, for example to \".*\" for all \
                     names or \"^orders-\" for a prefix. The lag metrics stay as they were until then",
                    place.path()
                );
                findings.warn(&Subject::Kafka, Reason::Configuration, message);
                is_valid = false;
            }
        }
    }
    let place = section.field("showAllOffsets");
    settings.extend(place.flag().map(|flag| (place.clone(), lag::SHOW_ALL_OFFSETS, flag.to_string())));
    if !is_valid {
        let Some(mut file) = file_in_force(cluster, world) else { return };
        let keys = REGEXES.map(|(_, key)| key).into_iter().chain([lag::ENABLE, lag::SHOW_ALL_OFFSETS]);
        return config.extend(keys.filter_map(|key| Some((key.to_owned(), file.remove(key)?))));
    }
    for (place, key, value) in settings {
        if config.insert(key.to_owned(), value.clone()).is_some_and(|given| given != value) {
            let given = super::field(&["spec", "kafka", "config", key]);
            let message = format!("{given} has no effect: {} sets it", place.path());
            findings.warn(&Subject::Kafka, Reason::ForbiddenConfiguration, message);
        }
    }
}

/// Returns the present configuration of one of a cluster's nodes, if it has settings for the lag metrics.
fn file_in_force(cluster: &str, world: &World) -> Option<Properties> {
    let files = world.config_maps_of(cluster).flat_map(|(_, config)| config.entries());
    files.filter(|(_, text)| text.contains(lag::ENABLE)).find_map(|(_, text)| Properties::parse(text).ok())
}
