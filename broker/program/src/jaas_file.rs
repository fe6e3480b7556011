//! Reads the JAAS file that `KAFKA_OPTS` names, and turns its login modules into `sasl.jaas.config` settings.
//!
//! As in Kafka, a setting wins over the section `<listener>.KafkaServer`, and that wins over `KafkaServer`. The notation
//! of a single module is parsed by `ottla_config::jaas`. No message quotes the file, because it holds passwords.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};
use ottla_config::Properties;
use ottla_config::broker::sasl::module_of;
use ottla_config::jaas::{self, LoginModule};
use ottla_vocabulary::SaslMechanism;

use crate::declared;
use crate::environment::Environment;
use crate::settings::read_text;

/// The system property that names the file.
pub(crate) const PROPERTY: &str = "java.security.auth.login.config";
const SECTION: &str = "KafkaServer";

/// The text of a login module, without comments.
struct Entry {
    line: usize,
    text: String,
}

/// Returns the file that `KAFKA_OPTS` names.
pub(crate) fn named(environment: &Environment) -> Option<PathBuf> {
    // Java also takes a URL, and a second `=` that turns its default files off.
    let value = system_properties(environment).remove(PROPERTY)?.trim_start_matches('=');
    Some(environment.path(value.strip_prefix("file:").unwrap_or(value)))
}

/// Returns the settings that a file adds. The file is not read if every mechanism has its login module.
///
/// # Errors
/// If the file cannot be read, is malformed, or has no section for a listener that needs one.
pub(crate) fn settings(file: &Path, properties: &Properties, environment: &Environment) -> Result<Properties> {
    let lacking = declared::without_login_module(properties);
    let mut added = Properties::new();
    if lacking.is_empty() {
        return Ok(added);
    }
    let about = || format!("the JAAS file {}", file.display());
    let sections = sections(&read_text(file).context("the JAAS file")?).with_context(about)?;
    for (listener, mechanism) in lacking {
        let own = format!("{}.{SECTION}", listener.to_lowercase());
        let Some(entries) = sections.get(&own).or_else(|| sections.get(SECTION)) else {
            bail!("{} has no section {SECTION} or {own} for listener {listener}", about());
        };
        let modules = entries.iter().map(|entry| parse(entry, environment)).collect::<Result<Vec<_>>>();
        if let Some(text) = choose(&modules.with_context(about)?, mechanism) {
            added.set(declared::jaas_key(&listener, mechanism), text);
        }
    }
    Ok(added)
}

/// Returns the options `-Dname=value`. The last of two with one name wins.
fn system_properties(environment: &Environment) -> BTreeMap<&str, &str> {
    let words = environment.get("KAFKA_OPTS").unwrap_or_default().split_whitespace();
    let options = words.filter_map(|word| word.trim_matches(['"', '\'']).strip_prefix("-D")?.split_once('='));
    options.map(|(name, value)| (name, value.trim_matches(['"', '\'']))).collect()
}

/// Splits a file into its sections, and those into their login modules.
fn sections(text: &str) -> Result<BTreeMap<String, Vec<Entry>>> {
    let mut sections = BTreeMap::new();
    let mut open: Option<(String, Vec<Entry>)> = None;
    let (mut pending, mut rest) = (Entry { line: 1, text: String::new() }, text);
    let mut line = 1;
    while !rest.is_empty() {
        let length = token_length(rest).with_context(|| format!("line {line}: a quote or a comment is not closed"))?;
        let (token, after) = rest.split_at(length);
        if pending.text.trim().is_empty() {
            pending.line = line;
        }
        match (token, open.as_mut()) {
            ("{", None) => open = Some((std::mem::take(&mut pending.text).trim().replace('"', ""), Vec::new())),
            (";", Some((_, entries))) => {
                entries.push(Entry { line: pending.line, text: std::mem::take(&mut pending.text) + ";" });
            }
            (";", None) if pending.text.trim().is_empty() => {}
            ("}", Some(_)) if pending.text.trim().is_empty() => {
                let (name, entries) = open.take().expect("a section is open");
                ensure!(sections.insert(name, entries).is_none(), "line {line}: an earlier section has the same name");
            }
            ("}", Some(_)) => bail!("line {}: the login module does not end with a semicolon", pending.line),
            ("{" | "}" | ";", _) => bail!("line {line}: expected a section such as `{SECTION} {{ ... }};`"),
            _ if token.starts_with("//") || token.starts_with("/*") => pending.text.push(' '),
            _ => pending.text.push_str(token),
        }
        (line, rest) = (line + token.matches('\n').count(), after);
    }
    ensure!(open.is_none() && pending.text.trim().is_empty(), "its last section does not end with `}};`");
    Ok(sections)
}

/// Returns the length of the comment, quoted text or character at the start of `text`; `None` if it is not closed.
fn token_length(text: &str) -> Option<usize> {
    if text.starts_with("//") {
        return Some(text.find(['\r', '\n']).unwrap_or(text.len()));
    }
    if let Some(comment) = text.strip_prefix("/*") {
        return Some(comment.find("*/")? + "/**/".len());
    }
    let mut characters = text.char_indices();
    let (_, first) = characters.next()?;
    if !matches!(first, '"' | '\'') {
        return Some(first.len_utf8());
    }
    loop {
        match characters.next()? {
            (_, '\\') => _ = characters.next(),
            (place, character) if character == first => return Some(place + 1),
            _ => {}
        }
    }
}

/// Parses a login module, and replaces `${name}` in its values with a system property, as Java does.
fn parse(entry: &Entry, environment: &Environment) -> Result<(String, BTreeMap<String, String>)> {
    let line = entry.line;
    let module = LoginModule::parse(entry.text.trim()).map_err(|why| anyhow!("line {line}: the login module {why}"))?;
    let (properties, mut options) = (system_properties(environment), BTreeMap::new());
    for (name, value) in &module.options {
        let (mut expanded, mut rest) = (String::new(), value.reveal());
        while let Some((before, after)) = rest.split_once("${")
            && let Some((property, after)) = after.split_once('}')
        {
            let value = properties.get(property).with_context(|| {
                format!("line {line}: the login module has a ${{placeholder}} that no -D option in KAFKA_OPTS sets")
            })?;
            expanded.extend([before, *value]);
            rest = after;
        }
        options.insert(name.clone(), expanded + rest);
    }
    Ok((module.class, options))
}

/// Returns the login module of a section that serves a mechanism.
fn choose(modules: &[(String, BTreeMap<String, String>)], mechanism: SaslMechanism) -> Option<String> {
    let class = module_of(mechanism);
    let own = modules.iter().filter(|(name, _)| name == class).map(|(_, options)| options);
    let is_built_in = |name: &str| SaslMechanism::ALL.into_iter().any(|known| module_of(known) == name);
    if own.clone().next().is_some() {
        // The first module that has an option wins.
        return Some(write(class, own.rev().flatten()));
    }
    // A custom class is passed on, so that it is refused by its name.
    if let Some((custom, options)) = modules.iter().find(|(name, _)| !is_built_in(name)) {
        return Some(write(custom, options));
    }
    // In Java, a node logs in by SCRAM with the account of any module in the section.
    let (_, options) = modules.first().filter(|_| matches!(mechanism, SaslMechanism::Scram(_)))?;
    Some(write(class, options.iter().filter(|(name, _)| ["username", "password"].contains(&name.as_str()))))
}

/// Writes a login module. The names of options are quoted, because they may contain those of users.
pub(crate) fn write<'a>(class: &str, options: impl IntoIterator<Item = (&'a String, &'a String)>) -> String {
    let quoted = |name: &str| format!("\"{}\"", name.replace('\\', "\\\\").replace('"', "\\\""));
    jaas::write(class, &options.into_iter().map(|(name, value)| (quoted(name), value.clone())).collect())
}
