//! Runs a test with other environment variables. Only a new process can have them without affecting other tests.

use std::process::Command;

const MARK: &str = "OTTLA_TEST_HAS_VARIABLES";

/// Returns whether this process was started by [`rerun_with`].
pub fn is_rerun() -> bool {
    std::env::var_os(MARK).is_some()
}

/// Runs a test of this program again, with these variables and without inherited proxies and CAs. Returns its output.
///
/// # Panics
/// If it does not pass.
pub fn rerun_with(test: &str, variables: &[(&str, &str)]) -> String {
    let mut command = Command::new(std::env::current_exe().unwrap());
    for name in ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR"] {
        command.env_remove(name).env_remove(name.to_lowercase());
    }
    command
        .args(["--exact", test, "--include-ignored", "--nocapture"])
        .env(MARK, "true")
        .envs(variables.iter().copied());
    let output = command.output().unwrap();
    let output = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.contains("ok. 1 passed"), "{output}");
    output
}
