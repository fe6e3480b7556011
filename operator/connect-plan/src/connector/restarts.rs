//! Decides the restarts that nobody requests: after a failure, and after a Secret has changed. Connect does neither by
//! itself. Both depend on earlier passes, so their state is kept in the status of the resource.

use std::collections::BTreeMap;

use ottla_crds::connector::{AutoRestartStatus, KafkaConnectorStatus, SecretsStatus};
use ottla_crds::mirror_maker2::MirrorStatus;
use ottla_model::time::{self, text_of};
use ottla_model::view::Meta;
use ottla_model::{Object, fingerprint};
use ottla_vocabulary::{Duration, Timestamp};
use serde_json::json;

use super::deferred::Deferred;
use crate::model::AutoRestart;

/// The longest time between two automatic restarts, as in Strimzi.
const BACKOFF_MINUTES_MAX: i64 = 60;

/// The state that a connector's status carries from one pass to the next.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Memory {
    pub(super) restarts: Option<Restarts>,
    pub(super) secrets: Option<Secrets>,
    pub(super) deferred: Deferred,
}

/// The automatic restarts since the connector was last stable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Restarts {
    pub(super) count: u32,
    pub(super) last: Timestamp,
}

/// The last seen state of the Secrets that a connector's configuration names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Secrets {
    /// `name=fingerprint` of each, separated by commas.
    pub(super) revision: String,
    /// When a change was noticed for which the connector has not been restarted yet.
    pub(super) changed: Option<Timestamp>,
}

/// The next automatic restart of a failed connector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextRestart {
    Disabled,
    /// `maxRestarts` is reached.
    Exhausted(u32),
    At(Timestamp),
}

impl Memory {
    /// Records an automatic restart.
    pub(super) fn count_restart(&mut self, now: Timestamp) {
        let count = self.restarts.map_or(1, |restarts| restarts.count.saturating_add(1));
        self.restarts = Some(Restarts { count, last: now });
    }

    /// Reads the status of a KafkaConnector.
    pub(super) fn of_connector(status: &KafkaConnectorStatus) -> Memory {
        Memory {
            restarts: status.auto_restart.as_ref().and_then(Restarts::read),
            secrets: status.secrets.as_ref().and_then(Secrets::read),
            deferred: status.deferred.as_ref().map(Deferred::read).unwrap_or_default(),
        }
    }

    /// Reads the part of a mirror's status that is about one connector.
    pub(super) fn of_mirror(status: &MirrorStatus, connector: &str) -> Memory {
        let restarts =
            status.auto_restart_statuses.iter().flatten().find(|one| one.connector_name.as_deref() == Some(connector));
        let deferred =
            status.deferred.iter().flatten().find(|one| one.get("connectorName").is_some_and(|name| name == connector));
        let deferred = deferred.map(Deferred::read).unwrap_or_default();
        Memory { restarts: restarts.and_then(Restarts::read), secrets: None, deferred }
    }
}

impl Restarts {
    fn read(status: &AutoRestartStatus) -> Option<Restarts> {
        let count = u32::try_from(status.count?).ok()?;
        Some(Restarts { count, last: time::parse(status.last_restart_timestamp.as_deref()?)? })
    }

    pub(super) fn status(self, connector: &str) -> AutoRestartStatus {
        AutoRestartStatus {
            connector_name: Some(connector.to_owned()),
            count: Some(self.count.into()),
            last_restart_timestamp: Some(text_of(self.last)),
        }
    }

    /// Returns the end of the back-off, n² + n minutes after the nth restart. At that time a failed connector is
    /// restarted again, and the restarts of a healthy one are forgotten.
    pub(super) fn backoff_end(self) -> Timestamp {
        let count = i64::from(self.count).min(BACKOFF_MINUTES_MAX);
        Timestamp(self.last.0 + (count * count + count).min(BACKOFF_MINUTES_MAX) * 60_000)
    }
}

/// Decides when a failed connector is restarted next.
pub(super) fn decide_restart(policy: Option<&AutoRestart>, restarts: Option<Restarts>, now: Timestamp) -> NextRestart {
    let Some(policy) = policy else { return NextRestart::Disabled };
    match policy.restarts_max {
        Some(max) if max <= restarts.map_or(0, |restarts| restarts.count) => NextRestart::Exhausted(max),
        _ => NextRestart::At(restarts.map_or(now, Restarts::backoff_end)),
    }
}

impl Secrets {
    /// Compares the Secrets with their last seen state. Secrets that are seen for the first time count as unchanged.
    pub(super) fn observe(last: Option<Secrets>, secrets: &[&Object], now: Timestamp) -> Option<Secrets> {
        if secrets.is_empty() {
            return None;
        }
        // More people can read a status than a Secret. Without the uid, they could test guesses of a password.
        let entry = |secret: &&Object| {
            let salted = fingerprint::of_value(&json!([secret.body["data"], Meta::of(&secret.body).uid()]));
            format!("{}={}", secret.key.name, &salted[..16])
        };
        let revision = secrets.iter().map(entry).collect::<Vec<_>>().join(",");
        let Some(last) = last else { return Some(Secrets { revision, changed: None }) };
        let before: BTreeMap<&str, &str> = last.revision.split(',').filter_map(|entry| entry.split_once('=')).collect();
        let mut entries = revision.split(',').filter_map(|entry| entry.split_once('='));
        let is_changed = entries.any(|(name, present)| before.get(name).is_some_and(|old| *old != present));
        let changed = if is_changed { Some(now) } else { last.changed };
        Some(Secrets { revision, changed })
    }

    /// Returns when the workers have the changed Secrets, so that the connector can be restarted.
    pub(super) fn restart_at(&self, delay: Duration) -> Option<Timestamp> {
        let delay_ms = i64::try_from(delay.as_millis()).unwrap_or(i64::MAX);
        self.changed.map(|changed| Timestamp(changed.0.saturating_add(delay_ms)))
    }

    pub(super) fn status(&self) -> SecretsStatus {
        SecretsStatus { revision: Some(self.revision.clone()), changed_timestamp: self.changed.map(text_of) }
    }

    fn read(status: &SecretsStatus) -> Option<Secrets> {
        let changed = status.changed_timestamp.as_deref().and_then(time::parse);
        Some(Secrets { revision: status.revision.clone()?, changed })
    }
}
