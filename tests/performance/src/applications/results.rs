//! The figures of all loads and sides, as a table with the goals, and as ratios for the chart.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;

use super::Side;
use super::chart::Ratio;
use super::loads::{CPU, Goal, LOADS, Metric, RATE};
use crate::report::short;

/// The client's figures for each load and side.
pub struct Results {
    figures: BTreeMap<String, Value>,
    file: Option<PathBuf>,
}

impl Results {
    /// Begins with the results in `file`, if it exists.
    ///
    /// # Errors
    /// When the file holds something else.
    pub fn open(file: Option<&Path>) -> Result<Results> {
        let figures = match file.filter(|file| file.exists()) {
            Some(file) => serde_json::from_slice(&std::fs::read(file)?).context("read the file of --results")?,
            None => BTreeMap::new(),
        };
        Ok(Results { figures, file: file.map(Path::to_path_buf) })
    }

    /// Adds or replaces a result, and saves all of them.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn insert(&mut self, load: &str, side: Side, figures: Value) -> Result<()> {
        self.figures.insert(key(load, side), figures);
        let Some(file) = &self.file else { return Ok(()) };
        std::fs::write(file, serde_json::to_vec_pretty(&self.figures)?).context("write the file of --results")
    }

    /// Returns the table in Markdown, with the conditions of the run below it.
    pub fn table(&self) -> String {
        let mut text = String::from(
            "| load | | tuned Kafka | baseline | Ottla | ratio, and its goal |\n|---|---|---|---|---|---|\n",
        );
        for load in LOADS {
            for &(metric, goals) in load.rows {
                let cells = [Side::Kafka, Side::Baseline, Side::Ottla].map(|side| self.show(load.name, side, metric));
                if cells.iter().all(Option::is_none) {
                    continue;
                }
                let cells = cells.map(|cell| cell.unwrap_or_else(|| "–".to_owned())).join(" | ");
                let goals: Vec<String> = goals.iter().filter_map(|&goal| self.judge(load.name, metric, goal)).collect();
                text += &format!("| `{}` | {} | {cells} | {} |\n", load.name, metric.name, goals.join("; "));
            }
        }
        let notes = self.figures.values().flat_map(|figures| [&figures["conditions"], &figures["settings"]]);
        let notes: BTreeSet<&str> = notes.filter_map(Value::as_str).collect();
        format!("{text}\nMeasured: {}.\n", Vec::from_iter(notes).join("; "))
    }

    /// Returns the comparisons with Kafka, from Ottla's best to its worst.
    pub fn ratios(&self) -> Vec<Ratio> {
        let ratios = LOADS.iter().filter(|load| load.is_compared_with_kafka()).filter_map(|load| {
            let lead = self.value(load.name, Side::Kafka, CPU)? / self.value(load.name, Side::Ottla, CPU)?;
            let ours = self.show(load.name, Side::Ottla, CPU)?;
            let theirs = self.show(load.name, Side::Kafka, CPU)?;
            let title = format!("{}: {}", load.title, CPU.name);
            Some(Ratio { title, lead, values: format!("{ours} against {theirs}") })
        });
        let mut ratios: Vec<Ratio> = ratios.filter(|ratio| ratio.lead.is_finite()).collect();
        ratios.sort_by(|one, other| other.lead.total_cmp(&one.lead));
        ratios
    }

    fn judge(&self, load: &str, metric: Metric, goal: Goal) -> Option<String> {
        let (other, name, bound) = match goal {
            Goal::Beside(Side::Baseline, bound) => {
                (self.value(load, Side::Baseline, metric)?, "baseline".to_owned(), bound)
            }
            Goal::Beside(side, bound) => (self.value(load, side, metric)?, format!("{side:?}"), bound),
            Goal::Against(other, bound) => (self.value(other, Side::Ottla, metric)?, format!("`{other}`"), bound),
        };
        let ratio = self.value(load, Side::Ottla, metric)? / other;
        let (sign, is_met) = if metric == RATE { ("≥", bound <= ratio) } else { ("≤", ratio <= bound) };
        let verdict = if is_met { format!("{sign} {bound}") } else { format!("**missed: {sign} {bound}**") };
        ratio.is_finite().then(|| format!("{ratio:.2} × {name} ({verdict})"))
    }

    fn show(&self, load: &str, side: Side, metric: Metric) -> Option<String> {
        let caveat = self.figures.get(&key(load, side))?["caveat"].as_str().map(|caveat| format!(" ({caveat})"));
        Some(format!("{}{}{}", short(self.value(load, side, metric)?), metric.unit, caveat.unwrap_or_default()))
    }

    fn value(&self, load: &str, side: Side, metric: Metric) -> Option<f64> {
        if side == Side::Kafka && metric != CPU {
            return None;
        }
        self.figures.get(&key(load, side))?[metric.key].as_f64()
    }
}

fn key(load: &str, side: Side) -> String {
    format!("{load}, {side:?}")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::applications::chart::caption;

    #[test]
    fn saved_results_show_missed_goals_and_compare_only_cpu_time_with_kafka() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("results.json");
        for (load, side, figures) in [
            ("highest", Side::Kafka, json!({ "rate": 1000 })),
            ("highest", Side::Ottla, json!({ "rate": 5000 })),
            ("keyed", Side::Kafka, json!({ "broker_us_per_record": 100, "end_to_end_p99_ms": 70 })),
            ("keyed", Side::Ottla, json!({ "broker_us_per_record": 200 })),
            ("tls", Side::Kafka, json!({ "broker_us_per_record": 500, "caveat": "not steady" })),
            ("tls", Side::Ottla, json!({ "broker_us_per_record": 100 })),
        ] {
            Results::open(Some(&file)).unwrap().insert(load, side, figures).unwrap();
        }
        let results = Results::open(Some(&file)).unwrap();
        let rows = "| `keyed` | CPU a record | 100 µs | – | 200 µs | 2.00 × Kafka (**missed: ≤ 0.25**) |\n\
                    | `tls` | CPU a record | 500 µs (not steady) | – | 100 µs | 0.20 × Kafka (≤ 0.25) |\n\
                    | `highest` | rate | – | – | 5000/s |  |\n";
        assert!(results.table().contains(rows), "{}", results.table());
        let rows = "| best | keyed, TLS, three groups: CPU a record \
                    | 100 µs against 500 µs (not steady) | 5.00 × |\n\
                    | worst | keyed, one group: CPU a record | 200 µs against 100 µs | 0.50 × |\n";
        assert!(caption(&results.ratios()).ends_with(rows));
    }
}
