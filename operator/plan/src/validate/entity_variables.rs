//! Reads the environment variables in the templates of Strimzi's topic and user operators. Those containers do not
//! exist here, but some of their variables are settings.

use std::collections::BTreeSet;

use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use serde_json::Value;

use crate::settings::ALTERABLE_SETTINGS;

const PASSWORD_LENGTH: &str = "STRIMZI_SCRAM_SHA_PASSWORD_LENGTH";
/// Longer passwords are no stronger, and thousands of them would fill the operator's memory.
const PASSWORD_LENGTH_MAX: usize = 1024;

/// Parts of the names of variables that only tune Strimzi's processes.
const UNNEEDED: [&str; 11] = [
    "_BATCH_",
    "_QUEUE_SIZE",
    "_THREAD_POOL_SIZE",
    "_CACHE_",
    "_TIMEOUT_MS",
    "_JAVA_",
    "_LOG_",
    "_CLIENT_ID",
    "_FEATURE_GATES",
    "_USE_FINALIZERS",
    "_SKIP_CLUSTER_CONFIG_REVIEW",
];

/// The variables of one container that no rule has taken yet.
pub(super) struct Variables<'a>(Vec<Place<'a>>);

impl<'a> Variables<'a> {
    /// Returns the variables of a field of `spec.entityOperator.template`.
    pub(super) fn of(spec: &Place<'a>, container: &str) -> Variables<'a> {
        Variables(spec.field("entityOperator").field("template").field(container).field("env").elements())
    }

    /// Takes the first variable of a name.
    pub(super) fn take(&mut self, name: &str) -> Option<(Place<'a>, &'a Value)> {
        let index = self.0.iter().position(|place| place.peek().is_some_and(|variable| variable["name"] == name))?;
        let place = self.0.remove(index);
        place.take().map(|variable| (place.clone(), variable))
    }

    /// Takes the length of new passwords.
    pub(super) fn password_length(&mut self, findings: &mut Findings) -> Option<usize> {
        let (place, variable) = self.take(PASSWORD_LENGTH)?;
        let text = variable["value"].as_str().unwrap_or_default();
        let length = text.trim().parse().ok().filter(|length| (1..=PASSWORD_LENGTH_MAX).contains(length));
        if length.is_none() {
            let why = format!(
                "must give {PASSWORD_LENGTH} a value from 1 to {PASSWORD_LENGTH_MAX} (got {text:?}); the default is used"
            );
            warn(&place, &why, findings);
        }
        length
    }

    /// Takes the settings of existing topics that KafkaTopics may change. `None` means all.
    pub(super) fn alterable_settings(&mut self, findings: &mut Findings) -> Option<BTreeSet<String>> {
        let (place, variable) = self.take(ALTERABLE_SETTINGS)?;
        if !variable["valueFrom"].is_null() {
            let why =
                format!("must set {ALTERABLE_SETTINGS} with value (got valueFrom): no setting of a topic is changed");
            warn(&place, &why, findings);
            return Some(BTreeSet::new());
        }
        match variable["value"].as_str().unwrap_or_default().trim() {
            all if all.is_empty() || all.eq_ignore_ascii_case("all") => None,
            none if none.eq_ignore_ascii_case("none") => Some(BTreeSet::new()),
            list => Some(list.split(',').map(|key| key.trim().to_owned()).collect()),
        }
    }

    /// Warns about the remaining settings. The variables of the process stay unread, and get a note.
    pub(super) fn warn_of_rest(self, findings: &mut Findings) {
        for place in self.0 {
            let name = place.field("name").peek().and_then(Value::as_str).unwrap_or_default();
            if name.starts_with("STRIMZI_") && !UNNEEDED.iter().any(|part| name.contains(part)) {
                place.take();
                warn(&place, &format!("has no effect: the operator does not read {name} from a manifest"), findings);
            }
        }
    }
}

fn warn(place: &Place<'_>, why: &str, findings: &mut Findings) {
    findings.warn(&Subject::Kafka, Reason::UnsupportedFields, format!("{} {why}", place.path()));
}
