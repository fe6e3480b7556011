//! Sentences about schemas and connectors.

use ottla_advice::connectors::{self, ConnectorFacts, Outage};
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
    let (summary, found) = explain(false, "BACKWARD", Some(2), &messages.map(str::to_owned));
    assert_eq!(summary, "It is not compatible: it could not read messages of version 2.");
    let [field, kind] = &found[..] else { panic!("{found:?}") };
    assert!(field.text.starts_with("The field 'tax'") && field.text.ends_with("in the old schema."), "{field:?}");
    assert_eq!(field.remedy.as_deref(), Some("Give the field a default value."));
    assert_eq!((&*kind.text, kind.rule.as_deref()), ("A type at path '#/a' is different.", Some("TYPE_CHANGED")));
    assert_eq!(explain(false, "FULL", None, &["Invalid schema".to_owned()]).1[0].text, "Invalid schema");
}

#[test]
fn a_failed_task_is_not_hidden_by_its_running_connector_or_by_silent_workers() {
    let check = |states: &[&str], silent: &[&str]| {
        let facts = |states: &&str| {
            let mut states = states.split(' ').map(str::to_owned);
            ConnectorFacts { name: "sink".to_owned(), state: states.next().unwrap(), tasks: states.collect() }
        };
        let away =
            silent.iter().map(|name| ((*name).to_owned(), Err(Outage { error: String::new(), is_silent: true })));
        connectors::summary(&Vec::from_iter(away.chain([("a".to_owned(), Ok(states.iter().map(facts).collect()))])))
    };
    let both = check(&["RUNNING RUNNING FAILED", "RUNNING"], &["b"]);
    assert_eq!(both, "1 of the 2 tasks of sink has failed. The workers of b do not answer.");
    assert_eq!(check(&["RUNNING RUNNING"], &["b"]), "The workers of b do not answer.");
    assert_eq!(check(&["RUNNING RUNNING"; 2], &[]), "All 2 connectors run.");
    assert_eq!(check(&["RUNNING RUNNING", "RUNNING"], &[]), "1 of 2 connectors runs; 1 is without tasks.");
    assert_eq!(check(&["RUNNING RUNNING", "RUNNING UNASSIGNED"], &[]), "sink waits for a worker.");
    assert_eq!(check(&["RUNNING RUNNING", "", ""], &[]), "2 of 3 connectors have no known state.");
    let mixed = check(&["RUNNING RUNNING", "PAUSED PAUSED", "RUNNING RESTARTING"], &[]);
    assert_eq!(mixed, "1 of 3 connectors runs; 1 is starting and 1 is paused.");
}
