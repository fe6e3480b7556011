//! Checks the manual's lines of `kubectl annotate` and `kubectl wait` against the tables of annotations and conditions,
//! which other tests compare with the operator's sources.

use ottla_crds::Kind;
use ottla_harness::pages;
use regex_lite::Regex;

use crate::annotations::{OF_USERS, TABLE};
use crate::tables::Table;

/// Returns whether a line is valid, or `None` if it neither annotates nor waits for a condition of one of our kinds.
pub(crate) fn check(line: &str) -> Option<bool> {
    let line = line.trim_start_matches(['$', ' ']).strip_prefix("kubectl ")?;
    let options = Regex::new(r"--(namespace|selector|for)[ =]\S+|--\S+| #.*").unwrap();
    let operands = options.replace_all(line, "");
    let mut words = operands.split_whitespace();
    let verb = words.next()?;
    let object = words.next()?.split('/').next()?;
    match verb {
        "annotate" => {
            let changes = Vec::from_iter(words.filter(|word| word.contains('=') || word.ends_with('-')));
            Some(!changes.is_empty() && changes.iter().all(|change| is_valid_annotation(object, change)))
        }
        "wait" => {
            let condition = line.split_once("condition=")?.1.split([' ', '=']).next()?;
            let table = Table::read("conditions");
            Some(table.names_of("types", kind_of(object)?).contains(&condition))
        }
        _ => None,
    }
}

/// Checks the key and the object of `KEY=VALUE` or `KEY-`, and the value if the table lists all values.
fn is_valid_annotation(object: &str, change: &str) -> bool {
    let table = Table::read(TABLE);
    let assignment = change.split_once('=');
    let key = assignment.map_or(change.trim_end_matches('-'), |(key, _)| key);
    let Some(row) = table.row(OF_USERS, key) else { return false };
    let fits_object = match kind_of(object) {
        Some(kind) => table.names_of(OF_USERS, kind).contains(&key),
        None => row[1].to_lowercase().contains(object),
    };
    let is_closed = row[2].split(", ").all(|value| value.starts_with('`') && !value.contains("NAME"));
    fits_object && assignment.is_none_or(|(_, value)| !is_closed || row[2].contains(&format!("`{value}`")))
}

fn kind_of(object: &str) -> Option<Kind> {
    Kind::ALL.into_iter().find(|kind| kind.name().eq_ignore_ascii_case(object))
}

#[test]
fn the_pages_use_annotations_and_conditions_that_exist() {
    for block in pages::blocks().unwrap() {
        for line in block.text.replace("\\\n", " ").lines() {
            assert_ne!(check(line), Some(false), "{}: {line}", block.place);
        }
    }
}

#[test]
fn a_wrong_key_value_object_or_condition_is_found() {
    for line in [
        "kubectl annotate kafka a ottla.io/hibernate=yes",
        "kubectl annotate kafka a hibernate=true",
        "kubectl annotate kafkatopic/a ottla.io/hibernate-",
        "kubectl --namespace b annotate pod a strimzi.io/force-renew=true",
        "kubectl wait --for condition=Hibernated kafkatopic/a",
    ] {
        assert_eq!(check(line), Some(false), "{line}");
    }
}
