//! Generates docs/reference/conditions.md from `tables/conditions.txt`, and holds that table to the operator's sources.
//!
//! Reasons are string literals in many places. So every literal that looks like one must be in the table, if only among
//! the words that are none.

use ottla_crds::Kind;

use crate::sources;
use crate::tables::{Section, Table};

pub(crate) const TABLE: &str = "conditions";
/// The section of the types of conditions.
pub(crate) const TYPES: &str = "types";

const INTRODUCTION: &str = "\
The operator reports the state of each resource in `status.conditions`, which `kubectl describe` and `ottla get` show. A condition has a type, often a
reason, and a message that names the field or object at fault. [Troubleshooting](../observe/troubleshooting.md) starts from symptoms instead.";

const REASONS: &[&str] = &["reason", "on", "meaning", "what to do"];
const STEPS: &[&str] = &["reason", "of", "meaning", "what to do"];

const SECTIONS: [Section; 7] = [
    (TYPES, "Types", "", &["type", "on", "meaning"]),
    (
        "not ready",
        "Why a resource is not ready",
        "These are the reasons of `NotReady` or `Ready=False`, and of `Reconciling` and `Stalled`. A refused change does not stop what runs.",
        REASONS,
    ),
    ("warnings", "Warnings", "These are the reasons of `Warning`. The resource may be ready nevertheless.", REASONS),
    ("progress", "Work in progress", "", STEPS),
    (
        "rebalances",
        "Rebalances",
        "These are the reasons of the state of a [KafkaRebalance](../run/balancing.md) that has not ended.",
        STEPS,
    ),
    ("phases", "Phases", "`status.phase` of a Kafka sums up its conditions.", &["phase", "meaning"]),
    (
        "events",
        "Events",
        "The operator also publishes an event for each restart and each new state of a rebalance, with the names above.",
        &["reason", "on", "meaning"],
    ),
];

#[test]
fn the_page_is_fresh() {
    Table::read(TABLE).check_page("Conditions", INTRODUCTION, &SECTIONS);
}

#[test]
fn the_table_has_exactly_the_types_and_reasons_of_the_sources() {
    let mut found = sources::find(&["crds/src/definition.rs", "operator/*.rs"], "\"", r#""([A-Z][a-z]+[A-Za-z]*)""#);
    // A rebalance that waits takes its reason from the label of a metric.
    let waits = sources::find(&["lib/core/balance/*.rs"], "Wait::", r#"Wait::\S+ => "([a-z_]+)""#);
    let capitalized = |word: &str| word[..1].to_uppercase() + &word[1..];
    found.extend(waits.into_iter().map(|(label, file)| (label.split('_').map(capitalized).collect::<String>(), file)));

    let table = Table::read(TABLE);
    let (mut described, others) = (table.names(&SECTIONS.map(|(section, ..)| section)), table.names(&["other words"]));
    // One phase is a phrase, which the search cannot tell from a message.
    described.retain(|name| !name.contains(' '));
    found.retain(|word, _| !others.contains(word.as_str()) && Kind::from_name(word).is_none());
    sources::assert_described(&found, &described, TABLE);
}
