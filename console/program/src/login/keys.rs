//! The keys of `ottla console`, which keep out the other users of the machine: loopback is open to all of them.

use std::time::Duration;

use ottla_client::Secret;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::cookie::{Fingerprint, fingerprint, random_secret};

/// The time that a browser has to start.
const SINGLE_USE_LIFETIME: Duration = Duration::from_secs(120);

/// How long a key is valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyUse {
    /// For one login, soon. Such a key may be given to a browser on its command line, which other users can read.
    Once,
    /// While the console runs.
    Always,
}

/// The valid keys, each with its deadline if it is for one use.
#[derive(Default)]
pub(crate) struct EntryKeys(Mutex<Vec<(Fingerprint, Option<Instant>)>>);

impl EntryKeys {
    pub(crate) fn issue(&self, usage: KeyUse) -> Secret {
        let key = random_secret();
        self.0.lock().push((fingerprint(&key), (usage == KeyUse::Once).then(|| Instant::now() + SINGLE_USE_LIFETIME)));
        key
    }

    /// Returns whether a key is valid, and uses it up if it is for one use.
    pub(super) fn redeem(&self, key: &Secret) -> bool {
        let (mut keys, shown) = (self.0.lock(), fingerprint(key));
        let is_valid = keys.iter().any(|(own, end)| *own == shown && end.is_none_or(|end| Instant::now() < end));
        keys.retain(|(own, end)| *own != shown || end.is_none());
        is_valid
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_key_from_a_command_line_works_once_and_briefly() {
        let keys = EntryKeys::default();
        let [used, late, printed] = [KeyUse::Once, KeyUse::Once, KeyUse::Always].map(|usage| keys.issue(usage));
        let redeemed = [&used, &used, &printed, &random_secret()].map(|key| keys.redeem(key));
        assert_eq!(redeemed, [true, false, true, false]);
        tokio::time::advance(SINGLE_USE_LIFETIME).await;
        assert_eq!([&late, &printed].map(|key| keys.redeem(key)), [false, true]);
    }
}
