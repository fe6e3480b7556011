//! Runs a node from the variables and mounted files of the images apache/kafka, confluentinc/cp-kafka and bitnami/kafka.
//!
//! Reading order: `variables` turns names into keys. `topology` adds the roles, listeners and voters that are not given,
//! and `credentials` the stores and users. `storage` chooses the log directory and formats it, unless `super_users` finds
//! that the controllers could never elect a leader.

mod credentials;
pub(crate) mod storage;
pub(crate) mod super_users;
#[cfg(test)]
mod tests;
mod topology;
pub(crate) mod variables;

use std::io::Write;
use std::path::PathBuf;

use anyhow::Result;
use ottla_config::Properties;
use ottla_vocabulary::NodeId;

use crate::environment::Environment;
use crate::{jaas_file, settings};

/// Returns the settings of a mounted `server.properties`, overridden by those of the variables.
///
/// # Errors
/// If the file cannot be read, or a variable is malformed.
pub(crate) fn read(environment: &Environment, warnings: &mut Vec<String>) -> Result<Properties> {
    let files =
        ["/mnt/shared/config/server.properties", "/etc/kafka/kafka.properties"].map(|file| environment.path(file));
    let mounted =
        files.into_iter().find(|file| file.is_file()).or_else(|| environment.bitnami_file("server.properties"));
    let mut properties = mounted.map_or_else(|| Ok(Properties::new()), |file| settings::read(&file))?;
    variables::apply(environment, &mut properties, warnings)?;
    Ok(properties)
}

/// Adds the settings that the images' scripts derive, and those that a node without ZooKeeper needs.
///
/// # Errors
/// If the settings describe one of several brokers without a quorum, or a password is missing.
pub(crate) fn complete(
    environment: &Environment,
    properties: &mut Properties,
    warnings: &mut Vec<String>,
) -> Result<()> {
    topology::complete(properties, variables::are_bitnamis(environment), warnings)?;
    if !properties.contains("log.dirs") && !properties.contains("log.dir") {
        properties.set("log.dirs", storage::default_directory(environment).display().to_string());
    }
    credentials::complete(environment, properties, warnings)
}

/// Returns the JAAS file that `KAFKA_OPTS` names, or else the one that is mounted for bitnami/kafka.
pub(crate) fn jaas_path(environment: &Environment) -> Option<PathBuf> {
    jaas_file::named(environment).or_else(|| environment.bitnami_file("kafka_jaas.conf"))
}

/// Prints the phrases of Kafka's log that Testcontainers and start scripts wait for, whatever the log level.
pub(crate) fn announce(node: NodeId) {
    let line =
        format!("[KafkaServer id={}] started (Transitioning from RECOVERY to RUNNING; Kafka Server started)", node.0);
    // A closed output must not stop the node.
    let _ = writeln!(std::io::stdout(), "{line}");
}

fn set_default(properties: &mut Properties, key: &str, value: impl Into<String>) {
    if !properties.contains(key) {
        properties.set(key, value);
    }
}
