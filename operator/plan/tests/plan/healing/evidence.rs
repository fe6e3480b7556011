//! The evidence for a lost volume and for an outage.

use ottla_plan::rules::lost_disks::machine_of;
use ottla_plan::upkeep::outage;
use serde_json::{Value, json};

#[test]
fn only_a_volume_that_one_machine_can_mount_is_tied_to_it() {
    let term =
        |list: &str, key: &str, values: &[&str]| json!({list: [{"key": key, "operator": "In", "values": values}]});
    let tied = |terms: &[Value]| {
        let volume = json!({"spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}});
        machine_of(&volume).map(|found| format!("{}={}", found.label.unwrap_or("name"), found.value))
    };
    let host = term("matchExpressions", "kubernetes.io/hostname", &["a"]);
    assert_eq!(tied(std::slice::from_ref(&host)).unwrap(), "kubernetes.io/hostname=a");
    assert_eq!(tied(&[term("matchFields", "metadata.name", &["a"])]).unwrap(), "name=a");
    assert_eq!(tied(&[term("matchExpressions", "topology.kubernetes.io/zone", &["a"])]), None);
    assert_eq!(tied(&[term("matchExpressions", "kubernetes.io/hostname", &["a", "b"])]), None);
    assert_eq!(tied(&[host.clone(), host]), None);
    assert_eq!(machine_of(&json!({"spec": {}})), None);
}

#[test]
fn one_broker_is_a_loss_and_a_rack_or_a_fifth_of_the_brokers_is_an_outage() {
    // One letter for each broker: its rack, in upper case if it is absent.
    let of = |brokers: &str| {
        let racks = brokers.to_lowercase();
        let each = brokers.char_indices().map(|(at, letter)| (Some(&racks[at..=at]), letter.is_uppercase()));
        outage(each)
    };
    assert_eq!(of("Abc"), None);
    assert_eq!(of("AaaBbbcccc"), None);
    assert_eq!(of("AaaBbbccc").unwrap(), "2 of 9 brokers are down");
    assert_eq!(of("AAbbbbcccc").unwrap(), "all brokers of rack a are down");
}
