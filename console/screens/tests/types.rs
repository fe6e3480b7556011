//! Proves that the page's TypeScript types are those of the routes. With `OTTLA_WRITE_TYPES=1`, it writes them.

use std::fs;
use std::path::Path;

#[test]
fn the_pages_types_are_fresh() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../web/src/api/types");
    let mut files = ottla_console_screens::types().files();
    files.retain(|name, text| fs::read_to_string(folder.join(name)).ok().as_ref() != Some(text));
    if std::env::var_os("OTTLA_WRITE_TYPES").is_some() {
        files.iter().for_each(|(name, text)| fs::write(folder.join(name), text).unwrap());
        return;
    }
    let stale: Vec<&String> = files.keys().collect();
    assert!(stale.is_empty(), "{stale:?} are out of date; run this test with OTTLA_WRITE_TYPES=1");
}
