//! The journal of changes: the actions of the console's visitors, and the changes that the console has noticed.
//!
//! Actions are stored in one small topic, which the first action creates. The topic is least likely to accept a write
//! when people need the console most, so it never holds an action up: an entry that cannot be written stays in memory,
//! is shown as unsaved, and is written later. Noticed changes are only kept in memory, since every console that watches
//! the cluster would store them again. Deliberately not here: who may see an entry (the Changes screen asks the broker).
//!
//! Reading order: [`Change`], [`Journal`], `shelf`, `topic`, `notice`.

mod entry;
mod notice;
mod shelf;
mod topic;

use std::sync::Arc;
use std::time::Duration;

use ottla_client::{ClientError, Settings};
use ottla_observer::now;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout, timeout_at};

pub use self::entry::{Change, Difference, Entry, MovedOffset, StoredRule, Subject, Undo};
use self::shelf::{ENTRY_BYTES_MAX, Shelf};
use self::topic::{Link, Position, TOPIC_BYTES};
use crate::image::Image;

/// The topic that stores the actions. The console's own user needs `Create`, `Describe`, `Read` and `Write` on it, and
/// nobody else should have `Write`.
pub const TOPIC: &str = "__ottla_console_changes";

/// How long entries are kept: 30 days.
pub const RETENTION_MS: i64 = 30 * 86_400_000;

/// The JSON of the actions that are held in memory: about 5,000 ordinary ones. Those that can be put back
/// get as much again.
const ACTIONS_BYTES_MAX: usize = 2 << 20;

/// The same for noticed changes. They have their own room, so that a restless cluster cannot push out the actions.
const NOTICED_BYTES_MAX: usize = 512 << 10;

/// The bytes that a console writes before it looks for entries that the topic's retention is approaching.
const RENEW_AFTER_BYTES: usize = 1 << 20;

/// How long an action or a page waits for the topic.
const WAIT_MAX: Duration = Duration::from_secs(4);

tokio::task_local! {
    /// The id of the entry that the running action puts back.
    static PUTS_BACK: String;
}

/// Runs an action that puts an entry back. The entry that the action records then refers to that one.
pub async fn putting_back<T>(id: &str, action: impl Future<Output = T>) -> T {
    PUTS_BACK.scope(id.to_owned(), action).await
}

/// Returns whether a change is small enough for its old values to be kept, with room for its texts and its actor.
pub fn can_keep(change: &Change) -> bool {
    serde_json::to_vec(change).is_ok_and(|json| json.len() + (8 << 10) <= ENTRY_BYTES_MAX)
}

/// The journal of one cluster.
#[derive(Debug)]
pub struct Journal {
    link: Mutex<Link>,
    state: Mutex<State>,
    /// Held while the topic is read, so that many viewers cause one request at a time.
    position: tokio::sync::Mutex<Position>,
}

#[derive(Debug)]
struct State {
    actions: Shelf,
    noticed: Shelf,
    started: i64,
    /// The time of the newest entry. Each gets a later one, which keeps their order and makes their ids unique.
    latest: i64,
    /// The size of the actions since the last renewal. It begins at the limit, because the topic may be nearly full.
    added_bytes: usize,
    write_error: Option<String>,
    read_error: Option<String>,
}

/// The journal at one moment.
#[derive(Clone, Debug)]
pub struct Contents {
    /// All entries, each with whether it is an action that the topic does not have yet.
    pub entries: Vec<(Arc<Entry>, bool)>,
    /// The time from which the noticed changes are complete.
    pub noticed_since: i64,
    /// The time of the newest action that was dropped for lack of room.
    pub dropped_until: Option<i64>,
    /// Why there are unsaved entries.
    pub write_error: Option<String>,
    /// Why the actions of earlier or other consoles may be missing.
    pub read_error: Option<String>,
}

impl Journal {
    /// Returns the journal of the cluster at these addresses. It connects with the console's own login, on first use.
    pub fn new(bootstrap: &[String], settings: Settings) -> Journal {
        let (actions, noticed) = (Shelf::new(ACTIONS_BYTES_MAX), Shelf::new(NOTICED_BYTES_MAX));
        let state = State {
            actions,
            noticed,
            started: now().0,
            latest: 0,
            added_bytes: RENEW_AFTER_BYTES,
            write_error: None,
            read_error: None,
        };
        let link = Link { bootstrap: bootstrap.to_vec(), settings };
        Journal { link: Mutex::new(link), state: Mutex::new(state), position: tokio::sync::Mutex::default() }
    }

    /// Replaces the addresses and the login, as after the renewal of a certificate.
    pub fn reconnect(&self, bootstrap: &[String], settings: Settings) {
        *self.link.lock() = Link { bootstrap: bootstrap.to_vec(), settings };
    }

    /// Records an action that has succeeded, and returns its id. It waits a few seconds at most, and never fails.
    pub async fn record(&self, who: &str, change: Change) -> String {
        let id = self.add(Some(who), change);
        let deadline = Instant::now() + WAIT_MAX;
        self.save().await;
        let is_due = {
            let state = self.state.lock();
            state.write_error.is_none() && RENEW_AFTER_BYTES <= state.added_bytes
        };
        if is_due && let Some(error) = failure(timeout_at(deadline, Box::pin(self.renew())).await) {
            tracing::debug!(topic = TOPIC, error, "the journal is renewed after the next action");
        }
        id
    }

    /// Records the differences between two images of the cluster.
    pub(crate) fn notice_changes(&self, before: &Image, after: &Image) {
        for change in notice::compare(before, after) {
            self.add(None, change);
        }
    }

    /// Writes the entries that the topic does not have yet. Without any, it does nothing.
    pub async fn save(&self) {
        let unsaved: Vec<Arc<Entry>> = self
            .state
            .lock()
            .actions
            .iter()
            .filter(|(_, is_saved)| !is_saved)
            .map(|(entry, _)| entry.clone())
            .collect();
        if unsaved.is_empty() {
            return;
        }
        let link = self.link.lock().clone();
        let error = failure(timeout(WAIT_MAX, Box::pin(link.write(&unsaved))).await);
        let mut state = self.state.lock();
        match &error {
            None => unsaved.iter().for_each(|entry| state.actions.mark_saved(entry)),
            Some(error) if state.write_error.is_none() => {
                tracing::warn!(topic = TOPIC, %error, "cannot store the journal of changes; keeping it in memory");
            }
            Some(_) => {}
        }
        state.write_error = error;
    }

    /// Reads what other consoles have written, and returns all entries. It changes nothing in the cluster.
    pub async fn read(&self) -> Contents {
        let error = failure(timeout(WAIT_MAX, Box::pin(self.catch_up())).await);
        let mut guard = self.state.lock();
        let state = &mut *guard;
        state.read_error = error;
        state.actions.expire(now().0);
        state.noticed.expire(now().0);
        let entries = state.actions.iter().chain(state.noticed.iter());
        Contents {
            entries: entries.map(|(entry, is_saved)| (entry.clone(), !is_saved)).collect(),
            noticed_since: state.noticed.dropped_until.unwrap_or(state.started),
            dropped_until: state.actions.dropped_until,
            write_error: state.write_error.clone(),
            read_error: state.read_error.clone(),
        }
    }

    async fn catch_up(&self) -> Result<(), ClientError> {
        let link = self.link.lock().clone();
        let mut position = self.position.lock().await;
        link.read(&mut position, |value| self.state.lock().actions.replay(value, now().0)).await
    }

    /// Writes the entries again that are in memory and halfway to the topic's limit. Otherwise one visitor's actions could
    /// push those of all others out of the topic, and a restarted console would not know them.
    async fn renew(&self) -> Result<(), ClientError> {
        self.catch_up().await?;
        let buried = self.state.lock().actions.buried(TOPIC_BYTES / 2);
        if !buried.is_empty() {
            let link = self.link.lock().clone();
            link.write(&buried).await?;
        }
        self.state.lock().added_bytes = 0;
        Ok(())
    }

    fn add(&self, who: Option<&str>, change: Change) -> String {
        let (mut state, now) = (self.state.lock(), now().0);
        state.latest = now.max(state.latest + 1);
        // The start of this console tells its ids from those of another.
        let id = format!("{:x}-{:x}", state.latest, state.started);
        let puts_back = PUTS_BACK.try_with(String::clone).ok();
        let mut entry = Entry { id: id.clone(), at: state.latest, who: who.map(str::to_owned), puts_back, change };
        if ENTRY_BYTES_MAX < json(&entry).len() + 128 {
            let topics = entry.change.topics().map(str::to_owned).collect();
            let change = Change { command: None, other_topics: topics, ..entry.change };
            entry.change = change.irreversible("The old values were too many to keep.");
        }
        let bytes = json(&entry).len();
        state.added_bytes += if who.is_some() { bytes } else { 0 };
        let shelf = if who.is_some() { &mut state.actions } else { &mut state.noticed };
        // An entry that is still too large would fail every later write with it.
        shelf.put(Arc::new(entry), bytes, who.is_none() || ENTRY_BYTES_MAX < bytes, now);
        id
    }
}

fn json(entry: &Entry) -> Vec<u8> {
    serde_json::to_vec(entry).expect("an entry has only maps with text keys")
}

fn failure(result: Result<Result<(), ClientError>, tokio::time::error::Elapsed>) -> Option<String> {
    match result {
        Ok(done) => done.err().map(|error| error.to_string()),
        Err(_) => Some(format!("the cluster did not answer within {} s", WAIT_MAX.as_secs())),
    }
}
