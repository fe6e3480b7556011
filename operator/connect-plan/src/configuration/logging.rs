//! The logging configuration: a file for Log4j 2. The native runtime takes its levels from the same file.

use ottla_model::finding::{Findings, Reason, Subject};

use super::text;
use crate::model::{Logging, Properties};
use crate::references::References;

/// Strimzi's names for the loggers of workers, because users' inline settings refer to them.
pub(super) const OF_WORKERS: [(&str, &str); 3] = [
    ("name", "KafkaConnectConfig"),
    ("logger.reflections.name", "org.reflections"),
    ("logger.reflections.level", "ERROR"),
];
/// The settings of every file, with Strimzi's name for the appender.
const DEFAULTS: [(&str, &str); 7] = [
    ("appender.console.type", "Console"),
    ("appender.console.name", "STDOUT"),
    ("appender.console.layout.type", "PatternLayout"),
    // The context names the connector and the task.
    ("appender.console.layout.pattern", "%d{yyyy-MM-dd HH:mm:ss} %-5p [%t] %X{connector.context}%c{1} - %m%n"),
    ("rootLogger.level", "INFO"),
    ("rootLogger.appenderRef.console.ref", "STDOUT"),
    (RELOAD, RELOAD_SECONDS),
];
/// The setting that makes Log4j watch its file, so that a new level needs no restart.
const RELOAD: &str = "monitorInterval";
const RELOAD_SECONDS: &str = "30";

/// Returns the content of `log4j2.properties`. `loggers` are the program's own defaults.
pub fn file(
    logging: &Logging,
    loggers: &[(&str, &str)],
    references: &mut References<'_>,
    findings: &mut Findings,
) -> String {
    let mut all: Properties =
        DEFAULTS.iter().chain(loggers).map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    let entry = match logging {
        Logging::Inline(laid) => {
            all.extend(laid.clone());
            return text(&all);
        }
        Logging::External(entry) => entry,
    };
    let Some(file) = references.decoded(entry, "spec.logging", ottla_text::decode_properties) else {
        return text(&all);
    };
    let parsed = ottla_config::Properties::parse(&file).unwrap_or_default();
    if parsed.iter().any(|(key, _)| key.starts_with("log4j.")) {
        let message = format!(
            "spec.logging: the entry \"{}\" of ConfigMap {} is for Log4j 1, which Kafka 4 no longer has; the default \
             logging is used until you convert it to Log4j 2",
            entry.key, entry.config_map
        );
        findings.warn(&Subject::Workers, Reason::UnsupportedFields, message);
        return text(&all);
    }
    if parsed.contains(RELOAD) { file } else { format!("{file}\n{RELOAD}={RELOAD_SECONDS}\n") }
}

/// Quiets the logger with which Kafka lists settings, unless the file configures it. Those lists have the resolved value
/// of every setting that is not declared as a password.
pub fn without_settings(file: &str) -> String {
    const LOGGER: &str = "org.apache.kafka.common.config.AbstractConfig";
    let parsed = ottla_config::Properties::parse(file).unwrap_or_default();
    if parsed.iter().any(|(_, value)| value.trim() == LOGGER) {
        return file.to_owned();
    }
    format!("{file}\nlogger.resolvedSettings.name={LOGGER}\nlogger.resolvedSettings.level=WARN\n")
}

/// Warns if a file changes the pattern or the destination of the log, which the native runtime cannot.
pub fn warn_of_appenders(file: &str, findings: &mut Findings) {
    let parsed = ottla_config::Properties::parse(file).unwrap_or_default();
    let is_json = ottla_config::log4j::Log4j::read(&parsed, &|_| None).is_json;
    let is_applied =
        |setting: &(&str, &str)| DEFAULTS.contains(setting) || (is_json && setting.0.ends_with(".layout.type"));
    if let Some((key, _)) = parsed.iter().find(|setting| setting.0.starts_with("appender.") && !is_applied(setting)) {
        let message = format!("spec.logging: {key} has no effect, because only the levels are applied");
        findings.warn(&Subject::Workers, Reason::UnsupportedFields, message);
    }
}
