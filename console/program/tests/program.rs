//! Starts the program. This file also makes `cargo test` build the program, which the journeys in `console/web` run.

use std::process::Command;

#[test]
fn a_missing_configuration_file_is_named() {
    let file = "no-such-console.properties";
    let output = Command::new(ottla_harness::process::built("ottla-console").unwrap())
        .args(["--config-file", file])
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && errors.contains(file), "{errors}");
}
