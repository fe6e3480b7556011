//! Keeps connections served while a thread waits for a disk.
//!
//! Work on a log starts on the thread that serves its connection, because it almost never waits. Every step that is
//! likely to wait, such as creating a file or reading a page that is not cached, goes through [`blocking`]. The server
//! then passes the thread's other connections to a new thread first.

use std::sync::OnceLock;

use crate::together::wake_deferred;

/// Relieves the current thread of its other tasks, if it has any, and then calls the function once.
pub type HandOver = fn(&mut dyn FnMut());

static HAND_OVER: OnceLock<HandOver> = OnceLock::new();

/// Sets how the threads of this process are relieved. Only the first call has an effect.
pub fn set_hand_over(hand_over: HandOver) {
    HAND_OVER.get_or_init(|| hand_over);
}

/// Runs a function that may take milliseconds or longer, without delaying any other task.
pub fn blocking<T>(act: impl FnOnce() -> T) -> T {
    wake_deferred();
    let Some(hand_over) = HAND_OVER.get() else { return act() };
    let (mut act, mut result) = (Some(act), None);
    hand_over(&mut || result = act.take().map(|act| act()));
    result.expect("the hand-over calls its function once")
}
