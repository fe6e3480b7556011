//! A list of promises, which only grows. Each line of its file has a name and the facts about it, between ` | `.
//!
//! `OTTLA_ACCEPT=1` adds what is new. It removes nothing, so a name or a fact that the product has lost still fails.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, ensure};

const SEPARATOR: &str = " | ";
const ACCEPT: &str = "OTTLA_ACCEPT=1 cargo test -p ottla-test-manual surface";

/// Names, each with its facts.
#[derive(Default)]
pub(super) struct List(BTreeMap<String, BTreeSet<String>>);

impl List {
    /// Adds a name.
    pub(super) fn name(&mut self, name: &str) {
        self.0.entry(cell(name)).or_default();
    }

    /// Adds a name, and a fact that must stay true of it.
    pub(super) fn fact(&mut self, name: &str, fact: impl AsRef<str>) {
        self.0.entry(cell(name)).or_default().insert(cell(fact.as_ref()));
    }

    /// Adds the options or fields that users must give. The product may later require fewer, but no others.
    pub(super) fn requires(&mut self, name: &str, words: &[&str]) {
        self.fact(name, format!("requires ({})", words.join(" ")));
    }

    /// Asserts that this list equals the file `surface/{name}.txt`.
    pub(super) fn check(&self, name: &str) {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("surface/{name}.txt"));
        self.compare(&file, std::env::var_os("OTTLA_ACCEPT").is_some()).unwrap();
    }

    fn compare(&self, file: &Path, accepts: bool) -> Result<()> {
        let shown = file.display();
        let promised = List::parse(&std::fs::read_to_string(file).with_context(|| format!("read {shown}"))?);
        let (lost, new) = (promised.without(self), self.without(&promised));
        ensure!(
            lost.is_empty(),
            "{shown} promises what the product no longer has:\n{lost}\nNew in the product:\n{new}\n\
             Restore what was lost, or give its upgrade step; see CONTRIBUTING.md#keep-the-promises"
        );
        if accepts {
            let text = format!("# Extended by `{ACCEPT}`.\n{}", self.without(&List::default()));
            return std::fs::write(file, text).with_context(|| format!("write {shown}"));
        }
        ensure!(new.is_empty(), "{shown} lacks:\n{new}\nTo promise these too, run `{ACCEPT}`");
        Ok(())
    }

    fn parse(text: &str) -> List {
        let mut list = List::default();
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let mut cells = line.split(SEPARATOR).map(str::to_owned);
            list.0.entry(cells.next().unwrap()).or_default().extend(cells);
        }
        list
    }

    /// Returns the lines of the names and facts that `other` lacks.
    pub(super) fn without(&self, other: &List) -> String {
        let mut text = String::new();
        for (name, facts) in &self.0 {
            let known = other.0.get(name);
            let lacking = facts.iter().filter(|fact| known.is_none_or(|known| !implies(known, fact)));
            let lacking: String = lacking.flat_map(|fact| [SEPARATOR, fact]).collect();
            if known.is_none() || !lacking.is_empty() {
                text += &format!("{name}{lacking}\n");
            }
        }
        text
    }
}

fn implies(facts: &BTreeSet<String>, fact: &str) -> bool {
    facts.contains(fact)
        || required(fact).is_some_and(|all| facts.iter().filter_map(|one| required(one)).any(|few| few.is_subset(&all)))
}

fn required(fact: &str) -> Option<BTreeSet<&str>> {
    Some(fact.strip_prefix("requires (")?.strip_suffix(')')?.split_whitespace().collect())
}

fn cell(text: &str) -> String {
    text.trim().replace(SEPARATOR, "|")
}

#[test]
fn accepting_adds_promises_and_never_withdraws_one() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("list.txt");
    let compare = |text: &str, accepts| List::parse(text).compare(&file, accepts).map_err(|error| error.to_string());
    assert!(compare("a", true).is_err(), "deleting the file is no way around it");
    std::fs::write(&file, "a | int\n").unwrap();
    let extended = "a | int | short\nb";
    assert!(compare(extended, false).unwrap_err().contains("lacks:\na | short\nb\n"));
    compare(extended, true).unwrap();
    for (broken, lost) in [("a | int | short", "b"), ("a | long | short\nb", "a | int")] {
        for accepts in [true, false] {
            assert!(compare(broken, accepts).unwrap_err().contains(&format!("no longer has:\n{lost}\n\n")));
        }
    }
    compare(extended, false).unwrap();
}

#[test]
fn requiring_less_keeps_a_promise() {
    let (few, many) = (List::parse("a | requires (x)"), List::parse("a | requires (x y)"));
    assert_eq!(many.without(&few), "");
    assert_eq!(few.without(&many), "a | requires (x)\n");
}
