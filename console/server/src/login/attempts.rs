//! Slows down the guessing of passwords. The console is usually reachable by more people than the brokers are.
//!
//! Attempts are counted by account and not by address, because behind a proxy all visitors have the same address. A browser
//! from which a user has logged in before has a count of its own, so that a stranger cannot lock that user out.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use aws_lc_rs::hmac;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ottla_client::Secret;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::cookie::random_secret;

/// The attempts that a user has in one period.
const ATTEMPTS_MAX: u8 = 10;
const PERIOD: Duration = Duration::from_secs(60);
/// Users share these counters by a secret hash. With a table of names, a flood of other names could evict a counter.
const COUNTERS: usize = 4096;
/// The accounts for which one browser is known.
const MARKS_MAX: usize = 16;

/// A cluster and one of its users. A namesake in another cluster may be somebody else.
pub(super) type Account<'a> = (&'a str, &'a str);

/// The recent attempts of all users.
pub(crate) struct Attempts {
    hasher: RandomState,
    /// Signs the marks of known browsers.
    key: hmac::Key,
    /// The beginning of each counter's period, and the attempts since then: first of strangers, then of known browsers.
    counters: Mutex<Vec<(Instant, u8)>>,
}

/// The place at which an attempt is counted.
#[derive(Clone, Copy, Debug)]
pub(super) struct Counter(usize);

impl Attempts {
    pub(crate) fn new() -> Attempts {
        let key = hmac::Key::new(hmac::HMAC_SHA256, random_secret().reveal().as_bytes());
        Attempts { hasher: RandomState::new(), key, counters: Mutex::new(vec![(Instant::now(), 0); 2 * COUNTERS]) }
    }

    /// Returns the marks for a browser from which an account has logged in, given those that it has.
    pub(super) fn mark(&self, account: Account<'_>, marks: Option<&Secret>) -> Secret {
        let tag = hmac::sign(&self.key, &signed(account));
        let others = tags(marks).filter(|other| other.len() == tag.as_ref().len() && other != tag.as_ref());
        let all = std::iter::once(tag.as_ref().to_vec()).chain(others).take(MARKS_MAX);
        Secret::new(all.map(|tag| BASE64_URL_SAFE_NO_PAD.encode(tag)).collect::<Vec<_>>().join("."))
    }

    /// Counts an attempt before it is checked, so that parallel ones count too. The error is the time until the next one.
    pub(super) fn begin(&self, account: Account<'_>, marks: Option<&Secret>) -> Result<Counter, Duration> {
        let is_known = tags(marks).any(|tag| hmac::verify(&self.key, &signed(account), &tag).is_ok());
        let place = self.hasher.hash_one(account) as usize % COUNTERS + if is_known { COUNTERS } else { 0 };
        let (since, count) = &mut self.counters.lock()[place];
        if *count == 0 || PERIOD <= since.elapsed() {
            (*since, *count) = (Instant::now(), 0);
        }
        if ATTEMPTS_MAX <= *count {
            return Err(PERIOD.saturating_sub(since.elapsed()));
        }
        *count += 1;
        Ok(Counter(place))
    }

    /// Takes back an attempt whose password was not wrong.
    pub(super) fn forgive(&self, Counter(place): Counter) {
        let (_, count) = &mut self.counters.lock()[place];
        *count = count.saturating_sub(1);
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
    use super::*;

    const ALICE: Account<'_> = ("prod", "alice");

    #[tokio::test(start_paused = true)]
    async fn only_wrong_passwords_make_a_user_wait_and_not_for_long() {
        let attempts = Attempts::new();
        for _ in 0..ATTEMPTS_MAX {
            attempts.forgive(attempts.begin(ALICE, None).unwrap());
            attempts.begin(ALICE, None).unwrap();
        }
        tokio::time::advance(PERIOD / 4).await;
        assert_eq!(attempts.begin(ALICE, None).unwrap_err(), PERIOD * 3 / 4);
        attempts.begin(ALICE, Some(&attempts.mark(("prod", "mallory"), None))).unwrap_err();
        let namesake = attempts.mark(("sandbox", "alice"), None);
        attempts.begin(ALICE, Some(&namesake)).unwrap_err();
        let both = attempts.mark(("sandbox", "alice"), Some(&attempts.mark(ALICE, None)));
        attempts.begin(ALICE, Some(&both)).unwrap();
        tokio::time::advance(PERIOD * 3 / 4).await;
        attempts.begin(ALICE, None).unwrap();
    }
}
