//! Checks the resources that belong to a cluster or a registry, as far as that is possible without asking it.

use std::collections::{BTreeMap, BTreeSet};

use ottla_balancing::Cluster;
use ottla_config::catalogue;
use ottla_crds::kafka::{Entities, KafkaStatus};
use ottla_crds::raw::{Kafka, KafkaAccess, KafkaRebalance, KafkaTopic, KafkaUser, RawResource};
use ottla_crds::{Kind, Marker, Part, Path};
use ottla_http_plan::schema;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::tenancy::{self, tenant_of};
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_pki::CryptoError;
use ottla_plan::binding::{Binding, ObservedBinding};
use ottla_plan::model::UserController;
use ottla_plan::tenancy::why_ungranted;
use ottla_plan::topics::tenant::plan_served_topic;
use ottla_plan::topics::usage::Usage;
use ottla_plan::topics::{ObservedTopic, TopicCommand, plan_topic};
use ottla_plan::users::{ClientsCa, Fresh, Inputs, ObservedUser, UserQuotas, plan_user, secrets, tenant};
use ottla_plan::validate::check_spec;
use ottla_plan::{Action, Plan, World, plan_kafka};
use ottla_vocabulary::Uuid;
use serde_json::json;

use super::{BOTH, Checker, plan};
use crate::manifests::{Level, title};
use crate::now;
use crate::topics::{Claims, why_unserved};

impl Checker<'_> {
    pub(super) fn members(&mut self) -> Result<(), CryptoError> {
        let manifests = self.manifests;
        for pool in &manifests.pools {
            if self.cluster_of(pool, None).is_none() {
                self.add_schema(pool);
            }
        }
        let claims = Claims::of(&manifests.topics);
        let mut usages: BTreeMap<_, Usage> = BTreeMap::new();
        for topic in &manifests.topics {
            self.topic(topic, &claims, usages.entry((topic.namespace(), tenancy::cluster_of(topic))).or_default());
        }
        self.users()?;
        manifests.accesses.iter().for_each(|access| self.access(access));
        manifests.rebalances.iter().for_each(|rebalance| self.rebalance(rebalance));
        for connector in &manifests.connectors {
            self.add_findings(&title_of(connector), &ottla_connect_plan::validate::connector(connector).1);
            self.require_label(connector, "KafkaConnect");
        }
        let mut earlier: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for resource in &manifests.schemas {
            let key = (resource.namespace(), schema::registry_of(resource), schema::subject_of(resource));
            let earlier = earlier.entry(key).or_default();
            match schema::Pass::start(resource, earlier, self.world(resource.namespace()), now()) {
                Ok(_) => self.add_schema(resource),
                Err(status) => self.add_conditions(&title_of(resource), &status, &BOTH, &[]),
            }
            earlier.push(resource);
        }
        Ok(())
    }

    fn add_schema<K: Marker>(&mut self, resource: &RawResource<K>) {
        let mut findings = Findings::default();
        check_spec(resource.spec.json(), K::KIND, &Subject::Kafka, &mut findings);
        self.add_findings(&title_of(resource), &findings);
    }

    fn require_label<K: Marker>(&mut self, resource: &RawResource<K>, kind: &str) {
        if resource.label(names::CLUSTER).is_none() {
            let message = format!("metadata.labels must have {}, with the name of a {kind}", names::CLUSTER);
            self.add(&title_of(resource), Level::Error, ("", &message), &[]);
        }
    }

    /// Returns the place of a resource's cluster, and reports a label that leads nowhere. For topics and users,
    /// it also reports a cluster that does not manage them.
    fn cluster_of<K: Marker>(&mut self, resource: &RawResource<K>, served: Option<Entities>) -> Option<usize> {
        self.require_label(resource, "Kafka");
        let (home, name) = tenancy::cluster_of(resource)?;
        let place = self.place_of(home, Some(name));
        let (level, message) = match place {
            Some(_) => (Level::Error, served.and_then(|served| why_unserved(resource, &self.kafkas, served))),
            // Files with only topics and users are common. Beside a cluster of another name, the label is suspect.
            None => {
                let has_other = self.kafkas.iter().any(|kafka| kafka.namespace() == home || kafka.name() == name);
                let field = Path::root().field("metadata").field("labels").field(names::CLUSTER);
                let message = format!("{field} names the Kafka {home}/{name}, which is not in these files");
                (Level::Warning, has_other.then_some(message))
            }
        };
        message.iter().for_each(|message| self.add(&title_of(resource), level, ("", message), &[]));
        place
    }

    fn topic(&mut self, topic: &KafkaTopic, claims: &Claims<'_>, usage: &mut Usage) {
        let resource = title_of(topic);
        let place = self.cluster_of(topic, Some(Entities::Topics));
        let rivals: Vec<KafkaTopic> = claims.rivals(topic).cloned().collect();
        let mut plan = plan_topic(topic, &rivals, None, now());
        if let Some(controller) = place.and_then(|place| self.checked.plans[place].plan.topics.clone()) {
            plan = plan_served_topic(topic, &rivals, None, &controller, now());
            match (tenant_of(topic).zip(tenancy::cluster_of(topic)), controller.tenants.grant_of(topic)) {
                (Some((tenant, cluster)), None) => {
                    self.add(&resource, Level::Error, ("", &why_ungranted(tenant, cluster)), &[]);
                }
                (_, Some(grant)) if plan.has_changes() => {
                    plan = usage.reserve(grant, topic, None, &plan, now()).unwrap_or(plan);
                }
                _ => {}
            }
        }
        if plan.depends_on_topic {
            // The status comes once the topic is as wanted. Brokers create internal topics by themselves.
            let config = match plan.commands.pop() {
                Some(TopicCommand::Create { config, .. }) => config,
                _ => BTreeMap::new(),
            };
            for key in config.keys().filter(|key| catalogue::topic_key(key).is_none()) {
                let field = Path::root().field("spec").field("config").field(key);
                self.add(&resource, Level::Error, ("", &format!("{field} is not a setting of topics")), &[]);
            }
            if place.is_some_and(|place| self.kafkas[place].spec.json()["kafka"]["tieredStorage"].is_null()) {
                let is_on = |key: &&str| config.get(*key).is_some_and(|value| value.eq_ignore_ascii_case("true"));
                for key in ["remote.storage.enable", "diskless.enable"].into_iter().filter(is_on) {
                    let field = Path::root().field("spec").field("config").field(key);
                    let message =
                        format!("{field} must be false, because the Kafka has no spec.kafka.tieredStorage (got true)");
                    self.add(&resource, Level::Error, ("", &message), &[]);
                }
            }
            let replicas = topic.spec.replicas.unwrap_or(1);
            let brokers = place.and_then(|place| brokers(&self.checked.plans[place].plan));
            if let Some(brokers) = brokers.filter(|brokers| *brokers < replicas) {
                let message =
                    format!("spec.replicas must be at most {brokers}, the number of brokers (got {replicas})");
                self.add(&resource, Level::Error, ("", &message), &[]);
            }
            let partitions = topic.spec.partitions.unwrap_or(1) as i32;
            let observed = ObservedTopic {
                id: Uuid::default(),
                partitions,
                replication_factors: [replicas as i16].into(),
                config,
            };
            plan = plan_topic(topic, &rivals, Some(&observed), now());
        }
        self.add_conditions(&resource, &plan.status.unwrap_or_default(), &BOTH, &[]);
    }

    fn users(&mut self) -> Result<(), CryptoError> {
        let mut by_cluster: BTreeMap<Option<usize>, Vec<&KafkaUser>> = BTreeMap::new();
        for user in &self.manifests.users {
            let place = self.cluster_of(user, Some(Entities::Users));
            by_cluster
                .entry(place.filter(|place| self.checked.plans[*place].plan.users.is_some()))
                .or_default()
                .push(user);
        }
        for (place, users) in by_cluster {
            let (name, plan, world) = match place {
                Some(place) => {
                    let kafka = self.kafkas[place].clone();
                    (
                        kafka.name().to_owned(),
                        self.checked.plans[place].plan.clone(),
                        self.world(kafka.namespace()).clone(),
                    )
                }
                None => self.any_cluster()?,
            };
            let Some(controller) = &plan.users else { continue };
            let ca = ClientsCa::secrets(&name).map(|name| {
                let key = ObjectKind::Secret.named(name);
                world.get(&key).cloned().map(|body| Object { key, body })
            });
            let clients_ca = ClientsCa::read(&name, &ca, controller);
            let mut counts = BTreeMap::new();
            for user in users {
                let (count, mut user) = (counts.entry(user.namespace()).or_default(), user.clone());
                // Without its cluster, a tenant's grant is unknown.
                if let (None, Some(labels)) = (place, &mut user.metadata.labels) {
                    labels.remove(names::CLUSTER_NAMESPACE);
                }
                self.user(&user, controller, &clients_ca, count);
            }
        }
        Ok(())
    }

    /// Plans a cluster that accepts every valid user, in place of one that is refused or not in the files.
    fn any_cluster(&self) -> Result<(String, Plan, World), CryptoError> {
        let listener =
            json!({"name": "tls", "port": 9093, "type": "internal", "tls": true, "authentication": {"type": "tls"}});
        let brokers = json!({"replicas": 1, "storage": {"type": "ephemeral"}, "listeners": [listener], "authorization": {"type": "simple"}});
        let kafka = Kafka::new("default", "any", json!({"kafka": brokers, "entityOperator": {"userOperator": {}}}));
        let mut world = World::partial();
        let plan =
            plan((Kind::Kafka, "", ""), &world, &|world| plan_kafka(&kafka, &[], world, self.settings, now()))?.plan;
        plan.objects.iter().for_each(|object| world.insert(object.clone()));
        Ok((kafka.name().to_owned(), plan, world))
    }

    /// Checks a user. `count` is the number of users that its namespace has so far.
    fn user(&mut self, user: &KafkaUser, controller: &UserController, clients_ca: &ClientsCa, count: &mut u64) {
        let (own, source) = secrets(user, controller);
        let world = self.world(user.namespace());
        let read = |key: &ObjectKey| Some(Object { key: key.clone(), body: world.get(key)?.clone() });
        let (secret, own_password) = (read(&own), source.as_ref().and_then(read));
        let (rules, quotas) = (BTreeSet::new(), UserQuotas::new());
        let requested = Ok([None, None]);
        let observed = ObservedUser {
            secret: secret.as_ref(),
            own_password: own_password.as_ref(),
            requested: &requested,
            rules: Some(&rules),
            has_password: Ok(false),
            quotas: Some(&quotas),
        };
        let inputs = Inputs { controller, clients_ca, settings: self.settings, fresh: Fresh::RANDOM };
        let plan = plan_user(user, observed, &inputs, now());
        let grant = controller.tenants.grant_of(user);
        let plan = grant.and_then(|grant| tenant::reserve(grant, count, user, &plan, now())).unwrap_or(plan);
        let absent = Vec::from_iter(source.filter(|_| own_password.is_none()));
        self.add_conditions(&title_of(user), &plan.status.unwrap_or_default(), &BOTH, &absent);
        if let Some(Action::Apply(secret)) = plan.secret {
            self.world(user.namespace()).insert(secret.clone());
            self.checked.secrets.push(secret);
        }
    }

    fn access(&mut self, access: &KafkaAccess) {
        let binding = match Binding::read(access, now()) {
            Ok(binding) => binding,
            Err(status) => return self.add_conditions(&title_of(access), &status, &BOTH, &[]),
        };
        self.add_schema(access);
        let kafka =
            self.place_of(&binding.kafka.namespace, Some(&binding.kafka.name)).map(|at| self.kafkas[at].clone());
        let user = binding.user.as_ref().and_then(|named| {
            self.manifests.users.iter().find(|user| user.namespace() == named.namespace && user.name() == named.name)
        });
        let observed = ObservedBinding { kafka, user: user.cloned(), ..ObservedBinding::default() };
        // The binding only waits for its credentials, which is no stalled state.
        self.add_conditions(&title_of(access), &binding.plan(access, &observed, now()).status, &BOTH[..1], &[]);
    }

    fn rebalance(&mut self, rebalance: &KafkaRebalance) {
        let place = (!ottla_balancing::is_template(rebalance)).then(|| self.cluster_of(rebalance, None)).flatten();
        let Some(place) = place.filter(|place| self.checked.plans[*place].plan.upkeep.is_some()) else {
            return self.add_schema(rebalance);
        };
        let cluster = Cluster::of(&self.kafkas[place], &self.checked.plans[place].plan, &World::default());
        let (refusal, warnings) = ottla_balancing::check(rebalance, &cluster);
        let mut findings = Findings { warnings, ..Findings::default() };
        refusal
            .into_iter()
            .for_each(|message| findings.refuse_as(&Subject::Rebalance, Reason::InvalidResource, message));
        self.add_findings(&title_of(rebalance), &findings);
    }
}

fn title_of<K: Marker>(resource: &RawResource<K>) -> String {
    title(K::NAME, resource.namespace(), resource.name())
}

/// Returns the number of brokers in the plan of an accepted cluster.
fn brokers(plan: &Plan) -> Option<i64> {
    let ready = KafkaStatus::decode(&plan.status).ready_brokers?;
    let (_, all) = ready.split_once('/')?;
    all.parse().ok().filter(|count| 0 < *count)
}
