//! The annotations of a Kafka resource that ask for backups or for a restore.

use k8s_openapi::jiff;
use ottla_crds::Status;
use ottla_crds::raw::Kafka;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::{names, quantity};

use super::RESTORED;
use crate::rules::Pass;

const BACKUP_PREFIX: &str = "ottla.io/backup-";
/// The annotation that enables backups.
pub const BACKUP_TO: &str = "ottla.io/backup-to";
const BACKUP_EVERY: &str = "ottla.io/backup-every";
const BACKUP_KEEP: &str = "ottla.io/backup-keep";
const BACKUP_FULL: &str = "ottla.io/backup-full";
const BACKUP_MEMORY: &str = "ottla.io/backup-memory";
pub(crate) const RESTORE_PREFIX: &str = "ottla.io/restore-";
pub(super) const RESTORE_FROM: &str = "ottla.io/restore-from";
const RESTORE_MEMORY: &str = "ottla.io/restore-memory";
const RESTORE_ACCEPT_LOSS: &str = "ottla.io/restore-accept-loss";
const RESTORE_TIME: &str = "ottla.io/restore-time";
const RESTORE_SOURCE: &str = "ottla.io/restore-source";
pub(crate) const RESTORE_TOPIC_CONFIG: &str = "ottla.io/restore-topic-config";

/// A wanted Job.
pub(super) struct Request {
    /// The end of its name.
    pub(super) task: &'static str,
    /// The Secret with the store's settings.
    pub(super) secret: String,
    pub(super) arguments: Vec<String>,
    /// The container's memory limit.
    pub(super) memory: String,
    pub(super) every_ms: Option<i64>,
}

/// Reports annotations that cannot be obeyed. A new cluster with an invalid restore is refused, since it would start empty.
pub(crate) fn inspect(pass: &Pass<'_>, findings: &mut Findings) {
    let Pass { kafka, world, .. } = *pass;
    let mut warn = |message: String| findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
    if world.platform.machine().is_some() {
        for (prefix, command) in [(BACKUP_PREFIX, "ottla backup create"), (RESTORE_PREFIX, "ottla restore")] {
            if let Some(key) = keys(kafka, prefix).last() {
                warn(format!("annotation {key} has no effect without Kubernetes; run `{command}`"));
            }
        }
        return;
    }
    if !kafka.status.has_been_ready() {
        if let Err(why) = restore(kafka) {
            findings.refuse_as(&Subject::Kafka, Reason::InvalidAnnotation, why);
        }
    } else if !topic_config(kafka).is_empty() {
        warn(format!(
            "annotation {RESTORE_TOPIC_CONFIG} overrides the KafkaTopics of restored topics; remove it when their own \
             settings may apply"
        ));
    } else if let Some(key) = keys(kafka, RESTORE_PREFIX).next()
        && kafka.status.condition(RESTORED).is_none()
    {
        warn(format!(
            "annotation {key} does not restore a cluster that has been ready; remove it once the KafkaTopics have the \
             retention that you need"
        ));
    }
}

pub(super) fn backup(kafka: &Kafka) -> Result<Option<Request>, String> {
    let Some(secret) =
        secret(kafka, BACKUP_PREFIX, &[BACKUP_TO, BACKUP_EVERY, BACKUP_KEEP, BACKUP_FULL, BACKUP_MEMORY])?
    else {
        return Ok(None);
    };
    let mut arguments = vec!["create".to_owned(), format!("--keep-ms={}", millis(kafka, BACKUP_KEEP, "7d")?)];
    match kafka.annotation(BACKUP_FULL) {
        None | Some("false") => {}
        Some("true") => arguments.push("--full".to_owned()),
        Some(other) => return Err(invalid(BACKUP_FULL, "\"true\" or \"false\"", other)),
    }
    Ok(Some(Request {
        task: "backup",
        secret,
        arguments,
        memory: memory(kafka, BACKUP_MEMORY)?,
        every_ms: Some(millis(kafka, BACKUP_EVERY, "1h")?),
    }))
}

pub(super) fn restore(kafka: &Kafka) -> Result<Option<Request>, String> {
    let known = [RESTORE_FROM, RESTORE_TIME, RESTORE_SOURCE, RESTORE_TOPIC_CONFIG, RESTORE_ACCEPT_LOSS, RESTORE_MEMORY];
    let Some(secret) = secret(kafka, RESTORE_PREFIX, &known)? else { return Ok(None) };
    let mut arguments = vec!["restore".to_owned()];
    if let Some(text) = kafka.annotation(RESTORE_TIME) {
        let time: jiff::Timestamp =
            text.parse().map_err(|_| invalid(RESTORE_TIME, "a time such as 2026-03-01T14:30:00Z", text))?;
        arguments.push(format!("--to-ms={}", time.as_millisecond()));
    }
    arguments.extend(kafka.annotation(RESTORE_SOURCE).map(|id| format!("--source={id}")));
    for setting in kafka.annotation(RESTORE_TOPIC_CONFIG).unwrap_or_default().split_whitespace() {
        let (key, value) = setting
            .split_once('=')
            .ok_or_else(|| invalid(RESTORE_TOPIC_CONFIG, "KEY=VALUE, separated by spaces", setting))?;
        arguments.extend(["--topic-config", key, value].map(str::to_owned));
    }
    match kafka.annotation(RESTORE_ACCEPT_LOSS) {
        None => {}
        Some("expired-records") => arguments.push("--accept-expired-records".to_owned()),
        Some(other) => return Err(invalid(RESTORE_ACCEPT_LOSS, "\"expired-records\"", other)),
    }
    Ok(Some(Request { task: "restore", secret, arguments, memory: memory(kafka, RESTORE_MEMORY)?, every_ms: None }))
}

/// Returns the settings that a restore gives all topics.
pub(super) fn topic_config(kafka: &Kafka) -> names::Keys {
    let settings = kafka.annotation(RESTORE_TOPIC_CONFIG).unwrap_or_default().split_whitespace();
    settings.filter_map(|setting| setting.split_once('=')).map(|(key, value)| (key.into(), value.into())).collect()
}

fn memory(kafka: &Kafka, key: &str) -> Result<String, String> {
    let text = kafka.annotation(key).unwrap_or("1Gi");
    let is_enough = quantity::parse("512Mi") <= quantity::parse(text);
    is_enough.then(|| text.to_owned()).ok_or_else(|| invalid(key, "a quantity of at least 512Mi", text))
}

/// Returns the Secret that the first of the known annotations names, if any annotation has the prefix.
fn secret(kafka: &Kafka, prefix: &str, known: &[&str]) -> Result<Option<String>, String> {
    if let Some(key) = keys(kafka, prefix).find(|key| !known.contains(key)) {
        return Err(format!("annotation {key} is unknown; use {}", known.join(", ")));
    }
    match kafka.annotation(known[0]).unwrap_or_default() {
        _ if keys(kafka, prefix).next().is_none() => Ok(None),
        name if names::is_valid(name) => Ok(Some(name.to_owned())),
        other => Err(invalid(known[0], "the name of the Secret with the store's settings", other)),
    }
}

fn keys<'a>(kafka: &'a Kafka, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    kafka.metadata.annotations.iter().flatten().map(|(key, _)| key.as_str()).filter(move |key| key.starts_with(prefix))
}

fn millis(kafka: &Kafka, key: &str, default: &str) -> Result<i64, String> {
    let text = kafka.annotation(key).unwrap_or(default);
    let millis = ottla_text::duration::parse(text).and_then(|duration| i64::try_from(duration.as_millis()).ok());
    millis
        .filter(|millis| 60_000 <= *millis)
        .ok_or_else(|| invalid(key, "a duration of at least a minute, such as 15m, 6h or 7d", text))
}

fn invalid(key: &str, rule: &str, found: &str) -> String {
    format!("annotation {key}: must be {rule} (got {found:?})")
}
