//! Waits until an API server lists custom resources that have just been defined.
//!
//! A CRD is established seconds before a new API server lists its resource, and until then kubectl reports an unknown
//! resource type. `kubectl wait --for=condition=Established` therefore returns too early. It also fails on a CRD that
//! has no status yet.

use std::collections::BTreeSet;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

/// It takes a few seconds, and longer on a machine that compiles meanwhile.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The polling interval.
const GLANCE: Duration = Duration::from_millis(200);
/// The suffix of Strimzi's API groups. Other groups may have broken CRDs.
const GROUPS: &str = "strimzi.io";

/// Waits until kubectl finds every resource of Strimzi's groups that is defined.
///
/// # Errors
/// When one is not listed in time, or kubectl fails.
pub fn await_listed(kubectl: impl Fn() -> Command) -> Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let defined = names(kubectl().args(["get", "customresourcedefinitions", "--output=name"]), true)?;
        // It fails when any other group cannot be listed, after having printed those that can.
        let listed = names(kubectl().args(["api-resources", "--output=name"]), false)?;
        let missing: Vec<&String> = defined.difference(&listed).filter(|name| name.ends_with(GROUPS)).collect();
        if missing.is_empty() {
            return Ok(());
        }
        ensure!(Instant::now() < deadline, "defined, and not listed after {} s: {missing:?}", TIMEOUT.as_secs());
        sleep(GLANCE);
    }
}

/// The names that kubectl prints, without the kind before the slash.
fn names(kubectl: &mut Command, must_succeed: bool) -> Result<BTreeSet<String>> {
    let output = kubectl.output().with_context(|| format!("start {kubectl:?}"))?;
    let complaint = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success() || !must_succeed, "{kubectl:?}: {complaint}");
    let text = String::from_utf8_lossy(&output.stdout);
    Ok(text.lines().map(|line| line.rsplit('/').next().unwrap_or(line).trim().to_owned()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    /// A kubectl that lists a resource from the third time on.
    #[test]
    fn a_resource_that_is_defined_and_not_listed_yet_is_waited_for() {
        let folder = tempfile::tempdir().expect("there is room");
        let script = "echo >> calls; if [ \"$1\" = get ]; then echo customresourcedefinition.apiextensions.k8s.io/kafkas.kafka.strimzi.io; \
                      echo customresourcedefinition.apiextensions.k8s.io/broken.example.com; \
                      elif [ $(wc -l < calls) -gt 5 ]; then echo kafkas.kafka.strimzi.io; exit 1; fi";
        let kubectl = || {
            let mut shell = Command::new("sh");
            shell.args(["-c", script, "kubectl"]).current_dir(folder.path());
            shell
        };
        await_listed(kubectl).expect("it is listed in the end");
        let calls = fs::read_to_string(folder.path().join("calls")).expect("it was called").lines().count();
        assert_eq!(calls, 6);
    }
}
