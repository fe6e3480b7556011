//! Reads a configuration of the JMX exporter from YAML or JSON.
//!
//! What the exporter would reject is an error. What only the exporter supports is left out, with a warning.

use serde_json::{Map, Value};

use super::object_name::ObjectName;
use super::{Rule, Rules};
use crate::pattern::{Pattern, PatternError, Template};
use crate::table::Kind;

/// The largest configuration. It is copied into a ConfigMap beside the nodes' own files; Strimzi's example has 6 KiB.
const BYTES_MAX: usize = 128 << 10;
/// The most rules. Each keeps a cache of up to 128 KiB; Strimzi's example has 30.
const RULES_MAX: usize = 500;

impl Rules {
    /// Reads a configuration.
    ///
    /// # Errors
    /// If it is invalid. The message starts with the field, if there is one.
    pub fn parse(text: &str) -> Result<Rules, String> {
        if BYTES_MAX < text.len() {
            return Err(format!("must have at most {BYTES_MAX} bytes; got {}", text.len()));
        }
        let document = ottla_yaml::java_configuration(text).map_err(|error| format!("must be YAML ({error})"))?;
        // Without rules, every attribute gets the exporter's default name.
        let mut rules = Rules { rules: vec![Rule::default()], ..Rules::default() };
        if document.is_null() {
            return Ok(rules);
        }
        let settings = document.as_object().ok_or_else(|| format!("must be a map; got {}", shown(&document)))?;
        for (key, value) in settings {
            let key = key.as_str();
            match key {
                "rules" => rules.read_rules(value)?,
                "lowercaseOutputName" => rules.lowercases_names = flag(key, value)?,
                "lowercaseOutputLabelNames" => rules.lowercases_labels = flag(key, value)?,
                "inferCounterTypeFromName" => rules.infers_counters = flag(key, value)?,
                "whitelistObjectNames" if settings.contains_key("includeObjectNames") => {}
                "blacklistObjectNames" if settings.contains_key("excludeObjectNames") => {}
                "includeObjectNames" | "whitelistObjectNames" => rules.included = Some(object_names(key, value)?),
                "excludeObjectNames" | "blacklistObjectNames" => rules.excluded = object_names(key, value)?,
                "includeObjectNameAttributes" => rules.included_attributes = attributes(key, value)?,
                "excludeObjectNameAttributes" => rules.excluded_attributes = attributes(key, value)?,
                // These ask for what is always the case.
                "excludeJvmMetrics" | "autoExcludeObjectNameAttributes" if *value == Value::Bool(true) => {}
                "ssl" if *value == Value::Bool(false) => {}
                "startDelaySeconds" if value.as_u64() == Some(0) => {}
                _ => rules.warnings.push(format!("{key}: is not supported and has no effect")),
            }
        }
        Ok(rules)
    }

    fn read_rules(&mut self, value: &Value) -> Result<(), String> {
        let entries = list("rules", value)?;
        if RULES_MAX < entries.len() {
            return Err(format!("rules: must have at most {RULES_MAX} entries; got {}", entries.len()));
        }
        self.rules.clear();
        for (index, entry) in entries.iter().enumerate() {
            let field = format!("rules[{index}]");
            let entry = map(&field, entry)?;
            let source = entry.get("pattern").map(|text| scalar(&format!("{field}.pattern"), text)).transpose()?;
            let (pattern, source) = (source.as_deref().map(Pattern::anywhere).transpose(), source.unwrap_or_default());
            let pattern = match pattern {
                Ok(pattern) => pattern,
                Err(error @ PatternError::Unsupported) => {
                    self.warnings.push(format!("{field}.pattern: {error}, so the rule is skipped; got \"{source}\""));
                    continue;
                }
                Err(error) => {
                    return Err(format!("{field}.pattern: must be a regular expression; got \"{source}\" ({error})"));
                }
            };
            let rule = Rule { source: (index, source), pattern, ..Rule::default() };
            self.rules.push(read_rule(&field, entry, rule, &mut self.warnings)?);
        }
        Ok(())
    }
}

/// Completes a rule that has its pattern.
fn read_rule(
    place: &str,
    entry: &Map<String, Value>,
    mut rule: Rule,
    warnings: &mut Vec<String>,
) -> Result<Rule, String> {
    for (key, value) in entry {
        let key = key.as_str();
        let field = format!("{place}.{key}");
        let template = |value: &Value| {
            let text = scalar(&field, value)?;
            Template::parse(&text, rule.pattern.as_ref()).map_err(|why| format!("{field}: {why}; got \"{text}\""))
        };
        match key {
            // Every result is cached.
            "pattern" | "cache" => {}
            "name" => rule.name = Some(template(value)?),
            "help" => rule.help = Some(template(value)?),
            "value" if value.as_str() == Some("") => {}
            "value" => rule.value = Some(template(value)?),
            "labels" if value.is_null() => {}
            "labels" => {
                let label =
                    |(name, value): (&String, _)| Ok::<_, String>((template(&name.as_str().into())?, template(value)?));
                rule.labels = map(&field, value)?.iter().map(label).collect::<Result<_, _>>()?;
            }
            "valueFactor" => {
                let factor = scalar(&field, value)?.parse().ok();
                rule.factor = Some(factor.ok_or_else(|| format!("{field}: must be a number; got {}", shown(value)))?);
            }
            "attrNameSnakeCase" => rule.snake_cases_attribute = flag(&field, value)?,
            // The exporter takes every other type as untyped.
            "type" if value.as_str() == Some("COUNTER") => rule.kind = Some(Kind::Counter),
            "type" => rule.kind = (value.as_str() == Some("GAUGE")).then_some(Kind::Gauge),
            _ => warnings.push(format!("{field}: is not supported and has no effect")),
        }
    }
    if rule.name.is_none() && (rule.help.is_some() || !rule.labels.is_empty()) {
        return Err(format!("{place}.name: is required if the rule has help or labels"));
    }
    if rule.name.is_some() && rule.pattern.is_none() {
        return Err(format!("{place}.pattern: is required if the rule has a name"));
    }
    Ok(rule)
}

fn object_names(field: &str, value: &Value) -> Result<Vec<ObjectName>, String> {
    list(field, value)?.iter().map(|name| object_name(field, name)).collect()
}

fn attributes(field: &str, value: &Value) -> Result<Vec<(ObjectName, Vec<String>)>, String> {
    let entry = |(name, attributes): (&String, &Value)| {
        let attributes = list(field, attributes)?.iter().map(|attribute| scalar(field, attribute));
        Ok((object_name(field, &name.as_str().into())?, attributes.collect::<Result<_, String>>()?))
    };
    map(field, value)?.iter().map(entry).collect()
}

fn object_name(field: &str, value: &Value) -> Result<ObjectName, String> {
    let name = value.as_str().and_then(ObjectName::parse);
    name.ok_or_else(|| format!("{field}: must have names like \"kafka.log:type=Log,*\"; got {}", shown(value)))
}

fn list<'a>(field: &str, value: &'a Value) -> Result<&'a [Value], String> {
    value.as_array().map(Vec::as_slice).ok_or_else(|| format!("{field}: must be a list; got {}", shown(value)))
}

fn map<'a>(field: &str, value: &'a Value) -> Result<&'a Map<String, Value>, String> {
    value.as_object().ok_or_else(|| format!("{field}: must be a map; got {}", shown(value)))
}

fn flag(field: &str, value: &Value) -> Result<bool, String> {
    value.as_bool().ok_or_else(|| format!("{field}: must be true or false; got {}", shown(value)))
}

fn scalar(field: &str, value: &Value) -> Result<String, String> {
    match value {
        Value::String(text) => Ok(text.clone()),
        Value::Number(_) | Value::Bool(_) => Ok(shown(value)),
        _ => Err(format!("{field}: must be text; got {}", shown(value))),
    }
}

fn shown(value: &Value) -> String {
    match value {
        Value::String(text) => format!("\"{}\"", text.chars().take(100).collect::<String>()),
        Value::Number(number) => number.to_string(),
        Value::Bool(flag) => flag.to_string(),
        Value::Null => "nothing".to_owned(),
        Value::Array(_) => "a list".to_owned(),
        Value::Object(_) => "a map".to_owned(),
    }
}
