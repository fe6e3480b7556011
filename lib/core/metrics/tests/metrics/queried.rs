//! Checks the table against `tests/queried.txt`: the names and labels that the dashboards and alert rules of Strimzi 1.2 query.

use ottla_metrics::table::{self, Metric, Process};

fn all() -> impl Iterator<Item = &'static Metric> {
    Process::ALL.into_iter().flat_map(table::metrics)
}

/// Returns the spelling, the name and the labels of each line.
fn queried() -> impl Iterator<Item = Vec<&'static str>> {
    include_str!("../queried.txt").lines().filter(|line| !line.starts_with('#')).map(|line| line.split(' ').collect())
}

#[test]
fn every_queried_name_is_served_with_its_labels_or_has_a_reason() {
    let mut wrong = Vec::new();
    for line in queried() {
        let (name, labels) = (line[1], &line[2..]);
        let served = match line[0] {
            "reporter" => all().find(|one| one.reporter_name().as_deref() == Some(name)).map(Metric::reporter_labels),
            _ => all().find(|one| one.name == name).map(|one| one.labels.clone()),
        };
        let has_reason = table::absent().any(|(prefix, _)| name.starts_with(prefix));
        if served.map_or(!has_reason, |served| !labels.iter().all(|label| served.contains(label))) {
            wrong.push(line.join(" "));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_reason_is_for_a_queried_name() {
    for (prefix, _) in table::absent() {
        assert!(queried().any(|line| line[1].starts_with(prefix)), "{prefix}");
    }
}

#[test]
fn names_are_unique_and_labels_do_not_confuse_the_variables_of_dashboards() {
    for metrics in Process::ALL.map(table::metrics) {
        for metric in metrics {
            assert_eq!(metrics.iter().filter(|other| other.name == metric.name).count(), 1, "{}", metric.name);
            // Variables are cut out of a series with patterns such as `.*topic="`.
            for word in ["topic", "partition"] {
                assert!(metric.labels.iter().all(|label| *label == word || !label.ends_with(word)), "{}", metric.name);
            }
        }
    }
}
