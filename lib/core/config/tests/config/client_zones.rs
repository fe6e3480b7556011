//! The zone of a client, from its listener or its address.

use std::sync::Arc;

use ottla_config::{BrokerConfig, Properties, Warnings};

const NODE: &str = "process.roles=broker,controller
node.id=1
listeners=INNER://127.0.0.1:9091,ONE://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093,ANY://127.0.0.1:9094
listener.security.protocol.map=INNER:PLAINTEXT,ONE:PLAINTEXT,CONTROLLER:PLAINTEXT,ANY:PLAINTEXT
inter.broker.listener.name=INNER
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:9093";

/// Loads a node with more lines, which lack the prefix `ottla.diskless.`.
fn load(lines: &[&str]) -> Result<(BrokerConfig, Warnings), String> {
    let text = [&[NODE], lines].concat().join("\nottla.diskless.");
    BrokerConfig::load(&Properties::parse(&text).expect("no escapes")).map_err(|errors| errors.to_string())
}

#[test]
fn the_listener_decides_and_then_the_longest_prefix() {
    let map = "address.zones=10.0.0.0/8 fd00::/64=a, 10.1.0.0/16 = b,10.1.0.7=none,::/0=c,::ffff:12.0.0.0/104=d";
    let (config, warnings) = load(&["listener.zones=one: Fixed", "address.listeners=any", map]).unwrap();
    let zones = config.ottla.client_zones;
    assert_eq!((["ONE", "ANY", "INNER"].map(|name| zones.routes(name)), warnings), ([true, true, false], Vec::new()));
    for (listener, address, expected) in [
        ("ONE", "10.0.0.1", Some("Fixed")),
        ("INNER", "10.0.0.1", None),
        ("ANY", "10.0.255.255", Some("a")),
        ("ANY", "10.1.0.0", Some("b")),
        ("ANY", "::ffff:10.1.255.255", Some("b")),
        ("ANY", "10.1.0.7", None),
        ("ANY", "11.0.0.0", None),
        ("ANY", "12.3.4.5", Some("d")),
        ("ANY", "fd00::1", Some("a")),
        ("ANY", "fd00:0:0:1::", Some("c")),
    ] {
        assert_eq!(zones.zone_of(listener, address.parse().unwrap()), expected, "{listener} {address}");
    }
    assert_eq!(zones.addresses.to_string().parse().as_ref(), Ok(&*zones.addresses));
    assert!(!load(&["listener.zones=ONE:none"]).unwrap().0.ottla.client_zones.routes("ONE"));
}

#[test]
fn mistakes_are_refused_with_the_reason() {
    for (line, expected) in [
        ("listener.zones=INNER:a", "must not name the inter-broker listener"),
        ("listener.zones=ONE", "must be listener:zone (got ONE)"),
        ("listener.zones=ONE:a,one:b", "(got one twice)"),
        ("address.listeners=CONTROLLER", "must not name a controller listener"),
        ("address.listeners=OTHER", "must name an advertised listener of this broker (got OTHER)"),
        ("address.zones=10.0.0.0/8", "must be subnet=zone"),
        ("address.zones=10.0.0.1=a 10.0.0.2=b", "must be subnet=zone"),
        ("address.zones=10.0.0.0/33=a", "(got 10.0.0.0/33)"),
        ("address.zones=10.0.0.1/8=a", "write 10.0.0.0/8"),
        ("address.zones=10.0.0.1=a,10.0.0.1/32=b", "must have one zone"),
    ] {
        let refusal = load(&[line]).unwrap_err();
        assert!(refusal.contains(expected), "{refusal}");
    }
    let controller = "listener.zones=ONE:a\nprocess.roles=controller\nlisteners=CONTROLLER://127.0.0.1:9093";
    assert_eq!(load(&[controller]).err(), None, "a controller may share the brokers' settings");
}

#[test]
fn settings_without_effect_get_a_warning() {
    for lines in
        [&["address.zones=::1=a"][..], &["address.zones.file=a"], &["address.listeners=ONE", "listener.zones=ONE:a"]]
    {
        assert!(load(lines).unwrap().1[0].message.starts_with("has no effect"), "{lines:?}");
    }
}

#[test]
fn a_dynamic_change_keeps_a_reloaded_map() {
    let (mut config, _) = load(&["address.listeners=ANY", "address.zones=::1=a"]).unwrap();
    config.ottla.client_zones.addresses = Arc::new("::1=b".parse().unwrap());
    let (changed, _) = config.with_dynamic(Properties::new(), Properties::new()).unwrap();
    assert_eq!(changed.ottla.client_zones, config.ottla.client_zones);
}
