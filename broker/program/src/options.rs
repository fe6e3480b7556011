//! The command line of `ottla-broker`. `settings` and `format` interpret the options.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};

const EXAMPLES: &str = "\
Examples:
  ottla-broker --dev
      Clients connect to 127.0.0.1:9092, data is kept in ./ottla-data.
  ottla-broker --dev --override num.partitions=3 --log debug
      The same, with one setting overridden and more detailed logging.
  ottla-broker format --config server.properties --cluster-id $(ottla-broker random-uuid) --standalone
  ottla-broker --config server.properties
      Runs a node from Kafka's server.properties. A node that is its cluster's only controller and has empty
      directories formats them itself.
  KAFKA_LOG_DIRS=./data KAFKA_NUM_PARTITIONS=3 ottla-broker
      Runs a node from the variables of Kafka's container images, on all addresses of the machine.

SIGTERM and SIGINT stop the node cleanly. A second signal skips the handover, for stopping a whole cluster.";

/// A broker and controller that speaks Kafka's protocol.
#[derive(Debug, Parser)]
#[command(
    name = "ottla-broker",
    version,
    about = "A broker and controller that speaks Kafka's protocol.",
    after_help = EXAMPLES,
    args_conflicts_with_subcommands = true
)]
pub struct Options {
    /// A command to run instead of the broker.
    #[command(subcommand)]
    pub command: Option<Command>,
    /// The options for running the broker.
    #[command(flatten)]
    pub serve: Serve,
}

/// Options of the broker itself.
#[derive(Debug, Clone, Args)]
pub struct Serve {
    /// Read settings from this file (Kafka's server.properties).
    #[arg(long, value_name = "FILE", conflicts_with = "dev")]
    pub config: Option<PathBuf>,
    /// Run a single node for development: broker and controller in one, with no setup.
    #[arg(long)]
    pub dev: bool,
    /// Read settings from the variables of apache/kafka, confluentinc/cp-kafka and bitnami/kafka, and format empty log
    /// directories. This is the default without --config and --dev if such a variable is set.
    #[arg(long, conflicts_with_all = ["config", "dev", "data_dir", "listen", "controller_listen"])]
    pub from_env: bool,
    /// With --dev: the data directory.
    #[arg(long, value_name = "DIRECTORY", default_value = "./ottla-data", requires = "dev", conflicts_with = "config")]
    pub data_dir: PathBuf,
    /// With --dev: the address for clients.
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:9092", requires = "dev", conflicts_with = "config")]
    pub listen: SocketAddr,
    /// With --dev: the address for brokers and controllers.
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:9093", requires = "dev", conflicts_with = "config")]
    pub controller_listen: SocketAddr,
    /// The address for health (/healthz), readiness (/readyz) and Prometheus metrics (/metrics), all read-only.
    /// Defaults to the setting ottla.metrics.listener, or else to 127.0.0.1:9404.
    #[arg(long, value_name = "ADDRESS")]
    pub metrics: Option<SocketAddr>,
    /// Read broker.rack from this file, waiting until it is not empty. Kubernetes writes a pod's labels to files, some
    /// of them only after the pod is scheduled.
    #[arg(long, value_name = "FILE")]
    pub rack_file: Option<PathBuf>,
    /// Read a listener's advertised host from a file if advertised.listeners names none, waiting until the file is not
    /// empty. Kubernetes writes a pod's annotations to files. May be repeated.
    #[arg(long = "host-file", value_name = "LISTENER=FILE", value_parser = key_and_value)]
    pub host_files: Vec<(String, String)>,
    /// With --host-file: the host to use if the file is still empty after 30 seconds.
    #[arg(long, value_name = "HOST")]
    pub host_default: Option<String>,
    /// Keep a current copy of this file beside the metadata log, where the command `volume` finds it.
    #[arg(long, value_name = "FILE", env = "OTTLA_KEEP")]
    pub keep: Option<PathBuf>,
    /// Only try the store of tiered topics, and then answer /healthz without ever becoming ready.
    #[arg(long, hide = true)]
    pub placeholder: bool,
    /// Stop when standard input is closed, so that the broker does not outlive the program that started it.
    #[arg(long)]
    pub stop_with_stdin: bool,
    /// Set `key=value`, overriding the file, the variables and the defaults of --dev. May be repeated.
    #[arg(long = "override", value_name = "KEY=VALUE", value_parser = key_and_value)]
    pub overrides: Vec<(String, String)>,
    /// What to log: a level (error, warn, info, debug, trace), or levels by module.
    #[arg(long, value_name = "LEVELS", default_value = "info", env = "OTTLA_LOG")]
    pub log: String,
    /// The log format. Defaults to the setting ottla.log.format, or else to text.
    #[arg(long, value_name = "FORMAT", env = "OTTLA_LOG_FORMAT")]
    pub log_format: Option<LogFormat>,
}

/// The format of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}

/// The commands other than running the broker.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Prepare the log directories of a new node, as Kafka's storage tool does.
    Format(Format),
    /// Print a new cluster id.
    RandomUuid,
    /// Print the cluster id and the node id of a pod's volume, and the file that --keep has copied there.
    Volume(Volume),
}

/// The options of `volume`.
#[derive(Debug, Args)]
pub struct Volume {
    /// Where the volume is mounted.
    #[arg(value_name = "DIRECTORY")]
    pub path: PathBuf,
    /// Only wait, so that a pod keeps the volume mounted. The image has no other program that could.
    #[arg(long, hide = true)]
    pub hold: bool,
}

/// The options of `format`, named like those of `kafka-storage.sh format`.
#[derive(Debug, Args)]
pub struct Format {
    /// The settings of the node (server.properties).
    #[arg(long, short = 'c', value_name = "FILE", required_unless_present = "from_env")]
    pub config: Option<PathBuf>,
    /// Read the settings from the variables of Kafka's container images instead.
    #[arg(long, conflicts_with = "config")]
    pub from_env: bool,
    /// The id of the cluster, 22 characters of base64.
    #[arg(long, short = 't', value_name = "ID")]
    pub cluster_id: String,
    /// Make this controller the only voter of a new cluster.
    #[arg(long, short = 's', conflicts_with_all = ["initial_controllers", "no_initial_controllers"])]
    pub standalone: bool,
    /// The voters of a new cluster: `id@host:port:directory-id`, separated by commas.
    #[arg(long, short = 'I', value_name = "VOTERS", conflicts_with = "no_initial_controllers")]
    pub initial_controllers: Option<String>,
    /// Leave the voters unset, because this controller will join a running quorum.
    #[arg(long, short = 'N')]
    pub no_initial_controllers: bool,
    /// Skip directories that are already formatted.
    #[arg(long, short = 'g')]
    pub ignore_formatted: bool,
    /// The initial metadata.version, as a release: `4.4` or `4.4-IV2`.
    #[arg(long, short = 'r', value_name = "RELEASE")]
    pub release_version: Option<String>,
    /// The initial level of a feature, as `name=level`. May be repeated.
    #[arg(long, short = 'f', value_name = "NAME=LEVEL", value_parser = key_and_value)]
    pub feature: Vec<(String, String)>,
    /// Create a SCRAM user, such as `SCRAM-SHA-512=[name=alice,password=secret]`. May be repeated.
    #[arg(long, short = 'S', value_name = "USER")]
    pub add_scram: Vec<String>,
}

fn key_and_value(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or_else(|| format!("`{text}` is not KEY=VALUE"))?;
    Ok((key.trim().to_owned(), value.trim().to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(arguments: &[&str]) -> Result<Options, clap::Error> {
        Options::try_parse_from([&["ottla-broker"], arguments].concat())
    }

    #[test]
    fn the_forms_of_the_readme_parse() {
        let dev = parse(&["--dev"]).unwrap();
        assert!(dev.serve.dev);
        assert_eq!(dev.serve.listen.port(), 9092);
        let configured = parse(&["--config", "server.properties", "--metrics", "127.0.0.1:1"]).unwrap();
        assert_eq!(configured.serve.metrics.unwrap().port(), 1);
        let format =
            parse(&["format", "-t", "id", "-c", "file", "--standalone", "--feature", "kraft.version=1"]).unwrap();
        let Some(Command::Format(format)) = format.command else { panic!("not format") };
        assert_eq!(format.feature, [("kraft.version".to_owned(), "1".to_owned())]);
    }

    #[test]
    fn contradictory_options_are_rejected() {
        for wrong in [
            &["--dev", "--config", "f"][..],
            &["--config", "f", "--listen", "127.0.0.1:1"],
            &["--override", "a"],
            &["--data-dir", "d"],
        ] {
            assert!(parse(wrong).is_err(), "{wrong:?}");
        }
    }
}
