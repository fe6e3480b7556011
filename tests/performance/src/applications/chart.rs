//! The chart of `docs/reference/performance.md`: one bar for each comparison with Kafka.

use crate::report::short;

/// A comparison of one figure. Its texts hold no markup.
pub struct Ratio {
    /// The load and the metric.
    pub title: String,
    /// The factor by which Ottla is better. Below 1, Kafka is better.
    pub lead: f64,
    /// Both values, with their caveats.
    pub values: String,
}

/// Returns a table of the first and the last of the sorted ratios.
pub fn caption(ratios: &[Ratio]) -> String {
    let Some((best, worst)) = ratios.first().zip(ratios.last()) else { return String::new() };
    let rows = [("best", best), ("worst", worst)]
        .map(|(name, ratio)| format!("| {name} | {} | {} | {} × |\n", ratio.title, ratio.values, short(ratio.lead)));
    format!("| | load | Ottla against Kafka | lead |\n|---|---|---|--:|\n{}", rows.concat())
}
