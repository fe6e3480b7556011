//! Lists what an adoption would change, and what stands in its way. It uses the rules that the operator follows.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_vocabulary::Timestamp;

use super::obstacles::VERSION;
use super::{Adoption, TieredStore, members};
use crate::layout::Layout;
use crate::question::{Inquiry, Question};
use crate::rules::{Pass, detached};
use crate::settings::Settings;
use crate::world::World;

/// The outcome of a check. It is provisional while it has questions.
#[derive(Debug)]
pub struct Preview {
    /// The objects that have to be read.
    pub questions: Vec<Question>,
    /// The changes, in order.
    pub changes: Vec<Change>,
    /// The obstacles, and the fields that would lose their effect.
    pub findings: Findings,
    /// The release of Kafka that Strimzi runs.
    pub version: Option<String>,
    /// The store of tiered topics, whose segments the caller has to check.
    pub store: Option<TieredStore>,
}

/// What happens to one object.
#[derive(Debug)]
pub struct Change {
    /// True if the change happens only after the user confirms.
    pub is_final: bool,
    /// The object's kind and name.
    pub object: String,
    /// The change.
    pub what: &'static str,
}

/// Checks a cluster. Returns `None` if Strimzi does not run it.
pub fn preview(
    kafka: &Kafka,
    pools: &[KafkaNodePool],
    world: &World,
    settings: &Settings,
    now: Timestamp,
) -> Option<Preview> {
    let layout = Layout::decide(kafka, pools, world);
    let (inquiry, pools) = (Inquiry::new(world), layout.pools());
    let members = Some(members::of(kafka.name(), world)).filter(|members| !members.is_empty())?;
    let adoption = Adoption::new(Pass { kafka, pools: &pools, world, inquiry: &inquiry, settings, now }, members);
    let (rendered, mut findings) = adoption.render();
    if !adoption.has_paused() {
        adoption.check_rest(&mut findings);
    }
    // These notes are about settings that have another effect than in Strimzi.
    findings.warnings.extend(findings.notes.extract_if(.., |note| note.reason == Reason::Configuration));
    if kafka.spec.cruise_control.is_some() {
        let message = "spec.cruiseControl gets no metrics from Ottla's nodes; let running KafkaRebalances finish, and start none until you confirm";
        findings.warn(&Subject::Kafka, Reason::CruiseControl, message.to_owned());
    }
    if let Some(message) = rendered.as_ref().and_then(|rendered| detached::describe_need(&rendered.nodes)) {
        findings.warn(&Subject::Kafka, Reason::MissingResource, message);
    }
    let mut changes = Vec::new();
    let mut add =
        |is_final, object: &dyn ToString, what| changes.push(Change { is_final, object: object.to_string(), what });
    add(false, &format!("Kafka {}", kafka.name()), "paused for Strimzi");
    for object in rendered.iter().flat_map(|rendered| &rendered.objects) {
        add(
            false,
            &object.key,
            if adoption.is_certificate_of_strimzi(&object.key) { "issued again" } else { "created" },
        );
    }
    for member in &adoption.members {
        let pod = ObjectKind::Pod.named(member.name);
        if adoption.store.is_some() && member.entry.is_broker() {
            add(true, &pod, "stopped together with all brokers, and started with Ottla; the cluster is down meanwhile");
        } else {
            add(false, &pod, "restarted with Ottla, on the same volumes");
        }
    }
    let superseded = adoption.superseded();
    superseded.iter().for_each(|(key, _)| add(true, key, "deleted"));
    let kept = world
        .iter()
        .filter(|(key, body)| Meta::of(body).is_strimzis() && superseded.iter().all(|(gone, _)| gone != *key));
    for (key, _) in kept {
        match key.kind {
            ObjectKind::Pod => {}
            ObjectKind::StrimziPodSet => add(true, key, "replaced by a StatefulSet; its pods restart once more"),
            _ => add(true, key, "taken over"),
        }
    }
    let policy = ObjectKind::NetworkPolicy.named(names::network_policy(kafka.name()));
    if settings.network_policies && world.get(&policy).is_none() {
        add(true, &policy, "created; it admits everyone to listeners without networkPolicyPeers");
    }
    if settings.network_policies && settings.metrics_namespaces.is_empty() {
        let what = "closed to other namespaces for the operator, for JMX without a password, and for resources without \
                    metricsConfig; list the namespace of Prometheus in the chart's metricsNamespaces";
        add(false, &"metrics", what);
    }
    inquiry.withdraw_key_requests();
    let version = adoption.members[0].original().and_then(|pod| Meta::of(&pod).annotation(VERSION).map(str::to_owned));
    let store = adoption.store;
    Some(Preview { questions: inquiry.questions(), changes, findings, version, store })
}
