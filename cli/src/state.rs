//! The option `--state`, which names the folder of the clusters that `ottla up` runs.
//!
//! It is accepted before and after every command. It is not a global option of clap, because `groups` and `transactions` have a
//! `--state` of their own, as Kafka's scripts do.

use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, value_parser};

use crate::clusters::HEADING;

const ID: &str = "state-folder";
pub(crate) const DEFAULT: &str = ".ottla";

/// Adds the option to the program, and to every command in which it cannot be mistaken for another.
pub(crate) fn with_option(program: Command) -> Command {
    let option = Arg::new(ID)
        .long("state")
        .value_name("FOLDER")
        .value_parser(value_parser!(PathBuf))
        .default_value(DEFAULT)
        .env("OTTLA_STATE")
        .help("The folder with the data and the state of the clusters that `ottla up` runs")
        .help_heading(HEADING);
    let has_own = |command: &Command| command.get_arguments().any(|one| one.get_long() == Some("state"));
    if has_own(&program) || program.get_subcommands().any(has_own) {
        return program;
    }
    program.arg(option).mut_subcommands(with_option)
}

/// Returns the last `--state` on the command line, or else the value from the environment, or else the nearest default
/// folder in the working directory or above it.
pub(crate) fn folder(matches: &ArgMatches) -> PathBuf {
    let levels = std::iter::successors(Some(matches), |level| level.subcommand().map(|(_, next)| next));
    let is_given = |level: &&ArgMatches| {
        level.try_contains_id(ID).unwrap_or(false) && level.value_source(ID) == Some(ValueSource::CommandLine)
    };
    let level = levels.filter(is_given).last().unwrap_or(matches);
    let named = level.get_one::<PathBuf>(ID).expect("it has a default");
    // These commands would replace or delete the clusters of another directory.
    let stays_here = match matches.subcommand() {
        Some(("down", options)) => options.get_flag("delete"),
        command => command.is_some_and(|(name, _)| name == "up"),
    };
    let may_search = level.value_source(ID) == Some(ValueSource::DefaultValue) && !stays_here && !named.exists();
    may_search.then(above).flatten().unwrap_or_else(|| named.clone())
}

/// Returns the nearest state folder of this user in the directories above the working directory.
pub(crate) fn above() -> Option<PathBuf> {
    let here = std::env::current_dir().ok()?;
    here.ancestors().skip(1).map(|directory| directory.join(DEFAULT)).find(|folder| ottla_local::folder::is_own(folder))
}
