//! The connection to a cluster's brokers, reused across passes. Reconnects with exponential backoff.

use std::time::Duration;

use ottla_client::{Admin, ClientError};
use ottla_plan::Access;
use tokio::time::Instant;

use crate::error::doubled;

/// The first backoff after the brokers fail to respond. It doubles with each failure.
const BACKOFF_FIRST: Duration = Duration::from_secs(1);
/// The longest backoff, which bounds how long a user waits after fixing a problem.
const BACKOFF_LONGEST: Duration = Duration::from_secs(30);
/// Brokers are usually back within this time after a restart. Reporting a shorter outage would write the status of
/// every topic twice.
const LASTING: Duration = Duration::from_secs(10);

/// The open connection, or the state of the current outage.
#[derive(Default)]
pub(crate) struct Connection {
    access: Option<Access>,
    admin: Option<Admin>,
    outage: Option<Outage>,
}

struct Outage {
    since: Instant,
    until: Instant,
    failures: u32,
    why: String,
}

/// A failure to reach the brokers.
#[derive(Debug)]
pub(crate) struct Unreachable {
    /// The time until the next attempt.
    pub(crate) wait: Duration,
    /// The last error.
    pub(crate) why: String,
    /// Whether the outage has lasted longer than a restart takes.
    pub(crate) is_lasting: bool,
}

impl Connection {
    /// Returns the connection to these brokers, opening it if necessary.
    pub(crate) async fn open(&mut self, access: &Access) -> Result<&mut Admin, Unreachable> {
        if self.access.as_ref() != Some(access) {
            *self = Connection { access: Some(access.clone()), ..Connection::default() };
        }
        let now = Instant::now();
        if let Some(outage) = self.outage.as_ref().filter(|outage| now < outage.until) {
            return Err(outage.at(now));
        }
        if self.admin.is_none() {
            match ottla_administration::connect(access).await {
                Ok(admin) => self.admin = Some(admin),
                Err(error) => return Err(self.failed(&error)),
            }
        }
        Ok(self.admin.as_mut().expect("it was opened"))
    }

    /// Resets the backoff after the brokers have responded.
    pub(crate) fn answered(&mut self) {
        self.outage = None;
    }

    /// Closes the connection after a failure, and increases the backoff.
    pub(crate) fn failed(&mut self, error: &ClientError) -> Unreachable {
        let now = Instant::now();
        let (since, failures) = self.outage.as_ref().map_or((now, 0), |outage| (outage.since, outage.failures));
        let until = now + doubled(BACKOFF_FIRST, failures, BACKOFF_LONGEST);
        let outage = Outage { since, until, failures: failures.saturating_add(1), why: error.to_string() };
        let unreached = outage.at(now);
        (self.admin, self.outage) = (None, Some(outage));
        unreached
    }
}

impl Outage {
    fn at(&self, now: Instant) -> Unreachable {
        Unreachable { wait: self.until - now, why: self.why.clone(), is_lasting: LASTING <= now - self.since }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn unreachable_brokers_are_retried_with_backoff() {
        let access = Access::plaintext("127.0.0.1:1");
        let mut connection = Connection::default();
        let mut waits = Vec::new();
        for _ in 0..7 {
            let unreached = connection.open(&access).await.unwrap_err();
            assert!(unreached.why.contains("127.0.0.1:1"), "{unreached:?}");
            assert_eq!(unreached.is_lasting, 4 <= waits.len(), "after {waits:?} s");
            let again = connection.open(&access).await.unwrap_err();
            assert!(again.wait <= unreached.wait, "nobody is asked meanwhile");
            waits.push(unreached.wait.as_secs_f64().round() as u64);
            tokio::time::sleep(unreached.wait).await;
        }
        assert_eq!(waits, [1, 2, 4, 8, 16, 30, 30]);
        connection.answered();
        assert_eq!(connection.open(&access).await.unwrap_err().wait.as_secs_f64().round(), 1.0);
    }
}
