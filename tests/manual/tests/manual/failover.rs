//! Plays the guide to failover and failback, with two clusters and their mirrors.

use ottla_test_local::Local;
use ottla_test_manual::prepare_page;

use crate::terminal::Terminal;

#[test]
fn an_application_fails_over_and_back_as_the_guide_shows() {
    let terminal = Terminal(Local::new(), &["east", "west"]);
    let steps = prepare_page("docs/integrate/failover.md", &terminal.0.manifests(), terminal.0.host()).unwrap();
    assert!(!steps.is_empty(), "the guide has no commands");
    for step in steps {
        step.check(&mut terminal.shell(&step.command), (terminal.0.host(), "127.0.0.1")).unwrap();
    }
    assert!(terminal.0.nodes().unwrap().is_empty(), "the guide leaves a cluster running");
}
