//! Clusters whose resource is paused or refused. Their brokers keep running, and their topics and users are still served. The
//! certificates of a refused or hibernating cluster are renewed by its [last accepted](crate::accepted) spec.

pub(crate) mod healing;

use ottla_crds::Kafka;
use ottla_model::document::Document;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::time::text_of;
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_pki::Certificate;
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::accepted;
use crate::access;
use crate::difference;
use crate::model::{Cluster, UserController};
use crate::parts;
use crate::plan::{Action, Plan};
use crate::question::Inquiry;
use crate::rules::certificates::{self, Certificates};
use crate::rules::{addresses, console, hosts, ownership, racks, removal};
use crate::settings::{KeyPattern, Settings};
use crate::status;
use crate::validate;

/// How long before expiry a refused cluster reports its certificates: the default of `renewalDays`.
const NOTICE_MS: i64 = 30 * 24 * 60 * 60 * 1000;

/// The certificates of a refused cluster, as its last accepted spec asks for them.
pub(crate) struct Renewal {
    cluster: Cluster,
    certificates: Certificates,
}

/// Plans the certificates of a refused cluster. Returns `None` if no accepted spec is known, or if that is refused too.
pub(crate) fn decide_renewal(
    kafka: &Kafka,
    inquiry: &Inquiry<'_>,
    settings: &Settings,
    now: Timestamp,
    findings: &mut Findings,
) -> Option<Renewal> {
    if !is_deployed(kafka, inquiry) {
        return None;
    }
    let (accepted, pools) = accepted::recall(kafka, inquiry)?;
    let (cluster, mut found) = validate::validate(&accepted, &Vec::from_iter(&pools), inquiry.world, settings);
    let mut cluster = cluster?;
    for (authority, field) in [(&mut cluster.cluster_ca, "clusterCa"), (&mut cluster.clients_ca, "clientsCa")] {
        // The user may have stored a CA of their own already, which must not be overwritten.
        authority.is_kept &= kafka.spec[field]["generateCertificateAuthority"] != false;
        if authority.cert_manager.is_some() && kafka.spec[field]["type"] != accepted.spec[field]["type"] {
            return None;
        }
    }
    // Certificates list the addresses of listeners.
    addresses::decide(&mut cluster, inquiry, now, &mut found);
    let mut certificates = certificates::decide(&mut cluster, inquiry, now, &mut found);
    if !found.refusals.is_empty() || !ownership::foreign(&cluster, &certificates.secrets, inquiry).is_empty() {
        inquiry.withdraw_key_requests();
        return None;
    }
    findings
        .warnings
        .extend(found.warnings.into_iter().filter(|warning| warning.reason == Reason::CertificateAuthority));
    cluster.trusted.clone_from(&certificates.authorities);
    certificates.secrets.iter_mut().for_each(parts::mark);
    Some(Renewal { cluster, certificates })
}

impl Renewal {
    /// Adds the steps that write Secrets, record what pods have loaded, and tell the console. No pod is restarted.
    pub(crate) fn add_to(self, plan: &mut Plan, inquiry: &Inquiry<'_>) {
        let Renewal { mut cluster, certificates } = self;
        let writes = difference::changes(&certificates.secrets, inquiry.world).actions;
        let pending = writes.iter().map(Action::target).collect();
        let loaded = certificates::loaded::decide(&cluster, &certificates, &pending, inquiry);
        if !writes.is_empty() {
            // `Progress` needs them to hold a certificate back when its key could not be written.
            plan.objects = certificates.secrets;
        }
        plan.actions.extend(writes.into_iter().chain(loaded.actions));
        plan.waits.extend(loaded.waits);
        plan.issued = certificates.issued;
        plan.again_at = certificates.due_at;
        status::update_certificates(&mut plan.status, &cluster);
        cluster.departing = removal::find_departing(&cluster, inquiry.world);
        console::confirm_guard(&mut cluster, inquiry.world);
        plan.console = console::republish(&cluster, inquiry);
    }
}

/// Adds a refusal if the cluster's certificates expire soon. It is for a cluster that has no [`Renewal`].
pub(crate) fn report_expiry(kafka: &Kafka, inquiry: &Inquiry<'_>, now: Timestamp, findings: &mut Findings) {
    if inquiry.world.named(ObjectKind::Service, &names::bootstrap_service(kafka.name())).is_none() {
        return;
    }
    let [_, name] = names::authority(kafka.name(), ottla_pki::Role::Cluster);
    let secret = certificates::stored(inquiry, &name).and_then(Result::ok);
    let chain = secret.and_then(|secret| Certificate::read_all(secret.data.get(names::TRUSTSTORE)?).ok());
    if let Some(first) = chain.unwrap_or_default().first().filter(|first| first.expires.0 - NOTICE_MS <= now.0) {
        let message = format!(
            "no certificate is renewed until the resource is corrected, and the one in Secret {name} expires at {}",
            text_of(first.expires)
        );
        findings.refuse_as(&Subject::Kafka, Reason::CertificateAuthority, message);
    }
}

/// Returns a plan that sets only the labels and annotations that pods need to start. If the cluster exists, the plan
/// includes the access to its brokers and its topic and user controllers.
pub(crate) fn plan(kafka: &Kafka, inquiry: &Inquiry<'_>, settings: &Settings) -> Plan {
    if !is_deployed(kafka, inquiry) {
        return Plan::default();
    }
    let accepted = accepted::recall(kafka, inquiry).map(|(accepted, _)| accepted);
    let in_force = accepted.as_ref().unwrap_or(kafka);
    let document = Document::new("spec", &in_force.spec);
    let mut actions = racks::decide(kafka.name(), inquiry, &mut Findings::default());
    actions.extend(hosts::decide(kafka.name(), inquiry, &mut Findings::default()));
    Plan {
        actions,
        access: Some(access::to_cluster(kafka.name(), kafka.namespace(), inquiry)),
        topics: validate::topics(in_force, &document.place(), settings, &mut Findings::default()),
        users: users(kafka, accepted.as_ref(), settings),
        ..Plan::default()
    }
}

/// Returns whether this operator has created the bootstrap Service for this very resource.
pub(crate) fn is_deployed(kafka: &Kafka, inquiry: &Inquiry<'_>) -> bool {
    let service = inquiry.world.named(ObjectKind::Service, &names::bootstrap_service(kafka.name()));
    let uid = kafka.metadata.uid.as_deref().unwrap_or_default();
    // Strimzi's Service has the same name and the same owner.
    service
        .map(Meta::of)
        .is_some_and(|it| it.has_our_labels(kafka.name()) && it.is_owned_by(uid) && !it.is_terminating())
}

/// Returns the user controller according to the last accepted spec. If that is unknown, users are served but none is
/// removed.
fn users(kafka: &Kafka, accepted: Option<&Kafka>, settings: &Settings) -> Option<UserController> {
    let read = |kafka: &Kafka| {
        validate::users(kafka, &Document::new("spec", &kafka.spec).place(), settings, &mut Findings::default())
    };
    match accepted {
        Some(accepted) => read(accepted),
        None => Some(UserController {
            ignored: KeyPattern::read(".*").expect("it is a regular expression"),
            ..read(kafka)?
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Action, Answer, World, plan_kafka};
    use ottla_pki::PrivateKey;
    use serde_json::json;

    fn kafka(replicas: &Value) -> Kafka {
        let listener = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
        let part = json!({"replicas": replicas, "listeners": [listener], "storage": {"type": "ephemeral"}});
        let spec = json!({"kafka": part, "entityOperator": {"topicOperator": {"watchedNamespace": "other"}}});
        let mut kafka = Kafka::new("streams", "my-cluster", spec);
        kafka.metadata.uid = Some("u".to_owned());
        kafka
    }

    #[test]
    fn the_brokers_of_a_refused_or_paused_cluster_are_known() {
        let settings = Settings { watched_namespaces: true, ..Settings::default() };
        let served = |kafka: &Kafka, world: &World| {
            let plan = plan_kafka(kafka, &[], world, &settings, Default::default());
            (plan.access, plan.topics)
        };
        let mut nothing = World::default();
        let before = loop {
            let plan = plan_kafka(&kafka(&json!(1)), &[], &nothing, &settings, Default::default());
            if plan.questions.is_empty() {
                break plan;
            }
            let key = || Answer::PrivateKey(PrivateKey::sample().unwrap());
            plan.questions.into_iter().for_each(|question| nothing.learn(question, key()));
        };
        let mut world = World::default();
        assert_eq!(served(&kafka(&json!("many")), &world), (None, None), "nothing stands yet");
        for action in before.actions {
            let Action::Apply(object) = action else { panic!("nothing stands yet") };
            world.insert(object);
        }
        let expected = served(&kafka(&json!(1)), &world);
        assert!(expected.0.as_ref().is_some_and(|access| access.credentials.is_some()) && expected.1.is_some());
        assert_eq!(served(&kafka(&json!("many")), &world), expected);
        let mut moved = kafka(&json!("many"));
        moved.spec["entityOperator"]["topicOperator"]["watchedNamespace"] = json!("third");
        assert_eq!(served(&moved, &world), expected, "topics follow the last accepted spec");
        let mut paused = kafka(&json!(1));
        paused.metadata.annotations = Some(names::keys([(names::PAUSE, "true")]));
        assert_eq!(served(&paused, &world), expected);
        let mut another = kafka(&json!("many"));
        another.metadata.uid = Some("v".to_owned());
        assert_eq!(served(&another, &world), (None, None), "it belongs to another resource");
    }
}
