//! Reads the status that the mirror of a migration publishes, for `ottla migrate` and the console. `findings` words it.

mod findings;

use ottla_client::{Admin, ClientError, ConsumerSettings};
use ottla_mirroring::migration::{Status, status_topic};
use ottla_vocabulary::Offset;

pub use findings::inspect;
pub use ottla_mirroring::migration::alias_of;

/// The limit of a fetch and of a batch, because the console has little memory.
const BYTES_MAX: usize = 8 << 20;

/// One migration, as far as its status topic has been read.
#[derive(Debug, Default)]
pub struct Migration {
    /// The alias of the source cluster.
    pub alias: String,
    /// The status. It is stale until a summary has been read.
    pub status: Status,
    next: Offset,
}

impl Migration {
    /// Returns a migration of which nothing has been read.
    pub fn new(alias: &str) -> Migration {
        Migration { alias: alias.to_owned(), ..Migration::default() }
    }

    /// Reads the rest of the status topic. If the future is dropped, the next call continues.
    ///
    /// # Errors
    /// If the topic is missing or cannot be read.
    pub async fn catch_up(&mut self, admin: &mut Admin) -> Result<(), ClientError> {
        let topic = status_topic(&self.alias);
        let settings =
            ConsumerSettings { fetch_bytes_max: BYTES_MAX, batch_bytes_max: BYTES_MAX, ..ConsumerSettings::default() };
        let mut consumer = Box::pin(admin.consumer(&topic, settings)).await?;
        if Offset::ZERO < self.next {
            consumer.seek(&[((topic, 0), self.next)].into());
        }
        let ends = Box::pin(consumer.end_offsets()).await?;
        while !consumer.has_reached(&ends) {
            for record in consumer.next().await? {
                self.next = record.offset.next();
                self.status.replay(&record.key.unwrap_or_default(), &record.value.unwrap_or_default());
            }
        }
        Ok(())
    }
}
