//! Leader election between several operators.

use ottla_test_kubernetes::api_server;
use ottla_test_kubernetes::operator::{Operator, eventually, service_account};

use crate::{await_condition, shared};

#[test]
fn a_standby_takes_over_when_the_leader_exits_or_hangs() {
    let _shared = shared();
    let server = api_server();
    let namespace = server.namespace("leaders");
    let kubeconfig = service_account(server, &namespace, Some(&[&namespace]));
    let start = |name: &str| {
        let quick = [
            ("STRIMZI_NAMESPACE", namespace.as_str()),
            ("STRIMZI_LEADER_ELECTION_LEASE_DURATION_MS", "15000"),
            ("STRIMZI_LEADER_ELECTION_RENEW_DEADLINE_MS", "10000"),
            ("STRIMZI_LEADER_ELECTION_RETRY_PERIOD_MS", "200"),
        ];
        Operator::start(&kubeconfig, &format!("{namespace}-{name}"), &quick)
    };
    let holder = || {
        let lease = server.get(&namespace, "lease", "ottla-cluster-operator");
        let holder = lease["spec"]["holderIdentity"].as_str().unwrap_or_default();
        holder.strip_prefix(&format!("{namespace}-")).unwrap_or(holder).to_owned()
    };
    let mut first = start("first");
    eventually("the first leads", || first.log().contains("elected as leader") && holder() == "first");
    let mut second = start("second");
    assert!(!second.log().contains("elected as leader"), "one that stands by does not work");

    first.signal("TERM");
    assert!(first.ended(), "it was told to stop");
    eventually("the second leads", || second.log().contains("elected as leader") && holder() == "second");

    let third = start("third");
    second.signal("STOP");
    eventually("the third leads", || third.log().contains("elected as leader") && holder() == "third");
    second.signal("CONT");
    assert!(!second.ended(), "one that lost its lease ends, and not well");
    server.apply_cluster(&namespace);
    assert_eq!(await_condition(server, &namespace)["reason"], "Creating");
    assert!(third.log().contains("apply    StatefulSet") && !second.log().contains("apply    "));
}
