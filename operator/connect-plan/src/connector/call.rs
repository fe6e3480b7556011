//! The calls to Connect's REST API that concern one connector, and the ways in which they fail.

use core::fmt;

use serde_json::Value;

/// A call about one connector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Call {
    /// Reads the configuration.
    Config,
    /// Creates the connector from a body with its name, configuration and initial state.
    Create(Value),
    /// Replaces the configuration.
    Update(Value),
    /// Reads the state of the connector and its tasks.
    Status,
    /// Pauses the connector. Its tasks keep their resources.
    Pause,
    /// Resumes a paused or stopped connector.
    Resume,
    /// Stops the connector and removes its tasks.
    Stop,
    /// Reads the offsets.
    ListOffsets,
    /// Changes the offsets in the body.
    AlterOffsets(Value),
    /// Deletes all offsets.
    ResetOffsets,
    /// Restarts the connector.
    Restart {
        /// Whether its tasks are restarted too.
        include_tasks: bool,
        /// Whether only failed instances are restarted.
        only_failed: bool,
    },
    /// Restarts the task with this id.
    RestartTask(u32),
    /// Reads the topics that the connector has used.
    Topics,
    /// Lists the installed connector classes.
    Plugins,
}

/// Why a call failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RestError {
    /// The worker responded with an error.
    Refused {
        /// The HTTP status code.
        status: u16,
        /// The worker's message.
        message: String,
        /// True if the response is marked as the native worker's, whose messages quote no secret.
        is_native: bool,
    },
    /// There was no usable response. The call may still have taken effect.
    Unanswered(String),
}

impl Call {
    /// Returns whether the call changes anything.
    pub fn is_write(&self) -> bool {
        !matches!(self, Call::Config | Call::Status | Call::ListOffsets | Call::Topics | Call::Plugins)
    }
}

impl fmt::Display for Call {
    /// Describes the call without its body, which may hold passwords.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Call::Config => "read the configuration",
            Call::Create(_) => "create the connector",
            Call::Update(_) => "update the configuration",
            Call::Status => "read the status",
            Call::Pause => "pause the connector",
            Call::Resume => "resume the connector",
            Call::Stop => "stop the connector",
            Call::ListOffsets => "list the offsets",
            Call::AlterOffsets(_) => "alter the offsets",
            Call::ResetOffsets => "reset the offsets",
            Call::Restart { include_tasks: false, .. } => "restart the connector",
            Call::Restart { only_failed: false, .. } => "restart the connector and its tasks",
            Call::Restart { .. } => "restart the failed instances",
            Call::RestartTask(id) => return write!(f, "restart task {id}"),
            Call::Topics => "list the topics",
            Call::Plugins => "list the plugins",
        })
    }
}

impl RestError {
    /// Returns whether the connector or task does not exist, or has no status yet.
    pub fn is_not_found(&self) -> bool {
        matches!(self, RestError::Refused { status: 404, .. })
    }

    /// Returns whether a connector of that name exists already. Connect uses status 409 for this, and for rebalances.
    pub fn is_duplicate(&self) -> bool {
        matches!(self, RestError::Refused { status: 409, message, .. } if message.contains("already exists"))
    }

    /// Returns whether the worker did nothing and will soon be able to: it is rebalancing, or still starting.
    pub fn is_transient(&self) -> bool {
        matches!(self, RestError::Refused { status: 409 | 503, .. }) && !self.is_duplicate()
    }
}

impl fmt::Display for RestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RestError::Refused { status, message, .. } => write!(f, "{message} (HTTP status {status})"),
            RestError::Unanswered(why) => f.write_str(why),
        }
    }
}

impl core::error::Error for RestError {}
