//! Plays the rehearsal of the guide to moving to a new cluster.

use ottla_test_local::Local;
use ottla_test_manual::prepare_page;

use crate::terminal::Terminal;

#[test]
fn a_topic_and_its_group_move_as_the_guide_shows() {
    let terminal = Terminal(Local::new(), &["old", ".ottla"]);
    let host = terminal.0.host();
    let steps = prepare_page("docs/migrate/new-cluster.md", &terminal.0.manifests(), host).unwrap();
    assert!(!steps.is_empty(), "the guide has no commands");
    for step in steps {
        step.check(&mut terminal.shell(&step.command.replace("127.0.0.1", host)), (host, "127.0.0.1")).unwrap();
    }
}
