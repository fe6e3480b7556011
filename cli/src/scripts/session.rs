//! The connection of a script. Like Kafka's tools, it waits for a broker that has not started yet.

use std::io::ErrorKind;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::{ArgMatches, FromArgMatches};
use ottla_client::error::OtherProtocol;
use ottla_client::{Admin, ClientError};
use ottla_config::Properties;

use crate::clusters::{self, Target};
use crate::login;
use crate::print::print_error;
use crate::session::Session;

/// Kafka's default for `default.api.timeout.ms` and `max.block.ms`.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// The pause between attempts. A broker starts in about this time.
pub(super) const PAUSE: Duration = Duration::from_millis(250);

/// The cluster that the options of a script name.
pub(super) struct Cluster {
    state: PathBuf,
    target: Target,
    /// The client's properties. They are empty if they are invalid, which the command itself reports.
    pub(super) properties: Properties,
    /// False if the settings are invalid, or name a pipe other than a PEM store, which only the command itself may read.
    pub(super) may_probe: bool,
    /// The time that replaces `request.timeout.ms`.
    pub(super) timeout: Option<Duration>,
}

impl Cluster {
    /// Reads the options of a command that has a [`Target`].
    pub(super) fn new(state: PathBuf, options: &ArgMatches) -> Result<Cluster> {
        let target = Target::from_arg_matches(options)?;
        let given = target.client_properties(&state);
        let properties = given.and_then(|mut all| login::read_pipes(&mut all).map(|()| all)).ok();
        let is_pipe = |value: &str| Path::new(value.trim()).metadata().is_ok_and(|found| found.file_type().is_fifo());
        let may_probe = properties.as_ref().is_some_and(|all| !all.iter().any(|(_, value)| is_pipe(value)));
        Ok(Cluster { state, target, properties: properties.unwrap_or_default(), may_probe, timeout: None })
    }

    /// Connects, and tries again until `wait_max` has passed.
    pub(super) async fn open(&self, wait_max: Duration) -> Result<Session> {
        let (addresses, mut settings) = self.target.connection(&self.state, "")?;
        settings.timeout = self.timeout.unwrap_or(settings.timeout);
        let start = Instant::now();
        let mut is_first = true;
        loop {
            let error = match Box::pin(Admin::connect(&addresses, settings.clone())).await {
                Ok(admin) => return Ok(Session { admin, addresses, settings }),
                Err(error) if may_be_starting(&error) && start.elapsed() < wait_max => error,
                Err(error) => return Err(error.into()),
            };
            if std::mem::take(&mut is_first) {
                print_error(&format!("waiting for a broker: {error}"));
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Waits until a broker answers, for a command that opens its own connections.
    pub(super) fn await_broker(&self, wait_max: Duration) -> Result<()> {
        if self.may_probe {
            clusters::runtime()?.block_on(async { self.open(wait_max).await.map(drop) })?;
        }
        Ok(())
    }
}

/// Returns the time to wait for a broker according to this key.
pub(super) fn wait_max(properties: &Properties, key: &str) -> Result<Duration> {
    let Some(text) = properties.get(key) else { return Ok(WAIT_MAX) };
    let number = text.trim().parse::<u64>().ok();
    number.map(Duration::from_millis).with_context(|| format!("{key} must be a number of milliseconds (got {text:?})"))
}

/// Returns whether waiting may help. Docker's proxy accepts connections before the broker listens, and then closes them.
fn may_be_starting(error: &ClientError) -> bool {
    match error {
        // TLS reports a certificate that is not trusted as invalid data.
        ClientError::Unreachable { error, .. } => {
            ![ErrorKind::InvalidData, ErrorKind::InvalidInput].contains(&error.kind())
        }
        ClientError::Broken { error, .. } => !error.get_ref().is_some_and(|cause| cause.is::<OtherProtocol>()),
        other => other.is_retriable(),
    }
}
