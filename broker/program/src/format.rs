//! `ottla-broker format`: prepares the directories of a new node, with the same flags as Kafka's storage tool.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Result, anyhow, bail};
use ottla_commit_log::Files;
use ottla_config::BrokerConfig;
use ottla_disk::Disk;
use ottla_node::{InitialVoter, InitialVoters};
use ottla_vocabulary::{NodeId, Uuid};

use crate::options::Format;
use crate::random::{random_bytes, seed};
use crate::settings;
use crate::shell::Clocks;

/// Formats the directories and returns the lines to print.
///
/// # Errors
/// If the flags contradict each other or the configuration, a directory is already formatted, or a write fails.
pub fn run(options: &Format) -> Result<Vec<String>> {
    let properties = options.config.as_deref().map_or_else(settings::of_variables, settings::read_resolved)?;
    let (config, _warnings) = settings::configure(&properties)?;
    let cluster_id = options.cluster_id.clone();
    if cluster_id.trim().is_empty() {
        bail!("the cluster id is empty: `ottla-broker random-uuid` makes one");
    }
    let mut features = Vec::new();
    for (name, level) in &options.feature {
        let level = level.parse().map_err(|_| anyhow!("the level `{level}` of feature {name} is not a number"))?;
        features.push((name.clone(), level));
    }
    if features.iter().any(|(name, _)| name == METADATA_VERSION) {
        bail!("Use --release-version instead of --feature metadata.version=X to avoid ambiguity.");
    }
    let mut release = None;
    if let Some(requested) = &options.release_version {
        let level = ottla_node::metadata_version_of(requested)
            .ok_or_else(|| anyhow!("`{requested}` is not a known release; use a value such as 4.4 or 4.4-IV2"))?;
        features.push((METADATA_VERSION.to_owned(), level));
        release = Some(level);
    }
    let users = options.add_scram.iter().map(|argument| {
        let user = ottla_sasl::NewUser::parse(argument, random_bytes()?);
        user.map_err(|why| anyhow!("--add-scram: {why}"))
    });
    let format = ottla_node::Format {
        cluster_id,
        voters: voters(options, &config)?,
        features,
        users: users.collect::<Result<_>>()?,
        ignore_formatted: options.ignore_formatted,
    };
    let files: Arc<dyn Files> = Arc::new(Disk::new(64));
    let formatted = ottla_node::format(&files, &config, &format, seed()?, Clocks::start().now())?;
    if formatted.is_empty() {
        return Ok(vec!["All of the log directories are already formatted.".to_owned()]);
    }
    let release = ottla_node::release_of(release).unwrap_or_default();
    let lines = formatted.iter().map(|path| {
        let kind = kind_of(&config, &format.voters, path);
        format!("Formatting {kind} {} with {METADATA_VERSION} {release}.", path.display())
    });
    Ok(lines.collect())
}

const METADATA_VERSION: &str = "metadata.version";

/// Returns the kind of a directory, in the words of Kafka's storage tool.
fn kind_of(config: &BrokerConfig, voters: &InitialVoters, path: &Path) -> &'static str {
    if path != Path::new(&config.quorum.metadata_log_dir) {
        return "data directory";
    }
    match voters {
        _ if !config.quorum.voters.is_empty() => "metadata directory",
        InitialVoters::Unknown => "dynamic metadata directory",
        InitialVoters::Standalone | InitialVoters::Named(_) => "dynamic metadata voter directory",
    }
}

fn voters(options: &Format, config: &BrokerConfig) -> Result<InitialVoters> {
    if (options.standalone || options.initial_controllers.is_some()) && !config.quorum.voters.is_empty() {
        bail!("--standalone and --initial-controllers cannot be used when controller.quorum.voters is set");
    }
    if options.standalone {
        if !config.roles.controller {
            bail!("--standalone requires the controller role in process.roles");
        }
        return Ok(InitialVoters::Standalone);
    }
    if let Some(named) = &options.initial_controllers {
        return Ok(InitialVoters::Named(named.split(',').map(voter).collect::<Result<_>>()?));
    }
    if config.roles.controller && !options.no_initial_controllers && config.quorum.voters.is_empty() {
        bail!(
            "because controller.quorum.voters is not set on this controller, one of --standalone, --initial-controllers \
             or --no-initial-controllers must be given"
        );
    }
    Ok(InitialVoters::Unknown)
}

/// Reads `id@host:port:directory-id`.
pub(crate) fn voter(text: &str) -> Result<InitialVoter> {
    let refuse = || anyhow!("`{text}` is not of the form id@host:port:directory-id");
    let (id, rest) = text.trim().split_once('@').ok_or_else(refuse)?;
    let (address, directory) = rest.rsplit_once(':').ok_or_else(refuse)?;
    let (host, port) = address.rsplit_once(':').ok_or_else(refuse)?;
    let directory: Uuid = directory.parse().map_err(|error| anyhow!("{error}"))?;
    Ok(InitialVoter {
        node: NodeId(id.parse().map_err(|_| refuse())?),
        host: host.trim_start_matches('[').trim_end_matches(']').to_owned(),
        port: port.parse().map_err(|_| refuse())?,
        directory,
    })
}

/// Returns a new cluster id, like `kafka-storage.sh random-uuid`.
///
/// # Errors
/// If the operating system provides no random numbers.
pub fn random_uuid() -> Result<String> {
    loop {
        if let Some(id) = Uuid::from_random(random_bytes()?) {
            return Ok(id.to_string());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn formatted(folder: &Path, more: &[&str]) -> Result<Vec<String>, String> {
        use clap::Parser;
        let (data, other) = (folder.join("data"), folder.join("other"));
        let file = folder.join("server.properties");
        let text = format!(
            "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:2\n\
             controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=127.0.0.1:2\nlog.dirs={},{}\n",
            data.display(),
            other.display()
        );
        std::fs::write(&file, text).unwrap();
        let file = file.display().to_string();
        let fixed = ["ottla-broker", "format", "-c", &file, "-t", "p7_FuSncS4iZV_9Ggqk_cg"];
        let options = crate::options::Options::try_parse_from([&fixed, more].concat()).unwrap();
        let Some(crate::options::Command::Format(how)) = options.command else { panic!("not format") };
        let folder = format!("{}/", folder.display());
        let done = run(&how).map(|lines| lines.into_iter().map(|line| line.replace(&folder, "")).collect());
        done.map_err(|error| error.to_string())
    }

    #[test]
    fn formatting_says_what_kafkas_tool_says() {
        let folder = tempfile::tempdir().unwrap();
        let ambiguous = formatted(folder.path(), &["-s", "-f", "metadata.version=25"]);
        assert!(ambiguous.unwrap_err().starts_with("Use --release-version instead"));
        let scram = formatted(folder.path(), &["-s", "-S", "SCRAM-SHA-256=[name=a]"]).unwrap_err();
        assert_eq!(scram, "--add-scram: You must supply one of 'password' or 'saltedpassword' to add-scram");
        let user = "SCRAM-SHA-256=[name=a,password=b]";
        assert!(formatted(folder.path(), &["-s", "-S", user, "-r", "3.4"]).unwrap_err().contains("3.5-IV2 or later"));
        assert!(formatted(folder.path(), &[]).unwrap_err().contains("--standalone"));
        assert_eq!(
            formatted(folder.path(), &["--standalone", "--add-scram", user]).unwrap(),
            [
                "Formatting dynamic metadata voter directory data with metadata.version 4.4-IV2.",
                "Formatting data directory other with metadata.version 4.4-IV2.",
            ]
        );
        assert!(formatted(folder.path(), &["-s"]).unwrap_err().contains("already formatted"));
        let again = formatted(folder.path(), &["-s", "-g"]).unwrap();
        assert_eq!(again, ["All of the log directories are already formatted."]);
        std::fs::remove_dir_all(folder.path().join("other")).unwrap();
        let one = formatted(folder.path(), &["-N", "-g", "-r", "4.0"]).unwrap();
        assert_eq!(one, ["Formatting data directory other with metadata.version 4.0-IV3."]);
    }

    #[test]
    fn formatting_before_each_start_keeps_the_marker_of_a_clean_stop() {
        let folder = tempfile::tempdir().unwrap();
        formatted(folder.path(), &["--standalone"]).unwrap();
        let markers = ["data", "other"].map(|directory| folder.path().join(directory).join(".kafka_cleanshutdown"));
        for marker in &markers {
            std::fs::write(marker, r#"{"version":0,"brokerEpoch":7}"#).unwrap();
        }
        formatted(folder.path(), &["--standalone", "--ignore-formatted"]).unwrap();
        formatted(folder.path(), &["--standalone"]).unwrap_err();
        assert_eq!(markers.map(|marker| marker.exists()), [true, true]);
    }

    #[test]
    fn static_voters_go_with_no_initial_controllers_only() {
        use clap::Parser;
        let node = "process.roles=broker\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.voters=0@c:1";
        let config = settings::configure(&ottla_config::Properties::parse(node).unwrap()).unwrap().0;
        for (flag, expected) in
            [("-N", Some(InitialVoters::Unknown)), ("-s", None), ("-I0@c:1:vPeOCWypqUOSepEvx0cbog", None)]
        {
            let options = crate::options::Options::parse_from(["ottla-broker", "format", "-c", "f", "-t", "id", flag]);
            let Some(crate::options::Command::Format(how)) = options.command else { panic!("not format") };
            assert_eq!(voters(&how, &config).ok(), expected, "{flag}");
        }
    }

    #[test]
    fn voters_are_read_as_kafka_writes_them() {
        let found = voter("3@[::1]:9093:vPeOCWypqUOSepEvx0cbog").unwrap();
        assert_eq!((found.node, found.host.as_str(), found.port), (NodeId(3), "::1", 9093));
        for wrong in ["3", "3@host:9093", "x@host:9093:vPeOCWypqUOSepEvx0cbog", "3@host:p:vPeOCWypqUOSepEvx0cbog"] {
            assert!(voter(wrong).is_err(), "{wrong}");
        }
    }
}
