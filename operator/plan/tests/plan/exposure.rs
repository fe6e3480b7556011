//! External listeners: each broker advertises its assigned address, and an unavailable address does not affect other
//! listeners.

mod listener_fields;

use std::collections::BTreeSet;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::{Object, ObjectKind};
use ottla_pki::Certificate;
use ottla_plan::{Action, Plan, World};
use serde_json::{Value, json};

use crate::support::{Namespace, messages, pool, pooled, state, with};

/// Returns a namespace that assigns every kind of address.
fn complete() -> Namespace {
    let mut namespace = Namespace::default();
    (namespace.has_balancers, namespace.has_routers) = (true, true);
    namespace
}

/// Returns a cluster of two brokers with a plaintext listener and one of the given type.
fn exposed(kind: &str, configuration: &Value) -> (Kafka, [KafkaNodePool; 1]) {
    let plain = json!({"name": "plain", "port": 9092, "type": "internal", "tls": false});
    let listener = json!({"name": "out", "port": 9100, "type": kind, "tls": true, "configuration": configuration});
    let kafka = with(&pooled(), "/kafka/listeners", json!([plain, listener]));
    (kafka, [pool("a", 2, &json!(["controller", "broker"]))])
}

fn converge(namespace: &mut Namespace, kafka: &mut Kafka, pools: &mut [KafkaNodePool]) -> BTreeSet<String> {
    let plans = namespace.converge(kafka, pools);
    restarted(&plans)
}

fn restarted(plans: &[Plan]) -> BTreeSet<String> {
    let actions = plans.iter().flat_map(|plan| &plan.actions);
    let restarted = actions.filter_map(|action| match action {
        Action::RestartPod { pod, .. } => Some(pod.clone()),
        _ => None,
    });
    restarted.collect()
}

/// Returns the address that a broker advertises for the listener.
fn told(namespace: &Namespace, pod: &str) -> String {
    let config = namespace.world.named(ObjectKind::ConfigMap, "my-cluster-a-config").unwrap();
    let text = config["data"][format!("{pod}.tls.properties")].as_str().unwrap();
    let properties = ottla_config::Properties::parse(text).unwrap();
    let all = properties.get("advertised.listeners").unwrap();
    all.split(',').find_map(|one| one.strip_prefix("OUT-9100://")).unwrap_or_default().to_owned()
}

fn bootstrap(kafka: &Kafka) -> Vec<&str> {
    let listeners = kafka.status.json()["listeners"].as_array().unwrap();
    listeners.iter().map(|listener| listener["bootstrapServers"].as_str().unwrap()).collect()
}

#[test]
fn a_certificate_also_names_the_load_balancer_behind_an_advertised_host() {
    let (mut kafka, mut pools) = exposed("loadbalancer", &json!({"advertisedHostTemplate": "b{nodeId}.example.com"}));
    let mut namespace = complete();
    converge(&mut namespace, &mut kafka, &mut pools);
    let shown = &Certificate::read_all(&namespace.data("my-cluster-a-node-certs")["my-cluster-a-1.pem"]).unwrap()[0];
    assert!(shown.names.iter().any(|name| name.to_string() == "my-cluster-a-out-1.balancer.example"));
}

#[test]
fn every_broker_advertises_its_address_and_has_a_certificate_for_it() {
    let hosts = json!({
        "hostTemplate": "broker-{nodeId}.example.com",
        "bootstrap": {"host": "kafka.example.com"},
        "parentRefs": [{"name": "g"}],
    });
    let without = |field: &str| {
        let mut hosts = hosts.clone();
        hosts.as_object_mut().unwrap().remove(field);
        hosts
    };
    for (kind, configuration, of_broker, of_all) in [
        (
            "cluster-ip",
            json!({}),
            "my-cluster-a-out-1.streams.svc:9100",
            "my-cluster-kafka-out-bootstrap.streams.svc:9100",
        ),
        (
            "cluster-ip",
            json!({"useServiceDnsDomain": true, "advertisedPortTemplate": "9200 + {nodeId}"}),
            "my-cluster-a-out-1.streams.svc.cluster.local:9201",
            "my-cluster-kafka-out-bootstrap.streams.svc.cluster.local:9100",
        ),
        (
            "loadbalancer",
            json!({}),
            "my-cluster-a-out-1.balancer.example:9100",
            "my-cluster-kafka-out-bootstrap.balancer.example:9100",
        ),
        (
            "loadbalancer",
            json!({"createBootstrapService": false, "advertisedHostTemplate": "b{nodeId}.example.com"}),
            "b1.example.com:9100",
            "b0.example.com:9100,b1.example.com:9100",
        ),
        (
            "loadbalancer",
            json!({"sharedAddressPortTemplate": "9200 + {nodeId}", "bootstrap": {"loadBalancerIP": "203.0.113.9"}}),
            "203.0.113.9:9201",
            "203.0.113.9:9100",
        ),
        ("route", json!({}), "my-cluster-a-out-1.apps.example:443", "my-cluster-kafka-out-bootstrap.apps.example:443"),
        ("route", without("parentRefs"), "broker-1.example.com:443", "kafka.example.com:443"),
        ("ingress", without("parentRefs"), "broker-1.example.com:443", "kafka.example.com:443"),
        ("tlsroute", hosts.clone(), "broker-1.example.com:443", "kafka.example.com:443"),
    ] {
        let (mut namespace, (mut kafka, mut pools)) = (complete(), exposed(kind, &configuration));
        let restarted = converge(&mut namespace, &mut kafka, &mut pools);
        assert_eq!(
            (state(kafka.status.json()).as_str(), restarted.len()),
            ("Ready", 0),
            "{kind}: {:#}",
            kafka.status.json()
        );
        assert_eq!((told(&namespace, "my-cluster-a-1").as_str(), bootstrap(&kafka)[1]), (of_broker, of_all), "{kind}");
        let shown =
            &Certificate::read_all(&namespace.data("my-cluster-a-node-certs")["my-cluster-a-1.pem"]).unwrap()[0];
        for address in of_all.split(',').take(1).chain([of_broker]) {
            let host = address.rsplit_once(':').unwrap().0;
            let is_named = shown.names.iter().any(|name| name.to_string() == host);
            assert!(is_named || of_all.contains(','), "{kind}: {host} is missing in {:?}", shown.names);
        }
    }
}

#[test]
fn node_port_listeners_advertise_the_machine_of_each_broker() {
    let (mut namespace, (mut kafka, mut pools)) = (complete(), exposed("nodeport", &json!({})));
    assert_eq!(converge(&mut namespace, &mut kafka, &mut pools).len(), 0);
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    let port = |name: &str| {
        let service = namespace.world.named(ObjectKind::Service, name).unwrap();
        service["spec"]["ports"][0]["nodePort"].as_u64().unwrap()
    };
    // The host is empty, because the broker reads its machine's address from a file.
    assert_eq!(told(&namespace, "my-cluster-a-1"), format!(":{}", port("my-cluster-a-out-1")));
    let pod = namespace.world.named(ObjectKind::Pod, "my-cluster-a-1").unwrap();
    assert_eq!(pod["metadata"]["annotations"]["ottla.io/machine-address"], "192.0.2.1");
    let arguments = pod["spec"]["containers"][0]["args"].to_string();
    assert!(arguments.contains(r#""--host-file","OUT-9100=/etc/ottla-pod/machine-address""#), "{arguments}");
    let any = port("my-cluster-kafka-out-bootstrap");
    assert_eq!(bootstrap(&kafka)[1], format!("192.0.2.0:{any},192.0.2.1:{any}"));
    let shown = &Certificate::read_all(&namespace.data("my-cluster-a-node-certs")["my-cluster-a-1.pem"]).unwrap()[0];
    let names: Vec<String> = shown.names.iter().map(ToString::to_string).collect();
    assert!(["192.0.2.0", "192.0.2.1"].iter().all(|address| names.iter().any(|name| name == address)), "{names:?}");

    kafka = with(&kafka, "/kafka/listeners/1/configuration", json!({"preferredNodePortAddressType": "InternalIP"}));
    assert_eq!(converge(&mut namespace, &mut kafka, &mut pools).len(), 2);
    assert!(bootstrap(&kafka)[1].starts_with("10.0.0.0:"), "{:?}", bootstrap(&kafka));
}

#[test]
fn an_unavailable_address_closes_only_its_listener() {
    for (kind, expected) in [
        (
            "loadbalancer",
            "listener out is not opened yet: spec.kafka.listeners[1].type is loadbalancer, and Service my-cluster-a-out-0 has no address",
        ),
        (
            "route",
            "listener out is not opened: spec.kafka.listeners[1].type is route, and this Kubernetes has no kind Route",
        ),
    ] {
        let (mut namespace, (mut kafka, mut pools)) = (Namespace::default(), exposed(kind, &json!({})));
        // In a partial world the route is looked up, which fails if its kind does not exist.
        namespace.world = World::partial();
        converge(&mut namespace, &mut kafka, &mut pools);
        assert_eq!(
            (state(kafka.status.json()).as_str(), bootstrap(&kafka).len()),
            ("Ready", 1),
            "{:#}",
            kafka.status.json()
        );
        let said = messages(kafka.status.json());
        assert!(said.iter().any(|said| said.starts_with(expected)), "{said:#?}");

        // Once addresses are available, the listener opens at the cost of one restart per broker.
        (namespace.has_balancers, namespace.has_routers) = (true, true);
        namespace.settle();
        assert_eq!(converge(&mut namespace, &mut kafka, &mut pools).len(), 2);
        assert_eq!(bootstrap(&kafka).len(), 2);
    }
}

#[test]
fn a_new_address_restarts_only_its_broker() {
    let (mut namespace, (mut kafka, mut pools)) = (complete(), exposed("loadbalancer", &json!({})));
    converge(&mut namespace, &mut kafka, &mut pools);
    pools[0].spec.json_mut()["replicas"] = json!(3);
    assert_eq!(converge(&mut namespace, &mut kafka, &mut pools).len(), 0, "a broker is added");
    assert_eq!(told(&namespace, "my-cluster-a-2"), "my-cluster-a-out-2.balancer.example:9100");

    // A Service is deleted. The broker keeps its advertised address until the new Service has one.
    let key = ObjectKind::Service.named("my-cluster-a-out-1");
    namespace.world.remove(&key).unwrap();
    namespace.has_balancers = false;
    assert_eq!(converge(&mut namespace, &mut kafka, &mut pools).len(), 0);
    assert_eq!((state(kafka.status.json()).as_str(), bootstrap(&kafka).len()), ("Ready", 2));
    namespace.set_status(key, json!({"loadBalancer": {"ingress": [{"ip": "203.0.113.5"}]}}));
    assert_eq!(converge(&mut namespace, &mut kafka, &mut pools), ["my-cluster-a-1".to_owned()].into());
    assert_eq!(told(&namespace, "my-cluster-a-1"), "203.0.113.5:9100");
}

#[test]
fn a_rejected_route_gets_a_warning_and_its_host_is_not_advertised() {
    let hosts = json!({"hostTemplate": "b{nodeId}", "bootstrap": {"host": "k"}, "parentRefs": [{"name": "g"}]});
    for (name, kind, configuration, field, condition) in [
        ("route", ObjectKind::Route, json!({}), "ingress", "Admitted"),
        ("tlsroute", ObjectKind::TlsRoute, hosts, "parents", "Accepted"),
    ] {
        let (mut namespace, (mut kafka, mut pools)) = (complete(), exposed(name, &configuration));
        converge(&mut namespace, &mut kafka, &mut pools);
        let verdict = |host: &str, status: &str| json!({"host": host, "conditions": [{"type": condition, "status": status, "reason": "Taken", "message": "by x"}]});
        let (no, yes) = (verdict("foreign.example", "False"), verdict("my-cluster-a-out-1.apps.example", "True"));
        for (verdicts, warns) in [(json!([no]), true), (json!([no, yes]), false)] {
            namespace.set_status(kind.named("my-cluster-a-out-1"), json!({field: verdicts}));
            assert_eq!(converge(&mut namespace, &mut kafka, &mut pools).len(), 0);
            let said = messages(kafka.status.json()).join("\n");
            assert_eq!(said.contains("my-cluster-a-out-1, which is rejected (Taken: by x)"), warns, "{said}");
        }
    }
}

#[test]
fn brokers_start_although_their_routes_cannot_be_created() {
    let (mut namespace, (mut kafka, mut pools)) = (complete(), exposed("route", &json!({})));
    for _ in 0..5 {
        namespace.reconcile(&mut kafka, &mut pools);
        for id in ["0", "1"] {
            namespace.world.remove(&ObjectKind::Route.named(format!("my-cluster-a-out-{id}")));
        }
    }
    assert_eq!(namespace.world.of_kind(ObjectKind::Pod).count(), 2, "{:#}", kafka.status.json());
}

#[test]
fn services_and_routes_are_deleted_with_their_listener() {
    for kind in ["route", "ingress", "tlsroute"] {
        let hosts = json!({"hostTemplate": "b{nodeId}.example.com", "bootstrap": {"host": "k.example.com"}});
        let mut hosts = hosts;
        if kind == "tlsroute" {
            hosts["parentRefs"] = json!([{"name": "g"}]);
        }
        let (mut namespace, (mut kafka, mut pools)) = (complete(), exposed(kind, &hosts));
        converge(&mut namespace, &mut kafka, &mut pools);
        let ways = |namespace: &Namespace| {
            let is_way = |name: &str| name.contains("-out-");
            let all = namespace.world.iter().filter(|(key, _)| is_way(&key.name)).map(|(key, _)| key.to_string());
            all.collect::<Vec<_>>()
        };
        assert_eq!(ways(&namespace).len(), 6, "{:?}", ways(&namespace));
        let plain = kafka.spec.json()["kafka"]["listeners"][0].clone();
        kafka = with(&kafka, "/kafka/listeners", json!([plain]));
        converge(&mut namespace, &mut kafka, &mut pools);
        assert_eq!(ways(&namespace), [""; 0]);
    }
}

#[test]
fn types_that_need_hosts_or_gateways_say_so() {
    for (kind, configuration, expected) in [
        ("loadbalancer", json!({"sharedAddressPortTemplate": "9200"}), "got 9200 for broker 1 and broker 0"),
        ("loadbalancer", json!({"sharedAddressPortTemplate": "9099 + {nodeId}"}), "broker 1 and the bootstrap Service"),
        (
            "loadbalancer",
            json!({"sharedAddressPortTemplate": "1 + {nodeId}", "externalTrafficPolicy": "Local"}),
            "(got Local)",
        ),
        ("route", json!({"hostTemplate": "B{nodeId}.example.com"}), "hostTemplate must be a DNS name in lower case"),
        ("route", json!({"bootstrap": {"host": "10.0.0.1"}}), "bootstrap.host must be a DNS name"),
        ("ingress", json!({}), "configuration.bootstrap.host is missing: type ingress needs a host"),
        (
            "ingress",
            json!({"bootstrap": {"host": "a"}, "brokers": [{"broker": 0, "host": "b"}]}),
            "configuration.hostTemplate is missing, and broker 1 has no host",
        ),
        (
            "tlsroute",
            json!({"bootstrap": {"host": "a"}, "hostTemplate": "b{nodeId}"}),
            "configuration.parentRefs is missing",
        ),
    ] {
        let (kafka, pools) = exposed(kind, &configuration);
        let plan = complete().plan(&kafka, &pools);
        assert_eq!(state(&plan.status), "NotReady InvalidResourceException");
        let said = messages(&plan.status);
        assert!(said.iter().any(|said| said.contains(expected)), "{expected}: {said:#?}");
    }
    let (mut kafka, pools) = exposed("route", &json!({}));
    kafka.spec.json_mut()["kafka"]["listeners"][1]["tls"] = json!(false);
    let said = messages(&complete().plan(&kafka, &pools).status);
    assert!(said[0].starts_with("spec.kafka.listeners[1].tls must be true for type route"), "{said:#?}");
}

#[test]
fn a_load_balancer_that_shares_no_address_works_with_a_warning() {
    let (mut kafka, mut pools) = exposed("loadbalancer", &json!({"sharedAddressPortTemplate": "9200 + {nodeId}"}));
    let mut namespace = complete();
    converge(&mut namespace, &mut kafka, &mut pools);
    assert_eq!(told(&namespace, "my-cluster-a-1"), "my-cluster-a-out-1.balancer.example:9201");
    assert!(messages(kafka.status.json()).concat().contains("asks for one address, but the load balancer assigned 3"));
}

#[test]
fn the_finalizer_of_a_cloud_stays_beside_those_of_the_user() {
    let (mut kafka, mut pools) = exposed("loadbalancer", &json!({"finalizers": ["example.com/dns"]}));
    let mut namespace = complete();
    converge(&mut namespace, &mut kafka, &mut pools);
    let key = ObjectKind::Service.named("my-cluster-a-out-1");
    let mut body = namespace.world.get(&key).unwrap().clone();
    body["metadata"]["finalizers"] = json!(["example.com/dns", "service.kubernetes.io/load-balancer-cleanup"]);
    namespace.world.insert(Object { key, body });
    assert_eq!(namespace.plan(&kafka, &pools).actions, []);
}

#[test]
fn a_listener_that_is_closed_by_a_mistake_keeps_its_load_balancers() {
    let (mut namespace, (mut kafka, mut pools)) = (complete(), exposed("loadbalancer", &json!({})));
    namespace.converge(&mut kafka, &mut pools);
    let mut kafka = with(&kafka, "/kafka/authorization", json!({"type": "custom", "authorizerClass": "a.Typo"}));
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(told(&namespace, "my-cluster-a-0"), "");
    assert!(namespace.world.named(ObjectKind::Service, "my-cluster-kafka-out-bootstrap").is_some());
}

#[test]
fn a_typo_takes_neither_the_authorizer_nor_a_listener_from_a_running_cluster() {
    let (mut namespace, (mut kafka, mut pools)) = (complete(), exposed("internal", &json!({})));
    let custom = |key: &str| json!({"type": "custom", "sasl": true, "listenerConfig": {key: "SCRAM-SHA-512"}});
    kafka.spec.json_mut()["kafka"]["authorization"] = json!({"type": "simple"});
    kafka.spec.json_mut()["kafka"]["listeners"][1]["authentication"] = json!({"type": "scram-sha-512"});
    namespace.converge(&mut kafka, &mut pools);
    for (pointer, value, field) in [
        ("/kafka/authorization", json!({"type": "custom", "authorizerClass": "a.Typo"}), "authorizerClass"),
        ("/kafka/listeners/1/authentication", custom("sasl.enabled.typo"), "sasl.enabled.typo"),
    ] {
        let plan = namespace.plan(&with(&kafka, pointer, value), &pools);
        assert_eq!(plan.actions, [], "{field}");
        assert_eq!(state(&plan.status), "NotReady InvalidResourceException");
        assert!(messages(&plan.status).concat().contains(field), "{:#}", plan.status);
    }
}

#[test]
fn the_source_ranges_for_bootstrapping_do_not_widen_those_of_brokers() {
    let (mut namespace, (mut kafka, mut pools)) = (complete(), exposed("loadbalancer", &json!({})));
    kafka.spec.json_mut()["kafka"]["template"] = json!({
        "externalBootstrapService": {"loadBalancerSourceRanges": ["0.0.0.0/0"]},
        "perPodService": {"loadBalancerSourceRanges": ["10.0.0.0/8"]},
    });
    namespace.converge(&mut kafka, &mut pools);
    for (name, range) in [("my-cluster-kafka-out-bootstrap", "0.0.0.0/0"), ("my-cluster-a-out-0", "10.0.0.0/8")] {
        let service = namespace.world.named(ObjectKind::Service, name).unwrap();
        assert_eq!(service["spec"]["loadBalancerSourceRanges"], json!([range]), "{name}");
    }
}

#[test]
fn a_leaving_broker_keeps_its_host_after_its_entry_is_removed() {
    for (kind, route) in [("ingress", ObjectKind::Ingress), ("tlsroute", ObjectKind::TlsRoute)] {
        let brokers = [0, 1].map(|id| json!({"broker": id, "host": format!("b{id}.example.com")}));
        let hosts =
            json!({"bootstrap": {"host": "kafka.example.com"}, "parentRefs": [{"name": "g"}], "brokers": brokers});
        let ((mut kafka, mut pools), mut namespace) = (exposed(kind, &hosts), complete());
        converge(&mut namespace, &mut kafka, &mut pools);
        let mut kafka = with(&kafka, "/kafka/listeners/1/configuration/brokers", json!([brokers[0]]));
        assert_eq!(namespace.plan(&kafka, &pools).status["phase"], "Rejected", "a broker that stays needs a host");
        pools[0].spec.json_mut()["replicas"] = json!(1);
        let plan = namespace.reconcile(&mut kafka, &mut pools);
        assert!(
            state(kafka.status.json()) == "Ready" && plan.actions.iter().all(|one| one.target().kind != route),
            "{plan}"
        );
        assert_eq!(told(&namespace, "my-cluster-a-1"), "b1.example.com:443");
        assert_eq!(converge(&mut namespace, &mut kafka, &mut pools), [].into());
        assert_eq!(namespace.world.of_kind(route).count(), 2);
    }
}

#[test]
fn the_labels_and_annotations_of_a_broker_each_replace_their_template() {
    let own = json!([{"broker": 0, "labels": {"own": "a"}}, {"broker": 1, "annotations": {"own": "a"}}]);
    let all = json!({"all": "a"});
    let configuration = json!({"perBrokerLabelsTemplate": all, "perBrokerAnnotationsTemplate": all, "brokers": own});
    let ((mut kafka, mut pools), mut namespace) = (exposed("cluster-ip", &configuration), complete());
    converge(&mut namespace, &mut kafka, &mut pools);
    let has_template = |id: i32| {
        let service = namespace.world.named(ObjectKind::Service, &format!("my-cluster-a-out-{id}")).unwrap();
        ["labels", "annotations"].map(|field| service["metadata"][field]["all"].is_string())
    };
    assert_eq!([0, 1].map(has_template), [[false, true], [true, false]]);
}

#[test]
fn a_broker_with_its_own_annotations_stays_private_unless_it_says_otherwise() {
    let key = "service.beta.kubernetes.io/aws-load-balancer-scheme";
    let own =
        json!([{"broker": 0, "annotations": {"own": "a"}}, {"broker": 1, "annotations": {key: "internet-facing"}}]);
    let configuration = json!({"perBrokerAnnotationsTemplate": {key: "internal"}, "brokers": own});
    let ((mut kafka, mut pools), mut namespace) = (exposed("loadbalancer", &configuration), complete());
    converge(&mut namespace, &mut kafka, &mut pools);
    let scheme = |id: i32| {
        let service = namespace.world.named(ObjectKind::Service, &format!("my-cluster-a-out-{id}")).unwrap();
        service["metadata"]["annotations"][key].clone()
    };
    assert_eq!([0, 1].map(scheme), ["internal", "internet-facing"]);
}
