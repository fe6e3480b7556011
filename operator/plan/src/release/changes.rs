//! The differences between the nodes of the releases at which a cluster can be held.
//!
//! To change the pod template or the configuration that an existing manifest gets, add a [`Change`] for the next
//! series, and render the new form only if [`Release::has`] it. The samples in `tests/releases` fail otherwise. When
//! [`OLDEST`] rises, delete the changes that all remaining releases have.

use ottla_model::finding::{Findings, Reason, Subject};

use super::{RELEASE, Release, Series, series};
use crate::model::Cluster;
use crate::rules::Pass;

/// The oldest series that this operator can render.
const OLDEST: Series = (1, 0);

/// The keys that older brokers accept and ignore, each with the first series that acts on it.
const NEWER_KEYS: &[(&str, Series)] = &[];

/// A difference between the nodes of one series and those of the series before.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Change {
    /// Each node can use only its own private key. Before, that took an annotation.
    IsolatedKeys,
    /// Brokers have a trash by default. Before, the operator configured it for the clusters that it founded.
    DefaultTrash,
    /// New topics get up to three replicas by default, and a record needs two of them.
    ThreeCopies,
}

impl Change {
    /// Returns whether the nodes of a version have the change.
    pub(crate) fn is_in(self, version: &str) -> bool {
        Some(self.since()) <= series(version)
    }

    /// Returns the first series that has the change.
    fn since(self) -> Series {
        match self {
            Change::IsolatedKeys | Change::DefaultTrash | Change::ThreeCopies => (1, 1),
        }
    }
}

impl Release {
    /// Returns whether the nodes of this release have a change.
    pub(crate) fn has(&self, change: Change) -> bool {
        change.is_in(&self.version)
    }

    /// Returns whether only later brokers act on a key.
    pub(crate) fn ignores(&self, key: &str) -> bool {
        NEWER_KEYS.iter().any(|(newer, since)| *newer == key && series(&self.version) < Some(*since))
    }

    /// Returns whether the operator of a version can render this release.
    pub(super) fn is_known_to(&self, operator_version: &str) -> bool {
        (Some(OLDEST)..=series(operator_version)).contains(&series(&self.version))
    }
}

/// Refuses a release that the operator cannot render, and warns about the settings that its nodes ignore.
pub(crate) fn inspect(pass: &Pass<'_>, cluster: &Cluster, findings: &mut Findings) {
    let (release, newest) = (&cluster.release.wanted, &pass.settings.operator_version);
    let (version, remedy) = (&release.version, format!("set the annotation {RELEASE} to {newest}"));
    if !release.is_known_to(newest) {
        let (major, minor) = OLDEST;
        let message = format!(
            "a cluster can be held at the releases from {major}.{minor}.0 to {newest} (it runs {version}); its nodes are \
             left as they are until you {remedy}"
        );
        return findings.refuse_as(&Subject::Kafka, Reason::NotSupported, message);
    }
    for key in cluster.config.keys().filter(|key| release.ignores(key)) {
        let message = format!("the setting {key} has no effect in release {version}; to upgrade, {remedy}");
        findings.warn(&Subject::Kafka, Reason::Configuration, message);
    }
}
