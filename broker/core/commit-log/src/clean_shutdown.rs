//! The clean shutdown marker (`.kafka_cleanshutdown`). It exists only between a clean shutdown and the next start, and
//! holds the epoch of the broker's registration, which proves to the controller that the broker lost no data (KIP-966).

use std::io::IoSlice;
use std::path::Path;

use ottla_vocabulary::{BrokerEpoch, Timestamp};

use crate::files::{FileError, Files, read_dated};
use crate::layout::CLEAN_SHUTDOWN;
use crate::log_directory::LogDirectory;

/// One short line.
const BYTES_MAX: u64 = 4 << 10;

/// The content of the clean shutdown marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CleanShutdown {
    /// The broker epoch. Kafka before 3.8 does not write it.
    pub broker_epoch: Option<BrokerEpoch>,
    /// When the marker was written.
    pub at: Timestamp,
}

impl LogDirectory {
    /// Returns when the last process stopped, if it stopped cleanly.
    pub fn stopped_at(&self) -> Option<Timestamp> {
        self.clean_stop.map(|stop| stop.at)
    }
}

/// Reads the marker. Returns `None` after an unclean shutdown, or on the first start.
///
/// # Errors
/// On an I/O error.
pub fn read(files: &dyn Files, directory: &Path) -> Result<Option<CleanShutdown>, FileError> {
    let found = read_dated(files, &directory.join(CLEAN_SHUTDOWN), BYTES_MAX)?;
    Ok(found.map(|(text, at)| CleanShutdown { broker_epoch: str::from_utf8(&text).ok().and_then(parse), at }))
}

/// Removes the marker, so that a later crash is detected.
///
/// # Errors
/// On an I/O error.
pub fn remove(files: &dyn Files, directory: &Path) -> Result<(), FileError> {
    files.remove(&directory.join(CLEAN_SHUTDOWN))?;
    files.sync_folder(directory)
}

/// Writes the marker. This is the last step of a clean shutdown.
///
/// # Errors
/// On an I/O error.
pub fn write(files: &dyn Files, directory: &Path, broker_epoch: BrokerEpoch) -> Result<(), FileError> {
    let file = files.create(&directory.join(CLEAN_SHUTDOWN))?;
    file.write_at(0, &[IoSlice::new(render(broker_epoch).as_bytes())])?;
    file.sync()?;
    files.sync_folder(directory)
}

fn render(broker_epoch: BrokerEpoch) -> String {
    format!(r#"{{"version":0,"brokerEpoch":{}}}"#, broker_epoch.0)
}

/// Extracts the epoch from the JSON object. Returns `None` for any other text.
fn parse(text: &str) -> Option<BrokerEpoch> {
    let (_, rest) = text.split_once(r#""brokerEpoch""#)?;
    let rest = rest.trim_start().strip_prefix(':')?.trim_start();
    let end = rest.find(|next: char| next != '-' && !next.is_ascii_digit())?;
    rest[..end].parse().ok().map(BrokerEpoch)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_epoch_is_found_where_there_is_one() {
        assert_eq!(render(BrokerEpoch(42)), r#"{"version":0,"brokerEpoch":42}"#);
        assert_eq!(parse(r#"{"version":0,"brokerEpoch":42}"#), Some(BrokerEpoch(42)));
        assert_eq!(parse(r#"{ "brokerEpoch" : -1 , "version" : 0 }"#), Some(BrokerEpoch(-1)));
        for not in ["", "{}", r#"{"version":0,"brokerEpoch":null}"#, r#"{"version":0,"brokerEpoch":4"#] {
            assert_eq!(parse(not), None, "{not}");
        }
    }
}
