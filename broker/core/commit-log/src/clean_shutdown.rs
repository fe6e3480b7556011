//! The clean shutdown marker (`.kafka_cleanshutdown`). It exists only between a clean shutdown and the next start, and
//! holds the epoch of the broker's registration, which proves to the controller that the broker lost no data (KIP-966).
//!
//! It also lists the broker's earlier downtimes, in a field that Kafka ignores. The broker may stop again before a group
//! coordinator has taken them into account.

use std::io::IoSlice;
use std::ops::Range;
use std::path::Path;

use ottla_vocabulary::{BrokerEpoch, Timestamp};

use crate::files::{FileError, Files, read_dated};
use crate::layout::CLEAN_SHUTDOWN;
use crate::log_directory::LogDirectory;

/// The most downtimes in a marker, which has to fit into [`BYTES_MAX`].
const DOWNTIMES_MAX: usize = 32;
/// One line.
const BYTES_MAX: u64 = 4 << 10;

/// The content of the clean shutdown marker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CleanShutdown {
    /// The broker epoch. Kafka before 3.8 does not write it.
    pub broker_epoch: Option<BrokerEpoch>,
    /// When the marker was written.
    pub at: Timestamp,
    /// The downtimes before that, oldest first.
    pub downtimes: Vec<Range<Timestamp>>,
}

/// Returns the times for which a broker that starts `now` has been down, oldest first. After a crash it is unknown when
/// the broker ran, so all earlier time counts.
pub fn downtimes<'a>(directories: impl Iterator<Item = &'a LogDirectory>, now: Timestamp) -> Vec<Range<Timestamp>> {
    let last = directories.filter_map(|directory| directory.clean_stop.as_ref()).max_by_key(|stop| stop.at);
    let (earlier, stopped_at) = last.map_or((&[][..], Timestamp(0)), |stop| (&stop.downtimes[..], stop.at));
    extended(earlier, stopped_at..now)
}

/// Reads the marker. Returns `None` after an unclean shutdown, or on the first start.
///
/// # Errors
/// On an I/O error.
pub fn read(files: &dyn Files, directory: &Path) -> Result<Option<CleanShutdown>, FileError> {
    let found = read_dated(files, &directory.join(CLEAN_SHUTDOWN), BYTES_MAX)?;
    let Some((bytes, at)) = found else { return Ok(None) };
    let text = str::from_utf8(&bytes).unwrap_or_default();
    Ok(Some(CleanShutdown { broker_epoch: parse(text), at, downtimes: parse_downtimes(text).unwrap_or_default() }))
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
pub fn write(
    files: &dyn Files,
    directory: &Path,
    broker_epoch: BrokerEpoch,
    downtimes: &[Range<Timestamp>],
) -> Result<(), FileError> {
    let file = files.create(&directory.join(CLEAN_SHUTDOWN))?;
    file.write_at(0, &[IoSlice::new(render(broker_epoch, downtimes).as_bytes())])?;
    file.sync()?;
    files.sync_folder(directory)
}

/// Appends a downtime. If there are too many, the oldest two become one, since counting too much only delays an expiry.
fn extended(earlier: &[Range<Timestamp>], last: Range<Timestamp>) -> Vec<Range<Timestamp>> {
    let mut all = Vec::from_iter(earlier.iter().cloned().chain([last]).filter(|downtime| !downtime.is_empty()));
    while DOWNTIMES_MAX < all.len() {
        let oldest = all.remove(0);
        all[0].start = oldest.start;
    }
    all
}

fn render(broker_epoch: BrokerEpoch, downtimes: &[Range<Timestamp>]) -> String {
    let downtimes = Vec::from_iter(downtimes.iter().map(|one| format!("{}..{}", one.start.0, one.end.0))).join(" ");
    format!(r#"{{"version":0,"brokerEpoch":{},"downtimes":"{downtimes}"}}"#, broker_epoch.0)
}

/// Extracts the epoch from the JSON object. Returns `None` for any other text.
fn parse(text: &str) -> Option<BrokerEpoch> {
    let (_, rest) = text.split_once(r#""brokerEpoch""#)?;
    let rest = rest.trim_start().strip_prefix(':')?.trim_start();
    let end = rest.find(|next: char| next != '-' && !next.is_ascii_digit())?;
    rest[..end].parse().ok().map(BrokerEpoch)
}

fn parse_downtimes(text: &str) -> Option<Vec<Range<Timestamp>>> {
    let (list, _) = text.split_once(r#""downtimes":""#)?.1.split_once('"')?;
    let parse_one = |one: &str| {
        let (start, end) = one.split_once("..")?;
        Some(Timestamp(start.parse().ok()?)..Timestamp(end.parse().ok()?))
    };
    list.split_whitespace().map(parse_one).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_epoch_is_found_where_there_is_one() {
        assert_eq!(render(BrokerEpoch(42), &[]), r#"{"version":0,"brokerEpoch":42,"downtimes":""}"#);
        assert_eq!(parse(r#"{"version":0,"brokerEpoch":42}"#), Some(BrokerEpoch(42)));
        assert_eq!(parse(r#"{ "brokerEpoch" : -1 , "version" : 0 }"#), Some(BrokerEpoch(-1)));
        for not in ["", "{}", r#"{"version":0,"brokerEpoch":null}"#, r#"{"version":0,"brokerEpoch":4"#] {
            assert_eq!(parse(not), None, "{not}");
        }
    }

    #[test]
    fn no_downtime_is_lost_however_often_a_broker_stops() {
        let downtime = |number: i64| Timestamp((1 << 60) + 10 * number)..Timestamp((1 << 60) + 10 * number + 5);
        let all = (0..100).fold(Vec::new(), |all, number| extended(&all, downtime(number)));
        assert!((0..100).all(|number| all.iter().any(|kept| kept.contains(&downtime(number).start))));
        assert_eq!(all.last(), Some(&downtime(99)));
        let text = render(BrokerEpoch(42), &all);
        assert!(text.len() as u64 <= BYTES_MAX);
        assert_eq!((parse(&text), parse_downtimes(&text)), (Some(BrokerEpoch(42)), Some(all)));
    }
}
