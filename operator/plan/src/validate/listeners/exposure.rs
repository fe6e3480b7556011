//! Reads a listener's settings for Services and routes. Fields that its type does not use stay unread, so that they are
//! reported.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ottla_crds::Path;
use ottla_model::document::{Place, plain_text};
use ottla_model::finding::{Finding, Findings, Reason, Subject};
use ottla_model::names::{self, Keys};
use ottla_vocabulary::NodeId;
use serde_json::Value;

use super::{Asked, check_host, filled, known_broker, shared_address};
use crate::model::{Entrance, Exposure, ListenerType, Metadata, Node, Pool};
use crate::validate::template;

/// The annotations by which providers keep a load balancer or a route from the public, without their domains.
const OF_PRIVACY: [&str; 29] = [
    "address-pool",
    "alibaba-cloud-loadbalancer-address-type",
    "allowlist-source-range",
    "aws-load-balancer-internal",
    "aws-load-balancer-scheme",
    "aws-load-balancer-security-groups",
    // Without it, another controller creates the load balancer, whose default is public.
    "aws-load-balancer-type",
    "azure-allowed-ip-ranges",
    "azure-allowed-service-tags",
    "azure-deny-all-except-load-balancer-source-ranges",
    "azure-load-balancer-internal",
    "azure-load-balancer-internal-subnet",
    "cce-load-balancer-internal-vpc",
    "disable-public-network",
    "do-loadbalancer-allow-rules",
    "do-loadbalancer-network",
    "ibm-load-balancer-cloud-provider-ip-type",
    "ingress.class",
    "internal",
    "ip_allowlist",
    "ip_whitelist",
    "load-balancer-source-ranges",
    "load-balancer-type",
    "oci-load-balancer-internal",
    "openstack-internal-load-balancer",
    "qcloud-loadbalancer-internal-subnetid",
    "scheme",
    "scw-loadbalancer-private",
    "whitelist-source-range",
];

/// Reads the settings for Services and routes. `template` is the cluster's template, where older versions kept some of
/// them.
pub(super) fn read(asked: &Asked<'_>, template: &Place<'_>, brokers: &[&Node], findings: &mut Findings) -> Exposure {
    let kind = asked.kind;
    let is_balanced = kind == ListenerType::LoadBalancer;
    let has_policy = is_balanced || kind == ListenerType::NodePort;
    let older = ["externalBootstrapService", "perPodService"].map(|name| template.field(name));
    let text = |applies: bool, name: &str| applies.then(|| asked.setting(name).text().map(str::to_owned)).flatten();
    let flag = |applies: bool, name: &str| applies.then(|| asked.setting(name).flag()).flatten();
    let texts = |place: Place<'_>| -> Vec<String> {
        place.elements().iter().filter_map(|element| element.text().map(str::to_owned)).collect()
    };
    let list = |applies: bool, name: &str| if applies { texts(asked.setting(name)) } else { Vec::new() };
    // In the older form each kind of Service has its own ranges. One without any takes the other's, rather than admitting everybody.
    let ranges = |own: &Place<'_>, other: &Place<'_>| {
        const FIELD: &str = "loadBalancerSourceRanges";
        let places = [asked.setting(FIELD), own.field(FIELD), other.field(FIELD)];
        places.into_iter().filter(|_| is_balanced).map(texts).find(|ranges| !ranges.is_empty()).unwrap_or_default()
    };
    let mut exposure = Exposure {
        class: text(is_balanced || kind == ListenerType::Ingress, "class"),
        traffic_policy: text(has_policy, "externalTrafficPolicy"),
        bootstrap_ranges: ranges(&older[0], &older[1]),
        broker_ranges: ranges(&older[1], &older[0]),
        finalizers: list(is_balanced, "finalizers"),
        has_bootstrap: flag(is_balanced, "createBootstrapService").unwrap_or(true),
        allocates_node_ports: flag(is_balanced, "allocateLoadBalancerNodePorts"),
        includes_unready: flag(true, "publishNotReadyAddresses"),
        ip_family_policy: text(true, "ipFamilyPolicy"),
        ip_families: list(true, "ipFamilies"),
        machine_address: ["preferredNodePortAddressType", "preferredAddressType"]
            .into_iter()
            .find_map(|name| text(kind == ListenerType::NodePort, name)),
        gateways: Vec::new(),
        bootstrap: read_entrance(asked, &asked.setting("bootstrap"), findings),
        brokers: read_brokers(asked, brokers, findings),
    };
    if has_policy && exposure.traffic_policy.is_none() {
        let mut policies = older.iter().filter_map(|place| place.field("externalTrafficPolicy").text());
        exposure.traffic_policy = policies.next_back().map(str::to_owned);
    }
    if is_balanced {
        shared_address::read(asked, &mut exposure, findings);
    }
    if kind == ListenerType::TlsRoute {
        let gateways = asked.setting("parentRefs");
        exposure.gateways = gateways.take().and_then(Value::as_array).cloned().unwrap_or_default();
        if exposure.gateways.is_empty() {
            let why = "is missing: routes of type tlsroute belong to a Gateway, such as {name: my-gateway}";
            findings.refuse(&Subject::Kafka, gateways.path(), why);
        }
    }
    exposure
}

/// Reads the settings for each broker's Service and route, from the templates and from per-broker entries.
fn read_brokers(asked: &Asked<'_>, brokers: &[&Node], findings: &mut Findings) -> BTreeMap<NodeId, Entrance> {
    let mut entrances: BTreeMap<NodeId, Entrance> = BTreeMap::new();
    let hosts = asked.setting("hostTemplate");
    let hosts = Some(hosts).filter(|_| asked.kind.route().is_some());
    let host = hosts.as_ref().and_then(Place::text);
    let metadata = Metadata {
        labels: template::keys(&asked.setting("perBrokerLabelsTemplate"), true, &Subject::Kafka, findings),
        annotations: template::keys(&asked.setting("perBrokerAnnotationsTemplate"), false, &Subject::Kafka, findings),
    };
    for node in brokers {
        let fill = |keys: &Keys| keys.iter().map(|(key, text)| (key.clone(), filled(text, node))).collect();
        let (labels, annotations) = (fill(&metadata.labels), fill(&metadata.annotations));
        let own = Entrance { metadata: Metadata { labels, annotations }, ..Entrance::default() };
        let host =
            host.zip(hosts.as_ref()).and_then(|(text, place)| check_route_host(place, &filled(text, node), findings));
        entrances.insert(node.id, Entrance { host, ..own });
    }
    for place in asked.brokers() {
        let Some(id) = known_broker(&place.field("broker"), brokers) else { continue };
        let own = read_entrance(asked, &place, findings);
        let entrance = entrances.entry(id).or_default();
        entrance.host = own.host.or(entrance.host.take());
        (entrance.node_port, entrance.load_balancer_ip) = (own.node_port, own.load_balancer_ip);
        entrance.external_ips = own.external_ips;
        // As in Strimzi, a broker's own map replaces the template, so that it can leave keys out.
        if place.field("labels").is_present() {
            entrance.metadata.labels = own.metadata.labels;
        }
        if ["annotations", "dnsAnnotations"].iter().any(|name| place.field(name).is_present()) {
            let template = std::mem::replace(&mut entrance.metadata.annotations, own.metadata.annotations);
            keep_private(&mut entrance.metadata.annotations, template, &place, findings);
        }
    }
    entrances
}

/// Adds the template's annotations of [`OF_PRIVACY`] to those of a broker, unless it has its own value for one.
fn keep_private(own: &mut Keys, mut template: Keys, broker: &Place<'_>, findings: &mut Findings) {
    let is_of_privacy = |key: &str| key.split_once('/').is_some_and(|(_, name)| OF_PRIVACY.contains(&name));
    template.retain(|key, _| is_of_privacy(key) && !own.contains_key(key));
    for (key, value) in template {
        let message = format!(
            "{} inherits {key}: {value} from perBrokerAnnotationsTemplate, so that the broker does not become public; \
             Strimzi leaves it out, so set another value there if the broker must stay public",
            broker.path().field("annotations")
        );
        findings.notes.push(Finding { subject: Subject::Kafka, reason: Reason::Configuration, message });
        own.insert(key, value);
    }
}

/// Reads the settings for one Service and its route.
fn read_entrance(asked: &Asked<'_>, place: &Place<'_>, findings: &mut Findings) -> Entrance {
    let find = |applies: bool, name: &str| applies.then(|| place.field(name)).filter(Place::is_present);
    let is_balanced = asked.kind == ListenerType::LoadBalancer;
    let has_ports = asked.kind == ListenerType::NodePort;
    let mut keys =
        |name: &str, are_labels: bool| template::keys(&place.field(name), are_labels, &Subject::Kafka, findings);
    let (labels, mut annotations) = (keys("labels", true), keys("annotations", false));
    // The legacy name of the field.
    annotations.extend(keys("dnsAnnotations", false));
    let external_ips = find(has_ports, "externalIPs").and_then(|place| place.take()?.as_array());
    Entrance {
        shared_port: None,
        host: find(asked.kind.route().is_some(), "host")
            .and_then(|place| check_route_host(&place, place.text()?, findings)),
        node_port: find(has_ports || is_balanced, "nodePort").and_then(|place| i32::try_from(place.whole()?).ok()),
        load_balancer_ip: find(is_balanced, "loadBalancerIP").and_then(|place| place.text().map(str::to_owned)),
        external_ips: external_ips.into_iter().flatten().filter_map(plain_text).collect(),
        metadata: Metadata { labels, annotations },
    }
}

/// Checks the host of a route. Kubernetes accepts only DNS names there, and clients never send an IP address as a
/// server name.
fn check_route_host(place: &Place<'_>, text: &str, findings: &mut Findings) -> Option<String> {
    let host = check_host(place, text, findings)?;
    if host.parse::<IpAddr>().is_ok() || !host.split('.').all(names::is_valid) {
        let why = format!("must be a DNS name in lower case, such as kafka.example.com (got {host})");
        findings.refuse(&Subject::Kafka, place.path(), why);
    }
    Some(host)
}

/// Checks that a routed listener has TLS and hosts, because routes select the broker by the TLS server name. A broker
/// that is leaving needs no host, because its existing route has one.
pub(super) fn check_routes(asked: &Asked<'_>, exposure: &Exposure, pools: &[Pool], findings: &mut Findings) {
    if asked.kind.route().is_none() {
        return;
    }
    let kind = asked.kind.name();
    let mut refuse = |path: &Path, why: String| findings.refuse(&Subject::Kafka, path, why);
    if !asked.has_tls {
        let why =
            format!("must be true for type {kind}: brokers are told apart by the name that clients ask for in TLS");
        refuse(asked.place.field("tls").path(), why);
    }
    // OpenShift generates missing hosts.
    if asked.kind == ListenerType::Route {
        return;
    }
    let configuration = asked.place.field("configuration");
    if exposure.bootstrap.host.is_none() {
        let why = format!("is missing: type {kind} needs a host that clients begin with, such as kafka.example.com");
        refuse(configuration.field("bootstrap").field("host").path(), why);
    }
    let host = |node: &Node| exposure.brokers.get(&node.id).and_then(|entrance| entrance.host.as_ref());
    let pools = pools.iter().filter(|pool| pool.is_broker && !pool.drops_broker_role);
    let mut staying = pools.flat_map(|pool| pool.nodes.iter().take(pool.wanted));
    if let Some(node) = staying.find(|node| host(node).is_none()) {
        let why = format!(
            "is missing, and broker {} has no host: type {kind} needs one for each, such as broker-{{nodeId}}.example.com",
            node.id
        );
        refuse(configuration.field("hostTemplate").path(), why);
    }
}
