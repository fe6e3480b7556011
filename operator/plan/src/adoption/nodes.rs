//! Renders Ottla's nodes for a mixed cluster. They use Strimzi's Services, CAs and claims as they are, and everything that
//! is written for them has a name that Strimzi does not use, except for the Certificates of cert-manager.

use ottla_model::finding::Findings;
use ottla_model::view::{Claim, Meta, StatefulSet};
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_pki::{Certificate, Role};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use super::Adoption;
use super::members::{Member, ORIGINAL};
use super::obstacles::VERSION;
use crate::model::{Cluster, ListenerType, Nodes, Pool, Spec};
use crate::plan::{Action, Wait};
use crate::rules::evictions::Budget;
use crate::rules::{Pass, addresses, certificates, detached, founding};
use crate::settings::Settings;
use crate::world::World;
use crate::{parts, render, running, validate};

/// Strimzi's clients of the replication listener, which keep running until the confirmation.
pub(super) const CLIENTS: [&str; 4] =
    ["entity-topic-operator", "entity-user-operator", "kafka-exporter", "cruise-control"];
const SESSION_TIMEOUT: &str = "broker.session.timeout.ms";
/// The user of Strimzi's images. Its group is 0.
const STRIMZI_USER: i64 = 1001;
/// Marks a claim that was Strimzi's. Its files belong to that user, unless the platform assigns users.
pub(crate) const FROM_STRIMZI: &str = "ottla.io/from-strimzi";

/// All that Ottla's nodes need in a mixed cluster.
pub(super) struct Rendered {
    /// The objects to apply.
    pub(super) objects: Vec<Object>,
    /// The entries for the StrimziPodSets, in the order of the members.
    pub(super) pods: Vec<Value>,
    pub(super) nodes: Nodes,
    /// The certificates that cert-manager has yet to issue.
    pub(super) waits: Vec<Wait>,
}

impl Adoption<'_> {
    /// Validates the resources and renders the nodes. Returns none only together with a refusal.
    pub(super) fn render(&self) -> (Option<Rendered>, Findings) {
        // The console needs a listener on every broker.
        let settings = &Settings { console: None, network_policies: true, ..self.pass.settings.clone() };
        let pass = &Pass { kafka: &self.as_adopted(), settings, ..self.pass };
        let (spec, mut findings) = validate::validate(pass);
        let Some(mut spec) = spec else { return (None, findings) };
        self.fit_in(&mut spec);
        let nodes = Nodes { pools: spec.draft.pools.clone(), ..Nodes::default() };
        let (listeners, exposing) = addresses::decide(pass, &spec, &nodes, &mut findings);
        let nodes = founding::hold_back(pass, nodes, &exposing);
        let (cluster, certificates, _, issuing) = running::assemble(pass, spec, nodes, listeners, &mut findings);
        let all = render::objects(pass, &cluster, &certificates, &Budget::default(), &render::Records::default());
        let mut objects: Vec<Object> = all.iter().filter_map(|object| self.beside_strimzi(object)).collect();
        // A ConfigMap is created first, because a return finds the Secrets by it. It is updated last, because it records
        // a revision that depends on the passwords.
        objects.sort_by_key(|one| one.key.kind == ObjectKind::ConfigMap && pass.world.get(&one.key).is_some());
        self.check(&cluster, &all, &mut findings);
        let pods: Option<Vec<Value>> = self.members.iter().map(|member| render_pod(member, &cluster, &all)).collect();
        let waits = issuing.waits.into_iter().filter(|wait| matches!(wait, Wait::Issued(..))).collect();
        (pods.map(|pods| Rendered { objects, pods, nodes: cluster.nodes, waits }), findings)
    }

    /// Changes the spec so that its nodes get along with Strimzi's.
    fn fit_in(&self, spec: &mut Spec) {
        (spec.cluster_ca.is_kept, spec.clients_ca.is_kept) = (false, false);
        if let Some(authorization) = &mut spec.draft.authorization {
            let subject = |client| format!("CN={}-{client},O={}", self.pass.kafka.name(), ottla_pki::ORGANIZATION);
            authorization.super_users.extend(CLIENTS.map(subject));
        }
        if self.pass.kafka.spec.cluster().setting(SESSION_TIMEOUT).is_none() {
            // Apache's brokers send heartbeats too rarely for the operator's short default.
            spec.draft.config.remove(SESSION_TIMEOUT);
        }
        // A node learns its machine's address only after it has started, and clients must trust it from the start.
        let inner = format!("{}-kafka-", spec.name);
        for listener in spec.draft.listeners.iter_mut().filter(|listener| listener.kind == ListenerType::NodePort) {
            let certificates = self.members.iter().filter_map(|member| self.node_certificate(member));
            let names = certificates.flat_map(|certificate| certificate.names).map(|name| name.to_string());
            listener.alternative_names.extend(names.filter(|name| !name.contains(&inner)));
        }
    }

    /// Returns an object of the ordinary plan as a mixed cluster needs it, if it does.
    fn beside_strimzi(&self, object: &Object) -> Option<Object> {
        match object.key.kind {
            ObjectKind::ConfigMap | ObjectKind::Secret if Meta::of(&object.body).label(names::POOL_NAME).is_some() => {
                Some(object.clone())
            }
            ObjectKind::Certificate => Some(object.clone()),
            // Policies add up, so this one lets the operator in. Without Strimzi's, it would lock Strimzi out.
            ObjectKind::NetworkPolicy if self.pass.world.get(&object.key).is_some() => {
                let mut body = object.body.clone();
                body["metadata"]["name"] = self.policy().name.into();
                Some(Object { key: self.policy(), body })
            }
            _ => None,
        }
    }

    fn policy(&self) -> ObjectKey {
        ObjectKind::NetworkPolicy.named(format!("{}-network-policy-adoption", self.pass.kafka.name()))
    }

    /// Deletes the objects of a mixed cluster. Secrets cannot be listed, so they go before the ConfigMaps that lead to them.
    pub(super) fn delete_rendered(&self) -> Vec<Action> {
        let cluster = self.pass.kafka.name();
        let delete = |key: ObjectKey, found: Option<&Value>| {
            let found = found.filter(|body| Meta::of(body).has_our_labels(cluster))?;
            Some(Action::Delete { key, uid: Meta::of(found).uid().to_owned() })
        };
        let configs = self.pass.world.config_maps_of(cluster);
        let of_pools = configs.filter_map(|(name, config)| {
            let mut secrets = certificates::delete_of_pool(cluster, config.label(names::POOL_NAME)?, self.pass.inquiry);
            secrets.pop().or_else(|| delete(ObjectKind::ConfigMap.named(name), Some(config.body())))
        });
        let certificates = self.written_certificates();
        let certificates = certificates.iter().filter_map(|key| delete(key.clone(), self.pass.inquiry.object(key)));
        of_pools.chain(certificates).chain(delete(self.policy(), self.pass.world.get(&self.policy()))).collect()
    }

    /// Returns when the first of the certificates expires that nobody renews during the pause.
    pub(super) fn expiry(&self) -> Option<Timestamp> {
        let cluster = self.pass.kafka.name();
        let authorities = [Role::Cluster, Role::Clients].map(|role| (names::authority(cluster, role)[1].clone(), "ca"));
        let others = authorities.into_iter().chain([(names::operator_certificates(cluster), names::OPERATOR_IDENTITY)]);
        let others = others.filter_map(|(secret, holder)| self.certificate(&secret, holder));
        let nodes = self.members.iter().filter_map(|member| self.node_certificate(member));
        nodes.chain(others).map(|certificate| certificate.expires).min()
    }

    /// Returns the certificate that Strimzi has issued to a node.
    fn node_certificate(&self, member: &Member<'_>) -> Option<Certificate> {
        self.certificate(member.name, member.name).or_else(|| self.certificate(&self.shared_secret(), member.name))
    }

    /// Returns the name of the Secret in which Strimzi before 0.46 keeps the keys of all nodes.
    pub(super) fn shared_secret(&self) -> String {
        format!("{}-kafka-brokers", self.pass.kafka.name())
    }

    /// Returns a certificate from one of Strimzi's Secrets.
    fn certificate(&self, secret: &str, holder: &str) -> Option<Certificate> {
        let secret = certificates::stored(self.pass.inquiry, secret)?.ok()?;
        Certificate::read_all(secret.data.get(&format!("{holder}.crt"))?).ok()?.into_iter().next()
    }
}

/// Renders a pod as its StatefulSet would, so that the StatefulSet can later take it over while it runs.
fn render_pod(member: &Member<'_>, cluster: &Cluster, objects: &[Object]) -> Option<Value> {
    let key = ObjectKind::StatefulSet.named(member.set_name);
    let (set, original) = (&objects.iter().find(|object| object.key == key)?.body, member.original()?);
    let is_detached = detached::nodes(&cluster.nodes).any(|node| node.pod == member.name);
    let mut pod = detached::render_pod(StatefulSet::of(set), member.name, is_detached).body;
    let metadata = &mut pod["metadata"];
    // Strimzi's Services select pods by Strimzi's labels.
    for (key, value) in original["metadata"]["labels"].as_object()? {
        metadata["labels"].as_object_mut()?.entry(key).or_insert_with(|| value.clone());
    }
    // If the pause is removed, Strimzi refuses to touch pods whose version it does not know.
    metadata["annotations"][VERSION] = original["metadata"]["annotations"][VERSION].clone();
    metadata["annotations"][ORIGINAL] = original.to_string().into();
    let spec = &mut pod["spec"];
    // In a mixed cluster, nothing would correct a broker that has fallen back to its host IP.
    let arguments = spec["containers"][0]["args"].as_array_mut()?;
    if let Some(place) = arguments.iter().position(|argument| argument == "--host-default") {
        arguments.drain(place..place + 2);
    }
    // Strimzi's Services refer to ports by name.
    let theirs = || original["spec"]["containers"][0]["ports"].as_array().into_iter().flatten();
    for port in spec["containers"][0]["ports"].as_array_mut()? {
        if let Some(same) = theirs().find(|other| other["containerPort"] == port["containerPort"]) {
            port["name"] = same["name"].clone();
        }
    }
    Some(pod)
}

/// Marks Strimzi's volumes, and runs their pools as Strimzi's user for good. Kubernetes cannot change the owner of files
/// on every kind of volume, and takes long where it can.
pub(crate) fn keep_user(pools: &mut [Pool], world: &World, settings: &Settings) {
    let is_inherited = |pool: &&mut Pool| {
        world.claims().any(|(name, claim)| {
            is_from_strimzi(claim) && pool.nodes.iter().any(|node| names::is_claim_of(name, &node.pod))
        })
    };
    for pool in pools.iter_mut().filter(is_inherited) {
        pool.templates.claim.annotations.insert(FROM_STRIMZI.to_owned(), "true".to_owned());
        if settings.assigned_users {
            continue;
        }
        let context = pool.templates.pod_spec.spec.security_context.get_or_insert_with(|| {
            let mut context = parts::pod_security(settings);
            (context.run_as_user, context.run_as_group, context.fs_group) = (None, None, Some(0));
            context
        });
        context.run_as_user.get_or_insert(STRIMZI_USER);
        context.run_as_group.get_or_insert(0);
    }
}

/// Returns whether a claim is or was Strimzi's.
pub(crate) fn is_from_strimzi(claim: Claim<'_>) -> bool {
    claim.is_strimzis() || claim.annotation(FROM_STRIMZI).is_some()
}
