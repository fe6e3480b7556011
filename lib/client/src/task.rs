//! The end of background tasks. A runtime that shuts down cancels its tasks one by one, so the others can see them end.

use tokio::task::JoinError;

use crate::error::ClientError;

/// Returns the output of a task, or `None` if its runtime is shutting down. Propagates the task's panic.
pub(crate) fn output<T>(joined: Result<T, JoinError>) -> Option<T> {
    match joined {
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        joined => joined.ok(),
    }
}

/// Returns the error of a call whose task is gone.
pub(crate) fn cancelled(attempt: &'static str) -> ClientError {
    ClientError::OutOfOrder { attempt, state: "the runtime is shutting down" }
}
