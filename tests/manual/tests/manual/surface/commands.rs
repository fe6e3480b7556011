//! The commands and options of all programs: those in their help, and the aliases that the docs show.

use regex_lite::Regex;

use super::list::List;
use super::{is_documented, literals, owner};
use crate::commands::Help;
use crate::sources;

#[test]
fn no_command_or_option_is_lost() {
    let mut list = List::default();
    Help::of_programs().for_each(|help| add_command(&mut list, &help));
    add_aliases(&mut list);
    list.check("commands");
}

fn add_command(list: &mut List, help: &Help) {
    list.requires(&help.name, &required(&help.usage));
    for (index, (label, description)) in help.options.iter().enumerate() {
        let mut spellings: Vec<String> =
            label.split([',', ' ', '[', '.']).filter(|word| word.starts_with('-')).map(str::to_owned).collect();
        // The help lists the arguments before the options.
        if spellings.is_empty() {
            let count = label.split(' ').count();
            spellings.extend((1..=count).map(|number| format!("argument {}", index + number)));
        }
        let name = spellings.last().unwrap();
        let mut fact = |text: String| list.fact(&help.name, text);
        for spelling in &spellings {
            // An optional value, `[<VALUE>]`, allows both forms.
            if !label.contains(" <") {
                fact(spelling.clone());
            }
            if spelling.starts_with('-') && label.contains('<') {
                fact(format!("{spelling} _"));
            }
        }
        if label.ends_with("...") {
            fact(format!("{name} repeats"));
        }
        values(description).into_iter().for_each(|value| fact(format!("{name}={value}")));
        bracket(description, "env").into_iter().for_each(|variable| fact(format!("{name} reads {variable}")));
        // A default of several words is prose.
        if let Some(default) = bracket(description, "default").filter(|default| !default.contains(' ')) {
            fact(format!("{name} defaults to {default}"));
        }
    }
    help.commands.iter().for_each(|command| add_command(list, command));
}

/// Returns the required options and arguments of a usage. A choice of options stands under its first.
fn required(usage: &str) -> Vec<&str> {
    let words: Vec<&str> = usage.lines().next().unwrap().split(' ').collect();
    let is_required = |pair: &&[&str]| {
        pair[1].starts_with('-') || pair[1].starts_with("<-") || (pair[1].starts_with('<') && !pair[0].contains("--"))
    };
    words.windows(2).filter(is_required).map(|pair| pair[1].trim_matches(['<', '>', '.'])).collect()
}

/// Returns the possible values of an option. They are in brackets, unless each has a description.
fn values(description: &str) -> Vec<&str> {
    match description.split_once("Possible values: ") {
        Some((_, described)) => described
            .split(". ")
            .filter_map(|value| value.split(' ').next()?.strip_suffix(':'))
            .filter(|word| !word.starts_with('['))
            .collect(),
        None => bracket(description, "possible values").into_iter().flat_map(|values| values.split(", ")).collect(),
    }
}

fn bracket<'a>(description: &'a str, key: &str) -> Option<&'a str> {
    Some(description.split_once(&format!("[{key}: "))?.1.split_once(']')?.0)
}

fn add_aliases(list: &mut List) {
    let aliases = Regex::new(r#"alias(?:es)? = (\[[^\]]*|"[^"]*")"#).unwrap();
    for (file, text) in sources::shipped(&["cli/src", "*/program/src/*.rs"]) {
        for found in aliases.captures_iter(&text) {
            let is_shown = |alias: &&str| is_documented(alias) || is_documented(&format!("--{alias}"));
            for alias in literals(&found[1]).filter(is_shown) {
                list.fact(&owner(&file), format!("alias {alias}"));
            }
        }
    }
}
