//! Slows down the guessing of passwords. The console is usually reachable by more people than the brokers are.
//!
//! The attempts at an account are counted for each client, so that a stranger locks only itself out. Addresses can be
//! forged in a header or be many, so higher limits apply to each peer and to the account. A browser from which a user has
//! logged in before has a count of its own, which no stranger can use up.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use aws_lc_rs::hmac;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ottla_client::Secret;
use ottla_http::fair::Caller;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::cookie::random_secret;

/// The attempts at one account in one period: of a client, of all clients that one peer names, and of all strangers.
const ATTEMPTS_MAX: u8 = 10;
const PEER_ATTEMPTS_MAX: u8 = 50;
const ACCOUNT_ATTEMPTS_MAX: u8 = 100;
const PERIOD: Duration = Duration::from_secs(60);
/// The least time for which a wrong password keeps its turn, which is also the brokers' default delay. It bounds the
/// number of counters, so that none has to be evicted or shared.
pub(super) const REFUSAL_TIME_MIN: Duration = Duration::from_millis(100);
/// The accounts for which one browser is known.
const MARKS_MAX: usize = 16;

/// A cluster and one of its users. A namesake in another cluster may be somebody else.
pub(super) type Account<'a> = (&'a str, &'a str);

/// The recent attempts of all users.
pub(crate) struct Attempts {
    hasher: RandomState,
    /// Signs the marks of known browsers.
    key: hmac::Key,
    /// When expired counters were last removed, and the counters by a secret hash.
    counters: Mutex<(Instant, HashMap<u64, Counter>)>,
}

/// The end of a period, and the attempts in it.
type Counter = (Instant, u8);

/// The counters in which an attempt is counted.
#[derive(Debug)]
pub(super) struct Attempt(Vec<u64>);

/// The senders whose attempts are counted together.
#[derive(Hash)]
enum Source {
    KnownBrowser,
    Group(u64),
    Anywhere,
}

impl Attempts {
    pub(crate) fn new() -> Attempts {
        let key = hmac::Key::new(hmac::HMAC_SHA256, random_secret().reveal().as_bytes());
        Attempts { hasher: RandomState::new(), key, counters: Mutex::new((Instant::now(), HashMap::new())) }
    }

    /// Returns the marks for a browser from which an account has logged in, given those that it has.
    pub(super) fn mark(&self, account: Account<'_>, marks: Option<&Secret>) -> Secret {
        let tag = hmac::sign(&self.key, &signed(account));
        let others = tags(marks).filter(|other| other.len() == tag.as_ref().len() && other != tag.as_ref());
        let all = std::iter::once(tag.as_ref().to_vec()).chain(others).take(MARKS_MAX);
        Secret::new(all.map(|tag| BASE64_URL_SAFE_NO_PAD.encode(tag)).collect::<Vec<_>>().join("."))
    }

    /// Returns whether an account has logged in from the browser that has these marks.
    pub(super) fn is_known(&self, account: Account<'_>, marks: Option<&Secret>) -> bool {
        tags(marks).any(|tag| hmac::verify(&self.key, &signed(account), &tag).is_ok())
    }

    /// Counts an attempt before it is checked, so that parallel ones count too. `stranger` is the caller, unless its browser
    /// is known. The error is the time until the next attempt.
    pub(super) fn begin(&self, account: Account<'_>, stranger: Option<Caller>) -> Result<Attempt, Duration> {
        let counter = |source: Source, limit: u8| (self.hasher.hash_one((account, source)), limit);
        let limits = match stranger.map(Caller::groups) {
            None => vec![counter(Source::KnownBrowser, ATTEMPTS_MAX)],
            Some([peer, client, ..]) => vec![
                counter(Source::Group(client), ATTEMPTS_MAX),
                counter(Source::Group(peer), PEER_ATTEMPTS_MAX),
                counter(Source::Anywhere, ACCOUNT_ATTEMPTS_MAX),
            ],
        };
        let ((swept, counters), now) = (&mut *self.counters.lock(), Instant::now());
        if *swept + PERIOD <= now {
            counters.retain(|_, (end, _)| now < *end);
            *swept = now;
        }
        let used_up = limits.iter().filter_map(|(id, limit)| counters.get(id).filter(|(_, count)| limit <= count));
        if let Some(end) = used_up.map(|(end, _)| *end).max().filter(|end| now < *end) {
            return Err(end - now);
        }
        for (id, _) in &limits {
            let (end, count) = counters.entry(*id).or_insert((now, 0));
            (*end, *count) = if now < *end { (*end, *count + 1) } else { (now + PERIOD, 1) };
        }
        Ok(Attempt(limits.into_iter().map(|(id, _)| id).collect()))
    }

    /// Takes back an attempt whose password was not wrong.
    pub(super) fn forgive(&self, Attempt(ids): Attempt) {
        let (_, counters) = &mut *self.counters.lock();
        for id in ids {
            match counters.get_mut(&id) {
                Some((_, count)) if 1 < *count => *count -= 1,
                _ => _ = counters.remove(&id),
            }
        }
    }
}

fn signed(account: Account<'_>) -> Vec<u8> {
    serde_json::json!(account).to_string().into_bytes()
}

fn tags(marks: Option<&Secret>) -> impl Iterator<Item = Vec<u8>> {
    let marks = marks.into_iter().flat_map(|marks| marks.reveal().split('.')).take(MARKS_MAX);
    marks.filter_map(|mark| BASE64_URL_SAFE_NO_PAD.decode(mark).ok())
}

#[cfg(test)]
mod tests {
    use ottla_http::{Method, Request};

    use super::*;
    use crate::guard::tests::request;

    const ALICE: Account<'_> = ("prod", "alice");

    /// Returns a caller at an address of loopback, which names a client if it is a proxy or pretends to be one.
    fn stranger(peer: u8, client: u8) -> Option<Caller> {
        let request = request(Method::POST, &[("x-forwarded-for", &format!("192.0.2.{client}"))]);
        Some(Caller::anonymous(&Request { client: ([127, 0, 0, peer], 1).into(), ..request }, ""))
    }

    #[tokio::test(start_paused = true)]
    async fn only_wrong_passwords_make_a_user_wait_and_not_for_long() {
        let attempts = Attempts::new();
        for _ in 0..ATTEMPTS_MAX {
            attempts.forgive(attempts.begin(ALICE, stranger(1, 1)).unwrap());
            attempts.begin(ALICE, stranger(1, 1)).unwrap();
        }
        tokio::time::advance(PERIOD / 4).await;
        assert_eq!(attempts.begin(ALICE, stranger(1, 1)).unwrap_err(), PERIOD * 3 / 4);
        tokio::time::advance(PERIOD * 3 / 4).await;
        attempts.forgive(attempts.begin(ALICE, stranger(1, 1)).unwrap());
        assert!(attempts.counters.lock().1.is_empty());
    }

    #[test]
    fn a_browser_is_known_for_the_accounts_that_have_logged_in_from_it() {
        let attempts = Attempts::new();
        let others = attempts.mark(("sandbox", "alice"), Some(&attempts.mark(("prod", "mallory"), None)));
        let both = attempts.mark(("sandbox", "alice"), Some(&attempts.mark(ALICE, None)));
        assert_eq!([&others, &both].map(|marks| attempts.is_known(ALICE, Some(marks))), [false, true]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_stranger_locks_out_nobody_else_and_many_addresses_do_not_guess_without_end() {
        let attempts = Attempts::new();
        let guess = |caller| (0..200).filter(|_| attempts.begin(ALICE, caller).is_ok()).count();
        for number in 0..50_000 {
            attempts.begin(("prod", &number.to_string()), stranger(1, 1)).unwrap();
        }
        assert_eq!([guess(stranger(1, 1)), guess(stranger(1, 2))], [10, 10], "two clients of one proxy");
        assert_eq!((0..200).map(|forged| guess(stranger(2, forged))).sum::<usize>(), 50);
        assert_eq!((3..200).map(|peer| guess(stranger(peer, 0))).sum::<usize>(), 30);
        assert_eq!(guess(None), 10, "a known browser");
    }
}
