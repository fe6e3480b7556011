//! One wanted connector: a KafkaConnector, or one of the connectors of a mirror. The annotations that ask for restarts
//! and offset operations are requests rather than state, and are read where they are answered.

use super::Properties;

/// A wanted connector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Connector {
    /// Its name in the REST API.
    pub name: String,
    /// Its complete configuration, including `name`, `connector.class`, and `tasks.max` and `connector.plugin.version`
    /// if they are set.
    pub config: Properties,
    /// Its state.
    pub state: State,
    /// How it is restarted after a failure, if it is.
    pub auto_restart: Option<AutoRestart>,
    /// The ConfigMap to which its offsets are listed on request.
    pub list_offsets_to: Option<String>,
    /// The ConfigMap from which its offsets are altered on request.
    pub alter_offsets_from: Option<String>,
}

/// The wanted state of a connector.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum State {
    /// Its tasks run.
    #[default]
    Running,
    /// Its tasks exist, but process nothing.
    Paused,
    /// It has no tasks. Offsets can be changed only in this state.
    Stopped,
}

/// The settings of automatic restarts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AutoRestart {
    /// The number of restarts after which the operator gives up. `None` means never.
    pub restarts_max: Option<u32>,
}

impl Connector {
    /// Returns its Java class, or the alias of the class.
    pub fn class(&self) -> &str {
        self.config.get("connector.class").map_or("", String::as_str)
    }

    /// Returns the maximum number of tasks. Connect's default is 1.
    pub fn tasks_max(&self) -> i64 {
        self.config.get("tasks.max").and_then(|text| text.parse().ok()).unwrap_or(1)
    }
}
