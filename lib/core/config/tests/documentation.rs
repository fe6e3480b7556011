//! Checks that `docs/reference/configuration/` matches the table. With `OTTLA_ACCEPT=1` it writes the pages first.

use std::path::Path;

#[test]
fn the_pages_are_fresh() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference/configuration");
    for (name, expected) in ottla_config::document::pages() {
        if std::env::var_os("OTTLA_ACCEPT").is_some() {
            std::fs::write(folder.join(name), &expected).expect("the page can be written");
        }
        let written = std::fs::read_to_string(folder.join(name)).unwrap_or_default();
        assert!(written == expected, "{name} is stale; run this test with OTTLA_ACCEPT=1");
    }
}
