//! The audit log: denied requests at INFO and allowed requests at DEBUG, on the logger that Kafka uses for them.
//! Refused connections (failed TLS handshakes, logins and re-authentications) are logged at INFO too.
//!
//! A client that is denied often retries as fast as it can. Each client therefore gets a few lines per period; further
//! denials are counted and summarized at the end of the period. This way no client can fill the disk or hide the
//! denials of other clients.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ottla_api::Audit;
use ottla_api::audit::{Judged, Purpose};
use ottla_api::authorizer::Verdict;
use ottla_vocabulary::Principal;
use parking_lot::Mutex;

use crate::host_tally::HostTally;
use crate::logging::{AUDIT, shown};

/// The length of a rate-limiting period.
const PERIOD: Duration = Duration::from_secs(10);
/// Lines per client and period: enough to show which permissions a new application lacks.
const LINES_MAX: u64 = 20;
/// Clients that are tracked separately in a period. Together with the lines per client, this limits the log to 400
/// lines per second.
const CLIENTS_MAX: usize = 200;
/// The longest line, in characters. Names of groups and principals can be very long.
const LINE_MAX: usize = 2000;
/// The longest reason for a refused connection, in bytes. It may quote names that an unauthenticated peer chose.
const REASON_BYTES_MAX: usize = 512;

/// The audit log.
#[derive(Clone, Debug, Default)]
pub(crate) struct AuditLog {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    allowed: AtomicU64,
    denied: AtomicU64,
    period: Mutex<Denials>,
    refused: Mutex<HostTally>,
    closed: Mutex<HostTally>,
    /// Number of lines at INFO so far.
    lines: AtomicU64,
}

/// The denials of a period.
#[derive(Debug, Default)]
struct Denials {
    /// Number of denials of each client, told or not.
    by_client: HashMap<(Principal, IpAddr), u64>,
    /// Denials of clients that have no place above.
    of_others: u64,
}

impl Denials {
    /// Counts a denial. Returns whether it has a line.
    fn count(&mut self, principal: &Principal, host: IpAddr) -> bool {
        let client = (principal.clone(), host);
        if self.by_client.len() == CLIENTS_MAX && !self.by_client.contains_key(&client) {
            self.of_others += 1;
            return false;
        }
        let count = self.by_client.entry(client).or_default();
        *count += 1;
        *count <= LINES_MAX
    }

    /// Returns lines about the denials that had none.
    fn summary(self) -> Vec<String> {
        let more = self.by_client.into_iter().filter(|(_, count)| LINES_MAX < *count);
        let mut lines: Vec<String> = more
            .map(|((principal, host), count)| {
                format!("Principal = {principal} from host = {host} was Denied {} more times", count - LINES_MAX)
            })
            .collect();
        lines.sort();
        if 0 < self.of_others {
            lines.push(format!("Other principals were Denied {} times", self.of_others));
        }
        lines
    }
}

impl AuditLog {
    /// Returns the number of allowed and of denied requests since startup.
    pub(crate) fn counts(&self) -> (u64, u64) {
        (self.shared.allowed.load(Ordering::Relaxed), self.shared.denied.load(Ordering::Relaxed))
    }

    /// Records a refused connection. The reason must not contain a secret.
    pub(crate) fn on_refused(&self, peer: SocketAddr, listener: &str, reason: &str) {
        let host = peer.ip().to_canonical();
        if self.shared.refused.lock().count(host) {
            let reason = one_line(&reason[..reason.floor_char_boundary(REASON_BYTES_MAX)]);
            let sequence = self.next_sequence();
            tracing::info!(target: AUDIT, listener, %peer, sequence, "Connection is Refused from host = {host}: {reason}");
        }
    }

    /// Logs why an admitted connection was closed. The line goes to the ordinary log, with the same protection from floods.
    pub(crate) fn on_closed(&self, peer: SocketAddr, listener: &str, reason: &str) {
        if self.shared.closed.lock().count(peer.ip().to_canonical()) {
            tracing::info!(%peer, %listener, "closed a connection: {}", shown(reason));
        }
    }

    /// Numbers a line, so that a reader of collected logs can tell when lines were lost.
    fn next_sequence(&self) -> u64 {
        self.shared.lines.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Writes a summary at the end of every period, until the task is dropped.
    pub(crate) async fn keep_summing_up(self) {
        loop {
            tokio::time::sleep(PERIOD).await;
            self.sum_up();
        }
    }

    /// Ends a period and summarizes the events that were not logged.
    pub(crate) fn sum_up(&self) {
        let denials = std::mem::take(&mut *self.shared.period.lock());
        for line in denials.summary() {
            tracing::info!(target: AUDIT, sequence = self.next_sequence(), "{}", one_line(&line));
        }
        let [refused, closed] =
            [&self.shared.refused, &self.shared.closed].map(|tally| std::mem::take(&mut *tally.lock()));
        for (origin, count) in refused.omitted() {
            tracing::info!(target: AUDIT, sequence = self.next_sequence(), "{count} more connections were Refused from {origin}");
        }
        for (origin, count) in closed.omitted() {
            tracing::info!("closed {count} more connections from {origin}");
        }
    }
}

impl Audit for AuditLog {
    fn note(&self, judged: &Judged<'_>) {
        let (asker, shared) = (&judged.asker, &self.shared);
        match (judged.verdict.is_allowed(), judged.purpose) {
            _ if judged.verdict == Verdict::Open => {}
            (true, Purpose::Access | Purpose::Choice) => {
                shared.allowed.fetch_add(1, Ordering::Relaxed);
                tracing::debug!(target: AUDIT, listener = asker.listener, "{}", one_line(&judged.to_string()));
            }
            (false, Purpose::Access) => {
                shared.denied.fetch_add(1, Ordering::Relaxed);
                if shared.period.lock().count(asker.principal, asker.host) {
                    let sequence = self.next_sequence();
                    tracing::info!(target: AUDIT, listener = asker.listener, sequence, "{}", one_line(&judged.to_string()));
                }
            }
            (_, Purpose::Description) | (false, Purpose::Choice) => {
                tracing::trace!(target: AUDIT, listener = asker.listener, "{}", one_line(&judged.to_string()));
            }
        }
    }
}

/// Escapes a text so that client-chosen names cannot forge log lines. Backslashes and quotes are kept, because they are
/// part of distinguished names.
fn one_line(text: &str) -> String {
    let mut line = String::new();
    for letter in text.chars().take(LINE_MAX) {
        match letter {
            '\\' | '\'' | '"' => line.push(letter),
            _ => line.extend(letter.escape_debug()),
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_denials_is_counted_in_full_and_hides_no_other_client() {
        let (mut denials, host) = (Denials::default(), IpAddr::from([10, 0, 0, 1]));
        let [mallory, alice] = ["mallory", "alice"].map(|name| Principal::new("User", name));
        let told = (0..1000).filter(|_| denials.count(&mallory, host)).count();
        assert_eq!(told as u64, LINES_MAX);
        assert!(denials.count(&alice, host));
        for number in 0..300 {
            denials.count(&Principal::new("User", &number.to_string()), host);
        }
        let expected = [
            "Principal = User:mallory from host = 10.0.0.1 was Denied 980 more times",
            "Other principals were Denied 102 times",
        ];
        assert_eq!(denials.summary(), expected);
    }

    #[test]
    fn a_name_cannot_forge_a_line() {
        assert_eq!(one_line("CN=a\\,b\n\"INFO\"\u{2028}\u{1b}[31m"), "CN=a\\,b\\n\"INFO\"\\u{2028}\\u{1b}[31m");
        assert_eq!(one_line(&"x".repeat(5000)).len(), LINE_MAX);
    }
}
