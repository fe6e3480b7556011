//! The seam to an object store. `objects` implements it for real stores, and `simulation` in memory.

use std::ops::Range;
use std::pin::Pin;

/// The name of the folder for the parcels of diskless topics, in a cluster's folder.
pub const PARCELS: &str = "parcels";

/// The outcome of a request. It arrives within a bounded time. A write that failed may still take effect, even later.
pub type Stored<T> = Pin<Box<dyn Future<Output = Result<T, StoreError>> + Send>>;

/// A failed request. The message names the operation and the cause.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct StoreError(pub String);

/// Objects under keys whose parts are separated by `/`.
pub trait ObjectStore: std::fmt::Debug + Send + Sync + 'static {
    /// Creates or replaces an object. It becomes visible only when it is complete and durable.
    fn put(&self, key: &str, bytes: Vec<u8>) -> Stored<()>;

    /// Reads an object, if it exists.
    fn get(&self, key: &str) -> Stored<Option<Vec<u8>>>;

    /// Reads a non-empty range of an object, if that exists. Beyond the object's end, it fails or returns fewer bytes.
    /// By default, it transfers the whole object.
    fn get_range(&self, key: &str, range: Range<u64>) -> Stored<Option<Vec<u8>>> {
        let (whole, range) = (self.get(key), range.start as usize..range.end as usize);
        Box::pin(async move { Ok(whole.await?.map(|bytes| bytes.get(range).unwrap_or_default().to_vec())) })
    }

    /// Returns the names of the objects and folders directly in a folder, in any order.
    fn list(&self, folder: &str) -> Stored<Vec<String>>;

    /// Deletes an object, if it exists.
    fn delete(&self, key: &str) -> Stored<()>;

    /// Deletes everything in and below a folder. No object may have the folder's own name.
    fn delete_folder(&self, folder: &str) -> Stored<()>;
}
