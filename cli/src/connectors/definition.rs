//! A connector's configuration, from a file and from options. Placeholders stay as they are, for the workers to resolve.

use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use ottla_config::Properties;
use serde_json::{Map, Value, json};

use crate::services::read_properties;

#[derive(Debug, Args)]
pub(super) struct Definition {
    /// The connector [default: the name in the file].
    name: Option<String>,
    /// A properties file as for standalone mode, or JSON as for the REST API; `-` for standard input.
    #[arg(long, short, required_unless_present = "config")]
    file: Option<PathBuf>,
    /// A setting, which overrides the file; may be repeated.
    #[arg(long, short, value_name = "KEY=VALUE")]
    config: Vec<String>,
}

#[derive(Debug, Args)]
pub(super) struct Edits {
    /// A setting to set; may be repeated.
    #[arg(long, short, alias = "set", value_name = "KEY=VALUE", required_unless_present = "delete_config")]
    config: Vec<String>,
    /// Settings to remove, separated by commas.
    #[arg(long, alias = "delete", short = 'd', value_name = "KEY", value_delimiter = ',')]
    delete_config: Vec<String>,
}

impl Definition {
    /// Returns the connector's name, and the body of the request that creates it.
    pub(super) fn read(&self) -> Result<(String, Value)> {
        let mut body = match &self.file {
            Some(file) => {
                let text = read_properties(file, |text| text.trim_ascii_start().starts_with('{'))?;
                parse(&text).with_context(|| file.display().to_string())?
            }
            None => json!({"config": {}}),
        };
        for setting in &self.config {
            let (key, value) = split(setting)?;
            body["config"][key] = json!(value);
        }
        let name = self.name.as_deref().or(body["name"].as_str()).or(body["config"]["name"].as_str());
        let name = name.unwrap_or_default().trim().to_owned();
        ensure!(!name.is_empty(), "the connector has no name; give one after the command, or set name in the file");
        body["name"] = json!(name);
        body["config"]["name"] = json!(name);
        Ok((name, body))
    }
}

impl Edits {
    /// Returns a configuration with these changes.
    pub(super) fn apply(&self, config: Value) -> Result<Value> {
        let Value::Object(mut kept) = config else { bail!("the workers did not return a configuration") };
        let mut changed = Map::new();
        for setting in &self.config {
            let (key, value) = split(setting)?;
            kept.remove(key);
            changed.insert(key.to_owned(), json!(value));
        }
        for key in &self.delete_config {
            ensure!(!changed.contains_key(key), "{key} is in both --config and --delete-config; leave one out");
            kept.remove(key);
        }
        // Some servers mask passwords. Writing a mask back would replace the password.
        let is_mask = |text: &str| text == "[hidden]" || (4 <= text.len() && text.bytes().all(|byte| byte == b'*'));
        if let Some((key, _)) = kept.iter().find(|(_, value)| value.as_str().is_some_and(is_mask)) {
            bail!("the workers hide the value of {key}; set it too, or use `ottla connectors apply` with a file");
        }
        kept.extend(changed);
        Ok(Value::Object(kept))
    }
}

/// Splits a setting at its first `=`. Commas are not special, because queries and URLs contain them.
fn split(setting: &str) -> Result<(&str, &str)> {
    let (key, value) = setting.split_once('=').context("--config must be KEY=VALUE, such as tasks.max=2")?;
    Ok((key.trim(), value))
}

/// Returns an object whose `config` is an object, from any of the three forms that standalone mode reads.
fn parse(text: &str) -> Result<Value> {
    let document: Value = match text.trim_start().starts_with(['{', '[']) {
        true => Value::Object(serde_json::from_str(text).context("not a JSON object")?),
        false => Properties::parse(text)?.iter().collect(),
    };
    ensure!(
        document.get("apiVersion").is_none() || document.get("kind").is_none(),
        "this is a manifest; give it to `ottla apply -f` or to kubectl"
    );
    if !document["config"].is_object() {
        return Ok(json!({"config": document}));
    }
    let mut body = json!({"name": document["name"], "config": document["config"]});
    if let Some(state) = document.get("initial_state") {
        body["initial_state"] = state.clone();
    }
    Ok(body)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_forms_of_a_file_give_the_same_request() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |text: &str| {
            std::fs::write(file.path(), text).unwrap();
            Definition { name: None, file: Some(file.path().to_owned()), config: vec!["query=a,b=c".to_owned()] }.read()
        };
        for text in [
            "\u{feff}name = a \r\npin=${env:PIN}\r\n",
            r#"{"name": "a", "pin": "${env:PIN}"}"#,
            r#" {"name": "a", "config": {"pin": "${env:PIN}"}, "tasks": []}"#,
        ] {
            let config = json!({"name": "a", "pin": "${env:PIN}", "query": "a,b=c"});
            assert_eq!(read(text).unwrap().1, json!({"name": "a", "config": config}), "{text}");
        }
        for (text, words) in [("", "no name"), ("[]", "JSON object"), ("apiVersion: v1\nkind: K\n", "a manifest")] {
            assert!(format!("{:#}", read(text).unwrap_err()).contains(words), "{text}");
        }
    }

    #[test]
    fn a_masked_password_is_not_written_back() {
        let edit = |setting: &str| {
            let edits = Edits { config: vec![setting.to_owned()], delete_config: vec!["old".to_owned()] };
            edits.apply(json!({"pin": "********", "old": "1", "tables": "*"}))
        };
        assert_eq!(edit("pin=1").unwrap(), json!({"pin": "1", "tables": "*"}));
        assert!(edit("tables=a").unwrap_err().to_string().contains("hide the value of pin"));
    }
}
