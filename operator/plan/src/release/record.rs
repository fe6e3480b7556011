//! The record of a cluster's releases, and of its unfinished upgrade.
//!
//! It is an annotation of the headless Service. A cluster has exactly one, and no StatefulSet or pod is changed until it
//! has been written. Without a record, the pod templates tell the release.

use std::collections::{BTreeMap, BTreeSet};

use ottla_model::view::{Meta, Pod};
use ottla_model::{ObjectKind, names};
use serde::{Deserialize, Serialize};

use super::Release;
use crate::model::Pool;
use crate::rules::Pass;
use crate::settings::Settings;

/// The annotation.
pub(crate) const RECORD: &str = "ottla.io/releases";
/// The number of releases to which a cluster can go back. It allows for a few failed upgrades in a row.
const EARLIER_MAX: usize = 4;

/// Later releases read this, so a new field needs a default.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Record {
    /// The release of the pod templates.
    pub(crate) current: Release,
    /// The other versions that they have had, the latest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    earlier: Vec<Release>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) upgrade: Option<Upgrade>,
}

/// An unfinished move of the nodes to the current release.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Upgrade {
    /// The last release that all nodes ran.
    pub(crate) from: Release,
    /// The revisions of the templates at its start, which tell whether the owner has changed one since.
    pub(crate) revisions: BTreeSet<String>,
    /// The state before its first restart. The return from an unfinished upgrade has none, because nothing may stop it.
    pub(crate) before: Option<Health>,
}

/// The faults of a cluster at one time. Its size depends on the number of nodes, and not on that of partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Health {
    pub(crate) time_ms: i64,
    /// The nodes that are not ready, or are fenced.
    pub(crate) down: BTreeSet<i32>,
    /// True if the brokers do not answer, so that the fields below are unknown.
    pub(crate) is_silent: bool,
    /// The controllers that lack the latest metadata.
    pub(crate) lagging: BTreeSet<i32>,
    /// The number of replicas that are out of sync, by broker.
    pub(crate) out_of_sync: BTreeMap<i32, usize>,
    /// The number of partitions without a leader.
    pub(crate) leaderless: usize,
}

impl Record {
    /// Returns the record of a cluster that has only ever run one release.
    pub(crate) fn new(current: Release) -> Record {
        Record { current, earlier: Vec::new(), upgrade: None }
    }

    /// Makes another release the current one.
    pub(crate) fn advance(self, current: Release, revisions: BTreeSet<String>, before: Option<Health>) -> Record {
        let earlier = self.releases().filter(|release| release.version != current.version);
        let upgrade = Some(Upgrade { from: self.completed().clone(), revisions, before });
        Record { earlier: earlier.take(EARLIER_MAX).cloned().collect(), current, upgrade }
    }

    /// Returns the last release that all nodes ran.
    pub(crate) fn completed(&self) -> &Release {
        self.upgrade.as_ref().map_or(&self.current, |upgrade| &upgrade.from)
    }

    /// Returns the version to which an unfinished upgrade can go back.
    pub(crate) fn way_back(&self, settings: &Settings) -> Option<&str> {
        let release = self.earlier.iter().find(|release| release.version == self.completed().version)?;
        release.is_known_to(&settings.operator_version).then_some(&release.version)
    }

    /// Returns the record of a cluster, or `None` if the cluster is new.
    pub(super) fn recall(pass: &Pass<'_>, pools: &[Pool]) -> Option<Record> {
        let (cluster, world) = (pass.kafka.name(), pass.world);
        let service = world.named(ObjectKind::Service, &names::brokers_service(cluster)).map(Meta::of);
        let text = service.filter(|it| it.has_our_labels(cluster)).and_then(|service| service.annotation(RECORD));
        let stored = text.and_then(|text| serde_json::from_str(text).ok());
        stored.or_else(|| infer(pass, pools).map(Record::new))
    }

    pub(super) fn releases(&self) -> impl Iterator<Item = &Release> {
        [&self.current].into_iter().chain(&self.earlier)
    }
}

/// Reads the release from the pod templates, or from the pods while their StatefulSet is being replaced.
fn infer(pass: &Pass<'_>, pools: &[Pool]) -> Option<Release> {
    let (cluster, world) = (pass.kafka.name(), pass.world);
    let templates = world.stateful_sets_of(cluster).map(|(_, set)| set.template());
    let pool_of = |pod: &Pod<'_>| pools.iter().find(|pool| pod.label(names::POOL_NAME) == Some(&pool.name));
    let mut pods: Vec<Pod<'_>> = templates.chain(world.pods_of(cluster).map(|(_, pod)| pod)).collect();
    // The template of a deleted pool is no longer updated.
    pods.sort_by_key(|pod| pool_of(pod).is_none());
    pods.into_iter().find_map(Release::of_pod)
}
