//! The operator's log. Its levels and format come from the environment, and from a Log4j file in a mounted ConfigMap,
//! which takes effect without a restart, as Strimzi's does.

use std::path::PathBuf;

use anyhow::Result;
use ottla_config::Properties;
use ottla_config::log_levels::LogLevels;
use ottla_config::log4j::{Log4j, OF_OPERATOR};
use ottla_config::ottla::LogFormat;
use ottla_logging::{FollowedFile, Log, Scopes};

/// What the environment says about the log.
#[derive(Clone, Debug)]
pub(crate) struct LogSettings {
    /// The levels, unless the file sets others.
    pub(crate) levels: LogLevels,
    /// The format, unless the file asks for JSON.
    pub(crate) format: LogFormat,
    /// The Log4j file, which need not exist.
    pub(crate) file: Option<PathBuf>,
}

/// Starts logging to standard output. The returned future follows the file.
///
/// # Errors
/// When logging has already been started.
pub(crate) fn start(settings: LogSettings) -> Result<impl Future<Output = ()>> {
    let log = Log::start(std::io::stdout, &settings.levels, settings.format, Scopes::Used)?;
    // The first lines have the right format already.
    let first =
        settings.file.as_ref().and_then(|path| ottla_text::read_properties(path, ottla_text::FILE_BYTES_MAX).ok());
    first.iter().for_each(|text| apply(&log, &settings, text));
    Ok(async move {
        let Some(mut file) = settings.file.clone().map(FollowedFile::new) else { return };
        let mut applied = first;
        loop {
            let text = file.next().await;
            if applied.take().as_ref() != Some(&text) {
                apply(&log, &settings, &text);
            }
        }
    })
}

fn apply(log: &Log, settings: &LogSettings, text: &str) {
    let properties = match Properties::parse(text) {
        Ok(properties) => properties,
        Err(error) => return tracing::warn!(%error, "the logging configuration is not applied"),
    };
    let log4j = Log4j::read(&properties, &|name| std::env::var(name).ok());
    let levels = settings.levels.with(&log4j.translate(OF_OPERATOR).0);
    log.set_levels(&levels);
    log.set_format(if log4j.is_json { LogFormat::Json } else { settings.format });
    for (key, why) in &log4j.invalid {
        tracing::warn!("logging configuration: {key} {why}; it has no effect");
    }
    for key in &log4j.unsupported {
        tracing::warn!("logging configuration: {key} has no effect: only levels and a JSON layout can be set");
    }
    tracing::info!("the log levels are {levels}");
}
