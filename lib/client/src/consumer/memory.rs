//! Lets a program with many consumers bound what they hold together.
//!
//! A consumer with a pool reports the bytes that it holds, and neither fetches nor decodes while the pool has no room. It
//! returns a large batch in several parts, because records can take twenty times the memory of their bytes.

use std::pin::Pin;
use std::sync::Arc;

use super::fetch::{Answer, Answers, Found};

/// The memory that a consumer shares with others.
pub trait MemoryPool: std::fmt::Debug + Send + Sync {
    /// Returns whether the consumer may take more. `ignored_bytes` are those of the response that it is about to decode.
    fn has_room(&self, ignored_bytes: usize) -> bool;

    /// Waits until the consumer may fetch.
    fn room(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;

    /// Counts bytes that the consumer has allocated.
    fn hold(&self, bytes: usize);

    /// Subtracts bytes that the consumer has freed, or has returned to its caller as records.
    fn release(&self, bytes: usize);
}

/// A consumer's pool, if it has one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Memory(pub(crate) Option<Arc<dyn MemoryPool>>);

/// Bytes that count until this is dropped.
#[derive(Debug, Default)]
pub(super) struct Held(Memory, usize);

impl Memory {
    pub(super) fn is_pooled(&self) -> bool {
        self.0.is_some()
    }

    pub(super) fn has_room(&self, ignored_bytes: usize) -> bool {
        self.0.as_ref().is_none_or(|pool| pool.has_room(ignored_bytes))
    }

    pub(super) async fn room(&self) {
        if let Some(pool) = &self.0 {
            pool.room().await;
        }
    }

    /// Resizes a reservation to the response that has begun to arrive. Returns false if that does not fit.
    pub(super) fn try_resize(&self, reserved: &mut Held, bytes: usize) -> bool {
        let fits = bytes <= reserved.1 || self.has_room(reserved.1);
        *reserved = self.hold(if fits { bytes } else { 0 });
        fits
    }

    /// Counts the batches of a response. If the pool has filled up during the fetch, it drops them, to be fetched again.
    pub(super) fn admit(&self, answers: &mut Answers) -> Held {
        let (has_room, mut bytes) = (self.has_room(0), 0);
        for answer in answers.values_mut() {
            if let Ok(Answer::Found(Found::Batches(fetched))) = answer {
                if !has_room {
                    fetched.bytes = Vec::new();
                }
                bytes += fetched.bytes.len();
            }
        }
        self.hold(bytes)
    }

    pub(super) fn hold(&self, bytes: usize) -> Held {
        let Some(pool) = self.0.as_ref().filter(|_| 0 < bytes) else { return Held::default() };
        pool.hold(bytes);
        Held(self.clone(), bytes)
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        if let Held(Memory(Some(pool)), bytes) = self {
            pool.release(*bytes);
        }
    }
}
