//! The `kafka-*` scripts of the image, which `images/kafka/scripts.sh` runs as `ottla script NAME`. Only they have Kafka's
//! options, defaults and output.
//!
//! An administrative script runs a line in Kafka's syntax itself. Any other line, such as one with `--output json`, goes to
//! the matching command of `ottla` once a broker answers. The console scripts always run `produce` and `consume`.

mod acls;
mod clients;
mod cluster;
mod configs;
pub(crate) mod consumer;
mod groups;
pub(crate) mod producer;
mod properties;
mod replicas;
mod reports;
mod session;
mod topics;

use std::ffi::OsString;
use std::fmt::Display;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::{ArgMatches, Args, Command};

use crate::clusters::{self, Target};
use crate::print::{check_written, print_error};
use crate::session::Session;
use crate::{habits, hints, state};
use session::Cluster;

/// The step after a script has done its part.
enum Next {
    Exit,
    /// A command of `ottla` runs with these words.
    Run(Vec<String>),
}

/// Returns whether this process runs as a script.
pub(crate) fn is_running() -> bool {
    std::env::args_os().nth(1).is_some_and(|word| word == "script")
}

/// Returns the command line that `ottla` runs. It does not return for a script that does all its work itself.
pub(crate) fn command_line() -> Vec<OsString> {
    let words: Vec<OsString> = std::env::args_os().collect();
    if words.len() < 3 || !is_running() {
        return words;
    }
    let name = words[2].to_string_lossy();
    let texts: Option<Vec<String>> = words[3..].iter().map(|word| word.to_str().map(str::to_owned)).collect();
    let next = texts.context("the arguments must be UTF-8").and_then(|texts| run(&name, texts));
    match next.and_then(|next| check_written().map(|()| next)) {
        Ok(Next::Run(line)) => with_program(&line),
        Ok(Next::Exit) => std::process::exit(0),
        Err(error) => {
            print_error(&format!("kafka-{name}: {}", hints::message(&error)));
            if let Some(hint) = hints::after(&error) {
                print_error(&format!("hint: {hint}"));
            }
            std::process::exit(1)
        }
    }
}

fn run(name: &str, mut words: Vec<String>) -> Result<Next> {
    respell(name, &mut words);
    if name == "features" {
        respell_features(&mut words)?;
    }
    let timeout = if name == "consumer-groups" { groups::take_timeout(&mut words)? } else { None };
    let script = Script { name, line: [vec![name.to_owned()], words.clone()].concat(), timeout };
    let has = |action: &str| words.iter().any(|word| word == action);
    let without = |action: &str| words.iter().filter(|word| *word != action).cloned().collect::<Vec<String>>();
    match name {
        "topics" => script.run(&words, topics::run),
        "get-offsets" => script.run(&words, topics::offsets),
        "configs" => script.run(&configs::with_entities(&words), configs::run),
        "acls" => script.run(&words, acls::run),
        "consumer-groups" if has("--reset-offsets") => script.run(&without("--reset-offsets"), groups::reset_offsets),
        "consumer-groups" => script.run(&words, groups::run),
        "features" if has("describe") => script.run(&words, reports::features),
        "log-dirs" if has("--describe") => script.run(&without("--describe"), reports::log_dirs),
        "reassign-partitions" if has("--list") => script.run(&without("--list"), reports::moves),
        "reassign-partitions" if has("--verify") => script.run(&without("--verify"), reports::verify),
        "metadata-quorum" => script.run(&words, cluster::quorum),
        "broker-api-versions" => {
            let line = [vec!["topics".to_owned(), "list".to_owned()], words.clone()].concat();
            Script { name, line, timeout }.run(&words, cluster::versions)
        }
        "console-producer" => producer::prepare(words),
        "console-consumer" => consumer::prepare(words),
        _ => script.delegate(),
    }
}

/// Rewrites the options that have an exact equivalent.
fn respell(name: &str, words: &mut Vec<String>) {
    let mut place = 0;
    while place < words.len() {
        let next = words.get(place + 1).cloned().filter(|next| !next.starts_with('-'));
        let word = words[place].clone();
        words[place] = match (name, word.as_str(), next.as_deref()) {
            ("acls", "--cluster", None) => "--whole-cluster".to_owned(),
            // Kafka's script skips this word, and many guides have it.
            ("acls", "--cluster", Some("kafka-cluster")) => {
                words.remove(place + 1);
                "--whole-cluster".to_owned()
            }
            ("consumer-groups", "--to-current", _) => "--shift-by=0".to_owned(),
            ("console-producer", "--compression-codec", None) => "--compression-codec=gzip".to_owned(),
            // With ids instead of addresses, the option selects brokers.
            (_, "--broker-list", Some(list)) if !is_ids(list) => "--bootstrap-server".to_owned(),
            (_, other, _) => match other.strip_prefix("--broker-list=") {
                Some(list) if !is_ids(list) => format!("--bootstrap-server={list}"),
                _ => other.to_owned(),
            },
        };
        place += 1;
    }
}

/// Rewrites `disable` as a downgrade to level 0, and `--metadata` as the feature that it stands for.
fn respell_features(words: &mut Vec<String>) -> Result<()> {
    if let Some(action) = words.iter_mut().find(|word| word.as_str() == "disable") {
        "downgrade".clone_into(action);
        let names = properties::take(words, &["--feature"])?;
        words.extend(names.iter().map(|name| format!("--feature={name}=0")));
    }
    let releases = properties::take(words, &["--metadata"])?;
    words.extend(releases.iter().map(|release| format!("--feature=metadata.version={release}")));
    Ok(())
}

fn is_ids(list: &str) -> bool {
    list.split(',').all(|id| id.trim().parse::<i32>().is_ok())
}

/// A call of an administrative script.
struct Script<'a> {
    name: &'a str,
    /// The same call as a command of `ottla`.
    line: Vec<String>,
    /// The time to wait for a broker and for each response, if the line gives one.
    timeout: Option<Duration>,
}

impl Script<'_> {
    fn run<Options: Args>(
        self,
        words: &[String],
        act: impl AsyncFnOnce(&mut Session, Options) -> Result<()>,
    ) -> Result<Next> {
        let syntax = Command::new("ottla").bin_name(format!("kafka-{}", self.name)).version(env!("CARGO_PKG_VERSION"));
        let syntax = Target::augment_args(syntax)
            .mut_arg("context", |option| option.help("A cluster that `ottla contexts` has saved"));
        let matches = match Options::augment_args(syntax).try_get_matches_from(with_program(words)) {
            Ok(matches) => matches,
            Err(error) if !error.use_stderr() || parse(&self.line).is_err_and(|ours| ours.use_stderr()) => error.exit(),
            Err(_) => return self.delegate(),
        };
        let options = Options::from_arg_matches(&matches)?;
        let folder = state::folder(&state::with_option(Command::new("ottla")).get_matches_from(["ottla"]));
        let mut cluster = Cluster::new(folder, &matches)?;
        cluster.timeout = self.timeout;
        let wait_max = self.wait_max(&cluster)?;
        clusters::runtime()?.block_on(async {
            let mut session = cluster.open(wait_max).await?;
            act(&mut session, options).await
        })?;
        Ok(Next::Exit)
    }

    fn delegate(self) -> Result<Next> {
        let (mut cluster, _) = inspect(&self.line)?;
        cluster.timeout = self.timeout;
        cluster.await_broker(self.wait_max(&cluster)?)?;
        Ok(Next::Run(self.line))
    }

    fn wait_max(&self, cluster: &Cluster) -> Result<Duration> {
        match (self.name, self.timeout) {
            (_, Some(timeout)) => Ok(timeout),
            // Health checks rely on its quick failure.
            ("broker-api-versions", _) => Ok(Duration::ZERO),
            _ => session::wait_max(&cluster.properties, "default.api.timeout.ms"),
        }
    }
}

/// Returns the cluster and the options of a command of `ottla`. Exits on a usage error or a request for help.
fn inspect(line: &[String]) -> Result<(Cluster, ArgMatches)> {
    let mut matches = parse(line).unwrap_or_else(|error| error.exit());
    let folder = state::folder(&matches);
    let options = matches.remove_subcommand().map(|(_, options)| options);
    let options = options.filter(|options| options.try_contains_id("bootstrap_server").is_ok());
    let options = options.context("there is no such script")?;
    Ok((Cluster::new(folder, &options)?, options))
}

fn parse(line: &[String]) -> Result<ArgMatches, clap::Error> {
    habits::parse(&mut crate::program(), with_program(line))
}

fn with_program(words: &[String]) -> Vec<OsString> {
    std::iter::once(OsString::from("ottla")).chain(words.iter().map(OsString::from)).collect()
}

fn joined(items: impl Iterator<Item = impl Display>, separator: &str) -> String {
    items.map(|item| item.to_string()).collect::<Vec<_>>().join(separator)
}
