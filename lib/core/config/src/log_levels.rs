//! Log levels by logger, and their short notation: `info,ottla_replicas=debug`.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

/// The logger from which all others inherit their level.
pub const ROOT: &str = "root";
/// The logger of authorization: denied requests at INFO, allowed ones at DEBUG.
pub const AUDIT: &str = "kafka.authorizer.logger";
/// The logger that has a line for every request at DEBUG. It does not inherit the level of [`ROOT`].
pub const REQUESTS: &str = "kafka.request.logger";

/// How much a logger writes. A greater level writes more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Nothing.
    Off,
    /// Failures that need a person.
    Error,
    /// Problems that the process works around.
    Warn,
    /// Changes of state.
    Info,
    /// Individual steps.
    Debug,
    /// Everything.
    Trace,
}

/// The names of the levels. The last two are Log4j's alone.
const NAMES: [(&str, Level); 8] = [
    ("OFF", Level::Off),
    ("ERROR", Level::Error),
    ("WARN", Level::Warn),
    ("INFO", Level::Info),
    ("DEBUG", Level::Debug),
    ("TRACE", Level::Trace),
    ("FATAL", Level::Error),
    ("ALL", Level::Trace),
];

impl Level {
    /// The valid names, for messages.
    pub const ALLOWED: &str = "OFF, FATAL, ERROR, WARN, INFO, DEBUG, TRACE or ALL";

    /// Returns the level of this name, in any case.
    pub fn parse(word: &str) -> Option<Level> {
        NAMES.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(word.trim())).map(|(_, level)| level)
    }

    /// Returns Log4j's name of the level.
    pub fn name(self) -> &'static str {
        NAMES[self as usize].0
    }
}

/// The levels of the loggers that have their own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogLevels(pub BTreeMap<String, Level>);

impl LogLevels {
    /// Returns these levels, overridden by `others`.
    #[must_use]
    pub fn with(&self, others: &LogLevels) -> LogLevels {
        LogLevels(self.0.clone().into_iter().chain(others.0.clone()).collect())
    }

    /// Returns the level that was set for a logger.
    pub fn get(&self, logger: &str) -> Option<Level> {
        self.0.get(logger).copied()
    }
}

/// An entry that is neither a level nor `logger=level`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidLevel(pub String);

impl fmt::Display for InvalidLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` must be a level (off, error, warn, info, debug or trace) or LOGGER=LEVEL", self.0)
    }
}

impl std::error::Error for InvalidLevel {}

impl FromStr for LogLevels {
    type Err = InvalidLevel;

    fn from_str(text: &str) -> Result<LogLevels, InvalidLevel> {
        let entries = text.split(',').map(str::trim).filter(|entry| !entry.is_empty()).map(|entry| {
            let (logger, word) = entry.split_once('=').unwrap_or((ROOT, entry));
            let level = Level::parse(word).filter(|_| !logger.is_empty());
            Ok((logger.trim().to_owned(), level.ok_or_else(|| InvalidLevel(entry.to_owned()))?))
        });
        entries.collect::<Result<_, _>>().map(LogLevels)
    }
}

impl fmt::Display for LogLevels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = |level: Level| level.name().to_lowercase();
        let others = self.0.iter().filter(|(logger, _)| *logger != ROOT);
        let others = others.map(|(logger, level)| format!("{logger}={}", word(*level)));
        f.write_str(&self.get(ROOT).map(word).into_iter().chain(others).collect::<Vec<_>>().join(","))
    }
}
