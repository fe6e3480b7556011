//! `kubectl ottla`: this program under the name `kubectl-ottla`. It has the commands that talk to a cluster, and kubectl's
//! options choose that cluster.
//!
//! The plugin builds a [`Context`] from the Kafka and a KafkaUser, and saves nothing. From there on, a command runs as it
//! does with a saved context.

use std::path::Path;
use std::sync::OnceLock;

use anyhow::{Result, anyhow};
use clap::{Arg, ArgMatches, Command};
use ottla_advice::quoted;
use ottla_crds::raw::Kafka;

use crate::clusters::HEADING;
use crate::contexts::kubernetes::Source;
use crate::contexts::store::Context;
use crate::kubectl;
use crate::print::print_error;

const EXAMPLES: &str = "\
Examples:
  kubectl ottla status -n kafka                        say how the Kafka of a namespace is doing
  kubectl ottla audit --topic orders -n kafka          show who changed or deleted a topic
  kubectl ottla topics restore orders -n kafka         bring a deleted topic back
  kubectl ottla diff manifests/ -n kafka               say what applying manifests would do
  kubectl ottla groups --kafka shop --kafka-user ann   choose the Kafka, and the KafkaUser who logs in

`kubectl ottla COMMAND --help` has the examples of `ottla COMMAND`, which work here too.";

/// The id of an option that only the commands with a `Target` have.
const TARGET: &str = "context";

static SELECTION: OnceLock<Selection> = OnceLock::new();

/// The options that choose the cluster.
struct Selection {
    namespace: Option<String>,
    context: Option<String>,
    kubeconfig: Option<String>,
    kafka: Option<String>,
    user: Option<String>,
    listener: Option<String>,
    /// The commands that take these options.
    commands: Vec<String>,
}

/// Returns whether kubectl has started this process as its plugin.
pub(crate) fn is_running() -> bool {
    std::env::args_os().next().is_some_and(|program| Path::new(&program).ends_with("kubectl-ottla"))
}

/// Derives the plugin's command line from that of `ottla`.
pub(crate) fn program(ottla: &Command) -> Command {
    // `adopt` takes brokers only for a cluster outside Kubernetes.
    let is_offered = |command: &&Command| match command.get_name() {
        "adopt" => false,
        "recover" => true,
        _ => takes_cluster(command),
    };
    let program = Command::new("kubectl-ottla").bin_name("kubectl ottla").version(env!("CARGO_PKG_VERSION"));
    let program = program.about("Works with a Kafka on Kubernetes, through the port forwarding of the API server");
    program
        .after_help(EXAMPLES)
        .subcommand_required(true)
        .arg_required_else_help(true)
        .args([
            option("namespace", "namespace", "The namespace of the Kafka [default: that of kubectl]").short('n'),
            option("kube_context", "context", "The context of kubectl [default: its current one]"),
            option("kubeconfig", "kubeconfig", "The configuration of kubectl").value_name("FILE"),
        ])
        .args(ottla.get_arguments().cloned().map(adapt_option))
        .subcommands(ottla.get_subcommands().filter(is_offered).cloned().map(adapt))
}

/// Remembers the options of this process. The cluster is not read until a command needs it.
pub(crate) fn prepare(program: &Command, matches: &ArgMatches) {
    let value = |id: &str| {
        let levels = std::iter::successors(Some(matches), |level| level.subcommand().map(|(_, next)| next));
        levels.filter_map(|level| level.try_get_one::<String>(id).ok().flatten()).last().cloned()
    };
    SELECTION.get_or_init(|| Selection {
        namespace: value("namespace"),
        context: value("kube_context"),
        kubeconfig: value("kubeconfig"),
        kafka: value("kafka").or_else(|| value("kafka_argument")),
        user: value("kafka_user").filter(|name| !name.is_empty()),
        listener: value("listener"),
        commands: program.get_subcommands().filter(|it| takes_cluster(it)).map(|it| it.get_name().to_owned()).collect(),
    });
}

/// Returns the options that every call of kubectl inherits from the command line.
pub(crate) fn kubectl_options() -> Vec<String> {
    let Some(Selection { kubeconfig, context, .. }) = SELECTION.get() else { return Vec::new() };
    let kubeconfig = kubeconfig.iter().map(|file| format!("--kubeconfig={file}"));
    kubeconfig.chain(context.iter().map(|name| format!("--context={name}"))).collect()
}

/// Returns the value of `--namespace`.
pub(crate) fn namespace() -> Option<&'static str> {
    SELECTION.get()?.namespace.as_deref()
}

/// Returns the value of `--kafka`.
pub(crate) fn kafka_name() -> Option<&'static str> {
    SELECTION.get()?.kafka.as_deref()
}

/// Returns the chosen Kafka.
///
/// # Errors
/// If kubectl fails, or the options do not select exactly one.
pub(crate) fn kafka() -> Result<&'static Kafka> {
    static KAFKA: OnceLock<Result<Kafka, String>> = OnceLock::new();
    once(&KAFKA, || source().kafka())
}

/// Returns the address, the credentials and the route for the chosen Kafka.
///
/// # Errors
/// If there is no such Kafka, or no KafkaUser that can log in.
pub(crate) fn context() -> Result<Context> {
    static CONTEXT: OnceLock<Result<Context, String>> = OnceLock::new();
    let Context { name, properties } = once(&CONTEXT, || context_of(kafka()?))?;
    Ok(Context { name: name.clone(), properties: properties.clone() })
}

/// Like [`context`], for any Kafka.
///
/// # Errors
/// If there is no KafkaUser that can log in.
pub(crate) fn context_of(kafka: &Kafka) -> Result<Context> {
    let (name, source) = (format!("{}/{}", kafka.namespace(), kafka.name()), source());
    let (properties, user) = source.access(kafka, selection().user.as_deref())?;
    let place = source.kube_context.as_ref().map(|context| format!(" in context {context}")).unwrap_or_default();
    let login = user.map(|user| format!(" as KafkaUser {user}")).unwrap_or_default();
    print_error(&format!("using Kafka {name}{place}{login}"));
    Ok(Context { name, properties })
}

/// Rewrites the commands that a message recommends. Without the options of this process, they would reach another cluster.
pub(crate) fn respell(message: &str) -> String {
    let Some(Selection { namespace, context, kubeconfig, kafka, user, listener, commands }) = SELECTION.get() else {
        return message.to_owned();
    };
    let names = ["kubeconfig", "context", "namespace", "kafka", "kafka-user", "listener"];
    let given = names.into_iter().zip([kubeconfig, context, namespace, kafka, user, listener]);
    let options = String::from_iter(given.filter_map(|(name, it)| Some(format!(" --{name}={}", quoted(it.as_ref()?)))));
    let parts = message.split('`').enumerate().map(|(place, part)| match part.split(' ').collect::<Vec<_>>()[..] {
        ["ottla", command, ..] if 0 < place && commands.iter().any(|it| it == command) => {
            format!("kubectl {part}{options}")
        }
        _ => part.to_owned(),
    });
    Vec::from_iter(parts).join("`")
}

fn takes_cluster(command: &Command) -> bool {
    has_option(command, TARGET) || command.get_subcommands().any(takes_cluster)
}

fn has_option(command: &Command, id: &str) -> bool {
    command.get_arguments().any(|option| option.get_id() == id)
}

fn option(id: &'static str, long: &'static str, help: &'static str) -> Arg {
    Arg::new(id).long(long).value_name("NAME").help(help).help_heading(HEADING).global(true)
}

fn adapt(command: Command) -> Command {
    let mut command = command.mut_args(adapt_option).mut_subcommands(adapt);
    if !has_option(&command, TARGET) {
        return command;
    }
    // The option of `migrate plan` names the same resource.
    if !has_option(&command, "kafka") {
        command = command.arg(option("kafka", "kafka", "The Kafka resource [default: the only one in the namespace]"));
    }
    if command.get_name() == "status" && has_option(&command, "kubernetes") {
        let argument = Arg::new("kafka_argument").value_name("KAFKA").help("The same as --kafka");
        command = command.arg(argument.conflicts_with_all(["kafka", "kubernetes"]));
    }
    if has_option(&command, "kubernetes") {
        command = command.mut_arg("kubernetes", |option| option.conflicts_with_all(["kafka", "listener"]));
    }
    let user = "The KafkaUser who logs in, as NAME or NAMESPACE/NAME [default: KAFKA-incident, if it exists]";
    command.args([
        option("kafka_user", "kafka-user", user).env("OTTLA_KAFKA_USER"),
        option(
            "listener",
            "listener",
            "The listener [default: one that accepts the user, if possible an internal one]",
        ),
    ])
}

/// Frees `-n` and `--context` for kubectl's meaning. The other ways to choose a cluster are hidden, and `Target` refuses
/// them; a variable in the shell must not redirect the plugin.
fn adapt_option(option: Arg) -> Arg {
    let is_about_cluster = option.get_help_heading() == Some(HEADING);
    match option.get_id().as_str() {
        "namespace" | "overrides" => option,
        "context" => option.long("profile").alias(None).hide(true),
        _ if is_about_cluster => option.env(None).hide(true),
        _ if option.get_short() == Some('n') => option.short(None),
        _ => option,
    }
}

fn selection() -> &'static Selection {
    SELECTION.get().expect("the command line is parsed first")
}

fn source() -> &'static Source {
    static SOURCE: OnceLock<Source> = OnceLock::new();
    let Selection { namespace, context, kafka, listener, .. } = selection();
    SOURCE.get_or_init(|| Source {
        kafka: kafka.clone(),
        namespace: namespace.clone(),
        listener: listener.clone(),
        kube_context: context.clone().or_else(kubectl::current_context),
    })
}

/// Repeats the first result, so that all connections of a command go to one cluster.
fn once<T>(cell: &'static OnceLock<Result<T, String>>, read: impl FnOnce() -> Result<T>) -> Result<&'static T> {
    cell.get_or_init(|| read().map_err(|error| format!("{error:#}"))).as_ref().map_err(|message| anyhow!("{message}"))
}
