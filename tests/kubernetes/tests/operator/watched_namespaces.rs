//! Which namespaces the operator serves, and what happens when its permissions in one are missing.

use std::sync::PoisonError;

use ottla_test_kubernetes::api_server;
use ottla_test_kubernetes::operator::{Operator, SERVING_ROLE, eventually, grant, roles, service_account};
use serde_json::{Value, json};

use crate::{ALONE, NAMESPACES, await_condition, names, shared, start, status};

fn serving_role() -> Value {
    roles().into_iter().find(|role| role["metadata"]["name"] == SERVING_ROLE).expect("the chart has it")
}

/// Starts an operator for `count` namespaces or for all. Returns it, the `count` namespaces, and one other namespace.
fn scope(name: &str, count: usize, is_all: bool) -> (Operator, Vec<String>, String) {
    let server = api_server();
    let served: Vec<String> = (0..count).map(|index| server.namespace(&format!("{name}-{index}"))).collect();
    let other = server.namespace(&format!("{name}-other"));
    served.iter().chain([&other]).for_each(|namespace| server.apply_cluster(namespace));
    let list: Vec<&str> = served.iter().map(String::as_str).collect();
    let kubeconfig = service_account(server, &served[0], (!is_all).then_some(&list[..]));
    let namespaces = if is_all { "*".to_owned() } else { list.join(",") };
    let operator = start(&kubeconfig, &served[0], &namespaces, &ALONE);
    for namespace in &served {
        assert_eq!(await_condition(server, namespace)["reason"], "Creating");
        // An operator for all namespaces also generates keys for other tests' clusters, so this one's turn may come
        // late.
        eventually("the stateful set is there", || {
            is_all || names(server, namespace, "statefulsets").contains("dual-role")
        });
    }
    let log = operator.log();
    assert!(!log.contains("orbidden"), "{log}");
    (operator, served, other)
}

#[test]
fn with_the_rights_of_the_chart_it_serves_one_namespace() {
    let _shared = shared();
    let (operator, served, other) = scope("one", 1, false);
    assert_eq!(
        status(api_server(), &other),
        json!({"observedGeneration": -1}),
        "what it was not told of is left alone"
    );
    let figures = operator.get("/metrics");
    let line = format!("strimzi_resources{{kind=\"Kafka\",namespace=\"{}\"}} 1", served[0]);
    assert!(figures.contains(&line), "{figures}");
    assert!(operator.get("/healthy").contains(" 200 ") && operator.get("/nothing").contains(" 404 "));
    let account = format!("--as=system:serviceaccount:{}:operator", served[0]);
    let may = |act: &str, kind: &str| {
        let arguments = ["--namespace", &served[0], "auth", "can-i", act, kind, &account];
        api_server().try_run(&arguments, "").is_ok_and(|said| said.trim() == "yes")
    };
    assert!(may("get", "secrets") && !may("list", "secrets"), "whoever lists Secrets reads them");
}

#[test]
fn with_the_rights_of_the_chart_it_serves_several_namespaces() {
    let _shared = shared();
    let (_operator, _, other) = scope("several", 2, false);
    assert_eq!(
        status(api_server(), &other),
        json!({"observedGeneration": -1}),
        "what it was not told of is left alone"
    );
}

#[test]
fn with_the_rights_of_the_chart_it_serves_all_namespaces() {
    let _alone = NAMESPACES.write().unwrap_or_else(PoisonError::into_inner);
    let server = api_server();
    let (operator, _, other) = scope("all", 1, true);
    assert_eq!(await_condition(server, &other)["reason"], "Creating");
    let late = server.namespace("all-late");
    server.apply_cluster(&late);
    assert_eq!(await_condition(server, &late)["reason"], "Creating", "{}", operator.log());
}

#[test]
fn rights_that_come_late_are_found_soon() {
    let _shared = shared();
    let server = api_server();
    let (home, late) = (server.namespace("late-home"), server.namespace("late"));
    let kubeconfig = service_account(server, &home, Some(&[&home]));
    let operator = start(&kubeconfig, &home, &format!("{home},{late}"), &ALONE);
    eventually("every watch was refused", || 10 < operator.log().matches("a watch failed").count());
    server.apply_cluster(&late);
    grant(server, &home, &serving_role(), Some(&late));
    eventually("the cluster is served", || status(server, &late)["conditions"][0]["reason"] == "Creating");
}

#[test]
fn a_missing_permission_is_reported_in_the_status() {
    let _shared = shared();
    let server = api_server();
    let (home, poor) = (server.namespace("rights-home"), server.namespace("rights-poor"));
    let kubeconfig = service_account(server, &home, Some(&[&home]));
    let mut role = serving_role();
    let rules = role["rules"].as_array_mut().expect("a role has rules");
    for rule in rules.iter_mut() {
        let resources = rule["resources"].as_array_mut().expect("a rule names resources");
        resources.retain(|resource| resource != "networkpolicies");
    }
    rules.retain(|rule| rule["resources"] != json!([]));
    grant(server, &home, &role, Some(&poor));
    server.apply_cluster(&poor);
    let _operator = start(&kubeconfig, &home, &poor, &ALONE);
    let condition = await_condition(server, &poor);
    assert_eq!((&condition["type"], &condition["reason"]), (&json!("NotReady"), &json!("KubernetesClientException")));
    assert!(condition["message"].as_str().is_some_and(|why| why.contains("NetworkPolicy")), "{condition}");
    assert_eq!(status(server, &poor)["observedGeneration"], 1);
}
