//! The examples in the help, and support for the syntax of Kafka's scripts, where an action is an option such as
//! `--describe`.

use std::ffi::OsString;

use clap::Command;

/// Pairs of a description and a command line. The tests run the commands in order against three brokers.
pub(crate) type Examples = &'static [(&'static str, &'static str)];

/// Adds examples to the help of a command. Each subcommand gets the examples that use it.
pub(crate) fn with_examples(command: Command, examples: Examples) -> Command {
    let name = command.get_name().to_owned();
    let text = |words: &str| {
        let used = examples.iter().filter(|(_, line)| format!("{line} ").contains(words));
        let used: Vec<String> = used.map(|(purpose, line)| format!("  # {purpose}\n  {line}")).collect();
        (!used.is_empty()).then(|| format!("Examples:\n{}", used.join("\n")))
    };
    let add = |command: Command, words: &str| match text(words) {
        Some(text) => command.after_help(text),
        None => command,
    };
    let command = command.mut_subcommands(|action| {
        let words = format!("ottla {name} {} ", action.get_name());
        add(action, &words)
    });
    add(command, "")
}

/// Rewrites `ottla topics --topic a --describe` as `ottla topics describe --topic a`. Returns `None` if no option names an action.
pub(crate) fn with_action_first(program: &Command, arguments: &[OsString]) -> Option<Vec<OsString>> {
    let (place, command) =
        arguments.iter().enumerate().skip(1).find_map(|(place, word)| Some((place, program.find_subcommand(word)?)))?;
    if arguments.get(place + 1).is_some_and(|word| command.find_subcommand(word).is_some()) {
        return None;
    }
    let action = |word: &OsString| command.find_subcommand(word.to_str()?.strip_prefix("--")?);
    let (found, action) =
        arguments.iter().enumerate().skip(place).find_map(|(found, word)| Some((found, action(word)?)))?;
    let mut arguments = arguments.to_vec();
    arguments.remove(found);
    arguments.insert(place + 1, action.get_name().into());
    Some(arguments)
}
