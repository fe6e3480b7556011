//! Chooses the release for a cluster's pod templates, from the owner's annotations and the cluster's [`Record`].
//!
//! A mistake in an annotation gets a warning and never starts an upgrade.

use ottla_crds::raw::Kafka;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_model::window::{Window, allows_maintenance};

use super::{Record, Release};
use crate::model::Pool;
use crate::rules::Pass;
use crate::settings::Settings;

/// Annotation that users set on a cluster: `follow`, `hold` or a version.
pub const RELEASE: &str = "ottla.io/release";
/// Annotation that users set on a cluster: `true` confines upgrades to its maintenance windows.
pub const IN_WINDOWS: &str = "ottla.io/upgrade-in-windows";

const FOLLOW: &str = "follow";
const HOLD: &str = "hold";

/// The release of a cluster.
#[derive(Debug)]
pub(crate) struct Choice {
    /// The release that the pod templates have from now on.
    pub(crate) wanted: Release,
    /// The release that the owner asks for, or `None` to stay. It may have to wait for a window.
    pub(crate) requested: Option<Release>,
    /// True if the cluster stays as it is when its operator changes.
    pub(crate) is_held: bool,
    /// True if no node may be upgraded at this time.
    pub(crate) is_outside_window: bool,
    /// The record before this plan. A new cluster has none.
    pub(crate) record: Option<Record>,
}

/// Chooses the release of a cluster.
pub(crate) fn read(pass: &Pass<'_>, pools: &[Pool], windows: &[Window], findings: &mut Findings) -> Choice {
    let Pass { kafka, world, settings, now, .. } = *pass;
    let own = Release::of_operator(settings);
    if world.platform.machine().is_some() {
        for key in [RELEASE, IN_WINDOWS].into_iter().filter(|key| kafka.annotation(key).is_some()) {
            warn(
                format!("the annotation {key} has no effect on one machine: nodes run the installed program"),
                findings,
            );
        }
        return Choice {
            requested: Some(own.clone()),
            wanted: own,
            is_held: false,
            is_outside_window: false,
            record: None,
        };
    }
    let record = Record::recall(pass, pools);
    let policy = kafka.annotation(RELEASE).unwrap_or(if settings.holds_clusters { HOLD } else { FOLLOW });
    let requested = requested(policy, record.as_ref(), settings, findings);
    let is_outside_window = keeps_to_windows(kafka, windows, findings) && !allows_maintenance(windows, now);
    let wanted = match (&record, &requested) {
        (None, _) => own,
        // Going back is a repair, and waits for no window.
        (Some(record), Some(next)) if !is_outside_window || next.precedes(&record.current.version) => next.clone(),
        (Some(record), _) => record.current.clone(),
    };
    let is_held = policy != FOLLOW || requested.as_ref() != Some(&wanted);
    Choice { wanted, requested, is_held, is_outside_window, record }
}

fn requested(policy: &str, record: Option<&Record>, settings: &Settings, findings: &mut Findings) -> Option<Release> {
    let own = Release::of_operator(settings);
    let version = match policy {
        FOLLOW => return Some(own),
        HOLD => return None,
        version => version,
    };
    // Until an upgrade has ended, a corrected image or pull Secret of the operator must still reach it.
    if let Some(record) = record.filter(|record| record.current.version == version && record.upgrade.is_none()) {
        return Some(record.current.clone());
    }
    let recorded = record.into_iter().flat_map(Record::releases);
    let others = recorded.filter(|release| release.version != own.version && release.is_known_to(&own.version));
    let known: Vec<&Release> = [&own].into_iter().chain(others).collect();
    let found = known.iter().copied().find(|release| release.version == version);
    if found.is_none() {
        let message = format!(
            "the annotation {RELEASE} must be follow, hold, or a version of the operator or of the cluster's past: {} (got \
             {version:?}); the cluster is held until then",
            Vec::from_iter(known.iter().map(|release| release.version.as_str())).join(", ")
        );
        warn(message, findings);
    }
    found.cloned()
}

fn keeps_to_windows(kafka: &Kafka, windows: &[Window], findings: &mut Findings) -> bool {
    let Some(text) = kafka.annotation(IN_WINDOWS).filter(|text| !names::is_false(Some(text))) else { return false };
    if !names::is_true(Some(text)) {
        warn(format!("the annotation {IN_WINDOWS} must be true or false (got {text:?}); true applies"), findings);
    }
    if windows.is_empty() {
        warn(format!("the annotation {IN_WINDOWS} has no effect: spec.maintenanceTimeWindows is empty"), findings);
    }
    true
}

fn warn(message: String, findings: &mut Findings) {
    findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
}
