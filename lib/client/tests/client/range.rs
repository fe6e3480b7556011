//! The `range` assignor, and the encodings of subscriptions and assignments.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::members::PartitionName;
use ottla_client::internals::{assign, read_assignment, read_subscription, write_assignment, write_subscription};

fn topics(names: &str) -> BTreeSet<String> {
    names.split(' ').map(str::to_owned).collect()
}

/// Returns the partitions of each member, as `member: topic-partition …`.
fn assigned(members: &[(&str, &str)]) -> Vec<String> {
    let members = members.iter().map(|(member, names)| ((*member).to_owned(), topics(names))).collect();
    let counts = BTreeMap::from([("five", 5), ("two", 2)]);
    let assigned = assign(&members, |topic| counts.get(topic).copied().unwrap_or(0));
    let line = |(member, partitions): (String, BTreeSet<PartitionName>)| {
        let names: Vec<_> = partitions.iter().map(|(topic, partition)| format!("{topic}-{partition}")).collect();
        format!("{member}: {}", names.join(" "))
    };
    assigned.into_iter().map(line).collect()
}

#[test]
fn members_get_ranges_of_each_topic() {
    assert_eq!(
        assigned(&[("b", "five two"), ("a", "five two absent"), ("c", "five")]),
        ["a: five-0 five-1 two-0", "b: five-2 five-3 two-1", "c: five-4"]
    );
    assert_eq!(assigned(&[("a", "two"), ("b", "two"), ("c", "two")]), ["a: two-0", "b: two-1", "c: "]);
}

#[test]
fn the_bytes_are_those_of_javas_consumer_protocol() {
    let subscription = [&[0, 0, 0, 0, 0, 1, 0, 1][..], b"t", &[255; 4]].concat();
    assert_eq!(write_subscription(&topics("t")).unwrap(), subscription);
    assert_eq!(read_subscription(&subscription).unwrap(), topics("t"));
    let newer = [&[0, 99][..], &subscription[2..], &[0, 0, 0, 0, 255, 255, 255, 255, 255, 255, 7]].concat();
    assert_eq!(read_subscription(&newer).unwrap(), topics("t"));

    let partitions = BTreeSet::from([("t".to_owned(), 3)]);
    let assignment = [&[0, 0, 0, 0, 0, 1, 0, 1][..], b"t", &[0, 0, 0, 1, 0, 0, 0, 3], &[255; 4]].concat();
    assert_eq!(write_assignment(&partitions).unwrap(), assignment);
    assert_eq!(read_assignment(&assignment).unwrap(), partitions);
    assert_eq!(read_assignment(&[]).unwrap(), BTreeSet::new());
}
