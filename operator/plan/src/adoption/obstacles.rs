//! The reasons why a cluster cannot be adopted. Each of Ottla's nodes must find the same disks, and be reached in the same
//! way, as the node that it replaces. That is checked against the configuration that Strimzi wrote.

use std::collections::BTreeSet;

use ottla_config::Properties;
use ottla_config::ottla::JOURNAL_BYTES;
use ottla_crds::Status;
use ottla_crds::kafka::Entities;
use ottla_model::condition::PAUSED;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::{Meta, Pod};
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use serde_json::Value;

use super::Adoption;
use super::members::{Member, ORIGINAL};
use crate::model::{Cluster, VolumeSource};
use crate::rules::{checks, hosts, ownership, pool_size, racks};
use crate::settings::{Settings, WATCHED_NAMESPACES};
use crate::world::World;
use crate::{inspect, render, validate};

/// The annotation in which Strimzi records a pod's Kafka version.
pub(super) const VERSION: &str = "strimzi.io/kafka-version";
/// The releases with which mixed clusters are tested.
const RELEASES: [&str; 6] = ["3.9.", "4.0.", "4.1.", "4.2.", "4.3.", "4.4."];
/// The settings that must not change. Ottla's values may have more items than Strimzi's.
const COMPARED: [&str; 5] =
    ["process.roles", "log.dirs", "metadata.log.dir", "listener.security.protocol.map", "advertised.listeners"];
pub(super) const MIRROR: &str = "move to a new cluster with `ottla migrate`";

pub(super) const NO_POD_SETS: &str = "the StrimziPodSets are gone; set ottla.io/adopt to confirm to start Ottla on the \
    volumes, or remove strimzi.io/pause-reconciliation to have Strimzi create them again";
pub(super) const STRIMZI_IS_BACK: &str = "Strimzi has created StrimziPodSets for a cluster that Ottla runs; stop Strimzi \
    from watching this resource, delete them with --cascade=orphan, and then delete Strimzi's pods one at a time";

/// Returns the obstacle if Strimzi has a NetworkPolicy of this name that Ottla would not take over. Deleting it instead
/// would open what it protects.
pub fn unmaintained_policy(name: &str, world: &World, settings: &Settings) -> Option<String> {
    let is_strimzis = Meta::of(world.named(ObjectKind::NetworkPolicy, name)?).is_strimzis();
    (is_strimzis && !settings.network_policies).then(|| {
        format!(
            "NetworkPolicy {name} is Strimzi's, and may lock out Ottla's operator, whose STRIMZI_NETWORK_POLICY_GENERATION \
             is false; set that to true; or set it to false in Strimzi too, delete the policy, and create one \
             of another name that admits both operators"
        )
    })
}

impl Adoption<'_> {
    /// Checks that Strimzi has finished its work, so that the cluster matches its spec and a later report of a pause is new.
    pub(super) fn check_rest(&self, findings: &mut Findings) {
        let status = &self.pass.kafka.status;
        let is_ready = status.holds("Ready");
        let is_current = status.observed_generation == self.pass.kafka.metadata.generation;
        let why = if names::is_true(self.pass.kafka.annotation(names::PAUSE)) {
            format!("annotation {} is set; remove it, so that Strimzi can finish its work first", names::PAUSE)
        } else if !is_ready || !is_current || status.condition(PAUSED).is_some() {
            "Strimzi does not report the cluster as Ready; the adoption begins once it does".to_owned()
        } else {
            return;
        };
        findings.refuse_as(&Subject::Kafka, Reason::MissingResource, why);
    }

    /// Checks that these pods would learn their racks and addresses where Strimzi's run. This depends on the operator's
    /// permissions, so a preview cannot tell.
    pub(super) fn check_machines(&self, pods: Vec<Value>, findings: &mut Findings) {
        for (member, new) in self.members.iter().zip(pods) {
            let Some(old) = member.pod else { continue };
            let Some(machine) = old.machine() else { continue };
            let rack = render::awaited_rack(Pod::of(&new)).filter(|key| old.label(key).is_none());
            let no_rack = rack.and_then(|key| racks::of_machine(machine, key, self.pass.inquiry)?.err());
            let keys = Vec::from_iter(render::awaited_hosts(Pod::of(&new)));
            if let Some(why) = no_rack.or_else(|| hosts::of_machine(machine, &keys, self.pass.inquiry)?.err()) {
                let message = format!(
                    "pod {} would not learn its rack or address: {why}; check that node, and the chart's rbac.readNodes",
                    member.name
                );
                return findings.refuse_as(&Subject::Kafka, Reason::MissingResource, message);
            }
        }
    }

    /// Checks that Ottla's nodes can take the places of Strimzi's.
    pub(super) fn check(&self, cluster: &Cluster, objects: &[Object], findings: &mut Findings) {
        let closed = findings.warnings.extract_if(.., |warning| warning.reason == Reason::ListenerNotOpened);
        findings.refusals.extend(closed);
        checks::judge_configuration(self.pass.kafka, cluster, findings);
        // Whatever the ordinary plan would refuse must show now, while the cluster can still return.
        pool_size::inspect(&self.pass, cluster, objects, findings);
        let is_replaced = |key: &ObjectKey| matches!(key.kind, ObjectKind::Pod | ObjectKind::StrimziPodSet);
        let foreign = ownership::foreign(cluster, &cluster.nodes, objects, self.pass.inquiry)
            .into_iter()
            .filter(|key| !is_replaced(key) && !self.is_certificate_of_strimzi(key));
        let foreign = foreign.map(|key| format!("{key} is not Strimzi's, and Ottla needs its name; rename it"));
        let of_nodes = || self.members.iter().try_for_each(|member| self.check_node(cluster, member));
        for why in
            foreign.chain(inspect::inspect(objects)).chain(self.check_cluster(cluster).and_then(|()| of_nodes()).err())
        {
            findings.refuse_as(&Subject::Kafka, Reason::NotSupported, why);
        }
    }

    fn check_cluster(&self, cluster: &Cluster) -> Result<(), String> {
        let mut volumes = cluster.nodes.pools.iter().flat_map(|pool| &pool.storage.volumes);
        let wanted: BTreeSet<&str> = cluster.nodes.iter().map(|node| &*node.pod).collect();
        let present: BTreeSet<&str> = self.members.iter().map(|member| member.name).collect();
        // During a migration to KRaft, the controllers exist and still write to ZooKeeper.
        let mut configurations = self.members.iter().filter_map(|member| member.properties(self.pass.world));
        let is_migrating = configurations.any(|properties| properties.get("zookeeper.connect").is_some());
        let policy = names::network_policy(&cluster.name);
        Err(if is_migrating || !self.members.iter().any(Member::is_controller) {
            format!("the cluster uses ZooKeeper; finish a migration to KRaft with Strimzi, or {MIRROR}")
        } else if let Err(why) = self.check_store(cluster) {
            why
        } else if let Some(bytes) = cluster.config.get(JOURNAL_BYTES).filter(|bytes| bytes.trim() != "0") {
            format!(
                "{JOURNAL_BYTES} must be 0 during an adoption, because a broker that crashed could not return to Kafka \
                 (got {bytes}); set it afterwards"
            )
        } else if volumes.any(|volume| matches!(volume.source, VolumeSource::Ephemeral { .. })) {
            format!("a pool has ephemeral storage, which a new pod cannot take over; {MIRROR}")
        } else if let Err(why) = self.check_cert_manager(cluster) {
            why
        } else if let Some(other) = self.unserved_namespace() {
            format!(
                "spec.entityOperator watches namespace {other}, which nobody would serve; let Ottla's operator watch it, \
                 and set its {WATCHED_NAMESPACES} to true"
            )
        } else if let Some(why) = unmaintained_policy(&policy, self.pass.world, self.pass.settings) {
            why
        } else if let Some(pod) = wanted.symmetric_difference(&present).next() {
            format!("pod {pod} is not both in a pool and in a StrimziPodSet; pools cannot be scaled during an adoption")
        } else {
            return Ok(());
        })
    }

    /// Returns another namespace whose topics or users Strimzi serves, and Ottla would not.
    fn unserved_namespace(&self) -> Option<&str> {
        let kafka = self.pass.kafka;
        let watched = |entities| kafka.spec.watched_namespace(entities, kafka.namespace());
        let is_served = |other: &str| self.pass.settings.watched_namespaces && self.pass.settings.serves(other);
        let mut all = [Entities::Topics, Entities::Users].into_iter().filter_map(watched);
        all.find(|other| *other != kafka.namespace() && !is_served(other))
    }

    fn check_node(&self, cluster: &Cluster, member: &Member<'_>) -> Result<(), String> {
        let pod = member.name;
        let original = member.original().ok_or_else(|| format!("the entry of pod {pod} has lost {ORIGINAL}"))?;
        let version = Meta::of(&original).annotation(VERSION).unwrap_or("an unknown version");
        if !RELEASES.iter().any(|release| version.starts_with(release)) {
            let newest = validate::METADATA_VERSION;
            return Err(format!(
                "pod {pod} must run Kafka 3.9 to {newest} (got {version}); upgrade with Strimzi, or {MIRROR}"
            ));
        }
        if original["spec"]["containers"][0]["image"] == cluster.image {
            return Err(format!(
                "spec.kafka.image is {}, which holds no Ottla broker; remove the field, and name the image in Strimzi's \
                 STRIMZI_KAFKA_IMAGES instead",
                cluster.image
            ));
        }
        let mut nodes = cluster.nodes.with_pools();
        let (pool, node) = nodes
            .find(|(_, node)| node.pod == pod && node.id == member.id)
            .ok_or_else(|| format!("pod {pod} would get another node id; delete the claims of removed nodes"))?;
        let mut claims = pool.storage.volumes.iter().map(|volume| names::claim(&names::volume(volume.id), pod));
        if let Some(claim) = claims.find(|claim| !Pod::of(&original).claims().any(|used| used == claim)) {
            return Err(format!("pod {pod} does not use claim {claim}; volumes cannot be added during an adoption"));
        }
        let theirs = member.properties(self.pass.world);
        let theirs =
            theirs.ok_or_else(|| format!("ConfigMap {pod} lacks server.config; let Strimzi write it again"))?;
        let ours = Properties::parse(&render::properties_of_node(cluster, pool, node)).expect("the text is escaped");
        for key in COMPARED {
            let [theirs, ours] = [&theirs, &ours].map(|properties| properties.get(key).unwrap_or_default());
            // A placeholder stands for the address of the pod's machine.
            let mut items = theirs.split_terminator(',').filter(|item| !item.contains("${"));
            if let Some(item) = items.find(|item| !ours.split(',').any(|own| own == *item)) {
                return Err(format!(
                    "{key} of pod {pod} would lose {item} (it would be {ours}); undo any change to the spec, or {MIRROR}"
                ));
            }
        }
        Ok(())
    }
}
