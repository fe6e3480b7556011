//! The steps after the confirmation. The StrimziPodSets are deleted last, and leave their pods to the ordinary plan.
//!
//! Strimzi may still be watching, so it stays paused until the user removes the pause.

use ottla_crds::{CommonStatus, Condition, Part, Status};
use ottla_model::view::{Meta, Pod};
use ottla_model::{ObjectKey, ObjectKind, names};
use ottla_vocabulary::Timestamp;
use serde_json::{Map, Value, json};

use super::{Adoption, POLL_MS, PROGRESS, Report, STAGE, VOTERS, members, nodes, obstacles};
use crate::plan::{Action, Plan};
use crate::rules::Pass;

/// Strimzi's Deployments whose work Ottla's operator and brokers do.
const COMPONENTS: [&str; 3] = ["entity-operator", "kafka-exporter", "cruise-control"];

impl<'a> Adoption<'a> {
    /// Plans the next step of a confirmed adoption.
    pub(super) fn hand_over(&self) -> Plan {
        let sets = self.pass.world.pod_sets(self.pass.kafka.name());
        if self.members.iter().any(|member| !members::is_ottla(member.entry)) {
            return self.blocked(obstacles::STRIMZI_IS_BACK);
        }
        let delete = |(key, body)| Action::Delete { key, uid: Meta::of(body).uid().to_owned() };
        let mut actions = self.lock_out();
        actions.extend(self.superseded().into_iter().map(delete));
        if actions.is_empty() {
            actions = self.release();
        }
        if actions.is_empty() && !sets.is_empty() {
            actions = self.take_spare_claims();
        }
        if !actions.is_empty() {
            return self.moving("Confirming: removing what only Strimzi needed", actions);
        }
        // Two user operators could give a new user two passwords.
        if let Some((pod, _)) = self.pass.world.pods().find(|(_, pod)| self.is_of_component(**pod)) {
            return self.moving(&format!("Confirming: waiting for pod {pod} to stop"), Vec::new());
        }
        if sets.is_empty() {
            return self.run();
        }
        let orphan = |(name, set): (&str, Meta<'_>)| Action::Replace {
            key: ObjectKind::StrimziPodSet.named(name),
            uid: set.uid().to_owned(),
            because: "a StatefulSet takes them over".to_owned(),
        };
        let sets = sets.into_iter().filter(|(_, set)| !set.is_terminating());
        self.moving("Confirming: replacing the StrimziPodSets", sets.map(orphan).collect())
    }

    /// Removes the Kafka version from the pods. Without it Strimzi refuses to restart them, even if its pause is lost.
    fn lock_out(&self) -> Vec<Action> {
        let annotation = obstacles::VERSION;
        let pods = self.pass.world.pods();
        let pods = pods.filter(|(_, pod)| members::is_ottla(*pod) && pod.annotation(annotation).is_some());
        pods.map(|(name, _)| Action::Annotate { key: ObjectKind::Pod.named(name), annotation, value: None }).collect()
    }

    /// Returns Strimzi's objects that are deleted: its other components, and the configurations and keys of its nodes.
    pub(super) fn superseded(&self) -> Vec<(ObjectKey, &'a Value)> {
        let cluster = self.pass.kafka.name();
        let mut keys = COMPONENTS.map(|name| ObjectKind::Deployment.named(format!("{cluster}-{name}"))).to_vec();
        keys.extend(nodes::CLIENTS.map(|name| ObjectKind::Secret.named(format!("{cluster}-{name}-certs"))));
        keys.extend(
            [format!("{cluster}-trustbundle"), self.shared_secret()].map(|name| ObjectKind::Secret.named(name)),
        );
        keys.extend(nodes::CLIENTS.map(|name| ObjectKind::ConfigMap.named(format!("{cluster}-{name}-config"))));
        for member in &self.members {
            keys.extend([ObjectKind::ConfigMap, ObjectKind::Secret].map(|kind| kind.named(member.name)));
        }
        let others = self.pass.world.iter().filter(|(key, body)| {
            !matches!(key.kind, ObjectKind::Pod | ObjectKind::PersistentVolumeClaim)
                && self.is_of_component(Meta::of(body))
        });
        keys.extend(others.map(|(key, _)| key.clone()));
        keys.sort();
        keys.dedup();
        let found = keys.into_iter().filter_map(|key| self.pass.inquiry.object(&key).map(|body| (key, body)));
        found.filter(|(_, body)| self.is_of_cluster(Meta::of(body)) && !Meta::of(body).is_terminating()).collect()
    }

    /// Removes Strimzi's owner references from the objects that may have to outlive their owner. A deleted pool needs its
    /// claims and Services until it is drained. The ordinary plan adds the references that are wanted.
    fn release(&self) -> Vec<Action> {
        let cluster = self.pass.kafka.name();
        names::authority_secrets(cluster)
            .iter()
            .for_each(|name| _ = self.pass.inquiry.object(&ObjectKind::Secret.named(name)));
        let kinds = [ObjectKind::PersistentVolumeClaim, ObjectKind::Service, ObjectKind::Secret];
        let objects = self
            .pass
            .world
            .iter()
            .filter(|(key, body)| kinds.contains(&key.kind) && self.is_of_cluster(Meta::of(body)));
        let release = |(key, body): (&ObjectKey, &Value)| {
            let owners = body["metadata"]["ownerReferences"].as_array()?;
            let is_kept = |owner: &&Value| owner["kind"] != "Kafka" && owner["kind"] != "KafkaNodePool";
            let kept: Vec<&Value> = owners.iter().filter(is_kept).collect();
            let (key, because) = (key.clone(), "Ottla decides when it is deleted".to_owned());
            // GitOps tools delete objects that have their labels and no owner.
            let tracking = body["metadata"]["labels"].as_object()?.keys().filter(|key| names::is_tracking(key));
            let labels = Map::from_iter(tracking.map(|key| (key.clone(), Value::Null)));
            let patch = json!({"metadata": {"ownerReferences": kept, "labels": labels}});
            (kept.len() < owners.len()).then_some(Action::Patch { key, patch, because })
        };
        objects.filter_map(release).collect()
    }

    /// Labels the claims of nodes that Strimzi has removed as Ottla's, so that a pool can grow onto them again.
    fn take_spare_claims(&self) -> Vec<Action> {
        let pods = self.pass.world.pods().map(|(_, pod)| pod);
        let used = Vec::from_iter(pods.chain(self.members.iter().map(|it| it.entry)).flat_map(Pod::claims));
        let claims = self.pass.world.claims();
        let take = |(name, _)| Action::Patch {
            key: ObjectKind::PersistentVolumeClaim.named(name),
            patch: json!({"metadata": {
                "labels": {names::MANAGED_BY: names::OPERATOR},
                "annotations": {
                    names::CLUSTER_ID: self.pass.kafka.status.cluster_id,
                    nodes::FROM_STRIMZI: "true",
                    crate::rules::leftovers::LEFT: "true",
                },
            }}),
            because: "a later node may use it".to_owned(),
        };
        claims.filter(|(name, claim)| self.is_of_cluster(**claim) && !used.contains(name)).map(take).collect()
    }

    /// Returns the ordinary plan, with the progress of the adoption.
    fn run(&self) -> Plan {
        let mut plan = crate::kafka::plan_own(&Pass { kafka: &self.as_adopted(), ..self.pass });
        let status = CommonStatus::decode(&plan.status);
        let is_ready = plan.is_settled() && status.holds("Ready");
        let mut report = Report { leaves_status: self.has_paused(), ..Report::default() };
        let progress = if !is_ready {
            let why = status.conditions().first().and_then(Condition::message);
            let why = why.unwrap_or("taking over Strimzi's objects");
            Some(format!("Confirming: {}", plan.waits.first().map_or(why.to_owned(), ToString::to_string)))
        } else if self.pass.kafka.annotation(VOTERS).is_some() {
            let quorum = plan.access.clone().and_then(|access| self.pass.inquiry.members(access)?.ok());
            report.annotations.extend(quorum.filter(|quorum| quorum.is_dynamic).map(|_| (VOTERS, None)));
            plan.again_at = Some(Timestamp(self.pass.now.0 + POLL_MS));
            Some("Confirming: waiting for the controllers to raise kraft.version".to_owned())
        } else if self.has_paused() {
            Some(format!("Confirmed; stop Strimzi from watching this resource, and only then remove {}", names::PAUSE))
        } else {
            report.annotations.insert(STAGE, None);
            None
        };
        report.annotations.insert(PROGRESS, progress);
        Plan { adoption: Some(report), ..plan }
    }

    /// Returns whether Strimzi created an object for this cluster.
    fn is_of_cluster(&self, object: Meta<'_>) -> bool {
        object.is_strimzis()
            && object.label(names::CLUSTER) == Some(self.pass.kafka.name())
            && !object.is_of_other_kind()
    }

    fn is_of_component(&self, object: Meta<'_>) -> bool {
        let name =
            object.label(names::NAME).and_then(|name| name.strip_prefix(self.pass.kafka.name())?.strip_prefix('-'));
        self.is_of_cluster(object) && name.is_some_and(|name| COMPONENTS.contains(&name))
    }
}
