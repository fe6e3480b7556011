//! The audit log: denied requests at INFO and allowed requests at DEBUG, on the logger that Kafka uses for them.
//! Refused connections (failed TLS handshakes, logins and re-authentications) are logged at INFO too.
//!
//! A client that is denied often retries as fast as it can. Each client therefore gets a few lines per period; further
//! denials are counted and summarized at the end of the period. This way no client can fill the disk or hide the
//! denials of other clients.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ottla_api::Audit;
use ottla_api::audit::{AuditEvent, Purpose};
use ottla_api::authorizer::Verdict;
use ottla_vocabulary::Principal;
use parking_lot::Mutex;

use crate::logging::AUDIT;
use crate::tally::{Limits, Tally};

/// The length of a rate-limiting period.
const PERIOD: Duration = Duration::from_secs(10);
/// The limits for denials, by principal and host. Twenty lines show which permissions a new application lacks.
const DENIALS: Limits = Limits { source_lines_max: 20, lines_max: 4000, sources_max: 200 };
/// The limits for refused and for closed connections, by host. They are generous, because all clients behind a load
/// balancer share its address.
const CONNECTIONS: Limits = Limits { source_lines_max: 500, lines_max: 2000, sources_max: 1000 };
/// The longest line, in characters. Names of groups and principals can be very long.
const LINE_MAX: usize = 2000;
/// The longest reason for refusing or closing a connection, in bytes. It may quote names that an unauthenticated peer chose.
const REASON_BYTES_MAX: usize = 512;

/// The audit log.
#[derive(Clone, Debug, Default)]
pub(crate) struct AuditLog {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    allowed: AtomicU64,
    denied: AtomicU64,
    denials: Mutex<Tally<(Principal, IpAddr)>>,
    refused: Mutex<Tally<IpAddr>>,
    closed: Mutex<Tally<IpAddr>>,
    /// The number of lines at INFO so far.
    lines: AtomicU64,
}

impl Default for Shared {
    fn default() -> Shared {
        Shared {
            allowed: AtomicU64::new(0),
            denied: AtomicU64::new(0),
            denials: Mutex::new(Tally::new(DENIALS)),
            refused: Mutex::new(Tally::new(CONNECTIONS)),
            closed: Mutex::new(Tally::new(CONNECTIONS)),
            lines: AtomicU64::new(0),
        }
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
            let (reason, sequence) = (short_line(reason), self.next_sequence());
            tracing::info!(target: AUDIT, listener, %peer, sequence, "Connection is Refused from host = {host}: {reason}");
        }
    }

    /// Logs why an admitted connection was closed. The line goes to the ordinary log, with the same protection from floods.
    pub(crate) fn on_closed(&self, peer: SocketAddr, listener: &str, reason: &str) {
        if self.shared.closed.lock().count(peer.ip().to_canonical()) {
            tracing::info!(%peer, %listener, "closed a connection: {}", short_line(reason));
        }
    }

    /// Numbers a line, so that a reader of collected logs can tell when lines were lost.
    fn next_sequence(&self) -> u64 {
        self.shared.lines.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Writes a summary at the end of every period, until the task is dropped.
    pub(crate) async fn summarize_periodically(self) {
        loop {
            tokio::time::sleep(PERIOD).await;
            self.summarize();
        }
    }

    /// Ends a period and summarizes the events that were not logged.
    pub(crate) fn summarize(&self) {
        let denials = self.shared.denials.lock().end_period();
        for line in denials.into_iter().map(summarize_denials) {
            tracing::info!(target: AUDIT, sequence = self.next_sequence(), "{}", one_line(&line));
        }
        let [refused, closed] = [&self.shared.refused, &self.shared.closed].map(|tally| tally.lock().end_period());
        let origin = |host: Option<IpAddr>| host.map_or("other hosts".to_owned(), |host| format!("host = {host}"));
        for (host, count) in refused {
            let (origin, sequence) = (origin(host), self.next_sequence());
            tracing::info!(target: AUDIT, sequence, "{count} more connections were Refused from {origin}");
        }
        for (host, count) in closed {
            tracing::info!("closed {count} more connections from {}", origin(host));
        }
    }
}

impl Audit for AuditLog {
    fn note(&self, judged: &AuditEvent<'_>) {
        let (asker, shared) = (&judged.requester, &self.shared);
        match (judged.verdict.is_allowed(), judged.purpose) {
            _ if judged.verdict == Verdict::Open => {}
            (true, Purpose::Access | Purpose::Choice) => {
                shared.allowed.fetch_add(1, Ordering::Relaxed);
                tracing::debug!(target: AUDIT, listener = asker.listener, "{}", one_line(&judged.to_string()));
            }
            (false, Purpose::Access) => {
                shared.denied.fetch_add(1, Ordering::Relaxed);
                if shared.denials.lock().count((asker.principal.clone(), asker.host)) {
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

fn summarize_denials((client, count): (Option<(Principal, IpAddr)>, u64)) -> String {
    match client {
        Some((principal, host)) => format!("Principal = {principal} from host = {host} was Denied {count} more times"),
        None => format!("Other principals were Denied {count} times"),
    }
}

/// Truncates and escapes the reason for ending a connection.
fn short_line(reason: &str) -> String {
    one_line(&reason[..reason.floor_char_boundary(REASON_BYTES_MAX)])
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
        let (mut denials, host) = (Tally::new(DENIALS), IpAddr::from([10, 0, 0, 1]));
        let mut count = |name: &str| denials.count((Principal::new("User", name), host));
        assert_eq!((0..1000).filter(|_| count("mallory")).count(), 20);
        assert!(count("alice"));
        assert_eq!((0..300).filter(|number| count(&number.to_string())).count(), 198);
        let expected = [
            "Principal = User:mallory from host = 10.0.0.1 was Denied 980 more times",
            "Other principals were Denied 102 times",
        ];
        assert_eq!(denials.end_period().into_iter().map(summarize_denials).collect::<Vec<_>>(), expected);
        assert!(denials.count((Principal::new("User", "mallory"), host)), "a new period has new lines");
    }

    #[test]
    fn a_flood_is_counted_in_full_and_hides_no_other_host() {
        let mut tally = Tally::new(CONNECTIONS);
        let mut lines = |host: u32, events| (0..events).filter(|_| tally.count(host)).count();
        assert_eq!([0, 1, 2, 3, 4].map(|host| lines(host, 600)), [500, 500, 500, 500, 1]);
        assert_eq!((5..1007).map(|host| lines(host, 1)).sum::<usize>(), 995);
        let omitted: Vec<u64> = tally.end_period().into_iter().map(|(_, count)| count).collect();
        assert_eq!(omitted, [100, 100, 100, 100, 599, 7]);
    }

    #[test]
    fn a_name_cannot_forge_a_line() {
        assert_eq!(one_line("CN=a\\,b\n\"INFO\"\u{2028}\u{1b}[31m"), "CN=a\\,b\\n\"INFO\"\\u{2028}\\u{1b}[31m");
        assert_eq!(one_line(&"x".repeat(5000)).len(), LINE_MAX);
    }
}
