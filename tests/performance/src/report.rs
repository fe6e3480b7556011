//! The table that `docs/performance.md` shows: both values, their spreads, the ratio, and the goal.

use std::collections::BTreeMap;
use std::fmt::Write;

use crate::profile::Profile;
use crate::server::Whose;
use crate::statistics::Samples;

/// A measurement's name, unit and goal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Figure {
    /// The name in the table.
    pub name: &'static str,
    /// The unit of a value.
    pub unit: &'static str,
    /// The goal, as text.
    pub goal: &'static str,
}

/// All rounds of all measurements.
#[derive(Debug, Default)]
pub struct Report {
    /// In the order in which they were first measured.
    order: Vec<Figure>,
    samples: BTreeMap<(Figure, Whose), Samples>,
    /// The figures that could not be measured on this machine, with the reasons.
    skipped: BTreeMap<Figure, String>,
    /// The profile of each CPU time, in a report that collects them. Profiling makes the figures themselves useless.
    pub profiles: Option<Vec<(Figure, Profile)>>,
}

impl Report {
    /// Creates a report that collects profiles.
    pub fn with_profiles() -> Report {
        Report { profiles: Some(Vec::new()), ..Report::default() }
    }

    /// Adds one round's value.
    pub fn push(&mut self, figure: Figure, whose: Whose, value: f64) {
        if !self.order.contains(&figure) {
            self.order.push(figure);
        }
        self.samples.entry((figure, whose)).or_default().push(value);
    }

    /// Notes that something cannot be measured on this machine.
    pub fn skip(&mut self, figure: Figure, reason: String) {
        println!("not measured: {}: {reason}", figure.name);
        self.skipped.insert(figure, reason);
    }

    /// The table in Markdown, with what is missing below it. The ratio is ours divided by Kafka's.
    pub fn table(&self) -> String {
        let mut text = String::from("| | Apache Kafka | Ottla | ratio | floor | goal |\n|---|---|---|---|---|---|\n");
        for figure in &self.order {
            let of = |whose| self.samples.get(&(*figure, whose));
            let shown = |whose| of(whose).map_or("–".to_owned(), |samples| show(samples, figure.unit));
            let ratio = match (of(Whose::Kafka), of(Whose::Ottla)) {
                (Some(kafka), Some(ottla)) => format!("{:.2}", ottla.median() / kafka.median()),
                _ => "–".to_owned(),
            };
            let floor = match (of(Whose::Floor), of(Whose::Ottla)) {
                (Some(floor), Some(ottla)) => {
                    format!("{}: {:.2} ×", shown(Whose::Floor), ottla.median() / floor.median())
                }
                _ => String::new(),
            };
            let row = format!(
                "| {} | {} | {} | {ratio} | {floor} | {} |",
                figure.name,
                shown(Whose::Kafka),
                shown(Whose::Ottla),
                figure.goal
            );
            writeln!(text, "{row}").expect("a string takes every line");
        }
        for (figure, reason) in &self.skipped {
            writeln!(text, "\nNot measured on this machine: {} ({reason}).", figure.name).expect("the same");
        }
        text
    }
}

fn show(samples: &Samples, unit: &str) -> String {
    let (least, most) = samples.spread();
    format!("{} {unit} ({}–{})", short(samples.median()), short(least), short(most))
}

/// Formats a value with three significant digits.
fn short(value: f64) -> String {
    let decimals = if value.abs() >= 100.0 {
        0
    } else if value.abs() >= 10.0 {
        1
    } else {
        2
    };
    format!("{value:.decimals$}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_shows_the_medians_and_their_ratios() {
        let figure = Figure { name: "start", unit: "ms", goal: "≤ 100 ms" };
        let mut report = Report::default();
        report.push(figure, Whose::Kafka, 2000.0);
        report.push(figure, Whose::Ottla, 20.0);
        report.push(figure, Whose::Floor, 16.0);
        let row =
            "| start | 2000 ms (2000–2000) | 20.0 ms (20.0–20.0) | 0.01 | 16.0 ms (16.0–16.0): 1.25 × | ≤ 100 ms |\n";
        assert!(report.table().ends_with(row), "{}", report.table());
        report.skip(Figure { name: "stall", unit: "ms", goal: "" }, "it needs root".to_owned());
        let note = "\nNot measured on this machine: stall (it needs root).\n";
        assert!(report.table().ends_with(&format!("{row}{note}")), "{}", report.table());
    }
}
