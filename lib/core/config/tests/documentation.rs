//! Checks that `docs/reference/configuration/` matches the table. With `OTTLA_ACCEPT=1` it writes the pages first.

use ottla_harness::pages;

#[test]
fn the_pages_are_fresh() {
    for (name, text) in ottla_config::document::pages() {
        pages::check_generated(&format!("docs/reference/configuration/{name}"), &text).unwrap();
    }
}
