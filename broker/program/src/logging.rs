//! The log levels of a node. They come from the option `--log`, from `ottla.log.levels`, and from Kafka's BROKER_LOGGER
//! configs; the later source wins.
//!
//! Kafka's BROKER_LOGGER configs name Java loggers; here they name the targets of our modules, and `root` stands for
//! all of them.

use std::sync::Arc;

use anyhow::{Context, Result};
use ottla_api::Loggers;
pub(crate) use ottla_config::log_levels::AUDIT;
use ottla_config::log_levels::{Level, LogLevels, REQUESTS, ROOT};
use ottla_config::ottla::{LogFormat, OttlaConfig};
use ottla_logging::{Log, Scopes};
use parking_lot::Mutex;
use tokio::sync::watch;

/// The names of our loggers, and Kafka's names for the audit log and the request log. Other names are rejected, as Kafka
/// rejects unknown loggers.
const LOGGERS: &[&str] = &["ottla_server", "ottla_api", NODE, "ottla_disk", "ottla_external", AUDIT, REQUESTS];
/// The logger that also stands for the components of a node.
const NODE: &str = "ottla_node";
/// The targets of those components. Each has the level of [`NODE`], unless it is given its own.
const COMPONENTS: &[&str] = &["ottla_controller", "ottla_coordinators", "ottla_peers", "ottla_replicas"];
/// The state machines of the coordinators. Each has the level of `ottla_coordinators`, unless it is given its own.
const COORDINATED: &[&str] = &["ottla_groups", "ottla_transactions"];

/// The current log levels, with a handle to change them.
#[derive(Clone, Debug)]
pub struct Levels {
    log: Log,
    of_option: LogLevels,
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
struct State {
    of_file: LogLevels,
    current: LogLevels,
}

/// Starts logging to standard error.
///
/// # Errors
/// If the levels cannot be parsed, or logging has already been started.
pub fn start(levels: &str, format: LogFormat) -> Result<Levels> {
    let given: LogLevels = levels.parse().with_context(|| format!("read the log levels `{levels}`"))?;
    let of_option = LogLevels([(ROOT.to_owned(), Level::Error)].into()).with(&given);
    let log = Log::start(std::io::stderr, &completed(&of_option), format, Scopes::Unused)?;
    let state = State { of_file: LogLevels::default(), current: of_option.clone() };
    Ok(Levels { log, of_option, state: Arc::new(Mutex::new(state)) })
}

impl Levels {
    /// Applies the levels of the configuration. If they have changed, those that requests have set are forgotten.
    pub(crate) fn configure(&self, of_file: &LogLevels) {
        let mut state = self.state.lock();
        if state.of_file != *of_file {
            *state = State { of_file: of_file.clone(), current: self.of_option.with(of_file) };
            self.log.set_levels(&completed(&state.current));
        }
    }

    /// Applies each change of the settings, until the task is dropped. A format from an option stays.
    pub(crate) async fn follow(self, mut settings: watch::Receiver<OttlaConfig>, is_format_fixed: bool) {
        while settings.changed().await.is_ok() {
            let settings = settings.borrow_and_update();
            self.configure(&settings.log_levels);
            if !is_format_fixed {
                self.log.set_format(settings.log_format);
            }
        }
    }
}

impl Loggers for Levels {
    fn levels(&self) -> Vec<(String, &'static str)> {
        let current = self.state.lock().current.clone();
        let effective = completed(&current);
        // The longest name that a logger begins with comes last.
        let inherited =
            |logger: &str| effective.0.iter().rfind(|(name, _)| logger.starts_with(*name)).map(|(_, level)| *level);
        let own =
            LOGGERS.iter().filter_map(|logger| Some(((*logger).to_owned(), inherited(logger).or(current.get(ROOT))?)));
        LogLevels(own.collect()).with(&current).0.into_iter().map(|(logger, level)| (logger, level.name())).collect()
    }

    fn check(&self, logger: &str, level: Option<&str>) -> Result<(), String> {
        let known = logger == ROOT
            || self.state.lock().current.get(logger).is_some()
            || LOGGERS
                .iter()
                .chain(COMPONENTS)
                .chain(COORDINATED)
                .any(|own| logger == *own || logger.starts_with(&format!("{own}::")));
        if !known {
            return Err(format!("Logger {logger} does not exist!"));
        }
        level.map_or(Ok(()), |word| level_of(logger, word).map(drop))
    }

    fn set(&self, logger: &str, level: Option<&str>) -> Result<(), String> {
        self.check(logger, level)?;
        let level = level.map(|word| level_of(logger, word)).transpose()?;
        let current = &mut self.state.lock().current;
        match level {
            Some(level) => current.0.insert(logger.to_owned(), level),
            None if logger == ROOT => return Err("The root logger cannot be unset".to_owned()),
            None => current.0.remove(logger),
        };
        self.log.set_levels(&completed(current));
        Ok(())
    }
}

/// Adds the levels that are implied: that of [`NODE`] for its components, and a silent request log.
fn completed(levels: &LogLevels) -> LogLevels {
    let components = COMPONENTS.iter().filter_map(|name| Some(((*name).to_owned(), levels.get(NODE)?)));
    let of_coordinators = levels.get("ottla_coordinators").or(levels.get(NODE));
    let coordinated = COORDINATED.iter().filter_map(|name| Some(((*name).to_owned(), of_coordinators?)));
    LogLevels(components.chain(coordinated).chain([(REQUESTS.to_owned(), Level::Warn)]).collect()).with(levels)
}

/// Parses a level of a request. Kafka accepts neither OFF nor ALL there.
fn level_of(logger: &str, word: &str) -> Result<Level, String> {
    Level::parse(word).filter(|level| *level != Level::Off && !word.eq_ignore_ascii_case("ALL")).ok_or_else(|| {
        let why = "it is not a supported log level. Valid log levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN";
        format!("Cannot set the log level of {logger} to {word} as {why}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_level_of_the_node_applies_to_components_without_their_own() {
        let levels = completed(&"info,ottla_node=debug,ottla_controller=warn".parse().unwrap());
        let found = ["ottla_replicas", "ottla_controller", "ottla_api"].map(|logger| levels.get(logger));
        assert_eq!(found, [Some(Level::Debug), Some(Level::Warn), None]);
    }

    #[test]
    fn the_level_of_the_coordinators_applies_to_groups_and_transactions() {
        let levels = completed(&"ottla_node=debug,ottla_coordinators=warn,ottla_transactions=info".parse().unwrap());
        let found = ["ottla_groups", "ottla_transactions"].map(|logger| levels.get(logger));
        assert_eq!(found, [Some(Level::Warn), Some(Level::Info)]);
    }

    #[test]
    fn levels_change_and_go_back() {
        let levels = start("info,ottla_node=debug", LogFormat::Text).unwrap();
        let level = |logger: &str| levels.levels().into_iter().find(|(name, _)| name == logger).unwrap().1;
        assert_eq!(["root", "ottla_node", "ottla_server", REQUESTS].map(level), ["INFO", "DEBUG", "INFO", "WARN"]);
        levels.set("root", Some("WARN")).unwrap();
        levels.set("ottla_node", None).unwrap();
        assert_eq!(["ottla_node", "ottla_server"].map(level), ["WARN", "WARN"]);
        assert!(levels.set("kafka.server.KafkaApis", Some("INFO")).is_err());
        assert!(levels.set("root", Some("LOUD")).is_err());

        levels.configure(&LogLevels::default());
        assert_eq!(level("root"), "WARN", "an unchanged file undoes no request");
        levels.configure(&"ottla=error".parse().unwrap());
        assert_eq!(["root", "ottla_node", "ottla_server"].map(level), ["INFO", "DEBUG", "ERROR"]);
    }
}
