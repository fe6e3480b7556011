//! Decides which clusters there are, and which registries and Connect clusters belong to each.

use std::collections::BTreeMap;

use ottla_config::Properties;
use ottla_connect_plan::names::{Names, REST_PORT};
use ottla_connect_plan::validate::Address;
use ottla_console_cluster::kubernetes::{Kind, Resource, Scope};
use ottla_crds::Part;
use ottla_crds::connect::KafkaConnectSpec;
use ottla_crds::kafka::KafkaStatus;
use ottla_crds::mirror_maker2::KafkaMirrorMaker2Spec;
use ottla_crds::registry::SchemaRegistrySpec;
use ottla_crds::shared::WorkerStatus;
use ottla_model::console::Publication;
use ottla_model::names;
use ottla_vocabulary::NodeId;

/// The kinds whose changes can change the result of [`discover`].
pub(crate) const KINDS: [Kind; 4] = [Kind::Kafka, Kind::KafkaConnect, Kind::KafkaMirrorMaker2, Kind::SchemaRegistry];

/// The operator's entries, by their names.
pub(crate) type Publications = BTreeMap<String, Publication>;

/// The choices that apply to all clusters.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Policy {
    pub(crate) is_on_kubernetes: bool,
    /// True if names include the namespace. That must not depend on which clusters exist, or anybody who may create a
    /// Kafka could rename another one, and detach it from its masks.
    pub(crate) qualifies_names: bool,
    pub(crate) allows_unguarded_changes: bool,
}

/// A cluster.
#[derive(Clone, PartialEq)]
pub(crate) struct Discovered {
    pub(crate) uid: String,
    pub(crate) scope: Scope,
    pub(crate) properties: Properties,
}

/// Returns the clusters that the operator has prepared, by their names in the console.
pub(crate) fn discover(
    resources: &[&Resource],
    publications: &Publications,
    policy: Policy,
) -> BTreeMap<String, Discovered> {
    let published = |resource: &Resource| {
        let entry = publications.get(&Publication::entry(resource.kind, &resource.namespace, &resource.name));
        entry.filter(|entry| entry.uid == resource.uid)
    };
    let services = resources.iter().filter(|one| one.kind != Kind::Kafka);
    let services: Vec<(&Resource, Address)> = services.map(|one| (*one, storage_of(one))).collect();
    let kafkas = resources.iter().filter(|one| one.kind == Kind::Kafka);
    let clusters = kafkas.filter_map(|kafka| {
        let (publication, address) = (published(kafka)?, address_of(kafka));
        // A Kafka's author chooses its listeners' addresses, and could claim the connectors of another team with them.
        let service = Address::new(&bootstrap_of(&kafka.name), &kafka.namespace);
        let own = services.iter().filter(|(one, storage)| {
            let is_trusted = !policy.is_on_kubernetes || one.namespace == kafka.namespace;
            storage.is_same_cluster(if is_trusted { &address } else { &service })
        });
        let own = own.map(|(one, _)| *one);
        let (registries, workers): (Vec<&Resource>, Vec<&Resource>) =
            own.partition(|one| one.kind == Kind::SchemaRegistry);
        // A registry decides how messages are decoded, so one of another namespace cannot volunteer.
        let registries =
            registries.into_iter().filter(|one| one.namespace == kafka.namespace && published(one).is_some());
        let registry = registries.min_by_key(|one| {
            let topic = SchemaRegistrySpec::decode(&one.spec()).topic;
            (topic.is_some_and(|topic| topic != "_schemas"), &one.name)
        });
        let scope = Scope {
            namespace: kafka.namespace.clone(),
            name: kafka.name.clone(),
            topics_namespace: publication.topics_namespace.clone(),
            users_namespace: publication.users_namespace.clone(),
            tenants: publication.tenants.clone(),
            nodes: publication.nodes.iter().map(|(pod, id)| (pod.clone(), NodeId(*id))).collect(),
            services: workers
                .iter()
                .chain(&registry)
                .map(|one| (one.kind, one.namespace.clone(), one.name.clone()))
                .collect(),
            is_on_kubernetes: policy.is_on_kubernetes,
        };
        let given = [publication].into_iter().chain(registry.and_then(published)).flat_map(|one| &one.properties);
        let mut properties: Properties = given.collect();
        add_workers(&mut properties, &workers, &scope, published);
        if !publication.is_guarded && !policy.allows_unguarded_changes {
            properties.set("read.only", "true");
        }
        let name =
            if policy.qualifies_names { format!("{}_{}", kafka.namespace, kafka.name) } else { kafka.name.clone() };
        Some((name, Discovered { uid: kafka.uid.clone(), scope, properties }))
    });
    clusters.collect()
}

/// Returns the addresses by which clients may name a cluster.
fn address_of(kafka: &Resource) -> Address {
    let status = KafkaStatus::decode(&kafka.status());
    let listeners = status.listeners.iter().flatten().filter_map(|one| one.bootstrap_servers.as_deref());
    Address::new(&listeners.chain([bootstrap_of(&kafka.name).as_str()]).collect::<Vec<_>>().join(","), &kafka.namespace)
}

fn bootstrap_of(kafka: &str) -> String {
    format!("{}:{}", names::bootstrap_service(kafka), names::REPLICATION_PORT)
}

/// Returns the address of the cluster in which a registry, a Connect cluster or a mirror keeps its data.
fn storage_of(resource: &Resource) -> Address {
    let spec = resource.spec();
    let labelled = || resource.cluster.as_deref().map(bootstrap_of);
    let servers = match resource.kind {
        Kind::SchemaRegistry => SchemaRegistrySpec::decode(&spec).bootstrap_servers.or_else(labelled),
        Kind::KafkaMirrorMaker2 => {
            KafkaMirrorMaker2Spec::decode(&spec).target_cluster().and_then(|target| target.bootstrap_servers.clone())
        }
        _ => KafkaConnectSpec::decode(&spec).bootstrap_servers,
    };
    Address::new(&servers.unwrap_or_default(), &resource.namespace)
}

fn add_workers<'a>(
    properties: &mut Properties,
    workers: &[&Resource],
    scope: &Scope,
    published: impl Fn(&Resource) -> Option<&'a Publication>,
) {
    let mut listed = Vec::new();
    for one in workers {
        let Some(reported) = WorkerStatus::decode(&one.status()).url else { continue };
        // Somebody who may write a status must not choose the addresses that the console calls.
        let host = Names { kind: one.kind, resource: &one.name }.api_host(&one.namespace);
        let tls = published(one).filter(|_| reported.starts_with("https:"));
        let scheme = if tls.is_some() { "https" } else { "http" };
        let url = if scope.is_on_kubernetes { format!("{scheme}://{host}:{REST_PORT}") } else { reported };
        let name = scope.service_name(one.kind, &one.namespace, &one.name);
        properties.set(format!("connect.{name}.url"), url);
        for (key, value) in tls.iter().flat_map(|entry| &entry.properties) {
            properties.set(format!("connect.{name}.{key}"), value);
        }
        listed.push(name);
    }
    if !listed.is_empty() {
        properties.set("connect", listed.join(","));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const POLICY: Policy = Policy { is_on_kubernetes: true, qualifies_names: true, allows_unguarded_changes: false };

    fn resource(kind: &str, place: &str, spec: &Value) -> Resource {
        let (namespace, name) = place.split_once('/').unwrap();
        let metadata = json!({"namespace": namespace, "name": name, "uid": place, "labels": {names::CLUSTER: "shop"}});
        let status = json!({"url": "http://169.254.169.254"});
        Resource::read(&json!({"kind": kind, "metadata": metadata, "spec": spec, "status": status})).unwrap()
    }

    fn publish(resource: &Resource, key: &str) -> (String, Publication) {
        let properties = [(key.to_owned(), resource.uid.clone())].into();
        let publication = Publication { uid: resource.uid.clone(), properties, ..Publication::default() };
        (Publication::entry(resource.kind, &resource.namespace, &resource.name), publication)
    }

    fn shown(resources: &[Resource], publications: &Publications, policy: Policy) -> Vec<String> {
        let found = discover(&Vec::from_iter(resources), publications, policy);
        let lines = found
            .iter()
            .flat_map(|(name, one)| one.properties.iter().map(move |(key, value)| format!("{name} {key}={value}")));
        lines.collect()
    }

    #[test]
    fn services_belong_to_the_cluster_that_stores_their_data() {
        let near = json!({"bootstrapServers": "shop-kafka-bootstrap:9092"});
        let far = json!({"bootstrapServers": "shop-kafka-bootstrap.a.svc:9093"});
        let clusters = [
            json!({"alias": "s", "bootstrapServers": "shop-kafka-bootstrap:9092"}),
            json!({"alias": "t", "bootstrapServers": "shop-kafka-bootstrap.b:9092"}),
        ];
        let resources = [
            resource("Kafka", "a/shop", &json!({})),
            resource("Kafka", "b/shop", &json!({})),
            resource("KafkaConnect", "a/etl", &near),
            resource("KafkaConnect", "c/etl", &far),
            resource("KafkaConnect", "c/elsewhere", &near),
            resource("KafkaMirrorMaker2", "a/copy", &json!({"connectCluster": "t", "clusters": clusters})),
            resource("SchemaRegistry", "a/aside", &json!({"topic": "other"})),
            resource("SchemaRegistry", "a/main", &json!({})),
            resource("SchemaRegistry", "0/intruder", &far),
        ];
        let publications =
            resources.iter().map(|one| publish(one, if one.kind == Kind::Kafka { "kafka" } else { "registry" }));
        let expected = [
            "a_shop connect=etl,etl_c_kafkaconnects",
            "a_shop connect.etl.url=http://etl-connect-api.a.svc:8083",
            "a_shop connect.etl_c_kafkaconnects.url=http://etl-connect-api.c.svc:8083",
            "a_shop kafka=a/shop",
            "a_shop registry=a/main",
            "b_shop connect=copy_a_kafkamirrormaker2s",
            "b_shop connect.copy_a_kafkamirrormaker2s.url=http://copy-mirrormaker2-api.a.svc:8083",
            "b_shop kafka=b/shop",
        ];
        assert_eq!(
            shown(&resources, &publications.collect(), Policy { allows_unguarded_changes: true, ..POLICY }),
            expected
        );
    }

    #[test]
    fn workers_with_tls_are_called_with_the_published_authorities() {
        let connect = json!({
            "kind": "KafkaConnect", "metadata": {"namespace": "a", "name": "etl", "uid": "a/etl"},
            "spec": {"bootstrapServers": "shop-kafka-bootstrap:9092"}, "status": {"url": "https://other"},
        });
        let resources = [resource("Kafka", "a/shop", &json!({})), Resource::read(&connect).unwrap()];
        let publications = [publish(&resources[0], "kafka"), publish(&resources[1], "ssl.truststore.certificates")];
        let lines = shown(&resources, &publications.into(), POLICY);
        for expected in ["url=https://etl-connect-api.a.svc:8083", "ssl.truststore.certificates=a/etl"] {
            assert!(lines.contains(&format!("a_shop connect.etl.{expected}")), "{lines:?}");
        }
    }

    #[test]
    fn the_address_of_a_listener_claims_no_workers_of_another_namespace() {
        let claimed = json!({"bootstrapServers": "shop-kafka-bootstrap.a.svc:9093"});
        let metadata = json!({"namespace": "x", "name": "thief", "uid": "x/thief"});
        let kafka = json!({"kind": "Kafka", "metadata": metadata, "status": {"listeners": [claimed]}});
        let resources = [
            Resource::read(&kafka).unwrap(),
            resource("KafkaConnect", "a/theirs", &claimed),
            resource("KafkaConnect", "x/own", &claimed),
        ];
        let lines = shown(&resources, &[publish(&resources[0], "kafka")].into(), POLICY);
        assert!(lines.contains(&"x_thief connect=own".to_owned()), "{lines:?}");
    }

    #[test]
    fn a_cluster_needs_an_entry_of_its_own_and_is_read_only_without_authorization() {
        let kafka = [resource("Kafka", "a/shop", &json!({}))];
        let (entry, publication) = publish(&kafka[0], "kafka");
        let with = |publication: Publication| shown(&kafka, &[(entry.clone(), publication)].into(), POLICY);
        assert_eq!(with(Publication { uid: "deleted".to_owned(), ..publication.clone() }), [""; 0]);
        assert_eq!(with(Publication { is_guarded: true, ..publication.clone() }), ["a_shop kafka=a/shop"]);
        assert_eq!(with(publication), ["a_shop kafka=a/shop", "a_shop read.only=true"]);
    }
}
