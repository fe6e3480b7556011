//! Takes the options that carry Java's properties out of the command line of a console script.

use std::path::Path;

use anyhow::{Context, Result};
use clap::ArgMatches;
use clap::parser::ValueSource;
use ottla_config::Properties;

use crate::print::print_error;

/// The options that set a property of the client.
const CLIENT: [&str; 3] = ["--command-property", "--producer-property", "--consumer-property"];

/// Removes these options, and returns their values in order.
pub(super) fn take(words: &mut Vec<String>, options: &[&str]) -> Result<Vec<String>> {
    let mut values = Vec::new();
    let mut given = std::mem::take(words).into_iter();
    while let Some(word) = given.next() {
        match word.split_once('=') {
            Some((option, value)) if options.contains(&option) => values.push(value.to_owned()),
            None if options.contains(&word.as_str()) => {
                values.push(given.next().with_context(|| format!("{word} needs a value"))?);
            }
            _ => words.push(word),
        }
    }
    Ok(values)
}

/// Removes the options of the `reader` or the `formatter` of lines, and returns its properties.
pub(super) fn of_lines(words: &mut Vec<String>, owner: &str) -> Result<Properties> {
    let file = take(words, &[format!("--{owner}-config").as_str()])?.pop();
    let mut properties = file.map(|path| ottla_http::program::load(Path::new(&path))).transpose()?.unwrap_or_default();
    for text in take(words, &["--property", format!("--{owner}-property").as_str()])? {
        let (key, value) = text.split_once('=').unwrap_or((text.as_str(), ""));
        properties.set(key, value);
    }
    Ok(properties)
}

/// Removes and returns the client's properties with these keys, which are separated by spaces. The others stay for `-X`.
pub(super) fn of_client(words: &mut Vec<String>, keys: &str) -> Result<Properties> {
    let mut properties = Properties::new();
    let mut others = Vec::new();
    for text in take(words, &CLIENT)? {
        match text.split_once('=').filter(|(key, _)| keys.split(' ').any(|known| known == *key)) {
            Some((key, value)) => properties.set(key, value),
            None => others.push(format!("--command-property={text}")),
        }
    }
    words.splice(0..0, others);
    Ok(properties)
}

/// Removes a property, and returns whether it is true. As in Java, every other text is false.
pub(super) fn flag(properties: &mut Properties, key: &str) -> Option<bool> {
    properties.remove(key).map(|value| value.trim().eq_ignore_ascii_case("true"))
}

/// Names the properties that nothing has used. Kafka's scripts accept them too, so they are no error.
pub(super) fn note_unused(properties: &Properties, reason: &str) {
    for (key, _) in properties.iter() {
        print_error(&format!("note: {key} has no effect: {reason}"));
    }
}

/// Returns whether the command line has one of the options with these ids.
pub(super) fn has_any(options: &ArgMatches, ids: &[&str]) -> bool {
    let mut known = options.ids().map(clap::Id::as_str).filter(|id| ids.contains(id));
    known.any(|id| options.value_source(id) == Some(ValueSource::CommandLine))
}
