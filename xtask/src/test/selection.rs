//! Selects the tests of a run: those of its tier whose needs the machine meets. It names the others at the end.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};

use super::binaries::Binary;
use super::job::Job;
use super::listing::{self, Mark, Test};
use super::needs::Need;
use super::report::Report;
use super::tiers::{self, Tier, Tiers};
use crate::packages::InstallationFailed;

/// Makes a need available, or says why it is not. It is called once for each need.
type Provide<'r> = Box<dyn FnMut(Need) -> Result<()> + Send + 'r>;

/// The decisions of a run.
pub struct Selection<'r> {
    tiers: Tiers,
    tier: Tier,
    /// If there are any, only the tests whose paths start with one of them run, of either tier.
    prefixes: &'r [String],
    provide: Provide<'r>,
    provided: BTreeMap<Need, Result<()>>,
    /// The paths of all tests so far, selected or not.
    paths: Vec<String>,
    left_out: BTreeMap<String, LeftOut>,
}

/// The tests of one ring that cannot run.
#[derive(Default)]
struct LeftOut {
    count: usize,
    needs: BTreeSet<Need>,
}

impl<'r> Selection<'r> {
    /// Starts a selection for this machine. A failed installation goes to `report`.
    pub fn on_this_machine(tier: Tier, prefixes: &'r [String], report: &'r Report) -> Result<Self> {
        let provide = |need: Need| {
            need.check().inspect_err(|error| {
                if error.is::<InstallationFailed>() {
                    report.fail(&format!("provide {need}"), "apt-get failed");
                }
            })?;
            ensure!(report.run(&Job::xtask(&["test", "--install", &need.to_string()])), "its installation failed");
            Ok(())
        };
        Ok(Selection::new(Tiers::read()?, tier, prefixes, Box::new(provide)))
    }

    fn new(tiers: Tiers, tier: Tier, prefixes: &'r [String], provide: Provide<'r>) -> Self {
        let provided = BTreeMap::new();
        Selection { tiers, tier, prefixes, provide, provided, paths: Vec::new(), left_out: BTreeMap::new() }
    }

    /// Provides the needs that are known before the tests are compiled.
    pub fn provide_early(&mut self) {
        let wanted = self.tiers.prefixes().filter(|prefix| self.is_wanted(prefix, Tier::Short));
        for need in BTreeSet::from_iter(wanted.flat_map(|prefix| self.tiers.needs(prefix))) {
            self.has(need);
        }
    }

    /// Returns whether a step that is not a Rust test runs. Its path is `step/NAME`.
    pub fn admits_step(&mut self, name: &str) -> bool {
        let path = format!("step/{name}");
        let ring = name.split('/').next().unwrap_or(name);
        self.admits(&format!("step/{ring}"), &path, &Mark::default())
    }

    /// Returns the job that runs those selected tests of a binary that are `due`, if there are any, and their needs.
    pub fn job(&mut self, binary: Binary, due: impl Fn(&Test) -> bool) -> Result<Option<(Job, BTreeSet<Need>)>> {
        let ring = binary.folder();
        let prefix = binary.prefix();
        let mut tests = listing::tests(&binary)?;
        tests.retain(|test| due(test) && self.admits(&ring, &format!("{prefix}{}", test.name), &test.mark));
        if tests.is_empty() {
            return Ok(None);
        }
        let listed = tests.iter().flat_map(|test| self.tiers.needs(&format!("{prefix}{}", test.name)));
        let needs = listed.chain(tests.iter().flat_map(|test| test.mark.needs.clone())).collect();
        let mut job = Job::test(binary);
        job.name = format!("cargo xtask test {prefix}");
        job.arguments = vec!["--include-ignored".to_owned(), "--exact".to_owned()];
        job.arguments.extend(tests.into_iter().map(|test| test.name));
        Ok(Some((job, needs)))
    }

    /// Returns the rules and arguments that match no test. Otherwise a renamed test would leave its tier unnoticed.
    pub fn unmatched(&self) -> Vec<String> {
        let rules = self.tiers.prefixes().map(|prefix| (tiers::FILE, prefix));
        let arguments = self.prefixes.iter().map(|prefix| ("the command line", prefix.as_str()));
        let all = rules.chain(arguments);
        let unmatched = all.filter(|(_, prefix)| !self.paths.iter().any(|path| path.starts_with(prefix)));
        unmatched.map(|(source, prefix)| format!("{source}: no test's path starts with {prefix}")).collect()
    }

    /// Describes the rings that were left out, and how to get their needs.
    pub fn left_out(&self) -> Option<String> {
        if self.left_out.is_empty() {
            return None;
        }
        let mut lines = vec!["Left out:".to_owned()];
        for (ring, LeftOut { count, needs }) in &self.left_out {
            let needs: Vec<String> = needs.iter().map(Need::to_string).collect();
            lines.push(format!("  {count:4} of {ring}, for lack of {}", needs.join(", ")));
        }
        lines.push("To run them:".to_owned());
        for (need, provided) in &self.provided {
            lines.extend(provided.as_ref().err().map(|error| format!("  {need}: {error:#}")));
        }
        Some(lines.join("\n"))
    }

    fn admits(&mut self, ring: &str, path: &str, mark: &Mark) -> bool {
        self.paths.push(path.to_owned());
        if !self.is_wanted(path, mark.tier) {
            return false;
        }
        let mut lacking = self.tiers.needs(path);
        lacking.extend(&mark.needs);
        lacking.retain(|&need| !self.has(need));
        if lacking.is_empty() {
            return true;
        }
        let left_out = self.left_out.entry(ring.to_owned()).or_default();
        left_out.count += 1;
        left_out.needs.extend(lacking);
        false
    }

    fn is_wanted(&self, path: &str, marked: Tier) -> bool {
        match self.prefixes {
            [] => self.tiers.tier(path).max(marked) <= self.tier,
            prefixes => prefixes.iter().any(|prefix| path.starts_with(prefix)),
        }
    }

    fn has(&mut self, need: Need) -> bool {
        self.provided.entry(need).or_insert_with(|| (self.provide)(need)).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PATHS: [&str; 6] = ["a/unit", "a/go", "a/java_1", "a/java_2", "a/variant", "a/marked"];

    /// Selects on a machine without Java. Returns the tests, the needs that were asked for, and the closing remarks.
    fn select(tier: Tier, prefixes: &[String]) -> (Vec<&'static str>, Vec<Need>, String) {
        let tiers = Tiers::parse("a/go go\na/java java go\na/variant full postgres").unwrap();
        let mut asked = Vec::new();
        let provide = |need| {
            asked.push(need);
            ensure!(need != Need::Java, "get a JDK");
            Ok(())
        };
        let mut selection = Selection::new(tiers, tier, prefixes, Box::new(provide));
        selection.provide_early();
        let mark = |path: &str| Mark { tier: if path == "a/marked" { Tier::Full } else { Tier::Short }, needs: vec![] };
        let selected = PATHS.into_iter().filter(|path| selection.admits("a", path, &mark(path))).collect();
        let remarks = selection.left_out().into_iter().chain(selection.unmatched()).collect();
        drop(selection);
        (selected, asked, remarks)
    }

    #[test]
    fn the_short_tier_installs_its_own_needs_once_and_names_what_it_left_out() {
        let (selected, asked, remarks) = select(Tier::Short, &[]);
        assert_eq!(selected, ["a/unit", "a/go"]);
        assert_eq!(asked, [Need::Java, Need::Go]);
        assert_eq!(remarks, "Left out:\n     2 of a, for lack of java\nTo run them:\n  java: get a JDK");
    }

    #[test]
    fn the_full_tier_includes_the_short_one() {
        assert_eq!(select(Tier::Full, &[]).0, ["a/unit", "a/go", "a/variant", "a/marked"]);
    }

    #[test]
    fn a_path_selects_from_both_tiers_and_must_match() {
        let (selected, asked, remarks) = select(Tier::Short, &["a/var".to_owned(), "b".to_owned()]);
        assert_eq!(selected, ["a/variant"]);
        assert_eq!(asked, [Need::Postgres]);
        assert_eq!(remarks, "the command line: no test's path starts with b");
    }
}
