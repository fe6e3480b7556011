//! Matches a caller's `topic_pattern` against all topics. A hostile one takes milliseconds for each name, so this runs
//! on the blocking threads, in short turns that callers share fairly.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use ottla_client::TopicSelector;
use ottla_http::fair::{Caller, Turns};
use parking_lot::Mutex;

/// The time after which a turn ends. An ordinary pattern matches thousands of names in it.
const TURN_TIME_MAX: Duration = Duration::from_millis(10);

pub(super) struct Pattern {
    is_match: Arc<dyn Fn(&str) -> bool + Send + Sync>,
    turns: Turns,
    caller: Caller,
    hasher: RandomState,
    /// The hash of the last list of topics, and its matches. A member asks every few heartbeats, and the list rarely changes.
    last: Mutex<Option<(u64, BTreeSet<String>)>>,
}

impl Pattern {
    /// `turns` must have room for any number of waiting requests.
    pub(super) fn new(
        is_match: impl Fn(&str) -> bool + Send + Sync + 'static,
        turns: Turns,
        caller: Caller,
    ) -> Pattern {
        Pattern { is_match: Arc::new(is_match), turns, caller, hasher: RandomState::new(), last: Mutex::default() }
    }

    async fn matches(&self, names: BTreeSet<String>) -> BTreeSet<String> {
        let (mut rest, mut matches) = (names.into_iter(), BTreeSet::new());
        while 0 < rest.len() {
            let turn = self.turns.take(self.caller).await.expect("the queue has no limit");
            let is_match = Arc::clone(&self.is_match);
            let matching = tokio::task::spawn_blocking(move || {
                let started = Instant::now();
                for name in rest.by_ref() {
                    matches.extend(is_match(&name).then_some(name));
                    if TURN_TIME_MAX <= started.elapsed() {
                        break;
                    }
                }
                drop(turn);
                (rest, matches)
            });
            (rest, matches) = match matching.await {
                Ok(done) => done,
                // The process is ending.
                Err(_) => return std::future::pending().await,
            };
        }
        matches
    }
}

impl TopicSelector for Pattern {
    fn select(&self, names: BTreeSet<String>) -> BoxFuture<'_, BTreeSet<String>> {
        Box::pin(async move {
            let hash = self.hasher.hash_one(&names);
            let known = self.last.lock().clone().filter(|(last, _)| *last == hash);
            if let Some((_, matches)) = known {
                return matches;
            }
            let matches = self.matches(names).await;
            *self.last.lock() = Some((hash, matches.clone()));
            matches
        })
    }
}

impl std::fmt::Debug for Pattern {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Pattern").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_slow_pattern_holds_up_neither_the_runtime_nor_another_caller() {
        let (turns, names) = (Turns::new(2, usize::MAX), BTreeSet::from(["a", "b"].map(str::to_owned)));
        let caller = |host: u8| Caller::at([127, 0, 0, host].into());
        let (gate, waiting) = mpsc::channel::<()>();
        let (waiting, runtime) = (Mutex::new(waiting), std::thread::current().id());
        let is_match = move |_: &str| {
            assert_ne!(std::thread::current().id(), runtime, "a pattern is matched on the runtime's thread");
            waiting.lock().recv().is_err()
        };
        let slow = Pattern::new(is_match, turns.clone(), caller(1));
        let mut flood = futures::future::join_all([(); 3].map(|()| slow.select(names.clone())));
        assert!((&mut flood).now_or_never().is_none());

        let quick = Pattern::new(|name| name == "b", turns, caller(2));
        let expected = BTreeSet::from(["b".to_owned()]);
        assert_eq!(quick.select(names.clone()).await, expected);
        assert_eq!(quick.select(names.clone()).now_or_never(), Some(expected), "the same topics need no turn");
        drop(gate);
        assert_eq!(flood.await, vec![names; 3]);
    }
}
