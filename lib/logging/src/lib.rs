//! A program's log: text or JSON, with levels and a format that change at run time.
//!
//! All programs write the same JSON fields, which docs/observe/logs.md lists. Deliberately not here: where the levels come from,
//! and Log4j's files (`ottla_config::log4j`).
//!
//! Reading order: [`Log`], `filter` (which events are written), [`FollowedFile`], [`termination`] (a container's final message).

mod filter;
mod followed_file;
pub mod termination;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result};
use ottla_config::log_levels::LogLevels;
use ottla_config::ottla::LogFormat;
use tracing::{Event, Subscriber};
use tracing_subscriber::fmt::format::{Format, FormatEvent, FormatFields, Json, Writer};
use tracing_subscriber::fmt::{FmtContext, MakeWriter};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry, reload};

use crate::filter::ByLogger;
pub use crate::filter::{Scopes, at_level};
pub use crate::followed_file::FollowedFile;

/// A handle to the log of this process.
#[derive(Clone, Debug)]
pub struct Log {
    filter: reload::Handle<ByLogger, Registry>,
    is_json: Arc<AtomicBool>,
    scopes: Scopes,
}

impl Log {
    /// Starts the log, which writes to `output`.
    ///
    /// # Errors
    /// If the process has a log already.
    pub fn start<W>(output: W, levels: &LogLevels, format: LogFormat, scopes: Scopes) -> Result<Log>
    where
        W: for<'w> MakeWriter<'w> + Send + Sync + 'static,
    {
        let (filter, handle) = reload::Layer::new(ByLogger::new(levels, scopes));
        let is_json = Arc::new(AtomicBool::new(format == LogFormat::Json));
        // Spans come only from libraries, and their fields are not ours to keep stable.
        let json = Format::default().json().flatten_event(true).with_current_span(false).with_span_list(false);
        let lines = Lines { text: Format::default(), json, is_json: Arc::clone(&is_json) };
        let lines = tracing_subscriber::fmt::layer().with_writer(output).with_ansi(false).event_format(lines);
        Registry::default().with(lines.with_filter(filter)).try_init().context("start logging")?;
        Ok(Log { filter: handle, is_json, scopes })
    }

    /// Replaces all levels. A logger also stands for those whose names begin with its own.
    pub fn set_levels(&self, levels: &LogLevels) {
        // This fails only if the subscriber is gone, and then nothing is logged anyway.
        let _ = self.filter.reload(ByLogger::new(levels, self.scopes));
    }

    /// Changes the format of the following lines.
    pub fn set_format(&self, format: LogFormat) {
        self.is_json.store(format == LogFormat::Json, Ordering::Relaxed);
    }
}

/// Writes an event in the format that is currently chosen.
struct Lines {
    text: Format,
    json: Format<Json>,
    is_json: Arc<AtomicBool>,
}

impl<S, N> FormatEvent<S, N> for Lines
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(&self, context: &FmtContext<'_, S, N>, writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        match self.is_json.load(Ordering::Relaxed) {
            true => self.json.format_event(context, writer, event),
            false => self.text.format_event(context, writer, event),
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_config::log_levels::Level;
    use parking_lot::Mutex;
    use serde_json::{Value, json};

    use super::*;

    #[derive(Clone, Default)]
    struct Output(Arc<Mutex<Vec<u8>>>);

    impl std::io::Write for Output {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().write(bytes)
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    /// One test, because a process has one log.
    #[tokio::test]
    async fn levels_format_and_scopes_take_effect_at_run_time() {
        let output = Output::default();
        let writer = output.clone();
        let log = Log::start(move || writer.clone(), &"info".parse().unwrap(), LogFormat::Text, Scopes::Used).unwrap();
        let written = || {
            tracing::debug!(target: "ottla_a::b", topic = "t\n", "moved {}", 3);
            String::from_utf8(std::mem::take(&mut *output.0.lock())).unwrap()
        };
        assert_eq!(written(), "");
        assert!(at_level(Some(Level::Debug), async { written() }).await.contains("DEBUG ottla_a::b: moved 3"));
        assert_eq!(at_level(None, async { written() }).await, "");

        log.set_levels(&"error,ottla_a=debug".parse().unwrap());
        log.set_format(LogFormat::Json);
        assert_eq!(at_level(Some(Level::Warn), async { written() }).await, "");
        let mut line: Value = serde_json::from_str(&tracing::error_span!("library", a = 1).in_scope(written)).unwrap();
        assert!(line["timestamp"].take().as_str().unwrap().ends_with('Z'));
        let expected =
            json!({"timestamp": null, "level": "DEBUG", "target": "ottla_a::b", "message": "moved 3", "topic": "t\n"});
        assert_eq!(line, expected);
    }
}
