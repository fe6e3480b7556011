//! Accidents on the production manifest, with two operators. Each is repaired with kubectl, the plugin and the commands
//! that they print, and every record that was acknowledged meanwhile must be read exactly once.
//!
//! [`site`] has the cluster and the workstation, and [`load`] the application. The accidents are those of [`commits`],
//! [`secrets`] and a [`machine`]. No other test can run beside this one, because it freezes a machine.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

mod commits;
mod load;
mod machine;
mod secrets;
mod site;

use std::io::Write;
use std::time::Instant;

use anyhow::{Result, ensure};
use ottla_test_scenarios::Driver;

use crate::site::Site;

/// The name, whether clients may fail meanwhile, and the accident with its repair.
type Accident = (&'static str, bool, fn(&mut Site) -> Result<()>);

/// The accidents in order. The riskiest come last, so that a failure does not spoil the other results.
const ACCIDENTS: [Accident; 12] = [
    ("a port that is no number", false, commits::wrong_port),
    ("a rotated password", false, secrets::rotate_password),
    ("a prune of most topics", false, commits::prune_most_topics),
    ("a prune of one topic", false, commits::prune_one_topic),
    ("a commit that restarts pods", false, commits::restart_as_forecast),
    ("a missing image", false, commits::missing_image),
    ("a quota that refuses a pod", false, commits::exceeded_quota),
    ("deleted Secrets of the CA", false, secrets::delete_ca),
    ("a frozen machine", true, machine::freeze),
    ("a recreated Kafka with a renamed pool", true, commits::recreate_with_renamed_pool),
    ("a replaced key of the CA", false, secrets::replace_ca_key),
    ("a CA that is lost with its copy", false, secrets::lose_ca_and_copy),
];

#[test]
fn each_accident_is_reported_and_repaired_from_a_workstation_and_no_record_is_lost() {
    let mut site = Site::create().unwrap();
    let mut failed = Vec::new();
    for (name, may_interrupt, accident) in ACCIDENTS {
        report(&format!("── {name}"));
        let began = Instant::now();
        let outcome = accident(&mut site).and_then(|()| site.await_service()).and_then(|()| {
            let errors = site.load.take_errors();
            ensure!(may_interrupt || errors.is_empty(), "the application has failed: {}", errors.join("\n"));
            Ok(())
        });
        report(&format!("{:6.1} s  in all", began.elapsed().as_secs_f64()));
        if let Err(error) = outcome {
            report(&format!("FAILED: {error:#}\n{}", site.namespace.diagnosis()));
            failed.push(name);
            site.revert().unwrap_or_else(|error| panic!("after the failure of {failed:?}: {error:#}"));
        }
    }
    let Site { namespace, load, .. } = site;
    report(&format!("{} acknowledged records were read exactly once", load.finish(&namespace).unwrap()));
    site::remove_second_operator().unwrap();
    assert!(failed.is_empty(), "{failed:?}");
    namespace.discard().unwrap();
}

/// Prints a line at once, even if the test's output is captured.
fn report(line: &str) {
    let _ = writeln!(std::io::stderr(), "{line}");
}
