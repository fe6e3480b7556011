//! Opens the installations that releases left behind when they were killed. `cli/tests/released` has the samples and their
//! checks. The tests of `cli` have short timeouts, and must not run beside so many processes.

use std::process::Command;

use ottla_console_cluster::journal::Entry;
use ottla_harness::java::Jars;
use ottla_harness::process;
use serde_json::{Value, json};

#[test]
fn format_2_opens_as_a_whole_installation() {
    check("2");
}

#[test]
fn format_3_opens_with_its_parcels_its_tenant_and_its_failback() {
    check("3");
}

#[test]
fn format_4_opens_with_its_trash_its_audit_trail_and_its_migration() {
    check("4");
}

fn check(format: &str) {
    let ottla = process::built("ottla").unwrap();
    let journal = tempfile::NamedTempFile::new().unwrap();
    let mut open = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../cli/tests/released/installation/open.sh"));
    open.env("PATH", format!("{}:{}", ottla.parent().unwrap().display(), std::env::var("PATH").unwrap()));
    let output =
        open.arg(format).arg(journal.path()).env("CLASSPATH", Jars::Tools.class_path().unwrap()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));

    // The console hides entries after 30 days, so only their decoding can be checked.
    let stored: Value = serde_json::from_reader(journal).unwrap();
    let entry: Entry = serde_json::from_value(stored.clone()).unwrap();
    assert_eq!(json!(entry), stored);
}
