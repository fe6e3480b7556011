//! A scenario's table in `docs/internals/measurements.md`: the values, their spreads and ratios, and the goals that they miss.

use std::collections::{BTreeMap, BTreeSet};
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
    /// Bounds, separated by semicolons: `≤ 2 ×` is relative to Kafka, `≤ 2 × the floor` to the floor, and `≤ 2 ms` absolute.
    pub goal: &'static str,
}

impl Figure {
    /// Returns the figure with a detail, such as a size, after its name. The few names of a run are never freed.
    pub fn with(self, detail: &str) -> Figure {
        Figure { name: format!("{}, {detail}", self.name).leak(), ..self }
    }
}

/// Why a value says too little about a server to compare Ottla with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Caveat {
    /// The server had not finished warming up.
    NotSteady,
    /// The server had too little capacity for the offered rate, so its latency is that of a queue.
    Overloaded,
}

/// The values of one figure for one server.
#[derive(Debug, Default)]
struct Cell {
    samples: Samples,
    /// The rounds and their repetitions. Each may add several values.
    rounds: BTreeSet<(usize, usize)>,
    caveat: Option<Caveat>,
}

impl Cell {
    /// Describes the rounds, and their repetitions if there are any.
    fn rounds(&self) -> String {
        let rounds = self.rounds.iter().filter(|(_, repetition)| *repetition == 0).count();
        match self.rounds.len() / rounds {
            1 => rounds.to_string(),
            repetitions => format!("{rounds} × {repetitions}"),
        }
    }
}

/// All rounds of one scenario.
#[derive(Debug, Default)]
pub struct Report {
    /// In the order in which they were first measured.
    order: Vec<Figure>,
    cells: BTreeMap<(Figure, Whose), Cell>,
    /// The round that is being measured.
    pub round: usize,
    /// The repetition within the round.
    repetition: usize,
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
        self.push_with(figure, whose, value, None);
    }

    /// Adds one round's value. A caveat in any round applies to the median.
    pub fn push_with(&mut self, figure: Figure, whose: Whose, value: f64, caveat: Option<Caveat>) {
        if !self.order.contains(&figure) {
            self.order.push(figure);
        }
        let cell = self.cells.entry((figure, whose)).or_default();
        cell.samples.push(value);
        cell.rounds.insert((self.round, self.repetition));
        cell.caveat = cell.caveat.max(caveat);
    }

    /// Takes a measurement several times in one round, on a server that has been warmed up once.
    ///
    /// # Errors
    /// When a measurement fails.
    pub fn repeat(
        &mut self,
        times: usize,
        mut measure: impl FnMut(&mut Report) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        for repetition in 0..times {
            self.repetition = repetition;
            measure(self)?;
        }
        self.repetition = 0;
        Ok(())
    }

    /// Returns whether Ottla was measured.
    pub fn has_ottla(&self) -> bool {
        self.cells.keys().any(|(_, whose)| *whose == Whose::Ottla)
    }

    /// Returns what a figure needs from the machine, or notes why the figure cannot be measured.
    pub fn require<T>(&mut self, figure: Figure, needed: anyhow::Result<T>) -> Option<T> {
        needed.map_err(|error| self.skip(figure, format!("{error:#}"))).ok()
    }

    /// Notes that something cannot be measured on this machine.
    pub fn skip(&mut self, figure: Figure, reason: String) {
        println!("not measured: {}: {reason}", figure.name);
        self.skipped.insert(figure, reason);
    }

    /// The table in Markdown, with what is missing below it. The ratio is ours divided by Kafka's.
    pub fn table(&self) -> String {
        let mut text =
            String::from("| | Apache Kafka | Ottla | ratio | floor | rounds | goal |\n|---|---|---|---|---|---|---|\n");
        for &figure in &self.order {
            text += &self.row(figure, Whose::Kafka);
            if self.cells.contains_key(&(figure, Whose::TunedKafka)) {
                text += &self.row(figure, Whose::TunedKafka);
            }
        }
        for (figure, reason) in &self.skipped {
            writeln!(text, "\nNot measured on this machine: {} ({reason}).", figure.name)
                .expect("a string takes every line");
        }
        text
    }

    fn row(&self, figure: Figure, rival: Whose) -> String {
        let [kafka, ottla, floor] = [rival, Whose::Ottla, Whose::Floor].map(|whose| self.cells.get(&(figure, whose)));
        let value = ottla.map(|cell| cell.samples.median());
        let [by_kafka, by_floor] = [kafka, floor].map(|peer| {
            Some(value? / peer.filter(|peer| peer.caveat.is_none())?.samples.median()).filter(|ratio| ratio.is_finite())
        });
        let rounds = match [ottla, kafka].map(|cell| cell.map(Cell::rounds)) {
            [Some(ours), Some(theirs)] if ours != theirs => format!("{ours}; Kafka {theirs}"),
            [ours, theirs] => ours.or(theirs).unwrap_or_else(|| "0".to_owned()),
        };
        let [kafka, ottla] = [kafka, ottla].map(|cell| cell.map_or("–".to_owned(), |cell| show(cell, figure.unit)));
        let ratio = by_kafka.map_or("–".to_owned(), |ratio| format!("{ratio:.2}"));
        if rival == Whose::TunedKafka {
            return format!("| the same with a tuned Kafka | {kafka} |  | {ratio} |  | {rounds} |  |\n");
        }
        let floor = floor.map(|cell| show(cell, figure.unit)).unwrap_or_default()
            + &by_floor.map(|ratio| format!(": {ratio:.2} ×")).unwrap_or_default();
        let judge = |bound: &str| match is_missed(bound, figure.unit, [value, by_kafka, by_floor]) {
            Some(true) => format!("**missed: {bound}**"),
            _ => bound.to_owned(),
        };
        let goal = figure.goal.split("; ").map(judge).collect::<Vec<_>>().join("; ");
        format!("| {} | {kafka} | {ottla} | {ratio} | {floor} | {rounds} | {goal} |\n", figure.name)
    }
}

/// Returns whether Ottla misses one bound of a goal, or `None` if that is unknown.
fn is_missed(bound: &str, unit: &str, [value, by_kafka, by_floor]: [Option<f64>; 3]) -> Option<bool> {
    let mut words = bound.splitn(3, ' ');
    let (sign, limit) = (words.next()?, words.next()?.replace(',', "").parse::<f64>().ok()?);
    let found = match words.next().unwrap_or_default() {
        "×" => by_kafka,
        "× the floor" => by_floor,
        rest => value.filter(|_| rest.is_empty() || rest.starts_with(unit)),
    }?;
    Some(if sign == "≥" { found < limit } else { limit < found })
}

fn show(cell: &Cell, unit: &str) -> String {
    let (least, most) = cell.samples.spread();
    let spread = if least < most { format!(" ({}–{})", short(least), short(most)) } else { String::new() };
    let caveat = match cell.caveat {
        None => "",
        Some(Caveat::NotSteady) => ", not steady",
        Some(Caveat::Overloaded) => ", overloaded",
    };
    format!("{} {unit}{spread}{caveat}", short(cell.samples.median()))
}

/// Formats a value with three significant digits.
pub fn short(value: f64) -> String {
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
    fn missed_goals_are_marked_and_an_overloaded_peer_gives_no_ratio() {
        let figure = Figure { name: "p99", unit: "ms", goal: "≥ 1 ×; ≤ 1.5 × the floor; ≤ 2 ms" };
        let mut report = Report::default();
        report.push_with(figure, Whose::Kafka, 4000.0, Some(Caveat::Overloaded));
        report.push(figure, Whose::TunedKafka, 4.0);
        report.push(figure, Whose::Floor, 1.0);
        report.push(figure, Whose::Ottla, 1.0);
        report.round += 1;
        report.push(figure, Whose::Ottla, 3.0);
        let rows = "| p99 | 4000 ms, overloaded | 2.00 ms (1.00–3.00) | – | 1.00 ms: 2.00 × | 2; Kafka 1 \
                    | ≥ 1 ×; **missed: ≤ 1.5 × the floor**; ≤ 2 ms |\n\
                    | the same with a tuned Kafka | 4.00 ms |  | 0.50 |  | 2; Kafka 1 |  |\n";
        assert!(report.table().ends_with(rows), "{}", report.table());
    }

    #[test]
    fn repetitions_are_told_apart_from_rounds() {
        let figure = Figure { name: "cost", unit: "ms", goal: "" };
        let (mut report, mut value) = (Report::default(), 0.0);
        let measure = |report: &mut Report| {
            value += 2.0;
            report.push(figure, Whose::Kafka, value);
            Ok(())
        };
        report.repeat(3, measure).unwrap();
        report.push(figure, Whose::Ottla, 1.0);
        let row = "| cost | 4.00 ms (2.00–6.00) | 1.00 ms | 0.25 |  | 1; Kafka 1 × 3 |  |\n";
        assert!(report.table().ends_with(row), "{}", report.table());
    }

    #[test]
    fn a_row_shows_the_medians_and_their_ratios() {
        let figure = Figure { name: "start", unit: "ms", goal: "≤ 100 ms" };
        let mut report = Report::default();
        report.push(figure, Whose::Kafka, 2000.0);
        report.push(figure, Whose::Ottla, 20.0);
        report.push(figure, Whose::Floor, 16.0);
        let row = "| start | 2000 ms | 20.0 ms | 0.01 | 16.0 ms: 1.25 × | 1 | ≤ 100 ms |\n";
        assert!(report.table().ends_with(row), "{}", report.table());
        report.skip(Figure { name: "stall", unit: "ms", goal: "" }, "it needs root".to_owned());
        let note = "\nNot measured on this machine: stall (it needs root).\n";
        assert!(report.table().ends_with(&format!("{row}{note}")), "{}", report.table());
    }
}
