//! The selection of small scenarios that runs with our brokers, and the long run of all of them.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere
#![allow(clippy::print_stdout)] // the long run reports each scenario when it ends

use ottla_test_connect::scenarios::{self, Lane, Outcome, Scenario};
use ottla_test_connect::{Broker, Size};

#[test]
fn both_workers_serve_the_same_api_and_stock_plugins_work() {
    check(&["1", "2", "3", "4", "7", "8", "bad-input"]);
}

#[test]
fn counting_sources_lose_nothing_when_workers_and_brokers_are_killed() {
    check(&["5", "6"]);
}

#[test]
fn the_native_mirror_is_exact_and_continues_where_java_stopped() {
    check(&["10-native-mirror", "11"]);
}

#[test]
fn debezium_keeps_two_databases_identical() {
    check(&["database"]);
}

/// Runs the lanes in parallel, with the brokers in `OTTLA_CONNECT_BROKER`, or else first with Apache Kafka's and then with
/// ours. `OTTLA_CONNECT_SCENARIOS` selects scenarios by name or number, and `OTTLA_CONNECT_SMALL` their small size.
#[test]
#[ignore = "takes half an hour; run by `cargo xtask long connect`"]
fn every_scenario_passes_in_its_full_size() {
    let names = variable("OTTLA_CONNECT_SCENARIOS").unwrap_or_default();
    let names: Vec<&str> = names.split(',').filter(|name| !name.is_empty()).collect();
    let selected = if names.is_empty() { scenarios::ALL.to_vec() } else { scenarios::select(&names).unwrap() };
    let brokers = match variable("OTTLA_CONNECT_BROKER").as_deref() {
        None => vec![Broker::Apache, Broker::Ottla],
        Some("kafka") => vec![Broker::Apache],
        Some("ottla") => vec![Broker::Ottla],
        Some(other) => panic!("OTTLA_CONNECT_BROKER: must be kafka or ottla; got {other}"),
    };
    let size = if variable("OTTLA_CONNECT_SMALL").is_some() { Size::Small } else { Size::Full };
    let run_lane = |lane: Lane| -> Vec<Outcome> {
        let of_lane: Vec<Scenario> = selected.iter().copied().filter(|scenario| scenario.lane == lane).collect();
        brokers.iter().flat_map(|broker| scenarios::run(&of_lane, *broker, size, seed(), print)).collect()
    };
    let outcomes: Vec<Outcome> = std::thread::scope(|scope| {
        let lanes = Lane::ALL.map(|lane| scope.spawn(move || run_lane(lane)));
        lanes.into_iter().flat_map(|lane| lane.join().unwrap()).collect()
    });

    let columns: String = brokers.iter().map(|broker| format!(" {broker} |")).collect();
    println!("\n| scenario |{columns}\n|---|{}", "---|".repeat(brokers.len()));
    for Scenario { name, .. } in &selected {
        let cell = |outcome: &Outcome| {
            format!(" {} s: {} |", outcome.took.as_secs(), outcome.result.as_deref().unwrap_or("**failed**"))
        };
        println!("| {name} |{}", outcomes.iter().filter(|outcome| outcome.name == *name).map(cell).collect::<String>());
    }
    println!();
    for broker in brokers {
        let passed = outcomes.iter().filter(|outcome| outcome.broker == broker && outcome.result.is_ok()).count();
        println!("{passed} of {} scenarios passed with {broker}", selected.len());
    }
    assert_passed(&outcomes);
}

fn check(names: &[&str]) {
    assert_passed(&scenarios::run(&scenarios::select(names).unwrap(), Broker::Ottla, Size::Small, seed(), print));
}

fn assert_passed(outcomes: &[Outcome]) {
    let failed: Vec<&str> =
        outcomes.iter().filter(|outcome| outcome.result.is_err()).map(|outcome| outcome.name).collect();
    assert!(failed.is_empty(), "these scenarios failed, see above: {failed:?}");
}

fn print(outcome: &Outcome) {
    println!("{outcome}");
}

fn seed() -> u64 {
    variable("OTTLA_CONNECT_SEED").map_or(1, |seed| seed.parse().unwrap())
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
}
