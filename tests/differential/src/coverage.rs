//! Counts the cases, and checks that every version of every API has enough of them on each listener that serves it.

use std::fmt::Write;

use crate::api::{Api, Role};
use crate::play::{Case, Kind};

/// The least number of cases in all. A third of them must be hostile.
const CASES_MIN: usize = 3000;
/// The least number of valid cases for each listener, API and version.
const VALID_MIN: usize = 1;
/// The least number of hostile cases for each listener, API and version.
const HOSTILE_MIN: usize = 4;

/// Returns a table of the cases of each API.
pub fn table(cases: &[Case]) -> String {
    let mut table = format!("{:<30}{:>9}{:>7}{:>9}{:>9}\n", "API", "versions", "valid", "recorded", "hostile");
    let mut row = |name: &str, versions: &str, cases: &[&Case]| {
        let [valid, recorded, hostile] = [Kind::Valid, Kind::Recorded, Kind::Hostile].map(|kind| count(cases, kind));
        let _ = writeln!(table, "{name:<30}{versions:>9}{valid:>7}{recorded:>9}{hostile:>9}");
    };
    for api in Api::all() {
        let own: Vec<&Case> = cases.iter().filter(|case| case.api.key == api.key).collect();
        if !own.is_empty() {
            row(api.key.name(), &format!("{}-{}", api.versions().start(), api.versions().end()), &own);
        }
    }
    row("all", "", &cases.iter().collect::<Vec<_>>());
    table
}

/// Returns a line for each minimum that is not reached.
pub fn gaps(cases: &[Case]) -> Vec<String> {
    let mut gaps = Vec::new();
    let counted: Vec<&Case> = cases.iter().filter(|case| case.kind != Kind::Supporting).collect();
    let hostile = count(&counted, Kind::Hostile);
    if counted.len() < CASES_MIN || hostile * 3 < counted.len() {
        gaps.push(format!("{hostile} of {} cases are hostile; needs {CASES_MIN} and a third", counted.len()));
    }
    for api in Api::all() {
        for role in [Role::Broker, Role::Controller].into_iter().filter(|role| api.is_on(*role)) {
            for version in api.versions() {
                let is_own = |case: &&Case| (case.api.key, case.role, case.version) == (api.key, role, version);
                let own: Vec<&Case> = cases.iter().filter(is_own).collect();
                let (valid, hostile) = (count(&own, Kind::Valid), count(&own, Kind::Hostile));
                if valid < VALID_MIN || hostile < HOSTILE_MIN {
                    gaps.push(format!(
                        "{} v{version} ({role:?}) has {valid} valid and {hostile} hostile cases; needs {VALID_MIN} and {HOSTILE_MIN}",
                        api.key.name()
                    ));
                }
            }
        }
    }
    gaps
}

fn count(cases: &[&Case], kind: Kind) -> usize {
    cases.iter().filter(|case| case.kind == kind).count()
}
