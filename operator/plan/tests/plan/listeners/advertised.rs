//! The host and the port that a broker advertises.

use std::collections::BTreeMap;

use ottla_model::names;
use ottla_plan::rules::hosts::choose;
use ottla_plan::validate::port_template::port;
use ottla_vocabulary::NodeId;

#[test]
fn without_a_preference_the_most_widely_reachable_address_is_advertised() {
    let mut addresses = BTreeMap::new();
    assert_eq!(choose(names::MACHINE_ADDRESS, &addresses), None);
    for (kind, address) in [
        ("Hostname", "machine"),
        ("InternalIP", "10.0.0.1"),
        ("InternalDNS", "machine.internal"),
        ("ExternalIP", "192.0.2.1"),
        ("ExternalDNS", "machine.example.com"),
    ] {
        addresses.insert(kind.to_owned(), address.to_owned());
        assert_eq!(choose(names::MACHINE_ADDRESS, &addresses).as_deref(), Some(address));
    }
}

#[test]
fn ports_follow_from_the_ids_of_brokers() {
    let of_broker = |template: &str| port(template, NodeId(12));
    for (template, expected) in [
        ("9000 + {nodeId}", 9012),
        ("100*({nodeId}-2)+7", 1007),
        ("9000{nodeId}", 0),
        ("20000 - {nodeId} - 1", 19987),
        ("", 0),
        ("9000 +", 0),
        ("(1", 0),
        ("1.5", 0),
        ("{nodeId} / 2", 0),
        ("9000 + {pod}", 0),
    ] {
        let found = of_broker(template);
        assert_eq!(found.clone().unwrap_or(0), expected, "{template}");
        assert!(expected != 0 || found.is_err_and(|why| why.contains("such as")), "{template}");
    }
    assert!(of_broker("70000").unwrap_err().contains("gives broker 12 port 70000"));
    assert!(of_broker("{nodeId} - 12").is_err() && of_broker("9999999999999999999").is_err());
    assert!(of_broker(&"(".repeat(100_000)).is_err());
}
