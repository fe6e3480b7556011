//! Implements [`ObjectStore`] for S3, Google Cloud Storage, Azure Blob Storage and a shared directory.
//!
//! It knows nothing of what the objects hold, and no type of the crate `object_store` leaves it.

mod backends;
mod bucket;
mod directory;
mod federation;
mod identity;
mod monitored;
mod redact;
mod transport;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, anyhow};
use ottla_config::broker::tiered::{Backend, StoreConfig};
use ottla_store::{ObjectStore, StoreError, Stored};

use crate::bucket::Bucket;
use crate::directory::Directory;
pub use crate::directory::MARKER as DIRECTORY_MARKER;
pub use crate::identity::{AwsIdentity, AwsKeys};
pub use crate::monitored::Monitored;
pub use crate::redact::redact;

/// Creates the client of a store, without contacting it. Its requests need a tokio runtime.
///
/// # Errors
/// If the settings are incomplete, or credentials cannot be read.
pub fn open(config: &StoreConfig) -> Result<Arc<dyn ObjectStore>> {
    let timeout = config.timeout;
    Ok(match config.backend {
        Backend::S3 => Arc::new(Bucket::new(backends::s3(config)?.build()?, timeout)),
        Backend::Gcs => Arc::new(Bucket::new(backends::gcs(config)?.build()?, timeout)),
        Backend::Azure => Arc::new(Bucket::new(backends::azure(config)?.build()?, timeout).with_real_folders()),
        Backend::Directory => Arc::new(Directory::new(config)),
    })
}

/// Bounds the time of a request, and describes its failure.
fn bounded<T>(
    timeout: Duration,
    attempted: String,
    request: impl Future<Output = Result<T>> + Send + 'static,
) -> Stored<T> {
    Box::pin(async move {
        let done = tokio::time::timeout(timeout, request).await;
        let done = done.unwrap_or_else(|_| Err(anyhow!("no response within {timeout:?}")));
        done.map_err(|error| StoreError(format!("{attempted}: {}", redact(&error.to_string()))))
    })
}
