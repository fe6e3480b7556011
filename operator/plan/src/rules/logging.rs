//! Turns the `logging` sections of a Kafka into log levels: for its nodes, and for the operator's work on its topics, its
//! users and its balance.
//!
//! Nodes read their levels from their configuration file whenever it changes, so no change here restarts them. A mistake
//! gets a warning and never holds the cluster back: people edit these sections while something else is wrong.

use ottla_config::Properties;
use ottla_config::log_levels::{AUDIT, Level, LogLevels, ROOT};
use ottla_config::log4j::{Log4j, OF_NODE, OF_OPERATOR};
use ottla_config::ottla::{LOG_FORMAT, LOG_LEVELS};
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::Keys;

use crate::model::Spec;
use crate::model::logging::{Section, Sections, Source};
use crate::question::Inquiry;
use crate::rules::Pass;

/// The levels at which the operator logs its work for one cluster; `None` for the operator's own level.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OperatorLevels {
    /// For topics.
    pub topics: Option<Level>,
    /// For users.
    pub users: Option<Level>,
    /// For rebalances and healing.
    pub balancing: Option<Level>,
}

/// Reads all sections below `spec`.
pub(crate) fn read(spec: &Place<'_>) -> Sections {
    let entities = spec.field("entityOperator");
    Sections {
        nodes: section(&spec.field("kafka")),
        topics: section(&entities.field("topicOperator")).or_else(|| section(&spec.field("topicOperator"))),
        users: section(&entities.field("userOperator")),
        balancing: section(&spec.field("cruiseControl")),
    }
}

fn section(owner: &Place<'_>) -> Option<Section> {
    let place = Some(owner.field("logging")).filter(Place::is_present)?.enter();
    let source = match place.field("type").text() {
        Some("external") => {
            let reference = place.field("valueFrom").field("configMapKeyRef");
            reference.field("optional").take();
            let name = reference.field("name").text().or_else(|| place.field("name").text());
            let key = reference.field("key").text().map(str::to_owned);
            Source::External { config_map: name.unwrap_or_default().to_owned(), key }
        }
        _ => Source::Inline(place.field("loggers").keys()),
    };
    Some(Section { path: place.path().to_string(), source })
}

/// Returns the nodes' configuration with their levels and format, and the operator's levels. Keys that the user has
/// set in `spec.kafka.config` win.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, findings: &mut Findings) -> (Keys, OperatorLevels) {
    let (inquiry, mut config) = (pass.inquiry, spec.draft.config.clone());
    let Sections { nodes, topics, users, balancing } = &spec.logging;
    if let Some(section) = nodes
        && let Some(log4j) = section.load(inquiry, findings)
    {
        let (mut levels, others) = log4j.translate(OF_NODE);
        section.report_unknown(&others, findings);
        if matches!(section.source, Source::Inline(_)) {
            // As in Strimzi's own file, so that a more verbose root does not log every allowed request.
            levels.0.entry(AUDIT.to_owned()).or_insert(Level::Info);
        }
        // The key table has checked the user's own value, or will refuse it.
        if let Ok(own) = config.get(LOG_LEVELS).map_or("", String::as_str).parse() {
            config.insert(LOG_LEVELS.to_owned(), levels.with(&own).to_string());
        }
        if log4j.is_json {
            config.entry(LOG_FORMAT.to_owned()).or_insert_with(|| "json".to_owned());
        }
    }
    let [topics, users, balancing] =
        [topics, users, balancing].map(|section| section.as_ref()?.level_in_operator(inquiry, findings));
    (config, OperatorLevels { topics, users, balancing })
}

impl Section {
    /// Returns the one level for a part of the operator: that of the most verbose logger for the work itself, or else the
    /// root's.
    fn level_in_operator(&self, inquiry: &Inquiry<'_>, findings: &mut Findings) -> Option<Level> {
        let log4j = self.load(inquiry, findings)?;
        if log4j.is_json {
            let message =
                format!("{}: a layout is not needed: the operator has one log, in the format of its chart", self.path);
            findings.note(&Subject::Kafka, message);
        }
        let (ours, mut others) = log4j.translate(OF_OPERATOR);
        let of_work = others.0.extract_if(.., |logger, _| {
            logger.starts_with("io.strimzi.operator") || logger.starts_with("com.linkedin")
        });
        let most = of_work.map(|(_, level)| level).chain(ours.get("ottla")).max();
        self.report_unknown(&others, findings);
        most.or(ours.get(ROOT))
    }

    /// Reads the section's properties, and warns of those that cannot be followed.
    fn load(&self, inquiry: &Inquiry<'_>, findings: &mut Findings) -> Option<Log4j> {
        let mut warn = |reason, text: String| findings.warn(&Subject::Kafka, reason, format!("{}: {text}", self.path));
        let properties = match &self.source {
            Source::Inline(loggers) => Ok(loggers.iter().collect()),
            Source::External { config_map, key } => external(config_map, key.as_deref(), inquiry),
        };
        let properties = properties
            .inspect_err(|why| warn(Reason::MissingResource, format!("{why}; the default logging is used until then")));
        // The variables of a pod are not known here, so their defaults apply.
        let log4j = Log4j::read(&properties.ok()?, &|_| None);
        for (key, why) in &log4j.invalid {
            warn(Reason::Configuration, format!("{key} {why}; it has no effect"));
        }
        for key in &log4j.unsupported {
            warn(Reason::UnsupportedFields, format!("{key} has no effect: only levels and a JSON layout can be set"));
        }
        Some(log4j)
    }

    /// Reports loggers without a counterpart. Only one that asks for details is missed; the others just silence a library.
    fn report_unknown(&self, loggers: &LogLevels, findings: &mut Findings) {
        for (logger, level) in &loggers.0 {
            let path = &self.path;
            if Level::Debug <= *level {
                let message = format!(
                    "{path}: the logger {logger} has no counterpart; raise the level of the root logger instead"
                );
                findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
            } else {
                findings
                    .note(&Subject::Kafka, format!("{path}: the logger {logger} is not needed: nothing writes to it"));
            }
        }
    }
}

/// Reads the properties in a ConfigMap. The error says what to do.
fn external(name: &str, key: Option<&str>, inquiry: &Inquiry<'_>) -> Result<Properties, String> {
    let keys = key.map_or(vec!["log4j2.properties", "log4j.properties"], |key| vec![key]);
    let text = inquiry.config_map_entry(name, &keys, ottla_text::decode_properties)?;
    Properties::parse(&text)
        .map_err(|error| format!("ConfigMap {name} holds no valid properties ({error}); correct it"))
}
