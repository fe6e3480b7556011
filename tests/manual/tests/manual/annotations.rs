//! Generates docs/reference/annotations.md from `tables/annotations.txt`, and holds that table to the sources.

use crate::sources;
use crate::tables::{Section, Table};

pub(crate) const TABLE: &str = "annotations";
/// The section of the annotations that users set.
pub(crate) const OF_USERS: &str = "user annotations";

const INTRODUCTION: &str = "\
Keys that start with `strimzi.io/` are Strimzi's, and those with `ottla.io/` are Ottla's own. A template in a spec may set neither.
All values are strings, so quote `\"true\"` and numbers in YAML.";

const SECTIONS: [Section; 6] = [
    (
        OF_USERS,
        "Annotations that you set",
        "The operator removes a *request* once it has carried it out, except from the files of `ottla up`.",
        &["annotation", "on", "values", "effect"],
    ),
    ("user labels", "Labels that you set", "", &["label", "on", "values", "effect"]),
    (
        "operator labels",
        "Labels that the operator sets",
        "Select by these labels, but do not change them.",
        &["label", "on", "value"],
    ),
    (
        "operator annotations",
        "Annotations that the operator sets",
        "These are the operator's memory. Do not change them, and keep them when you copy or restore their objects.",
        &["annotation", "on", "value"],
    ),
    ("other tools", "Keys of other tools", "", &["key", "on", "use"]),
    ("other names", "Finalizers and other names", "", &["name", "on", "use"]),
];

/// Returns the keys of labels and annotations in the sources.
pub(crate) fn keys() -> sources::Found {
    // Our own keys count even inside a message, which must not recommend one that does not exist.
    let own = r"\b((?:strimzi|ottla)\.io/[a-z0-9{-]+)";
    let mut found = sources::find(&["*.rs", "charts/ottla/templates", "console/web/src"], ".io/", own);
    let any = r#""((?:[a-z0-9-]+\.)+(?:io|sh|tf)/[a-z0-9.-]+)""#;
    found.extend(sources::find(&["crds/src/*.rs", "operator/*.rs", "console/*.rs", "cli/*.rs"], "/", any));
    // The rest are API versions and the prefixes of keys.
    found.retain(|key, _| !key.contains("/v1") && !key.contains('{') && !key.ends_with('-'));
    found
}

#[test]
fn the_page_is_fresh() {
    Table::read(TABLE).check_page("Annotations and labels", INTRODUCTION, &SECTIONS);
}

#[test]
fn the_table_has_exactly_the_keys_of_the_sources() {
    sources::assert_described(&keys(), &Table::read(TABLE).names(&SECTIONS.map(|(section, ..)| section)), TABLE);
}
