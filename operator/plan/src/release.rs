//! The release of Ottla that a cluster's nodes run, which may be older than the operator's.
//!
//! `record` remembers it, `choice` reads which one the owner asks for, and `changes` lists how the nodes of releases
//! differ. `rules::upgrade` moves the pods from one to another. See docs/internals/design/lifecycle.md#held-releases.

mod changes;
mod choice;
mod record;

use ottla_model::view::Pod;
use serde::{Deserialize, Serialize};

pub(crate) use self::changes::{Change, inspect};
pub(crate) use self::choice::{Choice, read};
pub use self::choice::{IN_WINDOWS, RELEASE};
pub(crate) use self::record::{Health, RECORD, Record, Upgrade};
use crate::settings::Settings;

/// Annotation of a pod and its template: their [`Release`]. It is not part of the revision.
pub(crate) const OF_POD: &str = "ottla.io/pod-release";

/// The major and minor number of a version. All releases of a series render nodes alike.
type Series = (u32, u32);

/// A version, with the operator's settings that belong to its image. Later releases read this, so a new field needs a
/// default.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Release {
    pub(crate) version: String,
    /// The image of the nodes, unless `spec.kafka.image` names another.
    pub(crate) image: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pull_policy: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pull_secrets: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    architecture: Option<String>,
}

impl Release {
    /// Returns the operator's own release.
    pub(crate) fn of_operator(settings: &Settings) -> Release {
        Release {
            version: settings.operator_version.clone(),
            image: settings.image.clone(),
            pull_policy: settings.image_pull_policy.clone(),
            pull_secrets: settings.image_pull_secrets.clone(),
            architecture: settings.architecture.clone(),
        }
    }

    /// Returns the settings with which the pods of this release are rendered.
    pub(crate) fn settings(&self, operator: &Settings) -> Settings {
        Settings {
            image: self.image.clone(),
            image_pull_policy: self.pull_policy.clone(),
            image_pull_secrets: self.pull_secrets.clone(),
            architecture: self.architecture.clone(),
            ..operator.clone()
        }
    }

    /// Returns the value of [`OF_POD`].
    pub(crate) fn annotation(&self) -> String {
        serde_json::json!(self).to_string()
    }

    /// Returns whether a pod was created for this release.
    pub(crate) fn runs_in(&self, pod: Pod<'_>) -> bool {
        Release::of_pod(pod).is_some_and(|release| release == *self)
    }

    /// Returns whether this release came before a version.
    pub(crate) fn precedes(&self, version: &str) -> bool {
        numbers(&self.version) < numbers(version)
    }

    fn of_pod(pod: Pod<'_>) -> Option<Release> {
        serde_json::from_str(pod.annotation(OF_POD)?).ok()
    }
}

fn series(version: &str) -> Option<Series> {
    numbers(version).map(|[major, minor, _]| (major, minor))
}

/// Parses a version such as `1.2.0` or `1.2.0-rc1`.
fn numbers(version: &str) -> Option<[u32; 3]> {
    let numbers = version.split(['-', '+']).next()?.split('.').map(|number| number.parse().ok());
    numbers.collect::<Option<Vec<u32>>>()?.try_into().ok()
}
