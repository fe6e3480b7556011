//! Reads the files of `tests/manual/tables`. A line `[name]` starts a section, `#` starts a comment, and every other
//! line is a row with cells between ` | `. The first cell has one or more names, separated by commas.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::Kind;
use ottla_harness::pages;

use crate::markdown;

/// The paragraph that explains the groups of kinds in [`Table::names_of`] to readers.
const GROUPS: &str = "\
*Mirrors* are KafkaMirrorMaker2 and KafkaMirrorMaker. *Workers* are those, KafkaConnect and KafkaConnectS2I. *Servers* are KafkaBridge and SchemaRegistry.";

/// The name of a section in the file, and its heading, introduction and columns on the page.
pub(crate) type Section = (&'static str, &'static str, &'static str, &'static [&'static str]);

/// A file, which has the name of its page.
pub(crate) struct Table {
    name: &'static str,
    sections: BTreeMap<String, Vec<Vec<String>>>,
}

impl Table {
    pub(crate) fn read(name: &'static str) -> Table {
        let text = std::fs::read_to_string(format!("{}/tables/{name}.txt", env!("CARGO_MANIFEST_DIR"))).unwrap();
        let (mut sections, mut section) = (BTreeMap::<String, Vec<Vec<String>>>::new(), "");
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            match line.strip_prefix('[').and_then(|line| line.strip_suffix(']')) {
                Some(name) => section = name,
                None => sections.entry(section.into()).or_default().push(line.split(" | ").map(Into::into).collect()),
            }
        }
        Table { name, sections }
    }

    /// Returns the names in some sections.
    pub(crate) fn names(&self, sections: &[&str]) -> BTreeSet<&str> {
        sections.iter().flat_map(|section| &self.sections[*section]).flat_map(|row| row[0].split(", ")).collect()
    }

    /// Returns the cells of the row of a section that has a name.
    pub(crate) fn row(&self, section: &str, name: &str) -> Option<&[String]> {
        self.sections[section].iter().find(|row| row[0].split(", ").any(|one| one == name)).map(Vec::as_slice)
    }

    /// Returns the names in the rows of a section whose second cell includes a kind.
    pub(crate) fn names_of(&self, section: &str, kind: Kind) -> Vec<&str> {
        let includes = |place: &str| match place {
            "all kinds" => true,
            "workers" => Kind::WORKERS.contains(&kind),
            "mirrors" => kind.is_mirror(),
            "servers" => Kind::SERVERS.contains(&kind),
            name => name == kind.name(),
        };
        let rows = self.sections[section].iter().filter(|row| row[1].split(", ").any(includes));
        rows.flat_map(|row| row[0].split(", ")).collect()
    }

    /// Asserts that the table's page is fresh. Its rows are sorted by name.
    pub(crate) fn check_page(&self, title: &str, introduction: &str, sections: &[Section]) {
        let source = format!("tests/manual/tables/{}.txt", self.name);
        let mut page = markdown::head(title, self.name, &source, &format!("{introduction}\n\n{GROUPS}"));
        for (section, heading, introduction, columns) in sections {
            let mut rows = self.sections[*section].clone();
            rows.sort();
            for row in &mut rows {
                row[0] = markdown::codes(row[0].split(", "));
            }
            page += format!("\n## {heading}\n\n{introduction}").trim_end();
            page += &format!("\n{}", markdown::table(columns, &rows));
        }
        pages::check_generated(&format!("docs/reference/{}.md", self.name), &page).unwrap();
    }
}
