//! The option `--state`, which names the folder of the clusters that `ottla up` runs.
//!
//! It is accepted before and after every command. It is not a global option of clap, because `groups` and `transactions` have a
//! `--state` of their own, as Kafka's scripts do.

use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, value_parser};

use crate::clusters::HEADING;

const ID: &str = "state-folder";

/// Adds the option to the program, and to every command in which it cannot be mistaken for another.
pub(crate) fn with_option(program: Command) -> Command {
    let option = Arg::new(ID)
        .long("state")
        .value_name("FOLDER")
        .value_parser(value_parser!(PathBuf))
        .default_value(".ottla")
        .env("OTTLA_STATE")
        .help("The folder with the data and the state of the clusters that `ottla up` runs")
        .help_heading(HEADING);
    let has_own = |command: &Command| command.get_arguments().any(|one| one.get_long() == Some("state"));
    if has_own(&program) || program.get_subcommands().any(has_own) {
        return program;
    }
    program.arg(option).mut_subcommands(with_option)
}

/// Returns the last `--state` on the command line, or else the value from the environment or the default.
pub(crate) fn folder(matches: &ArgMatches) -> PathBuf {
    let levels = std::iter::successors(Some(matches), |level| level.subcommand().map(|(_, next)| next));
    let is_given = |level: &&ArgMatches| {
        level.try_contains_id(ID).unwrap_or(false) && level.value_source(ID) == Some(ValueSource::CommandLine)
    };
    levels.filter(is_given).last().unwrap_or(matches).get_one::<PathBuf>(ID).expect("it has a default").clone()
}
