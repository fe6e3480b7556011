//! The chart of `docs/reference/performance.md`: one bar for each comparison with Kafka.

use crate::report::short;

/// The chart's path in the manual.
pub const FILE: &str = "images/performance.svg";

/// The left edge of the bars, and the length of the longest, in pixels.
const LEFT: f64 = 370.0;
const LENGTH: f64 = 220.0;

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

/// Returns the chart as SVG. It has its own background, so that it is legible in dark themes.
pub fn draw(ratios: &[Ratio]) -> String {
    let scale = LENGTH / ratios.iter().map(|ratio| ratio.lead).fold(1.0, f64::max);
    let height = 64 + 24 * ratios.len();
    let mut lines = vec![
        format!(
            "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 940 {height}' font-family='sans-serif' font-size='13'>"
        ),
        "<rect width='100%' height='100%' fill='white'/>".to_owned(),
        "<text x='12' y='22' font-weight='bold'>Ottla's lead over a tuned Apache Kafka (longer is better)</text>"
            .to_owned(),
    ];
    for (index, Ratio { title, lead, values }) in ratios.iter().enumerate() {
        let y = 68 + 24 * index;
        let width = lead * scale;
        let color = if *lead < 1.0 { "#c2571a" } else { "#3a8f9c" };
        let end = LEFT + width.max(scale) + 6.0;
        lines.extend([
            format!("<text x='{}' y='{y}' text-anchor='end'>{title}</text>", LEFT - 8.0),
            format!("<rect x='{LEFT}' y='{}' width='{width:.1}' height='16' fill='{color}'/>", y - 13),
            format!("<text x='{end:.1}' y='{y}' font-weight='bold'>{} ×</text>", short(*lead)),
            format!("<text x='{}' y='{y}' fill='#555'>{values}</text>", LEFT + LENGTH + 64.0),
        ]);
    }
    let even = LEFT + scale;
    lines.push(format!("<text x='{even:.1}' y='44' text-anchor='middle'>Kafka</text>"));
    lines.push(format!("<path d='M{even:.1} 49V{}' stroke='black' stroke-dasharray='3'/>\n</svg>\n", height - 10));
    lines.join("\n")
}
