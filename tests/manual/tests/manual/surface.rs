//! Holds the product to its public surface: the names that the user docs show. Each module lists what the product offers
//! today, and compares that with a file in `tests/manual/surface`. Other tests check what is behind the names.

mod list;

mod client;
mod commands;
mod json;
mod names;
mod routes;
mod schemas;

use std::collections::BTreeSet;
use std::iter::successors;
use std::sync::LazyLock;

use ottla_harness::pages;

/// The pages for users. The changelog is not among them, because it names what was removed.
const USER_DOCS: [&str; 6] =
    ["README.md", "docs/*.md", ":!docs/internals", "charts/*.md", "deploy/*.md", "images/*.md"];

/// Returns whether the user docs show a name, such as a key, a variable, a logger or an option.
fn is_documented(name: &str) -> bool {
    static WORDS: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
        let pages = pages::files(&USER_DOCS).unwrap();
        let words =
            pages.iter().flat_map(|(_, text)| text.split(|c: char| !c.is_alphanumeric() && !"._-:".contains(c)));
        let words = words.map(|word| word.trim_end_matches(['.', ':']));
        // The sources read some keys without their prefix.
        let endings = words.flat_map(|word| successors(Some(word), |word| Some(word.split_once('.')?.1)));
        endings.map(str::to_owned).collect()
    });
    WORDS.contains(name)
}

/// Returns the part of the product that a file belongs to, such as `bridge` or `cli/topics`. It is coarse, so that code
/// can move.
fn owner(file: &str) -> String {
    match file.split(['/', '.']).collect::<Vec<_>>()[..] {
        ["cli", "src", command, ..] => format!("cli/{command}"),
        ["lib", library, ..] => format!("lib/{library}"),
        ref parts => parts[0].to_owned(),
    }
}

/// Returns the string literals of a line that has no escaped quotes.
fn literals(line: &str) -> impl Iterator<Item = &str> {
    line.split('"').skip(1).step_by(2)
}
