//! Sentences about schemas and connectors.

use ottla_advice::connectors::{self, ConnectorFacts};
use ottla_advice::schemas::explain;

#[test]
fn the_registrys_notation_becomes_sentences() {
    let messages = [
        "{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE', description:'The field 'tax' at path '/fields/1' in the new \
         schema has no default value and is missing in the old schema', additionalInfo:'tax'}",
        "{errorType:\"TYPE_CHANGED\", description:\"A type at path '#/a' is different\"}",
        "{oldSchemaVersion: 2}",
        "{oldSchema: '{}'}",
        "{validateFields: 'false', compatibility: 'BACKWARD'}",
    ];
    let found = explain(false, "BACKWARD", Some(2), &messages.map(str::to_owned));
    assert_eq!(found.summary, "It is not compatible: it could not read messages of version 2.");
    let [field, kind] = &found.objections[..] else { panic!("{found:?}") };
    assert!(field.text.starts_with("The field 'tax'") && field.text.ends_with("in the old schema."), "{field:?}");
    assert_eq!(field.remedy.as_deref(), Some("Give the field a default value."));
    assert_eq!((&*kind.text, kind.rule.as_deref()), ("A type at path '#/a' is different.", Some("TYPE_CHANGED")));
    assert_eq!(explain(false, "FULL", None, &["Invalid schema".to_owned()]).objections[0].text, "Invalid schema");
}

#[test]
fn a_failed_task_is_not_hidden_by_its_running_connector_or_by_silent_workers() {
    let check = |states: &[&str], silent: &[&str]| {
        let facts = |states: &&str| {
            let mut states = states.split(' ').map(str::to_owned);
            ConnectorFacts { name: "sink".to_owned(), state: states.next().unwrap(), tasks: states.collect() }
        };
        connectors::summary(2, silent, &states.iter().map(facts).collect::<Vec<_>>())
    };
    assert_eq!(check(&["RUNNING RUNNING FAILED", "RUNNING"], &["b"]), "1 of the 2 tasks of sink has failed.");
    assert_eq!(check(&["RUNNING RUNNING"], &["b"]), "The workers of b do not answer.");
    assert_eq!(check(&["RUNNING RUNNING", "RUNNING"], &[]), "All 2 connectors run.");
    let mixed = check(&["RUNNING RUNNING", "PAUSED PAUSED", "RUNNING UNASSIGNED"], &[]);
    assert_eq!(mixed, "1 of 3 connectors runs; 1 is starting and 1 is paused.");
}
