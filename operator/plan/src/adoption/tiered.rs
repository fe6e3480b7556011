//! Clusters with tiered storage. Kafka's brokers and Ottla's would delete each other's segments, so they never run at the
//! same time: every broker's pod is first replaced by a placeholder that tries the store, and then by Ottla's node.
//!
//! The cluster can return until the first entry of such a node is written. See
//! docs/internals/design/lifecycle.md#tiered-clusters.

use ottla_config::Properties;
use ottla_config::broker::tiered::{PLUGIN, PREFIX};
use ottla_crds::raw::Kafka;
use ottla_model::view::Pod;
use ottla_model::{ObjectKind, fingerprint, names};
use serde_json::{Value, json};

use super::members::{self, Member};
use super::obstacles::{MIRROR, VERSION};
use super::{ADOPT, Adoption};
use crate::model::Cluster;
use crate::plan::{Action, Plan};
use crate::rules::roll::{RestartReason, crashes};
use crate::rules::tiered::{ENABLED, is_enabled};
use crate::world::World;

/// The user's consent to the downtime and to the loss of the way back. Its value is [`TieredStore::consent`].
pub const ADOPT_TIERED: &str = "ottla.io/adopt-tiered";
/// Marks a broker's pod as a [`PLACEHOLDER`] or as a [`BROKER`].
const ROLE: &str = "ottla.io/adoption-tiered";
const PLACEHOLDER: &str = "placeholder";
const BROKER: &str = "broker";
/// A [`VERSION`] that Strimzi cannot parse. While any pod has it, Strimzi replaces no entry, even without its pause.
const LOCKED: &str = "ottla";
/// The plug-in's settings that say where the segments are.
const LOCATION: [&str; 6] = [
    "key.prefix",
    "storage.backend.class",
    "storage.s3.bucket.name",
    "storage.gcs.bucket.name",
    "storage.azure.container.name",
    "storage.root",
];

/// The store that Strimzi's brokers use.
#[derive(Debug)]
pub struct TieredStore {
    /// The configuration of one of them.
    pub properties: Properties,
    /// Identifies the cluster and the store. The check prints it once it has read the store, which the operator cannot do.
    pub consent: String,
}

impl TieredStore {
    /// Finds the store in the configuration that Strimzi wrote, which later changes to the spec do not reach.
    pub(super) fn find(kafka: &Kafka, members: &[Member<'_>], world: &World) -> Option<TieredStore> {
        let properties = members.iter().filter(|one| one.entry.is_broker()).find_map(|one| one.properties(world))?;
        let location = LOCATION.map(|name| properties.get(&format!("{PREFIX}{name}")));
        let consent = format!("stop-all-brokers-{}", fingerprint::of_value(&json!([kafka.metadata.uid, location])));
        names::is_true(properties.get(ENABLED)).then_some(TieredStore { properties, consent })
    }
}

pub(super) fn is_placeholder(pod: Pod<'_>) -> bool {
    pod.annotation(ROLE) == Some(PLACEHOLDER)
}

impl Adoption<'_> {
    /// Checks that Ottla's brokers would find the segments of Strimzi's, in a format that they know.
    pub(super) fn check_store(&self, cluster: &Cluster) -> Result<(), String> {
        let Some(TieredStore { properties, .. }) = &self.store else {
            if self.pass.kafka.spec.cluster().tiered_storage.is_none() && !is_enabled(cluster) {
                return Ok(());
            }
            return Err(
                "spec.kafka.tieredStorage cannot be added during an adoption, because Kafka and Ottla cannot share \
                a tiered topic; remove it"
                    .to_owned(),
            );
        };
        let class = properties.get("remote.log.storage.manager.class.name").unwrap_or_default();
        if class != PLUGIN {
            return Err(format!(
                "spec.kafka.tieredStorage must use {PLUGIN}, because Ottla reads no other segments (got {class}); {MIRROR}"
            ));
        }
        for name in LOCATION {
            let key = format!("{PREFIX}{name}");
            let theirs = properties.get(&key).unwrap_or_default();
            let ours = cluster.config.get(&key).filter(|_| is_enabled(cluster)).map_or("", String::as_str);
            if theirs.trim() != ours.trim() {
                return Err(format!(
                    "{name} of spec.kafka.tieredStorage must stay {theirs:?} (got {ours:?}); restore it"
                ));
            }
        }
        Ok(())
    }

    /// Returns whether one of Ottla's brokers may have taken over a tiered topic.
    pub(super) fn has_taken_store(&self) -> bool {
        let mut pods = self.members.iter().flat_map(|member| member.pod.into_iter().chain([member.entry]));
        pods.any(|pod| pod.annotation(ROLE) == Some(BROKER))
    }

    /// Plans the next step for a tiered cluster, of whose nodes the user has asked for `count`.
    pub(super) fn take_tiered(&self, store: &TieredStore, mut pods: Vec<Value>, count: usize) -> Plan {
        let controllers = self.members.partition_point(|member| !member.entry.is_broker());
        let brokers = &self.members[controllers..];
        for pod in &mut pods[controllers..] {
            pod["metadata"]["annotations"][ROLE] = BROKER.into();
        }
        if !self.has_taken_store() {
            let given = self.pass.kafka.annotation(ADOPT_TIERED);
            let has_consent = self.is_confirming() && given == Some(&store.consent);
            if !has_consent || !brokers.iter().any(Member::involves_ottla) {
                let count = count.min(controllers);
                if let Some(plan) = self.step_towards(&pods[..count]) {
                    return plan;
                }
                if !has_consent {
                    return self.resting(count, &format!(
                        "brokers with tiered storage must all stop at once, and cannot return; set {ADOPT_TIERED} as `ottla adopt \
                         --check --read-store` says (got {}) and {ADOPT} to confirm to do that",
                        given.unwrap_or("nothing")
                    ));
                }
            }
            if let Some(plan) = self.stop(brokers, &pods[controllers..]).or_else(|| self.lock()) {
                return plan;
            }
        }
        for pod in &mut pods {
            pod["metadata"]["annotations"][VERSION] = LOCKED.into();
        }
        let starting = self.replace_together(brokers, &pods[controllers..], BROKER, "starting Ottla's brokers");
        starting.or_else(|| self.step_towards(&pods)).unwrap_or_else(|| self.confirm())
    }

    /// Keeps Strimzi from bringing Kafka back. Returns `None` once all pods are [`LOCKED`].
    fn lock(&self) -> Option<Plan> {
        let open = self.members.iter().filter(|member| member.pod.is_some_and(|pod| !is_locked(pod)));
        let actions = Vec::from_iter(open.map(|member| set_version(member, Some(LOCKED))));
        (!actions.is_empty()).then(|| self.moving("Adopting: locking Strimzi out", actions))
    }

    /// Lets Strimzi take the nodes back, if its pause was removed between the lock and the point of no return.
    pub(super) fn unlock(&self) -> Option<Plan> {
        let locked = self.members.iter().filter(|member| !self.has_paused() && member.pod.is_some_and(is_locked));
        let actions = Vec::from_iter(locked.map(|member| set_version(member, member.entry.annotation(VERSION))));
        (!actions.is_empty()).then(|| self.moving("Returning: letting Strimzi replace the nodes", actions))
    }

    /// Stops Kafka's brokers. Returns `None` once all placeholders have passed their startup probes, which shows that each
    /// pod has the image, the volumes and access to the store.
    fn stop(&self, brokers: &[Member<'_>], pods: &[Value]) -> Option<Plan> {
        const STOPPING: &str = "stopping all brokers";
        let wait = |why: String| self.moving(&format!("Adopting, {STOPPING}: {why}"), Vec::new());
        let has_stopped = |member: &Member<'_>| {
            is_placeholder(member.entry) && member.pod.is_none_or(|pod| pod.is_terminating() || is_placeholder(pod))
        };
        if !brokers.iter().any(has_stopped)
            && let Err(why) = self.check_diskless_of_kafka().and(self.check_restart(&brokers[0], true))
        {
            return Some(wait(why));
        }
        let placeholders = Vec::from_iter(pods.iter().map(placeholder));
        self.replace_together(brokers, &placeholders, PLACEHOLDER, STOPPING).or_else(|| {
            let has_started = |one: &Value| one["name"] == names::CONTAINER && one["started"] == true;
            let late = brokers.iter().find(|one| !one.pod.is_some_and(|pod| pod.containers().any(has_started)))?;
            let why = late.pod.map(|pod| crashes::explain(pod, pod.why_not_ready())).unwrap_or_default();
            Some(wait(format!("waiting for pod {} to start ({why}); set {ADOPT} to false to return", late.name)))
        })
    }

    /// Replaces all entries, and then all pods at once. Returns `None` once every pod has the role.
    fn replace_together(&self, brokers: &[Member<'_>], entries: &[Value], role: &str, doing: &str) -> Option<Plan> {
        let step = |text: &str, actions| Some(self.moving(&format!("Adopting, {doing}: {text}"), actions));
        let has_role = |pod: Pod<'_>| pod.annotation(ROLE) == Some(role);
        if let Some(member) = brokers.iter().find(|member| !has_role(member.entry)) {
            let patch = members::replace_entries(member, entries, format!("the adoption is {doing}"));
            return step("replacing their entries", vec![patch]);
        }
        let late = brokers.iter().find(|member| !member.pod.is_some_and(has_role))?;
        if !brokers.iter().all(|member| member.set.is_observed()) {
            return step("waiting for Strimzi's operator to see the new entries; it must be running", Vec::new());
        }
        let restarts = brokers.iter().filter_map(|member| {
            let uid = member.pod.filter(|pod| !has_role(*pod) && !pod.is_terminating())?.uid().to_owned();
            Some(Action::RestartPod { pod: member.name.to_owned(), uid, reasons: vec![RestartReason::Adoption] })
        });
        step(&format!("replacing pod {}", late.name), restarts.collect())
    }
}

fn is_locked(pod: Pod<'_>) -> bool {
    pod.annotation(VERSION) == Some(LOCKED)
}

fn set_version(member: &Member<'_>, version: Option<&str>) -> Action {
    Action::Annotate { key: ObjectKind::Pod.named(member.name), annotation: VERSION, value: version.map(str::to_owned) }
}

/// Returns a pod that mounts a broker's volumes, changes nothing on them, and never becomes ready.
fn placeholder(broker: &Value) -> Value {
    let mut pod = broker.clone();
    for key in [ROLE, names::REVISION] {
        pod["metadata"]["annotations"][key] = PLACEHOLDER.into();
    }
    pod["spec"]["terminationGracePeriodSeconds"] = 1.into();
    if let Some(arguments) = pod["spec"]["containers"][0]["args"].as_array_mut() {
        arguments.insert(0, "--placeholder".into());
    }
    pod
}
