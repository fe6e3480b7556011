//! Detects an edit of a key that has changed since its form was opened. Connect has no conditional write.
//!
//! Shown values are compared. Comparing a password, or its hash, would confirm a guess, so the console also numbers its
//! own edits. That covers the time until the workers have applied one, too.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use parking_lot::Mutex;

use super::patch::Patch;
use super::secrets::Secrets;

/// The revision at which each key of a connector was last edited.
type Revisions = BTreeMap<String, u32>;
/// An edit holds this lock from its check to its write.
type Turn = Arc<tokio::sync::Mutex<Revisions>>;

/// The edits that this process has made in one cluster.
#[derive(Default)]
pub(super) struct Edits {
    count: AtomicU32,
    /// Only a connector that the workers have gets an entry.
    connectors: Mutex<BTreeMap<(String, String), Turn>>,
}

impl Edits {
    pub(super) fn revision(&self) -> u32 {
        self.count.load(Ordering::SeqCst)
    }

    pub(super) fn turn(&self, group: &str, name: &str) -> Turn {
        Arc::clone(self.connectors.lock().entry((group.to_owned(), name.to_owned())).or_default())
    }

    pub(super) fn record(&self, revisions: &mut Revisions, patch: &Patch) {
        let revision = self.count.fetch_add(1, Ordering::SeqCst) + 1;
        revisions.extend(patch.values.keys().map(|key| (key.clone(), revision)));
    }
}

/// Returns a key of the patch that has changed since its author read it.
pub(super) fn stale_key<'a>(patch: &'a Patch, revisions: &Revisions, present: &Secrets) -> Option<&'a str> {
    let seen = patch.seen.as_ref()?;
    patch.values.keys().map(String::as_str).find(|&key| {
        revisions.get(key).is_some_and(|edited| seen.revision < *edited)
            || seen.values.get(key).and_then(|value| value.as_deref()) != present.shown(key)
    })
}
