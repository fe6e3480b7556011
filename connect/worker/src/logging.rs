//! Logs to standard error, with levels that come from `log4j2.properties` and from `/admin/loggers`.
//!
//! Loggers have the names of the Java packages that do the same work, so that existing logging settings keep their effect.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result};
use ottla_config::Properties;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry, reload};

const ROOT: &str = "root";
/// Each Java package with the crate that stands for it.
const CRATES: [(&str, &str); 3] = [
    ("org.apache.kafka.clients", "ottla_client"),
    ("org.apache.kafka.connect.mirror", "ottla_mirror"),
    ("org.apache.kafka.connect.runtime", "ottla_worker"),
];
/// The levels of Log4j.
const LEVELS: [(&str, LevelFilter); 8] = [
    ("OFF", LevelFilter::OFF),
    ("FATAL", LevelFilter::ERROR),
    ("ERROR", LevelFilter::ERROR),
    ("WARN", LevelFilter::WARN),
    ("INFO", LevelFilter::INFO),
    ("DEBUG", LevelFilter::DEBUG),
    ("TRACE", LevelFilter::TRACE),
    ("ALL", LevelFilter::TRACE),
];
const INFO: Level = LEVELS[4];
/// A request may name any logger, and it is then listed. Beyond this number, new names are not kept.
const LOGGERS_MAX: usize = 256;
/// How often the file is read again. The kubelet takes up to a minute to update a mounted ConfigMap.
const FILE_INTERVAL: Duration = Duration::from_secs(30);

type Level = (&'static str, LevelFilter);
/// The level of a logger, and when a request last changed it.
type Logger = (Level, Option<u64>);

/// The current log levels.
#[derive(Clone, Debug)]
pub(crate) struct Levels {
    loggers: Arc<Mutex<BTreeMap<String, Logger>>>,
    reload: reload::Handle<Targets, Registry>,
    file: PathBuf,
}

impl Levels {
    /// Starts logging, with the levels of this Log4j file if it exists.
    pub(crate) fn start(file: PathBuf) -> Result<Levels> {
        let (filter, reload) = reload::Layer::new(Targets::new());
        let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr).with_ansi(false);
        Registry::default().with(lines.with_filter(filter)).try_init().context("start logging")?;
        let levels = Levels { loggers: Arc::default(), reload, file };
        levels.load(&std::fs::read_to_string(&levels.file).unwrap_or_default());
        Ok(levels)
    }

    /// Applies the file again whenever it has changed.
    pub(crate) async fn follow_file(self) {
        let mut applied = None;
        loop {
            let file = self.file.clone();
            if let Ok(text) = tokio::task::spawn_blocking(|| std::fs::read_to_string(file).unwrap_or_default()).await
                && applied.replace(text.clone()).is_some_and(|applied| applied != text)
            {
                self.load(&text);
            }
            tokio::time::sleep(FILE_INTERVAL).await;
        }
    }

    /// Returns all loggers as the REST API lists them.
    pub(crate) fn describe(&self) -> Value {
        let loggers = self.loggers.lock();
        let describe = |((level, _), modified): &Logger| json!({ "level": level, "last_modified": modified });
        loggers.iter().map(|(name, logger)| (name.clone(), describe(logger))).collect()
    }

    /// Sets the level of a logger and of those below it. Returns their names, or `None` if the level is unknown.
    pub(crate) fn set(&self, namespace: &str, level: &str) -> Option<Vec<String>> {
        let now_ms = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
        Some(self.apply(namespace, parse_level(level)?, Some(now_ms)))
    }

    /// Replaces all levels with those of a Log4j file.
    fn load(&self, text: &str) {
        *self.loggers.lock() = CRATES.iter().map(|(package, _)| ((*package).to_owned(), (INFO, None))).collect();
        let mut levels = read_log4j(text);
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
        let crates = CRATES.map(|(package, target)| (target, filter(package)));
        // This fails only if the subscriber is gone, and then nothing is logged anyway.
        let _ = self.reload.reload(Targets::new().with_default(filter(ROOT)).with_targets(crates));
        affected
    }
}

/// Returns the Log4j level of this name.
pub(crate) fn parse_level(word: &str) -> Option<Level> {
    LEVELS.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(word.trim()))
}

/// Returns the levels that a `log4j2.properties` sets, by logger. Appenders and layouts do not apply.
fn read_log4j(text: &str) -> BTreeMap<String, Level> {
    let file = Properties::parse(text).unwrap_or_default();
    let levels = file.iter().filter_map(|(key, value)| {
        let name = match key.strip_suffix(".level")? {
            "rootLogger" => ROOT,
            logger => file.get(&format!("{logger}.name")).filter(|_| logger.starts_with("logger."))?,
        };
        Some((name.trim().to_owned(), parse_level(value)?))
    });
    levels.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_come_from_the_file_and_then_from_requests() {
        let levels = Levels::start(PathBuf::new()).unwrap();
        levels.load(
            "rootLogger.level = warn\nlogger.a.name=org.apache.kafka.connect\nlogger.a.level=DEBUG\nlogger.b.level=OFF",
        );
        assert!(tracing::enabled!(target: "ottla_mirror", tracing::Level::DEBUG));
        assert!(!tracing::enabled!(target: "ottla_client", tracing::Level::INFO));
        assert_eq!(levels.describe()[ROOT], json!({ "level": "WARN", "last_modified": null }));
        assert_eq!(levels.set("org.apache.kafka.clients", "trace").unwrap(), ["org.apache.kafka.clients"]);
        assert!(tracing::enabled!(target: "ottla_client", tracing::Level::TRACE));
        assert!(levels.describe()["org.apache.kafka.clients"]["last_modified"].is_u64());
        assert_eq!(levels.set(ROOT, "loud"), None);
    }
}
