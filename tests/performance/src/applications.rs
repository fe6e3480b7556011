//! The loads of applications, from an outside client: small keyed batches on three nodes, while groups tail them.
//!
//! [`loads`] lists them, [`rig`] starts their clusters and the client, and [`results`] and [`chart`] present the figures.
//! A JVM takes minutes to warm up, so there is only one round, and loads share a cluster where they can.

mod chart;
mod loads;
mod results;
mod rig;

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use clap::builder::PossibleValuesParser;
use clap::value_parser;
use serde_json::{Value, json};

use self::loads::{LOADS, Load, Pace};
use self::results::Results;
use self::rig::Rig;
use crate::scenario::settle;
use crate::server::Whose;
use crate::{Arguments, page, steady};

/// The end-to-end p99 below which a rate counts as sustained.
const TAIL_MS_MAX: f64 = 50.0;

/// The flags of the scenario `applications`.
#[derive(clap::Args)]
pub struct Flags {
    /// `applications`: only these loads, separated by commas.
    #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(LOADS.iter().map(|load| load.name)))]
    loads: Vec<String>,
    /// `applications`: the sides, separated by commas.
    #[arg(long, value_enum, value_delimiter = ',', default_value = "ottla,baseline,kafka")]
    sides: Vec<Side>,
    /// `applications`: the broker of the baseline.
    #[arg(long, env = "OTTLA_BASELINE")]
    baseline: Option<PathBuf>,
    /// `applications`: the records a second. Lower it if a side is reported as overloaded.
    #[arg(long, default_value_t = 1000, value_parser = value_parser!(u32).range(100..=1_000_000))]
    rate: u32,
    /// `applications`: the length of a measurement of latency. Over a minute, it includes the periodic sync of all logs.
    #[arg(long, default_value_t = 65, value_parser = value_parser!(u64).range(1..=3600))]
    latency_seconds: u64,
    /// `applications`: the length of each attempt in a search for the highest rate.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u64).range(1..=3600))]
    search_seconds: u64,
    /// `applications`: a further setting of Ottla, but not of the baseline; may be given several times.
    #[arg(long = "ottla-setting", value_name = "KEY=VALUE")]
    ottla_settings: Vec<String>,
    /// `applications`: a further setting of Kafka; may be given several times.
    #[arg(long = "kafka-setting", value_name = "KEY=VALUE")]
    kafka_settings: Vec<String>,
    /// `applications`: keep the results in this JSON file. A later run replaces only those that it measures.
    #[arg(long)]
    results: Option<PathBuf>,
}

/// The program of a cluster's nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Side {
    /// The broker under test.
    Ottla,
    /// An earlier release of it.
    Baseline,
    /// A tuned Apache Kafka.
    Kafka,
}

/// Measures the chosen loads on the chosen sides, and prints each result at once.
///
/// # Errors
/// When a load has failed. The others are still measured and printed, but no page is written.
pub(super) fn run(arguments: &Arguments) -> Result<()> {
    let flags = &arguments.applications;
    let mut sides = flags.sides.clone();
    sides.retain(|side| arguments.only.as_ref().is_none_or(|only| only.eq_ignore_ascii_case(&format!("{side:?}"))));
    let mut results = Results::open(flags.results.as_deref())?;
    let mut failed = Vec::new();
    for shared in LOADS.chunk_by(|one, next| one.setup == next.setup) {
        for &side in &sides {
            let mut rig = None;
            for load in shared.iter().filter(|load| flags.wants(load, side)) {
                match measure(&mut rig, side, load, arguments) {
                    Ok(figures) => {
                        println!("{}, {side:?}: {figures}", load.name);
                        results.insert(load.name, side, figures)?;
                    }
                    Err(error) => {
                        println!("{}, {side:?} failed: {error:#}", load.name);
                        failed.push(format!("{} on {side:?}", load.name));
                        rig = None;
                    }
                }
            }
        }
    }
    let table = results.table();
    let ratios = results.ratios();
    println!("\n{table}\n{}", chart::caption(&ratios));
    ensure!(failed.is_empty(), "these loads failed: {}", failed.join(", "));
    let Some(docs) = &arguments.docs else { return Ok(()) };
    ensure!(!ratios.is_empty(), "the pages compare Ottla with Kafka, so both must be measured");
    std::fs::write(docs.join(chart::FILE), chart::draw(&ratios)).context("write the chart")?;
    let caption = chart::caption(&ratios);
    let summary = format!("![Ottla against a tuned Apache Kafka, for each load](../{})\n\n{caption}", chart::FILE);
    page::update(&docs.join(page::SUMMARY), "chart", &summary)?;
    page::update(&docs.join(page::TABLES), "applications", &table)
}

impl Flags {
    fn wants(&self, load: &Load, side: Side) -> bool {
        let applies = side != Side::Kafka || load.is_compared_with_kafka();
        applies && (self.loads.is_empty() || self.loads.iter().any(|name| name == load.name))
    }

    fn settings(&self, side: Side) -> &[String] {
        match side {
            Side::Ottla => &self.ottla_settings,
            Side::Baseline => &[],
            Side::Kafka => &self.kafka_settings,
        }
    }
}

/// Starts the cluster unless it runs, warms it up, and returns the figures of one load.
fn measure(running: &mut Option<Rig>, side: Side, load: &Load, arguments: &Arguments) -> Result<Value> {
    let flags = &arguments.applications;
    let mut extent = arguments.extent(Whose::Ottla);
    let rig = match running.take() {
        Some(rig) => {
            // Earlier loads have compiled most of the code.
            extent.sizes.warm_up_seconds /= 6;
            rig
        }
        None => Rig::start(side, load.setup, flags)?,
    };
    let rig = running.insert(rig);
    let processes = rig.process_ids();
    let (rate, seconds) = match load.pace {
        Pace::Latency => (flags.rate, flags.latency_seconds),
        Pace::Cost => (flags.rate, extent.seconds),
        Pace::Search => (4 * flags.rate, flags.search_seconds),
        Pace::Unbounded => (0, extent.seconds),
    };
    let seconds = if arguments.brief { 1 } else { seconds };
    if side == Side::Kafka {
        // Three JVMs on few cores compile for many minutes, and the number of steps is bounded.
        let step_seconds = (extent.sizes.warm_up_seconds / 60).max(2);
        steady::warm(&processes, extent, || Ok(number(&rig.apply(load, rate, step_seconds)?, "records")? as usize))?;
    } else {
        rig.apply(load, rate, 1)?;
    }
    let mut attempt = |rate: u32| settle().and_then(|()| rig.apply(load, rate, seconds));
    let (mut figures, is_steady) = steady::watch(&processes, || {
        if load.pace != Pace::Search {
            return attempt(rate);
        }
        let highest = search(rate, |rate| is_sustained(&attempt(rate)?, rate))?;
        Ok(json!({ "rate": highest }))
    })?;
    let is_fixed = matches!(load.pace, Pace::Latency | Pace::Cost);
    if is_fixed && is_overloaded(&figures, rate)? {
        figures["caveat"] = json!("overloaded");
    } else if !is_steady {
        figures["caveat"] = json!("not steady");
    }
    figures["conditions"] = json!(match load.pace {
        Pace::Latency => format!("latencies over {seconds} s at {rate} records a second"),
        Pace::Cost => format!("other costs over {seconds} s at {rate} records a second"),
        Pace::Search => format!("searches in attempts of {seconds} s"),
        Pace::Unbounded => format!("unbounded rates over {seconds} s"),
    });
    if !flags.settings(side).is_empty() {
        figures["settings"] = json!(format!("{side:?} with `{}`", flags.settings(side).join("`, `")));
    }
    Ok(figures)
}

/// Returns the highest rate that passes, to within a tenth, or 0 if even a few dozen records a second fail.
fn search(first: u32, mut passes: impl FnMut(u32) -> Result<bool>) -> Result<u32> {
    let mut passed = 0_u32;
    let mut failed: Option<u32> = None;
    let mut rate = first;
    loop {
        if passes(rate)? {
            passed = rate;
        } else {
            failed = Some(rate);
        }
        rate = match failed {
            None => passed.checked_mul(4).context("every rate passes")?,
            Some(failed) if failed < 100 || failed - passed <= passed / 10 => return Ok(passed),
            Some(failed) if passed == 0 => failed / 4,
            Some(failed) => (f64::from(passed) * f64::from(failed)).sqrt() as u32,
        };
    }
}

fn is_sustained(figures: &Value, rate: u32) -> Result<bool> {
    // The client reports no latency if its buffer was full throughout.
    let tail = figures["end_to_end_p99_ms"].as_f64().unwrap_or(f64::INFINITY);
    println!("  offered {rate}/s: {}/s, p99 {tail} ms, {} cores", figures["rate"], figures["broker_cores"]);
    Ok(keeps_up(figures, rate)? && tail < TAIL_MS_MAX)
}

/// Returns whether the cluster fell behind or filled the cores. Batches then grow, which hides the cost of a record.
fn is_overloaded(figures: &Value, rate: u32) -> Result<bool> {
    let cores = std::thread::available_parallelism()?.get() as f64;
    Ok(!keeps_up(figures, rate)? || 0.9 * cores < number(figures, "broker_cores")? + number(figures, "client_cores")?)
}

fn keeps_up(figures: &Value, rate: u32) -> Result<bool> {
    Ok(0.95 * f64::from(rate) <= number(figures, "rate")?)
}

fn number(figures: &Value, key: &str) -> Result<f64> {
    figures[key].as_f64().with_context(|| format!("find {key} in {figures}"))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[test]
    fn the_search_ends_just_below_the_limit() {
        for limit in [0, 150, 3999, 4000, 70_000] {
            let found = search(4000, |rate| Ok(rate <= limit)).unwrap();
            assert!((found..=found + found / 10).contains(&limit), "{found} for {limit}");
        }
    }

    #[test]
    fn flags_choose_the_loads() {
        let flags = Arguments::try_parse_from(["bench", "--loads", "tls,16-cores"]).unwrap().applications;
        assert_eq!(flags.sides, [Side::Ottla, Side::Baseline, Side::Kafka]);
        assert_eq!(LOADS.iter().filter(|load| flags.wants(load, Side::Ottla)).count(), 2);
        assert_eq!(LOADS.iter().filter(|load| flags.wants(load, Side::Kafka)).count(), 1);
        assert!(Arguments::try_parse_from(["bench", "--loads", "unknown"]).is_err());
    }
}
