//! Tests the errors that `./quick-start` prints when a tool is missing or too old. `tests/local` tests its commands.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::fs;
use std::path::Path;
use std::process::Command;

/// Runs the script with shell functions in place of the tools. Returns its output and its error output.
fn run(functions: &str) -> (String, String) {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../quick-start");
    let working = r#"rustc() { echo rustc 1.999.0; }; cc() { :; }; cargo() { [ "$1" = --version ]; }"#;
    let text = format!("{working}\n{functions}\n{}", fs::read_to_string(&script).unwrap());
    let output = Command::new("sh").args(["-c", &text]).arg(script).env_remove("CC").output().unwrap();
    assert!(!output.status.success());
    (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn a_missing_or_old_tool_gets_one_line_with_the_remedy() {
    for (functions, problem, remedy) in [
        ("rustc() { return 127; }", "none was found", "rustup.rs"),
        ("cargo() { return 127; }", "none was found", "rustup.rs"),
        ("rustc() { echo 'rustc 1.63.0 (abc 2022-08-08)'; }", "this is 1.63.0", "rustup update"),
        ("rustc() { echo rustc 1.9.0-nightly; }", "this is 1.9.0-nightly", "rustup update"),
        ("cc() { return 127; }", "A C compiler is needed", "apt-get install build-essential"),
        ("uname() { echo Darwin; }", "this is Darwin", "virtual machine"),
    ] {
        let (output, error) = run(functions);
        assert!(error.contains(problem) && error.contains(remedy), "{functions}: {error}");
        assert_eq!((output.as_str(), error.lines().count()), ("", 1), "{functions}: {error}");
    }
}

#[test]
fn the_length_of_the_build_is_announced_before_it_starts() {
    let (output, error) = run("");
    assert!(output.starts_with("Building ottla.") && output.contains(" minutes "), "{output}");
    assert_eq!(error, "");
}
