//! `ottla`: runs clusters from Strimzi's manifests as local processes, and provides the commands to use and administer
//! any Kafka cluster.
//!
//! This file parses the command line; each command has its own module. `ottla-local` supervises the clusters, and each
//! node is this same executable, run as `ottla broker`. Workers and HTTP servers are started as `ottla connect`,
//! `ottla bridge` and `ottla registry`. Under the name `kubectl-ottla`, it is a [`plugin`] of kubectl.

mod acls;
mod address;
mod adopt;
mod audit;
mod backup;
mod balance;
mod check;
mod clusters;
mod compare_replicas;
mod configs;
mod confirm;
mod connectors;
mod console;
mod consume;
mod contexts;
mod delimiter;
mod diff;
mod down;
mod dump_log;
mod features;
mod get;
mod groups;
mod habits;
mod help;
mod hints;
mod init;
mod kubectl;
mod log_dirs;
mod login;
mod logs;
mod migrate;
mod output;
mod overrides;
mod owners;
mod perf;
mod plugin;
mod print;
mod produce;
mod quorum;
mod quotas;
mod reassign;
mod recover;
mod schemas;
mod scripts;
mod sender;
mod services;
mod session;
mod state;
mod status;
mod tokens;
mod topics;
mod transactions;
mod tunnels;
mod units;
mod up;
mod users;
mod values;
mod why;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use clap_complete::Shell;
use ottla_client::Admin;
use ottla_server::options::Options as Broker;

use crate::clusters::Target;
use crate::output::Output;

const EXAMPLES: &str = "\
Examples:
  ottla up                        start a cluster on this machine
  ottla up -f kafka.yaml          start the clusters in the manifest, and apply changes to it
  ottla produce orders            send lines of text to a topic
  ottla consume orders            print its records
  ottla status                    show their state, and where clients connect
  ottla console                   open the web console
  ottla down                      stop them; the data is kept for the next `ottla up`
  ottla topics -b kafka:9092      list the topics of any other cluster

`ottla COMMAND --help` has examples for each command.";

/// Runs Kafka clusters from Strimzi's manifests on this machine, and works with any Kafka cluster.
#[derive(Debug, Parser)]
#[command(name = "ottla", version, after_help = EXAMPLES)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

/// The subcommands.
#[derive(Debug, Subcommand)]
enum Command {
    /// Start the clusters in manifests, and apply changes to the files.
    Up(up::Arguments),
    /// Add manifests to the local clusters, and wait until everything is ready.
    Apply(up::change::Arguments),
    /// Remove the resources of manifests from the local clusters. Topics keep their records.
    Delete(up::change::Arguments),
    /// Write the manifest of a small cluster.
    Init(init::Arguments),
    /// Say what the operator would refuse or ignore in manifests, without a cluster.
    Check(check::Arguments),
    /// Say what applying manifests would restart, move and delete. Exits with 3 if something is lost or refused, and with 4 if something is unchecked.
    Diff(diff::Arguments),
    /// Say how a cluster is doing and what to do; list the local clusters, nodes, topics and connectors.
    Status(status::Arguments),
    /// Say why a consumer group is behind.
    Why(why::Arguments),
    /// Show who changed topics, settings, rules and users, from the audit trail.
    Audit(audit::Arguments),
    /// Open the web console in the browser.
    Console(console::Arguments),
    /// Show the log output of a node, a Connect worker or an HTTP server.
    Logs(logs::Arguments),
    /// Print resources and planned objects as YAML.
    #[command(visible_alias = "describe")]
    Get(get::Arguments),
    /// Stop the clusters. Their data is kept.
    Down(down::Arguments),
    /// Send the lines of the input to a topic.
    Produce(produce::Arguments),
    /// Print the records of topics.
    Consume(consume::Arguments),
    /// List, describe, create, delete and restore topics.
    #[command(alias = "topic")]
    Topics(Administration<topics::Action>),
    /// Show consumer groups and their lag, and reset their offsets.
    #[command(aliases = ["group", "consumer-groups"])]
    Groups(Administration<groups::Action>),
    /// List, register, check and delete the schemas of a registry.
    #[command(alias = "schema")]
    Schemas(Box<schemas::Arguments>),
    /// List, create, change and restart the connectors of Kafka Connect.
    #[command(alias = "connector")]
    Connectors(Box<connectors::Arguments>),
    /// Run connectors from the properties files of Connect's standalone mode.
    ConnectStandalone(ottla_connect::Standalone),
    /// Show and change the settings of topics, brokers and groups.
    #[command(alias = "config", subcommand_required = true, arg_required_else_help = true)]
    Configs(Administration<configs::Action>),
    /// Show and change the limits of users, client ids and addresses.
    Quotas(Administration<quotas::Action>),
    /// List, create and delete the users that log in with SCRAM, and change their passwords.
    #[command(alias = "user")]
    Users(Administration<users::Action>),
    /// List, add and remove access rules (ACLs).
    #[command(alias = "acl")]
    Acls(Administration<acls::Action>),
    /// List and revoke delegation tokens.
    #[command(alias = "delegation-tokens")]
    Tokens(Administration<tokens::Action>),
    /// Show transactions and producers, and abort hanging transactions.
    Transactions(Administration<transactions::Action>),
    /// Show how evenly the brokers are loaded, and even them out.
    Balance(balance::Arguments),
    /// Move partitions between brokers, by a plan in a file.
    #[command(alias = "reassign-partitions")]
    Reassign(Administration<reassign::Action>),
    /// Check that the replicas of each partition have the same records.
    #[command(alias = "replica-verification")]
    CompareReplicas(compare_replicas::Arguments),
    /// Show the disk usage of partitions.
    LogDirs(Administration<log_dirs::Action>),
    /// Show the controllers and how far each node has copied the metadata.
    #[command(alias = "metadata-quorum")]
    Quorum(Administration<quorum::Action>),
    /// Show and change the levels of a cluster's features.
    Features(Administration<features::Action>),
    /// Check a running cluster of Strimzi or Apache Kafka for adoption, and manage the definitions shared with Strimzi.
    Adopt(adopt::Arguments),
    /// Move in from any Kafka cluster, with the same offsets, groups, rights and schema ids.
    Migrate(Box<migrate::Arguments>),
    /// Bring a deleted cluster on Kubernetes back from its volumes.
    Recover(recover::Arguments),
    /// Back up a cluster to an object store; list and verify backups.
    Backup(backup::Arguments),
    /// Fill a new cluster from backups, as of a point in time, or restore one topic into a running cluster.
    Restore(backup::RestoreArguments),
    /// Verify and decode the files of a broker, without a cluster.
    DumpLog(dump_log::Arguments),
    /// Measure throughput and latency.
    Perf(perf::Arguments),
    /// Save the addresses and credentials of clusters under names, and print them for other clients.
    #[command(aliases = ["context", "profile"])]
    Contexts(contexts::Arguments),
    /// Print a shell completion script.
    Completion {
        /// The shell.
        shell: Shell,
    },
    /// Run a single broker from a server.properties file, like `ottla-broker`.
    Broker(Box<Broker>),
    /// Run an HTTP bridge from a properties file, like `ottla-bridge`.
    Bridge(ottla_bridge::Arguments),
    /// Run a schema registry from a properties file, like `ottla-registry`.
    Registry(ottla_registry::Arguments),
    /// Run a Connect worker or prepare its files, like `ottla-connect`.
    #[command(hide = true)]
    Connect(Box<ottla_connect::Arguments>),
}

/// The options of a command that uses the admin client.
#[derive(Debug, Args)]
struct Administration<Action: Subcommand> {
    #[command(subcommand)]
    action: Option<Action>,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

impl<Action: Subcommand> Administration<Action> {
    fn run(self, state: &Path, run: impl AsyncFnOnce(&mut Admin, Option<Action>, Output) -> Result<()>) -> Result<()> {
        let (addresses, settings) = self.target.connection(state, "")?;
        clusters::runtime()?.block_on(async {
            let mut admin = Admin::connect(&addresses, settings).await?;
            run(&mut admin, self.action, self.output).await
        })
    }

    /// Like [`Administration::run`], for a command that looks up the resources of a local cluster.
    fn run_beside_operator(
        self,
        state: &Path,
        run: impl AsyncFnOnce(&Path, &mut Admin, Option<Action>, Output) -> Result<()>,
    ) -> Result<()> {
        self.run(state, async |admin, action, output| run(state, admin, action, output).await)
    }
}

fn main() -> ExitCode {
    ottla_glibc::avoid_nss_modules();
    let (state, command) = parse();
    let done = match command {
        Command::Up(arguments) => up::run(&state, &arguments),
        Command::Apply(arguments) => up::change::apply(&state, &arguments),
        Command::Delete(arguments) => up::change::delete(&state, &arguments),
        Command::Init(arguments) => init::run(&arguments),
        Command::Check(arguments) => check::run(&arguments),
        Command::Diff(arguments) => match diff::run(&state, &arguments) {
            Ok(status) => return status,
            Err(error) => Err(error),
        },
        Command::Status(arguments) => status::run(&state, &arguments),
        Command::Why(arguments) => why::run(&state, &arguments),
        Command::Audit(arguments) => audit::run(&state, &arguments),
        Command::Console(arguments) => console::run(&state, &arguments),
        Command::Logs(arguments) => logs::run(&state, &arguments),
        Command::Get(arguments) => get::run(&state, &arguments),
        Command::Down(arguments) => down::run(&state, &arguments),
        Command::Produce(arguments) => produce::run(&state, &arguments),
        Command::Consume(arguments) => consume::run(&state, &arguments),
        Command::Topics(arguments) => arguments.run_beside_operator(&state, topics::run),
        Command::Groups(arguments) => arguments.run(&state, groups::run),
        Command::Schemas(arguments) => schemas::run(&state, *arguments),
        Command::Connectors(arguments) => connectors::run(&state, *arguments),
        Command::ConnectStandalone(arguments) => arguments.run(),
        Command::Configs(arguments) => arguments.run_beside_operator(&state, configs::run),
        Command::Quotas(arguments) => arguments.run_beside_operator(&state, quotas::run),
        Command::Users(arguments) => users::run(&state, arguments),
        Command::Acls(arguments) => arguments.run_beside_operator(&state, acls::run),
        Command::Tokens(arguments) => arguments.run(&state, tokens::run),
        Command::Transactions(arguments) => arguments.run(&state, transactions::run),
        Command::Balance(arguments) => balance::run(&state, arguments),
        Command::Reassign(arguments) => arguments.run(&state, reassign::run),
        Command::CompareReplicas(arguments) => compare_replicas::run(&state, &arguments),
        Command::LogDirs(arguments) => arguments.run(&state, log_dirs::run),
        Command::Quorum(arguments) => arguments.run(&state, quorum::run),
        Command::Features(arguments) => arguments.run(&state, features::run),
        Command::Adopt(arguments) => adopt::run(&state, &arguments),
        Command::Migrate(arguments) => migrate::run(&state, &arguments),
        Command::Recover(arguments) => recover::run(&arguments),
        Command::Backup(arguments) => backup::run(&state, arguments),
        Command::Restore(arguments) => backup::run_restore(&state, arguments),
        Command::DumpLog(arguments) => dump_log::run(&arguments),
        Command::Perf(arguments) => perf::run(&state, &arguments),
        Command::Contexts(arguments) => contexts::run(&state, &arguments),
        Command::Completion { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut program(), "ottla", &mut script);
            print::print_line(String::from_utf8_lossy(&script).trim_end());
            Ok(())
        }
        Command::Broker(options) => return ottla_server::program::run(&options),
        Command::Bridge(arguments) => return ottla_bridge::run(arguments),
        Command::Registry(arguments) => return ottla_registry::run(arguments),
        Command::Connect(arguments) => return ottla_connect::run(*arguments),
    };
    let Err(error) = done.and_then(|()| print::check_written()) else { return ExitCode::SUCCESS };
    print::print_error(&format!("ottla: {}", hints::message(&error)));
    if let Some(hint) = hints::after(&error) {
        print::print_error(&format!("hint: {hint}"));
    }
    ExitCode::FAILURE
}

/// Parses the command line, in our syntax or that of another tool. Returns the `--state` folder and the command.
/// Exits on a usage error or a request for help.
fn parse() -> (PathBuf, Command) {
    let (mut program, words) = match plugin::is_running() {
        true => (plugin::program(&program()), std::env::args_os().collect()),
        false => (program(), scripts::command_line()),
    };
    let matches = habits::parse(&mut program, words).unwrap_or_else(|error| error.exit());
    let Arguments { command } = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let state = state::folder(&matches);
    if plugin::is_running() {
        plugin::prepare(&program, &matches);
    } else if !scripts::is_running() {
        // Kafka's scripts have no current context, and all their lines must reach the same cluster.
        contexts::choice::prepare(&state, &matches);
    }
    (state, command)
}

/// Returns the definition of the command line, with the examples of each command.
fn program() -> clap::Command {
    state::with_option(Arguments::command()).mut_subcommands(|command| {
        let examples = match command.get_name() {
            "check" => check::EXAMPLES,
            "diff" => diff::EXAMPLES,
            "status" => status::EXAMPLES,
            "why" => why::EXAMPLES,
            "audit" => audit::EXAMPLES,
            "console" => console::EXAMPLES,
            "produce" => produce::EXAMPLES,
            "consume" => consume::EXAMPLES,
            "topics" => topics::EXAMPLES,
            "groups" => groups::EXAMPLES,
            "schemas" => schemas::EXAMPLES,
            "connectors" => connectors::EXAMPLES,
            "connect-standalone" => {
                &[("Run until Ctrl-C", "ottla connect-standalone worker.properties lines.properties")]
            }
            "configs" => configs::EXAMPLES,
            "quotas" => quotas::EXAMPLES,
            "users" => users::EXAMPLES,
            "acls" => acls::EXAMPLES,
            "tokens" => tokens::EXAMPLES,
            "transactions" => transactions::EXAMPLES,
            "balance" => balance::EXAMPLES,
            "reassign" => reassign::EXAMPLES,
            "compare-replicas" => compare_replicas::EXAMPLES,
            "log-dirs" => log_dirs::EXAMPLES,
            "quorum" => quorum::EXAMPLES,
            "features" => features::EXAMPLES,
            "adopt" => adopt::EXAMPLES,
            "migrate" => migrate::EXAMPLES,
            "recover" => recover::EXAMPLES,
            "backup" => backup::EXAMPLES,
            "restore" => backup::RESTORE_EXAMPLES,
            "dump-log" => dump_log::EXAMPLES,
            "perf" => perf::EXAMPLES,
            "contexts" => contexts::EXAMPLES,
            "completion" => &[("Complete in this session of bash", "source <(ottla completion bash)")],
            _ => return command,
        };
        help::with_examples(command, examples)
    })
}

#[cfg(test)]
mod tests {
    use clap::error::ErrorKind;
    use ottla_harness::pages;

    fn parse(words: Vec<String>) -> Result<(), clap::Error> {
        super::habits::parse(&mut super::program(), words.into_iter().map(Into::into).collect()).map(drop)
    }

    #[test]
    fn the_definition_of_the_command_line_is_consistent() {
        super::program().debug_assert();
        super::plugin::program(&super::program()).debug_assert();
    }

    #[test]
    fn the_command_lines_in_the_pages_parse() {
        pages::check_commands("ottla", parse).unwrap();
        let mut plugin = super::plugin::program(&super::program());
        plugin.build();
        pages::check_commands("kubectl ottla", |words| plugin.clone().try_get_matches_from(words).map(drop)).unwrap();
    }

    #[test]
    fn the_commands_and_options_in_the_prose_of_the_pages_exist() {
        // Prose has placeholders, and leaves out required options.
        let is_unknown =
            |error: &clap::Error| [ErrorKind::UnknownArgument, ErrorKind::InvalidSubcommand].contains(&error.kind());
        let check = |words| parse(words).err().filter(is_unknown).map_or(Ok(()), Err);
        pages::check_mentions("ottla", check).unwrap();
    }

    #[test]
    fn the_pages_run_only_programs_that_they_or_the_installation_page_install() {
        pages::check_installed().unwrap();
    }
}
