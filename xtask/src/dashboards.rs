//! Turns `charts/ottla/dashboards.yaml` into Grafana's JSON, one file for each dashboard. `cargo xtask chart` writes the
//! files, and `tests/monitoring` runs their queries.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde_json::{Value, json};

/// The width of Grafana's grid.
const COLUMNS: usize = 24;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Description {
    /// The label matchers that a word such as `@cluster` stands for in a query.
    selectors: BTreeMap<String, String>,
    /// The names that Strimzi's metrics reporter spells differently than the JMX exporter.
    reporter_names: BTreeMap<String, String>,
    variables: BTreeMap<String, Variable>,
    dashboards: Vec<Dashboard>,
}

/// A drop-down list of the values of a label.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Variable {
    /// Its name in queries.
    name: String,
    series: String,
    label: String,
    /// Whether several values may be chosen, and all are at first.
    #[serde(default)]
    many: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Dashboard {
    name: String,
    title: String,
    variables: Vec<String>,
    rows: Vec<Row>,
}

/// Panels side by side.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Row {
    /// Without a title, the row continues the section above it.
    title: Option<String>,
    #[serde(default)]
    kind: Kind,
    panels: Vec<Panel>,
}

#[derive(Clone, Copy, Default, Deserialize, PartialEq)]
#[serde(rename_all = "lowercase")]
enum Kind {
    /// The current value.
    Stat,
    /// Values over time.
    #[default]
    Graph,
    /// The labels of the current series, without their values.
    Table,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Panel {
    title: String,
    #[serde(default)]
    help: String,
    /// The id of a unit in Grafana.
    unit: Option<String>,
    /// The queries, by their legends.
    queries: BTreeMap<String, String>,
    red_from: Option<f64>,
    red_below: Option<f64>,
}

/// Returns the file name and the JSON of each dashboard in a description.
pub fn render(description: &str) -> Result<Vec<(String, String)>> {
    let description: Description = serde_yaml::from_str(description)?;
    let file = |dashboard: &Dashboard| {
        let text = description.render_dashboard(dashboard).with_context(|| format!("dashboard {}", dashboard.name))?;
        Ok((format!("ottla-{}.json", dashboard.name), text))
    };
    description.dashboards.iter().map(file).collect()
}

impl Description {
    fn render_dashboard(&self, dashboard: &Dashboard) -> Result<String> {
        let source = json!({"name": "datasource", "label": "Data source", "type": "datasource", "query": "prometheus"});
        let mut variables = vec![source];
        for key in &dashboard.variables {
            let variable = self.variables.get(key).with_context(|| format!("the variable {key} is not defined"))?;
            variables.push(self.render_variable(variable)?);
        }
        let head = json!({
            "uid": format!("ottla-{}", dashboard.name),
            "title": format!("Ottla / {}", dashboard.title),
            "description": "Generated from dashboards.yaml of Ottla's chart.",
            "tags": ["ottla", "kafka"],
            "schemaVersion": 39,
            "graphTooltip": 1,
            "refresh": "30s",
            "time": {"from": "now-1h", "to": "now"},
            "links": [{"type": "dashboards", "title": "Ottla", "tags": ["ottla"], "asDropdown": true, "includeVars": true, "keepTime": true}],
        });
        // One line for each variable and panel keeps the files short and their differences readable.
        let lines = |values: &[Value]| values.iter().map(Value::to_string).collect::<Vec<_>>().join(",\n");
        let (head, variables, panels) = (head.to_string(), lines(&variables), lines(&self.render_panels(dashboard)?));
        let head = head.strip_suffix('}').expect("it is an object");
        Ok(format!("{head},\n\"templating\":{{\"list\":[\n{variables}\n]}},\n\"panels\":[\n{panels}\n]}}\n"))
    }

    fn render_variable(&self, variable: &Variable) -> Result<Value> {
        let query = format!("label_values({}, {})", self.expand_selectors(&variable.series)?, variable.label);
        // 2 refreshes the values when the time range changes, and 7 sorts them naturally.
        let mut rendered = json!({
            "name": variable.name, "type": "query", "datasource": data_source(), "query": query, "refresh": 2, "sort": 7,
            "multi": variable.many, "includeAll": variable.many,
        });
        if variable.many {
            // Unlike `.*`, this leaves out a total that lacks the label.
            rendered["allValue"] = json!(".+");
            rendered["current"] = json!({"text": "All", "value": "$__all"});
        }
        Ok(rendered)
    }

    fn render_panels(&self, dashboard: &Dashboard) -> Result<Vec<Value>> {
        let (mut panels, mut y) = (Vec::new(), 0);
        for row in &dashboard.rows {
            let count = row.panels.len();
            ensure!(COLUMNS.is_multiple_of(count), "the panels of a row must divide {COLUMNS} columns (got {count})");
            if let Some(title) = &row.title {
                let place = json!({"x": 0, "y": y, "w": COLUMNS, "h": 1});
                panels.push(json!({"id": panels.len() + 1, "type": "row", "title": title, "gridPos": place}));
                y += 1;
            }
            let (width, height) = (COLUMNS / count, if row.kind == Kind::Stat { 4 } else { 8 });
            for (index, panel) in row.panels.iter().enumerate() {
                let mut rendered = self.render_panel(panel, row.kind).with_context(|| panel.title.clone())?;
                rendered["id"] = json!(panels.len() + 1);
                rendered["gridPos"] = json!({"x": index * width, "y": y, "w": width, "h": height});
                panels.push(rendered);
            }
            y += height;
        }
        Ok(panels)
    }

    fn render_panel(&self, panel: &Panel, kind: Kind) -> Result<Value> {
        let mut targets = Vec::new();
        for (id, (legend, query)) in ('A'..).zip(&panel.queries) {
            let (expression, is_range) = (self.in_both_spellings(&self.expand_selectors(query)?), kind == Kind::Graph);
            targets.push(json!({
                "refId": id, "expr": expression, "legendFormat": legend, "range": is_range, "instant": !is_range,
                "format": if kind == Kind::Table { "table" } else { "time_series" },
            }));
        }
        let steps = match (panel.red_from, panel.red_below) {
            (Some(bound), _) => json!([{"color": "green", "value": null}, {"color": "red", "value": bound}]),
            (_, Some(bound)) => json!([{"color": "red", "value": null}, {"color": "green", "value": bound}]),
            (None, None) => json!([{"color": "text", "value": null}]),
        };
        let unit = panel.unit.as_deref().unwrap_or("short");
        let mut rendered = json!({
            "title": panel.title, "description": panel.help, "datasource": data_source(), "targets": targets,
            "fieldConfig": {"defaults": {"unit": unit, "thresholds": {"mode": "absolute", "steps": steps}}, "overrides": []},
        });
        match kind {
            Kind::Stat => {
                rendered["type"] = json!("stat");
                rendered["options"] = json!({"graphMode": "none", "reduceOptions": {"calcs": ["lastNotNull"]}});
            }
            Kind::Graph => {
                rendered["type"] = json!("timeseries");
                rendered["fieldConfig"]["defaults"]["custom"] = json!({"axisSoftMin": 0, "showPoints": "never"});
                rendered["options"] = json!({"tooltip": {"mode": "multi", "sort": "desc"}});
            }
            Kind::Table => {
                rendered["type"] = json!("table");
                let hidden = json!({"excludeByName": {"Time": true, "Value": true}});
                rendered["transformations"] = json!([{"id": "organize", "options": hidden}]);
            }
        }
        Ok(rendered)
    }

    fn expand_selectors(&self, query: &str) -> Result<String> {
        let expanded = replace_words(query.trim(), &self.selectors);
        ensure!(!expanded.contains('@'), "{query} has a selector that is not defined");
        Ok(expanded)
    }

    /// Repeats a query with the reporter's names. A regular expression on `__name__` would be shorter, but `rate` fails
    /// on it while a range holds both spellings.
    fn in_both_spellings(&self, query: &str) -> String {
        let other = replace_words(query, &self.reporter_names);
        if other == query { other } else { format!("({query}) or ({other})") }
    }
}

fn data_source() -> Value {
    json!({"type": "prometheus", "uid": "$datasource"})
}

/// Replaces whole words only, because one metric's name may be the start of another's.
fn replace_words(text: &str, replacements: &BTreeMap<String, String>) -> String {
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && !"_@".contains(letter);
    let replace = |piece: &str| {
        let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
        format!("{}{separator}", replacements.get(word).map_or(word, String::as_str))
    };
    text.split_inclusive(is_separator).map(replace).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn panels(row: &str) -> Result<Value> {
        let head = "{selectors: {'@here': a='b'}, reporterNames: {in_total: inpersec_total}, variables: {}";
        let files = render(&format!("{head}, dashboards: [{{name: n, title: T, variables: [], rows: [{row}]}}]}}"))?;
        Ok(serde_json::from_str::<Value>(&files[0].1)?["panels"].take())
    }

    #[test]
    fn a_query_asks_for_both_spellings_and_panels_share_their_row() {
        let row = "{title: R, panels: [{title: A, queries: {a: 'sum(in_total{@here})'}}, {title: B, queries: {b: in_total_x}}]}";
        let panels = panels(row).unwrap();
        assert_eq!(panels[1]["targets"][0]["expr"], "(sum(in_total{a='b'})) or (sum(inpersec_total{a='b'}))");
        assert_eq!(panels[2]["targets"][0]["expr"], "in_total_x");
        assert_eq!(panels[2]["gridPos"], json!({"x": 12, "y": 1, "w": 12, "h": 8}));
    }

    #[test]
    fn an_unknown_selector_is_refused() {
        let error = panels("{panels: [{title: A, queries: {a: 'up{@there}'}}]}").unwrap_err();
        assert_eq!(format!("{error:#}"), "dashboard n: A: up{@there} has a selector that is not defined");
    }
}
