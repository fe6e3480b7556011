//! Notices that a Secret of a user has changed, such as by `strimzi.io/force-renew` or a new password.
//!
//! The permission to watch Secrets would expose all of a namespace. So their metadata is read by name, one after another,
//! at a rate that does not grow with the number of users.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use futures::{Stream, stream};
use ottla_model::{Object, ObjectKey};
use tokio::time::{Instant, sleep};

use crate::clusters::Key;
use crate::context::{Context, lock};
use crate::kubernetes;

/// The shortest time between two looks at one user. It keeps the API server quiet if there are few.
pub(super) const INTERVAL: Duration = Duration::from_secs(5);
/// The pause after each request, which bounds the load on the API server if there are many.
const PAUSE: Duration = Duration::from_millis(500);

/// The Secrets as the last pass over each user read them, by the user's namespace and name.
#[derive(Default)]
pub(super) struct Poll(Mutex<BTreeMap<Key, Seen>>);

#[derive(Clone)]
struct Seen {
    /// The time of the next look.
    due: Instant,
    /// When it is forgotten, unless another pass has recorded it.
    until: Instant,
    /// The resource versions. A Secret that does not exist has none.
    versions: Vec<(ObjectKey, Option<String>)>,
}

impl Poll {
    /// Records the Secrets that a pass has read for a user, whose next pass is due after `interval`.
    pub(super) fn record<'a>(
        &self,
        user: Key,
        secrets: impl Iterator<Item = (ObjectKey, Option<&'a Object>)>,
        interval: Duration,
    ) {
        let version = |secret: &Object| kubernetes::resource_version(&secret.body).unwrap_or_default();
        let versions = secrets.map(|(key, secret)| (key, secret.map(version))).collect();
        let now = Instant::now();
        lock(&self.0).insert(user, Seen { due: now + INTERVAL, until: now + 2 * interval, versions });
    }

    /// Yields each user whose Secrets differ from the recorded ones. It is not polled again until a pass has recorded it.
    pub(super) fn changes(&self, context: &Context) -> impl Stream<Item = Key> {
        stream::unfold((), move |()| async move {
            loop {
                match self.take_due(Instant::now()) {
                    Ok((user, seen)) if has_changed(context, &user.0, &seen).await => {
                        lock(&self.0).remove(&user);
                        return Some((user, ()));
                    }
                    Ok(_) => {}
                    Err(wait) => sleep(wait).await,
                }
            }
        })
    }

    /// Returns the user that has waited longest, or the time until one is due.
    fn take_due(&self, now: Instant) -> Result<(Key, Seen), Duration> {
        let mut all = lock(&self.0);
        all.retain(|_, seen| now < seen.until);
        let (user, seen) = all.iter_mut().min_by_key(|(_, seen)| seen.due).ok_or(INTERVAL)?;
        if now < seen.due {
            return Err(seen.due - now);
        }
        seen.due = now + INTERVAL;
        Ok((user.clone(), seen.clone()))
    }
}

/// Returns whether a Secret has another version now. A failed read is left to the periodic pass, which reports it.
async fn has_changed(context: &Context, namespace: &str, seen: &Seen) -> bool {
    for (key, version) in &seen.versions {
        let _permit = context.polls.acquire().await;
        let found = kubernetes::objects(&context.client, namespace, key.kind).get_metadata_opt(&key.name).await;
        sleep(PAUSE).await;
        if found.is_ok_and(|found| found.map(|found| found.metadata.resource_version.unwrap_or_default()) != *version) {
            return true;
        }
    }
    false
}
