//! Plays the guides that start a cluster without Kubernetes.

use ottla_harness::pages;
use ottla_test_local::Local;
use ottla_test_manual::prepare_page;

use crate::terminal::Terminal;

/// Plays a page that starts its own cluster in an empty folder, and removes it at the end.
fn play(page: &str) {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    let steps = prepare_page(page, &terminal.0.manifests(), terminal.0.host()).unwrap();
    assert!(!steps.is_empty(), "{page} has no commands");
    for step in steps {
        step.check(&mut terminal.shell(&step.command), (terminal.0.host(), "127.0.0.1")).expect(page);
    }
    assert!(!terminal.0.manifests().join(".ottla").exists(), "{page} leaves its state behind");
}

#[test]
fn a_cluster_starts_without_a_manifest_and_changes_as_the_guide_shows() {
    play("docs/start/local.md");
}

#[test]
fn every_recipe_works_as_it_shows() {
    let recipes = pages::files(&["docs/recipes/*.md"]).unwrap();
    assert!(!recipes.is_empty(), "docs/recipes has no pages");
    for (page, _) in recipes {
        play(&page);
    }
}

#[test]
fn the_audit_trail_names_an_author_as_its_guide_shows() {
    let terminal = Terminal(Local::new(), &[".ottla"]);
    let steps = prepare_page("docs/observe/audit.md", &terminal.0.manifests(), terminal.0.host()).unwrap();
    terminal.keep_trash("audited.yaml");
    assert!(!steps.is_empty(), "the guide has no commands");
    for step in steps {
        step.check(&mut terminal.shell(&step.command), (terminal.0.host(), "127.0.0.1")).unwrap();
    }
}
