//! The arithmetic of previews of retention.

use ottla_client::admin::configs::{Origin, ResourceType};
use ottla_client::admin::retention::{Cut, Cuts, still_describe};
use ottla_client::internals::retention_ms;

#[test]
fn the_finest_unit_of_the_brokers_retention_wins() {
    let set = |unit: &str, value: &str, origin| (format!("log.retention.{unit}"), Some(value.to_owned()), origin);
    let known = [
        set("hours", "168", Origin::Default),
        set("minutes", "2", Origin::Static),
        set("ms", "7", Origin::ClusterDefault),
    ];
    let topic = Origin::Dynamic(ResourceType::Topic);
    assert_eq!(
        [0, 1, 2, 3].map(|count| retention_ms(&known[..count], topic)),
        [None, Some(604_800_000), Some(120_000), Some(7)]
    );
    assert_eq!(retention_ms(&known, Origin::ClusterDefault), Some(120_000));
}

#[test]
fn a_preview_covers_only_what_it_has_announced() {
    let cuts = |kept, soon, end| Cuts::from([(0, Cut { kept, soon, overdue: soon, end, ..Cut::default() })]);
    assert!(still_describe(&cuts(100, 150, 1000), &cuts(150, 200, 1100)));
    assert!(!still_describe(&cuts(100, 150, 1000), &cuts(151, 200, 1000)));
    assert!(!still_describe(&cuts(10, 1000, 1000), &cuts(1000, 1000, 1000)));
    assert!(still_describe(&cuts(900, 1000, 1000), &cuts(1100, 1200, 1200)));
    assert!(!still_describe(&cuts(0, 0, 0), &cuts(5, 5, 5)));
    assert!(!still_describe(&cuts(0, 0, 1000), &cuts(0, 1000, 1000)));
    assert!(!still_describe(&cuts(10, 10, 1000), &cuts(10, 900, 1000)));
    assert!(!still_describe(&Cuts::new(), &cuts(0, 0, 5)));
}
