//! Reads `tests/tiers.txt`, which gives the tier and the needs of tests by the start of their paths.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context, Result, ensure};

use super::needs::Need;
use crate::place;

/// The file, from the root of the checkout.
pub const FILE: &str = "tests/tiers.txt";

/// A tier includes those before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tier {
    #[default]
    Short,
    Full,
}

/// The rules of the file.
#[derive(Debug)]
pub struct Tiers(Vec<Rule>);

#[derive(Debug)]
struct Rule {
    prefix: String,
    tier: Option<Tier>,
    needs: Vec<Need>,
}

impl Tiers {
    /// Reads the file of the checkout.
    pub fn read() -> Result<Tiers> {
        Tiers::parse(&fs::read_to_string(place::checkout().join(FILE)).with_context(|| format!("read {FILE}"))?)
    }

    /// Parses the text of the file.
    pub fn parse(text: &str) -> Result<Tiers> {
        let mut rules = Vec::new();
        for (line, number) in text.trim_start_matches('\u{feff}').lines().zip(1..) {
            let mut words = line.split_whitespace().take_while(|word| !word.starts_with('#'));
            let Some(prefix) = words.next() else { continue };
            let mut rule = Rule { prefix: prefix.to_owned(), tier: None, needs: Vec::new() };
            for word in words {
                match word {
                    "short" => rule.tier = Some(Tier::Short),
                    "full" => rule.tier = Some(Tier::Full),
                    "clients" => rule.needs.extend([Need::Java, Need::Python, Need::Node, Need::Go]),
                    need => rule.needs.push(Need::named(need).with_context(|| format!("{FILE}:{number}"))?),
                }
            }
            ensure!(
                rule.tier.is_some() || !rule.needs.is_empty(),
                "{FILE}:{number}: {prefix} must have a tier or a need"
            );
            rules.push(rule);
        }
        Ok(Tiers(rules))
    }

    /// Returns the tier of the longest matching rule that has one.
    pub fn tier(&self, path: &str) -> Tier {
        let tiers = self.matching(path).filter_map(|rule| Some((rule.prefix.len(), rule.tier?)));
        tiers.max().map_or(Tier::Short, |(_, tier)| tier)
    }

    /// Returns the needs of all matching rules.
    pub fn needs(&self, path: &str) -> BTreeSet<Need> {
        self.matching(path).flat_map(|rule| &rule.needs).copied().collect()
    }

    /// Returns the prefix of each rule.
    pub fn prefixes(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|rule| rule.prefix.as_str())
    }

    fn matching(&self, path: &str) -> impl Iterator<Item = &Rule> {
        self.0.iter().filter(move |rule| path.starts_with(&rule.prefix))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn needs_add_up_and_the_longest_rule_decides_the_tier() {
        let tiers =
            Tiers::parse("\u{feff}# A comment\r\n\r\na/b::one\tshort # why\r\na/ full java\r\na/b:: go\r\n").unwrap();
        assert_eq!(
            ["a/b::one", "a/b::two", "new"].map(|path| tiers.tier(path)),
            [Tier::Short, Tier::Full, Tier::Short]
        );
        assert_eq!(tiers.needs("a/b::one"), [Need::Java, Need::Go].into());
        assert_eq!(tiers.needs("new"), [].into());
    }

    #[test]
    fn a_mistake_is_reported_with_its_line() {
        let error = |text| format!("{:#}", Tiers::parse(text).unwrap_err());
        assert!(error("\na/ jvm").starts_with("tests/tiers.txt:2: a need must be one of clippy, "));
        assert_eq!(error("a/"), "tests/tiers.txt:1: a/ must have a tier or a need");
    }
}
