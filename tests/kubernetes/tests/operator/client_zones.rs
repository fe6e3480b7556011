//! With the chart's permissions, the operator maps the addresses of Nodes to zones, and follows the Nodes.

use ottla_test_kubernetes::operator::{eventually, service_account};
use ottla_test_kubernetes::{api_server, use_ecdsa};
use serde_json::{Value, json};

use crate::{ALONE, await_condition, shared, start};

#[test]
fn the_zones_of_addresses_follow_the_nodes_and_leave_the_pods_alone() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("zones");
    // Nodes have no namespace, so a label of its own keeps those of other tests out.
    let label = format!("example.com/{namespace}");
    let node = |name: &str, zone: &str, ranges: &[&str]| {
        let metadata = json!({"name": format!("{namespace}-{name}"), "labels": {&label: zone}});
        json!({"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": {"podCIDRs": ranges}})
    };
    let delete = |selector: &str| server.run(&["delete", "--raw", &format!("/api/v1/nodes?labelSelector={selector}")]);
    // These fill the first page of the list.
    let mut nodes: Vec<Value> = (0..100).map(|index| node(&index.to_string(), "a", &["10.8.0.0/24"])).collect();
    nodes.push(node("last", "b", &["10.8.1.0/24", "fd00:1::/64"]));
    server.apply_all(&nodes);
    let addresses = json!([{"type": "InternalIP", "address": "10.0.0.2"}, {"type": "Hostname", "address": "last"}]);
    let patch = json!({"status": {"addresses": addresses}}).to_string();
    server.run(&[
        "patch",
        &format!("node/{namespace}-last"),
        "--subresource=status",
        "--type=merge",
        "--patch",
        &patch,
    ]);
    server.apply_example(&namespace, "kafka-persistent.yaml", |kafka| {
        use_ecdsa(kafka);
        kafka["spec"]["kafka"]["rack"] = json!({"topologyKey": label});
        kafka["spec"]["kafka"]["config"]["ottla.diskless.address.listeners"] = json!("plain");
    });
    let settings = [ALONE[0], ("STRIMZI_FULL_RECONCILIATION_INTERVAL_MS", "1000")];
    let operator = start(&service_account(server, &namespace, Some(&[&namespace])), &namespace, &namespace, &settings);
    await_condition(server, &namespace);
    let map = || server.find(&namespace, "configmap/my-cluster-dual-role-config")["data"]["address-zones"].clone();
    let template = || server.find(&namespace, "statefulset/my-cluster-dual-role")["spec"]["template"].clone();
    eventually("the Nodes are mapped", || map() == "10.8.0.0/24=a,10.0.0.2 10.8.1.0/24 fd00:1::/64=b");
    eventually("the pool exists", || !template().is_null());
    let before = template();

    delete(&format!("{label}%3Db"));
    server.apply(&node("new", "c", &["10.8.1.0/24"]));
    eventually("the range has moved to the new Node", || map() == "10.8.0.0/24=a,10.8.1.0/24=c");
    assert_eq!(template(), before);
    assert!(!operator.log().contains("is forbidden"));
    delete(&label);
}
