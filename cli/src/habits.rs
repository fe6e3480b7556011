//! Parses a command line that may be written as for kcat, rpk or Kafka's scripts.
//!
//! Apart from the place of `-X`, a line is rewritten only if it does not parse, so no option changes its meaning.
//! Plain synonyms are aliases at the definition of each option. A habit without an exact equivalent gets one of the
//! [`tips`].

pub(crate) mod kcat;
mod tips;

use std::ffi::OsString;

use clap::{ArgMatches, Command, Error};

use crate::consume::Span;
use crate::help;

/// The spellings of the option that sets a client property.
const PROPERTY: [&str; 4] = ["-X", "--command-property", "--consumer-property", "--producer-property"];
/// The other options that choose a cluster. Each takes a value.
const CLUSTER: [&str; 8] =
    ["-b", "--bootstrap-server", "--brokers", "-F", "--command-config", "--cluster", "--context", "--profile"];

/// The commands of other tools, and ours.
const COMMANDS: [(&[&str], &[&str]); 24] = [
    (&["version"], &["--version"]),
    (&["topic", "consume"], &["consume"]),
    (&["topic", "produce"], &["produce"]),
    (&["topics", "consume"], &["consume"]),
    (&["topics", "produce"], &["produce"]),
    (&["console-consumer"], &["consume"]),
    (&["console-producer"], &["produce"]),
    (&["get-offsets"], &["topics", "offsets"]),
    (&["security", "acl"], &["acls"]),
    (&["security", "user"], &["users"]),
    (&["acl", "user"], &["users"]),
    (&["create", "user"], &["users", "create"]),
    (&["alter", "user"], &["users", "update"]),
    (&["create", "topic"], &["topics", "create"]),
    (&["alter", "topic"], &["topics", "alter"]),
    (&["config", "get-contexts"], &["contexts", "list"]),
    (&["config", "use-context"], &["contexts", "use"]),
    (&["config", "current-context"], &["contexts", "current"]),
    (&["registry", "schema"], &["schemas"]),
    (&["registry", "subject"], &["schemas"]),
    (&["registry", "compatibility-level", "get"], &["schemas", "compatibility"]),
    (&["registry", "compatibility-level", "set"], &["schemas", "compatibility"]),
    (&["cluster", "health"], &["status"]),
    (&["cluster", "logdirs"], &["log-dirs"]),
];

/// The options with which kcat chooses a mode, and our commands.
const MODES: [(&str, &[&str]); 4] =
    [("-C", &["consume"]), ("-P", &["produce"]), ("-L", &["topics", "describe"]), ("-G", &["consume"])];

/// The options with which kafkactl prints more than the value, and ours.
const FIELDS: [(&str, &str); 6] = [
    ("-k", "--print=key"),
    ("--print-keys", "--print=key"),
    ("--print-headers", "--print=headers"),
    ("--print-timestamps", "--print=timestamp"),
    ("--print-partitions", "--print=partition"),
    ("--print-all", "--print=partition,offset,timestamp,headers,key"),
];

/// Parses a command line, whose first word is the program.
///
/// # Errors
/// For a usage error, and for a request for help or the version.
pub(crate) fn parse(program: &mut Command, mut words: Vec<OsString>) -> Result<ArgMatches, Error> {
    gather_properties(&mut words);
    match program.try_get_matches_from_mut(&words) {
        Err(error) if error.use_stderr() => {}
        parsed => return parsed,
    }
    move_command_first(program, &mut words);
    rename_command(&mut words);
    kcat::rename_properties(&mut words);
    if words.get(command_place(&words)).is_some_and(|word| word == "consume") {
        rename_start(&mut words);
        rename_fields(&mut words);
    }
    if words.get(command_place(&words)).is_some_and(|word| word == "produce") {
        rename_input(&mut words);
    }
    let words = help::with_action_first(program, &words).unwrap_or(words);
    program.try_get_matches_from_mut(&words).map_err(|error| tips::improve(program, &words, error))
}

/// Returns the position of the command: after the program, and after `--state`.
fn command_place(words: &[OsString]) -> usize {
    match words.get(1).and_then(|word| word.to_str()) {
        Some("--state") => 3,
        Some(word) if word.starts_with("--state=") => 2,
        _ => 1,
    }
}

/// Returns the number of words that one of these options takes at `place`, with its value.
fn option_length(words: &[OsString], place: usize, names: &[&str]) -> Option<usize> {
    let word = words.get(place)?.to_str()?;
    names.iter().find_map(|name| match word.strip_prefix(name)? {
        "" => (place + 1 < words.len()).then_some(2),
        // The id of a cluster or a token may begin with `-X`, but has no `=`.
        value if *name == "-X" => value.contains('=').then_some(1),
        value => (value.starts_with('=') || *name == "-b").then_some(1),
    })
}

/// Returns the position after the last word that can be an option.
fn options_end(words: &[OsString]) -> usize {
    words.iter().position(|word| word == "--").unwrap_or(words.len())
}

/// Moves all `-X` to the end. Of a global option that is given both before and after an action, clap keeps only one side.
fn gather_properties(words: &mut [OsString]) {
    let (mut place, mut left_end, end) = (1, options_end(words), options_end(words));
    while place < left_end {
        match option_length(&words[..left_end], place, &PROPERTY) {
            Some(length) => {
                words[place..end].rotate_left(length);
                left_end -= length;
            }
            None => place += 1,
        }
    }
}

/// Begins the line with its command: one that follows the options of the cluster, or one that a mode of kcat stands for.
fn move_command_first(program: &Command, words: &mut Vec<OsString>) {
    let (first, end) = (command_place(words), options_end(words));
    let mut place = first;
    while let Some(length) = option_length(&words[..end], place, &CLUSTER) {
        place += length;
    }
    let Some(word) = words[..end].get(place) else { return };
    if program.find_subcommand(word).is_some() || COMMANDS.iter().any(|(theirs, _)| word == theirs[0]) {
        return words[first..end].rotate_left(place - first);
    }
    if !words[first].as_encoded_bytes().starts_with(b"-") {
        return;
    }
    if let Some((place, ours)) =
        (first..end).find_map(|place| Some((place, MODES.iter().find(|(mode, _)| words[place] == *mode)?.1)))
    {
        // `-G GROUP` is an option of `consume` too.
        if words[place] != "-G" {
            words.remove(place);
        }
        words.splice(first..first, ours.iter().chain(&["--as-kcat"]).map(OsString::from));
    }
}

fn rename_command(words: &mut Vec<OsString>) {
    let first = command_place(words);
    let is_given = |theirs: &[&str]| words.get(first..first + theirs.len()).is_some_and(|given| given == theirs);
    if let Some((theirs, ours)) = COMMANDS.into_iter().find(|(theirs, _)| is_given(theirs)) {
        words.splice(first..first + theirs.len(), ours.iter().map(OsString::from));
    }
}

/// Rewrites `-o` as `--offset` if its value is no format: in kcat and rpk, it says where to start.
fn rename_start(words: &mut [OsString]) {
    let is_start = |value: &str| Span::parse(value).is_ok() || value.contains([':', '@']) || value == "stored";
    for place in 0..options_end(words) {
        match words[place].to_str().and_then(|word| word.strip_prefix("-o")) {
            Some("") if words.get(place + 1).and_then(|value| value.to_str()).is_some_and(is_start) => {
                words[place] = "--offset".into();
            }
            Some(value) if is_start(value) => words[place] = format!("--offset={value}").into(),
            _ => {}
        }
    }
}

fn rename_fields(words: &mut [OsString]) {
    let end = options_end(words);
    for word in &mut words[..end] {
        if let Some((_, ours)) = FIELDS.into_iter().find(|(theirs, _)| word.to_str() == Some(*theirs)) {
            *word = ours.into();
        }
    }
}

/// Rewrites kafkactl's `--input-format`. Its `csv` means plain lines, which are the default.
fn rename_input(words: &mut Vec<OsString>) {
    let options = &words[..options_end(words)];
    let range_at = |place: usize| Some(place..place + option_length(options, place, &["--input-format"])?);
    let Some(range) = (0..options.len()).find_map(range_at) else { return };
    let ours = match words[range.end - 1].to_str().and_then(|word| word.rsplit('=').next()) {
        Some("json") => Some(OsString::from("--json")),
        Some("csv") => None,
        _ => return,
    };
    words.splice(range, ours);
}

#[cfg(test)]
mod tests;
