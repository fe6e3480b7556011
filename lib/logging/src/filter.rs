//! Decides which events are written: by their logger, or by the level of the work during which they happen.
//!
//! One operator serves many clusters, and each can ask for its own level for the work on its topics or users.

use ottla_config::log_levels::{Level, LogLevels, ROOT};
use tracing::subscriber::Interest;
use tracing::{Metadata, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::{Context, Filter};

tokio::task_local! {
    static SCOPE: Option<Level>;
}

/// Whether a process uses [`at_level`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scopes {
    /// It does, so every event is checked when it happens.
    Used,
    /// It does not, so a disabled event costs one atomic load.
    Unused,
}

/// Runs `work` with this level for all events of our own code. With `None`, the process's levels apply.
pub fn at_level<F: Future>(level: Option<Level>, work: F) -> impl Future<Output = F::Output> {
    SCOPE.scope(level, work)
}

/// The filter of a log.
#[derive(Debug)]
pub(crate) struct ByLogger {
    targets: Targets,
    scopes: Scopes,
}

impl ByLogger {
    pub(crate) fn new(levels: &LogLevels, scopes: Scopes) -> ByLogger {
        let named = levels.0.iter().filter(|(logger, _)| *logger != ROOT);
        let targets = Targets::new().with_default(filter_of(levels.get(ROOT).unwrap_or(Level::Error)));
        ByLogger { targets: targets.with_targets(named.map(|(logger, level)| (logger, filter_of(*level)))), scopes }
    }

    fn has_scope(&self, event: &Metadata<'_>) -> bool {
        self.scopes == Scopes::Used && event.target().starts_with("ottla")
    }
}

impl<S: Subscriber> Filter<S> for ByLogger {
    fn enabled(&self, event: &Metadata<'_>, _: &Context<'_, S>) -> bool {
        match SCOPE.try_with(|level| *level).ok().flatten().filter(|_| self.has_scope(event)) {
            Some(level) => *event.level() <= filter_of(level),
            None => self.targets.would_enable(event.target(), event.level()),
        }
    }

    fn callsite_enabled(&self, event: &'static Metadata<'static>) -> Interest {
        match self.has_scope(event) {
            true => Interest::sometimes(),
            false => Filter::<S>::callsite_enabled(&self.targets, event),
        }
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Filter::<S>::max_level_hint(&self.targets).filter(|_| self.scopes == Scopes::Unused)
    }
}

fn filter_of(level: Level) -> LevelFilter {
    match level {
        Level::Off => LevelFilter::OFF,
        Level::Error => LevelFilter::ERROR,
        Level::Warn => LevelFilter::WARN,
        Level::Info => LevelFilter::INFO,
        Level::Debug => LevelFilter::DEBUG,
        Level::Trace => LevelFilter::TRACE,
    }
}
