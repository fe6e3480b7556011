//! Checks the table against `tests/guide.txt`: the metrics in Kafka's monitoring guide.

use ottla_metrics::table::{self, Metric, Process};

/// Returns the bean and the names of each line, and the reason if they are not served.
pub(crate) fn lines() -> impl Iterator<Item = (&'static str, &'static str, Option<&'static str>)> {
    include_str!("../guide.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(|line| {
        let mut cells = line.split(" | ");
        (cells.next().unwrap(), cells.next().unwrap(), cells.next())
    })
}

#[test]
fn every_metric_of_the_guide_is_either_served_or_has_a_reason() {
    let mut wrong = Vec::new();
    for (bean, names, reason) in lines() {
        for name in names.split(' ') {
            let is_it =
                |ours: &str| ours == format!("{bean} {name}") || ours.starts_with(&format!("{bean},name={name} "));
            if table::metrics(Process::Node).iter().filter_map(Metric::bean).any(is_it) == reason.is_some() {
                wrong.push(format!("{bean} {name}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
