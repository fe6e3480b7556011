//! Logs to standard error, with levels that come from `log4j2.properties` and from `/admin/loggers`.
//!
//! Loggers have the names of the Java packages that do the same work, so that existing logging settings keep their effect.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use anyhow::Result;
use ottla_config::Properties;
use ottla_config::log_levels::{self, LogLevels, ROOT};
use ottla_config::log4j::Log4j;
use ottla_config::ottla::LogFormat;
use ottla_logging::{FollowedFile, Log, Scopes};
use parking_lot::Mutex;
use serde_json::{Value, json};

/// Each Java package with the crate that stands for it.
const CRATES: [(&str, &str); 3] = [
    ("org.apache.kafka.clients", "ottla_client"),
    ("org.apache.kafka.connect.mirror", "ottla_mirror"),
    ("org.apache.kafka.connect.runtime", "ottla_worker"),
];
/// The levels of Log4j. The REST API repeats a level by the name that it was given.
const LEVELS: [&str; 8] = ["OFF", "FATAL", "ERROR", "WARN", "INFO", "DEBUG", "TRACE", "ALL"];
const INFO: Level = ("INFO", log_levels::Level::Info);
/// A request may name any logger, and it is then listed. Beyond this number, new names are not kept.
const LOGGERS_MAX: usize = 256;

type Level = (&'static str, log_levels::Level);
/// The level of a logger, and when a request last changed it.
type Logger = (Level, Option<u64>);

/// The current log levels.
#[derive(Clone, Debug)]
pub struct Levels {
    loggers: Arc<Mutex<BTreeMap<String, Logger>>>,
    log: Log,
    file: PathBuf,
}

impl Levels {
    /// Starts logging, with the levels of this Log4j file if it exists.
    ///
    /// # Errors
    /// If this process has started logging before.
    pub fn start(file: PathBuf) -> Result<Levels> {
        let log = Log::start(std::io::stderr, &LogLevels::default(), LogFormat::Text, Scopes::Unused)?;
        let levels = Levels { loggers: Arc::default(), log, file };
        levels.load(&ottla_text::read_properties(&levels.file, ottla_text::FILE_BYTES_MAX).unwrap_or_default());
        Ok(levels)
    }

    /// Applies the file again whenever it has changed.
    pub(crate) async fn follow_file(self) {
        let mut file = FollowedFile::new(self.file.clone());
        loop {
            self.load(&file.next().await);
        }
    }

    /// Returns all loggers as the REST API lists them.
    pub fn describe(&self) -> Value {
        let loggers = self.loggers.lock();
        let describe = |((level, _), modified): &Logger| json!({ "level": level, "last_modified": modified });
        loggers.iter().map(|(name, logger)| (name.clone(), describe(logger))).collect()
    }

    /// Sets the level of a logger and of those below it. Returns their names, or `None` if the level is unknown.
    pub fn set(&self, namespace: &str, level: &str) -> Option<Vec<String>> {
        let now_ms = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
        Some(self.apply(namespace, parse_level(level)?, Some(now_ms)))
    }

    /// Replaces all levels with those of a Log4j file.
    pub fn load(&self, text: &str) {
        *self.loggers.lock() = CRATES.iter().map(|(package, _)| ((*package).to_owned(), (INFO, None))).collect();
        let file = Log4j::read(&Properties::parse(text).unwrap_or_default(), &|name| std::env::var(name).ok());
        self.log.set_format(if file.is_json { LogFormat::Json } else { LogFormat::Text });
        let mut levels: BTreeMap<_, _> =
            file.levels.0.into_iter().map(|(logger, level)| (logger, (level.name(), level))).collect();
        let root = levels.remove(ROOT).unwrap_or(INFO);
        self.apply(ROOT, std::env::var("OTTLA_LOG").ok().and_then(|level| parse_level(&level)).unwrap_or(root), None);
        // A package sorts before those below it, so their own levels win.
        for (logger, level) in levels {
            self.apply(&logger, level, None);
        }
    }

    fn apply(&self, namespace: &str, level: Level, now_ms: Option<u64>) -> Vec<String> {
        let namespace = if namespace.eq_ignore_ascii_case(ROOT) { ROOT } else { namespace };
        let mut loggers = self.loggers.lock();
        if loggers.len() < LOGGERS_MAX {
            loggers.entry(namespace.to_owned()).or_insert((level, now_ms));
        }
        let mut affected = Vec::new();
        for (name, logger) in loggers.iter_mut().filter(|(name, _)| namespace == ROOT || name.starts_with(namespace)) {
            if logger.0 != level {
                *logger = (level, now_ms);
            }
            affected.push(name.clone());
        }
        let filter = |name: &str| loggers.get(name).map_or(INFO.1, |((_, filter), _)| *filter);
        let targets = CRATES.into_iter().chain([(ROOT, ROOT)]);
        self.log
            .set_levels(&LogLevels(targets.map(|(package, target)| (target.to_owned(), filter(package))).collect()));
        affected
    }
}

/// Returns the Log4j level of this name.
pub(crate) fn parse_level(word: &str) -> Option<Level> {
    LEVELS.into_iter().find(|name| name.eq_ignore_ascii_case(word.trim())).zip(log_levels::Level::parse(word))
}
