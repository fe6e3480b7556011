//! Brings one connector to its wanted state through Connect's REST API, and builds its status.
//!
//! A [`Pass`] names one [`Call`] at a time and is told the reply. It never waits: if the connector needs time, the
//! [`Outcome`] says when to run the next pass. Everything that must be remembered between passes is in the status of
//! the resource, so the operator can be restarted at any moment.
//!
//! Reading order: `call` is the vocabulary, `requests` reads the annotations, `pass` decides the calls, `restarts`
//! decides automatic restarts, `deferred` the work that is put off, `sources` finds the Secrets of a connector,
//! `redaction` withholds text that may quote them, `diagnosis` explains its state,
//! `reachability` adds what the operator sees of a mirror's source, and `status` writes
//! the statuses. `ottla-administration` sends the calls.

mod call;
mod deferred;
mod diagnosis;
mod pass;
mod reachability;
mod redaction;
mod requests;
mod restarts;
mod sources;
mod status;

use ottla_crds::mirror_maker2::MirrorStatus;
use ottla_crds::raw::{KafkaConnector, WorkerResource};
use ottla_crds::{CommonStatus, Part};
pub use ottla_mirroring::worker::MANAGED;
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_vocabulary::{Duration, Timestamp};
use serde_json::Value;

pub use self::call::{Call, RestError};
pub use self::diagnosis::{has_failed, instances, summary as trace_summary};
pub use self::pass::{Pass, Report};
pub use self::reachability::source_addresses;
pub use self::redaction::{Redaction, has_secrets, is_native};
pub use self::requests::still_answered;
use self::requests::{OffsetsRequest, Requests};
use self::restarts::Memory;
pub use self::sources::Sources;
pub use self::status::{Unserved, merge_mirror_status, unserved};
use crate::model::Connector;

/// The time within which a kubelet updates the files of a mounted Secret: its sync period of one minute with jitter,
/// and a margin for its cache. A connector that restarts earlier would read the old value again.
pub const SECRETS_DELAY: Duration = Duration::from_secs(120);

/// The inputs of a pass that come neither from the resource nor from the workers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Context {
    /// The label selector of the workers' pods, which autoscalers read from the status.
    pub label_selector: String,
    /// The objects among [`references`] or [`mirror_references`] that exist and are not withheld.
    pub objects: Vec<Object>,
    /// The names of the Secrets that were not read because the workers have no known grant, each with the reason.
    pub withheld: Vec<(String, String)>,
    /// The time that a changed Secret needs to reach the workers.
    pub secrets_delay: Duration,
    /// How the workers read Secrets. Empty for a mirror, whose workers are restarted when a Secret changes.
    pub sources: Sources,
    /// See [`Api::shows_plugin_text`](crate::Api::shows_plugin_text).
    pub shows_plugin_text: bool,
    /// The [revision](crate::Api::revision) of the workers. A refused configuration is sent again when it changes.
    pub workers_revision: String,
    /// True for a mirror whose spec cannot be applied yet. Its connectors are checked, restarted and halted, but none is
    /// created, reconfigured, resumed or deleted.
    pub is_held: bool,
}

/// The result of reconciling a KafkaConnector, or all connectors of a mirror.
///
/// The shell writes `offsets`, then `status`, and then removes the `answered` annotations.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Outcome {
    /// The status of a KafkaConnector. For a mirror, the input of [`merge_mirror_status`].
    pub status: Value,
    /// The annotations whose requests were carried out, with the values that they had.
    pub answered: Vec<(String, String)>,
    /// Offsets that were listed on request.
    pub offsets: Option<ListedOffsets>,
    /// The number of automatic restarts in this pass.
    pub auto_restarts: u32,
    /// The time until the next pass. `None` if only a change of the resource can make a difference.
    pub again_after: Option<Duration>,
}

/// An entry to merge into a ConfigMap, which is created if it does not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedOffsets {
    /// The name of the ConfigMap.
    pub config_map: String,
    /// The key of the entry.
    pub key: String,
    /// The offsets, as JSON.
    pub text: String,
}

/// Returns the objects that a pass over a KafkaConnector needs: the Secrets that its configuration names, and the
/// ConfigMap with offsets to alter.
pub fn references(resource: &KafkaConnector, sources: &Sources) -> Vec<ObjectKey> {
    let Ok((wanted, _)) = status::admit(resource, Timestamp::default()) else { return Vec::new() };
    let secrets = sources.secrets(wanted.config.values()).into_iter().map(|name| ObjectKind::Secret.named(name));
    secrets.chain(offsets_source(&wanted, &Requests::of_connector(resource))).collect()
}

/// Returns the objects that the passes over a mirror's connectors need.
pub fn mirror_references(resource: &WorkerResource, connectors: &[Connector]) -> Vec<ObjectKey> {
    connectors
        .iter()
        .filter_map(|wanted| offsets_source(wanted, &Requests::of_mirror(resource, &wanted.name)))
        .collect()
}

/// Begins a pass over a KafkaConnector.
///
/// # Errors
/// The outcome for a resource that is paused or invalid. Its connector is left as it is.
pub fn begin(resource: &KafkaConnector, context: &Context, now: Timestamp) -> Result<Pass, Box<Outcome>> {
    let refused = |status| Box::new(Outcome { status, ..Outcome::default() });
    let (wanted, warnings) = status::admit(resource, now).map_err(refused)?;
    let mut requests = Requests::of_connector(resource);
    requests.warnings.extend(warnings);
    Ok(Pass::new(wanted, requests, Memory::of_connector(&resource.status), context))
}

/// Concludes a pass over a KafkaConnector.
pub fn conclude(resource: &KafkaConnector, report: &Report, context: &Context, now: Timestamp) -> Outcome {
    let status = status::of_connector(resource, report, &context.label_selector, now);
    Outcome::new(status, std::slice::from_ref(report), now)
}

/// Begins a pass over each connector of a mirror.
pub fn begin_mirror(resource: &WorkerResource, connectors: &[Connector], context: &Context) -> Vec<Pass> {
    let status = MirrorStatus::decode(&resource.status);
    let begin = |wanted: &Connector| {
        let requests = Requests::of_mirror(resource, &wanted.name);
        let memory = Memory::of_mirror(&status, &wanted.name);
        Pass::new(wanted.clone(), requests, memory, context)
    };
    connectors.iter().map(begin).collect()
}

/// Concludes a round of passes over a mirror's connectors.
///
/// The status describes `latest`, which has a report for each wanted connector. The rest of the outcome comes from
/// `finished`, the passes that have ended since the last round. `deletion` is the error of deleting the unwanted
/// connectors, if any.
pub fn conclude_mirror(
    resource: &WorkerResource,
    latest: &[Report],
    finished: &[Report],
    deletion: Option<&RestError>,
    now: Timestamp,
) -> Outcome {
    let annotations = resource.metadata.annotations.clone().unwrap_or_default();
    let mut finished = finished.to_vec();
    // During a slow pass, its request may have been replaced by one for another connector. Only that one is answered.
    for report in &mut finished {
        let standing = still_answered(&report.answered.iter().cloned().collect(), &annotations);
        report.answered.retain(|(key, _)| standing.contains_key(key));
        if !standing.contains_key(requests::OFFSETS) {
            report.offsets = None;
        }
    }
    Outcome::new(status::of_mirror(resource, latest, deletion, now), &finished, now)
}

impl Outcome {
    fn new(status: Value, reports: &[Report], now: Timestamp) -> Outcome {
        let until = |due: Timestamp| Duration::from_millis(u64::try_from(due.0 - now.0).unwrap_or(0));
        let poll = status::poll_interval(&CommonStatus::decode(&status), now);
        let due = reports.iter().filter_map(|report| report.due).filter(|due| now < *due).map(until);
        Outcome {
            answered: reports.iter().flat_map(|report| report.answered.clone()).collect(),
            offsets: reports.iter().find_map(|report| report.offsets.clone()),
            auto_restarts: reports.iter().map(|report| u32::from(report.was_auto_restarted)).sum(),
            again_after: Some(due.fold(poll, Duration::min)),
            status,
        }
    }

    /// Records that the listed offsets could not be written. The request stays, and is tried again in the next pass.
    pub fn offsets_not_written(&mut self, why: &str, now: Timestamp) {
        let Some(offsets) = self.offsets.take() else { return };
        self.answered.retain(|(key, _)| ![requests::OFFSETS, requests::MIRROR_CONNECTOR].contains(&key.as_str()));
        let message = format!("the offsets could not be written to ConfigMap {}: {why}", offsets.config_map);
        status::add_warning(&mut self.status, OffsetsRequest::List.reason(), &message, now);
    }
}

fn offsets_source(wanted: &Connector, requests: &Requests) -> Option<ObjectKey> {
    let is_altered = requests.offsets.as_ref().is_some_and(|request| request.what == OffsetsRequest::Alter);
    wanted.alter_offsets_from.as_ref().filter(|_| is_altered).map(|name| ObjectKind::ConfigMap.named(name))
}
