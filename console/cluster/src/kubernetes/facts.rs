//! Picks the objects of one cluster from all that are known.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_advice::{Seen, cluster};
use ottla_crds::registry_schema::SchemaSpec;
use ottla_crds::{Kind, Part};
use ottla_model::{fingerprint, names, tenancy};
use ottla_vocabulary::NodeId;
use serde_json::Value;

use super::{Change, Claim, Event, Owner, Pod, Resource};

/// The most events of a cluster, which is the most rows that a page holds.
const EVENTS_MAX: usize = 500;

/// An object in compact form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    /// A custom resource.
    Resource(Arc<Resource>),
    /// A pod.
    Pod(Box<Pod>),
    /// A claim.
    Claim(Box<Claim>),
    /// An event.
    Event(Box<Event>),
}

/// The objects that belong to a cluster, as its operator has decided. A spec is no evidence: it could name the
/// namespace of another team.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Scope {
    /// The namespace of its Kafka resource.
    pub namespace: String,
    /// The name of that resource.
    pub name: String,
    /// The namespace of its KafkaTopics, if the operator serves them.
    pub topics_namespace: Option<String>,
    /// The namespace of its KafkaUsers, if the operator serves them. It then removes the ACLs, quotas and passwords of
    /// users without a KafkaUser.
    pub users_namespace: Option<String>,
    /// The prefix of each tenant, by its namespace.
    pub tenants: BTreeMap<String, String>,
    /// The id of the node in each pod.
    pub nodes: BTreeMap<String, NodeId>,
    /// The kinds, namespaces and names of the registries, Connect clusters and mirrors that store their data in it.
    pub services: BTreeSet<(Kind, String, String)>,
    /// False with `ottla up`, where kubectl has no use and files own all resources.
    pub is_on_kubernetes: bool,
}

/// The objects of one cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Facts {
    /// The cluster.
    pub scope: Scope,
    /// Its Kafka resource.
    pub kafka: Option<Arc<Resource>>,
    /// The KafkaTopics that the operator enforces, by the topic's name.
    pub topics: BTreeMap<String, Arc<Resource>>,
    /// The topics that several KafkaTopics name. Deleting one of those leaves the topic.
    pub shared_topics: BTreeSet<String>,
    /// Its KafkaUsers, including paused ones, by the principal without `User:`.
    pub users: BTreeMap<String, Arc<Resource>>,
    /// Its pools, rebalances, registries, Schemas, Connect clusters, connectors and mirrors; see [`Facts::of_kind`].
    pub others: Vec<Arc<Resource>>,
    /// The pods of its brokers and controllers.
    pub pods: Vec<Pod>,
    /// Their claims.
    pub claims: Vec<Claim>,
    /// The latest events about its resources other than topics and users, and about pods and claims; newest first.
    pub events: Vec<Event>,
    /// The kinds that cannot be watched at present, with the errors. Their objects may be stale or missing.
    pub gaps: Vec<String>,
}

impl Item {
    /// Reads an object. Returns `None` for a kind that the console has no use for.
    pub fn read(document: &Value) -> Option<Item> {
        Some(match document["kind"].as_str()? {
            "Pod" => Item::Pod(Box::new(Pod::read(document))),
            "PersistentVolumeClaim" => Item::Claim(Box::new(Claim::read(document))),
            "Event" => Item::Event(Box::new(Event::read(document)?)),
            _ => Item::Resource(Arc::new(Resource::read(document)?)),
        })
    }
}

impl Facts {
    /// Picks the objects of a cluster.
    pub fn gather<'a>(scope: Scope, items: impl Iterator<Item = &'a Item> + Clone) -> Facts {
        let mut facts = Facts { scope, ..Facts::default() };
        for item in items.clone() {
            let Scope { namespace, name, nodes, .. } = &facts.scope;
            let is_ours = |home: &String, cluster: &Option<String>| home == namespace && cluster.as_ref() == Some(name);
            match item {
                Item::Resource(resource) => facts.take(resource),
                Item::Pod(pod) if is_ours(&pod.namespace, &pod.cluster) => {
                    facts.pods.push(Pod { node: nodes.get(&pod.name).copied(), ..Pod::clone(pod) });
                }
                Item::Claim(claim) if is_ours(&claim.namespace, &claim.cluster) => {
                    facts.claims.push(Claim::clone(claim));
                }
                Item::Pod(_) | Item::Claim(_) | Item::Event(_) => {}
            }
        }
        facts.topics.retain(|_, resource| resource.is_reconciled);
        let events = items.filter_map(|item| if let Item::Event(event) = item { Some(&**event) } else { None });
        let mut events: Vec<&Event> = events.filter(|event| facts.is_concerned_by(event)).collect();
        events.sort_by_key(|event| std::cmp::Reverse(event.at));
        facts.events = events.into_iter().take(EVENTS_MAX).cloned().collect();
        facts.pods.sort_by_key(|pod| pod.node);
        facts
    }

    /// Returns the resources of a kind.
    pub fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &Arc<Resource>> {
        let all = self.kafka.iter().chain(self.topics.values()).chain(self.users.values()).chain(&self.others);
        all.filter(move |resource| resource.kind == kind)
    }

    /// Returns the KafkaConnector of a connector. `connect` is the name of its Connect cluster in the console.
    pub fn connector(&self, connect: &str, name: &str) -> Option<&Arc<Resource>> {
        self.of_kind(Kind::KafkaConnector).find(|one| {
            let workers =
                self.scope.service_name(Kind::KafkaConnect, &one.namespace, one.cluster.as_deref().unwrap_or(""));
            one.name == name && workers == connect
        })
    }

    /// Returns the KafkaConnect or the mirror that has this name in the console.
    pub fn workers(&self, connect: &str) -> Option<&Arc<Resource>> {
        let mut all = self.others.iter().filter(|one| Kind::WORKERS.contains(&one.kind));
        all.find(|one| self.scope.service_name(one.kind, &one.namespace, &one.name) == connect)
    }

    /// Returns the pod of a node.
    pub fn pod(&self, node: NodeId) -> Option<&Pod> {
        self.pods.iter().find(|pod| pod.node == Some(node))
    }

    /// Returns the work that the operator has not finished, for `ClusterFacts::operator`.
    pub fn operator(&self) -> Vec<Seen<cluster::Condition>> {
        self.kafka.as_ref().map(|kafka| ottla_observer::conditions(&kafka.status())).unwrap_or_default()
    }

    /// Returns the reasons why some workers cannot be asked. Those that are scaled to zero are stopped on purpose.
    pub fn unlisted_workers(&self) -> impl Iterator<Item = String> {
        let all = self.others.iter().filter(|one| Kind::WORKERS.contains(&one.kind) && one.spec()["replicas"] != 0);
        all.filter(|one| one.status()["url"].is_null())
            .map(|one| format!("{} has no URL; its status says why", one.name))
    }

    /// Returns the change that asks the operator to restart a node once that is safe. Returns `None` if the node has no
    /// pod, and with `ottla up`, which takes no such requests.
    pub fn restart(&self, node: NodeId) -> Option<Change> {
        self.pod(node).filter(|_| self.scope.is_on_kubernetes).map(Change::restart)
    }

    /// Returns the change that creates a KafkaUser with a spec, or `None` if the operator serves no users.
    pub fn create_user(&self, name: &str, spec: &Value) -> Option<Change> {
        let tenant = tenancy::split(name).0.filter(|tenant| self.scope.tenants.contains_key(*tenant));
        let name = tenant.map_or(name, |_| tenancy::split(name).1);
        Some(self.create(Kind::KafkaUser, tenant.or(self.scope.users_namespace.as_deref())?, name, spec))
    }

    /// Returns the change that creates a KafkaTopic with a spec, or `None` if the operator serves no topics.
    pub fn create_topic(&self, topic: &str, mut spec: Value) -> Option<Change> {
        let is_plain = |letter: char| letter.is_ascii_alphanumeric();
        let mut name = topic.to_owned();
        // Strimzi's topic operator derived names in the same way.
        if !names::is_valid(topic) || topic.contains("..") || topic.contains(".-") || topic.contains("-.") {
            let words: Vec<&str> = topic.split(|letter| !is_plain(letter)).filter(|word| !word.is_empty()).collect();
            let start: String = words.join("-").to_lowercase().chars().take(200).collect();
            name = format!("{start}-{}", fingerprint::of_text(topic)).trim_start_matches('-').to_owned();
            spec["topicName"] = topic.into();
        }
        let namespace = self.scope.tenant_of(topic).or(self.scope.topics_namespace.as_deref())?;
        Some(self.create(Kind::KafkaTopic, namespace, &name, &spec))
    }

    fn create(&self, kind: Kind, namespace: &str, name: &str, spec: &Value) -> Change {
        let scope = &self.scope;
        let home = scope.tenants.contains_key(namespace).then_some(scope.namespace.as_str());
        Change::create(
            kind,
            [namespace, name, &scope.name],
            home,
            spec,
            (!scope.is_on_kubernetes).then_some(Owner::MANIFESTS),
        )
    }

    fn take(&mut self, resource: &Arc<Resource>) {
        let scope = &self.scope;
        let has_label = resource.cluster.as_ref() == Some(&scope.name);
        let is_in = |namespace: Option<&String>| has_label && namespace == Some(&resource.namespace);
        let has =
            |kind: Kind, name: &str| scope.services.contains(&(kind, resource.namespace.clone(), name.to_owned()));
        let is_ours = match resource.kind {
            Kind::Kafka => resource.namespace == scope.namespace && resource.name == scope.name,
            _ if resource.cluster_namespace.is_some() => has_label && scope.grants(resource),
            Kind::KafkaTopic => {
                is_in(scope.topics_namespace.as_ref()) && scope.tenant_of(&resource.kafka_name).is_none()
            }
            Kind::KafkaUser => is_in(scope.users_namespace.as_ref()),
            Kind::KafkaNodePool | Kind::KafkaRebalance => is_in(Some(&scope.namespace)),
            Kind::KafkaConnector => resource.cluster.as_ref().is_some_and(|workers| has(Kind::KafkaConnect, workers)),
            Kind::Schema => {
                has(Kind::SchemaRegistry, &SchemaSpec::decode(&resource.spec()).registry.unwrap_or_default())
            }
            kind => has(kind, &resource.name),
        };
        if !is_ours {
            return;
        }
        let by_name = match resource.kind {
            Kind::Kafka => return self.kafka = Some(resource.clone()),
            Kind::KafkaTopic => {
                if self.topics.contains_key(&resource.kafka_name) {
                    self.shared_topics.insert(resource.kafka_name.clone());
                }
                &mut self.topics
            }
            Kind::KafkaUser => &mut self.users,
            _ => return self.others.push(resource.clone()),
        };
        // Of two resources for one topic, the older one wins, even while it is paused.
        let known = by_name.entry(resource.kafka_name.clone()).or_insert_with(|| resource.clone());
        if (!resource.claims_name, resource.created, &resource.name) < (!known.claims_name, known.created, &known.name)
        {
            *known = resource.clone();
        }
    }

    fn is_concerned_by(&self, event: &Event) -> bool {
        let is_here = event.namespace == self.scope.namespace;
        match event.kind.as_str() {
            "Pod" => is_here && self.scope.nodes.contains_key(&event.name),
            "PersistentVolumeClaim" => is_here && self.claims.iter().any(|claim| claim.name == event.name),
            kind => {
                let mut all = self.kafka.iter().chain(&self.others);
                all.any(|one| one.kind.name() == kind && one.namespace == event.namespace && one.name == event.name)
            }
        }
    }
}

impl Scope {
    /// Returns the tenant that a topic belongs to.
    fn tenant_of(&self, topic: &str) -> Option<&str> {
        self.tenants.iter().find(|(_, prefix)| topic.starts_with(*prefix)).map(|(namespace, _)| namespace.as_str())
    }

    /// Returns whether a tenant's resource has a grant. Any namespace can label a KafkaTopic with any cluster and topic.
    fn grants(&self, resource: &Resource) -> bool {
        let covers = |prefix: &String| resource.kind != Kind::KafkaTopic || resource.kafka_name.starts_with(prefix);
        resource.cluster_namespace.as_ref() == Some(&self.namespace)
            && self.tenants.get(&resource.namespace).is_some_and(covers)
    }

    /// Returns the console's name for a Connect cluster or a mirror: its own, if it is the only one of that name in the
    /// cluster's namespace. So nobody in another namespace can rename one, and detach it from its settings.
    pub fn service_name(&self, kind: Kind, namespace: &str, name: &str) -> String {
        let is_namesake =
            |one: &&(Kind, String, String)| Kind::WORKERS.contains(&one.0) && one.1 == namespace && one.2 == name;
        let is_plain = namespace == self.namespace && self.services.iter().filter(is_namesake).count() < 2;
        let name = if is_plain { name.to_owned() } else { format!("{name}_{namespace}_{}", kind.plural()) };
        // A dot would end the name in a property key.
        name.replace('.', "_")
    }
}
