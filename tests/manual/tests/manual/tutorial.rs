//! Plays the tutorial up to its part on Kubernetes, which `tests/end-to-end` plays.

use ottla_test_local::Local;

use crate::terminal::Terminal;

#[test]
fn the_commands_print_what_the_page_shows() {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    let mut steps = ottla_test_manual::prepare(&terminal.0.manifests()).unwrap();
    steps.retain(|step| !step.needs_kubernetes());
    assert!(!steps.is_empty(), "the tutorial has no commands");
    for step in steps {
        if step.command == "ottla console" {
            terminal.visit_console(&step.command);
        } else {
            step.check(&mut terminal.shell(&step.command), (terminal.0.host(), "127.0.0.1")).unwrap();
        }
    }
    assert!(terminal.0.nodes().unwrap().is_empty(), "the tutorial leaves its cluster running");
}
