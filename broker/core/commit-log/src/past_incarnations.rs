//! The earlier incarnations ("lives") of a broker whose writes to a log directory are all intact (`.ottla_lives`). With
//! this file, a broker that was killed can prove to the controller that it lost no data, which otherwise takes a clean
//! shutdown (KIP-966).
//!
//! The file names the page cache that it was written through ([`Files::memory`]): as long as that is the same, a killed
//! process has lost nothing. The file is never synced, because it is meaningless after a power failure.

use std::io::IoSlice;
use std::path::Path;

use ottla_vocabulary::{BrokerEpoch, Uuid};

use crate::files::{FileError, Files, read_whole};
use crate::layout::LIVES;

/// The maximum number of remembered lives. A broker in a crash loop forgets the oldest ones.
const LIVES_MAX: usize = 64;
/// Room for one line per life and a few more. The file always has this length and is overwritten in place: a broker
/// that restarts on a full disk could not create a new one, and would be treated as if it had lost power.
const BYTES_MAX: u64 = 4 << 10;

/// The past lives of a broker since it last may have lost data.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PastIncarnations {
    /// The broker epoch of the last life that shut down cleanly.
    pub stopped: Option<BrokerEpoch>,
    /// The incarnation ids of the other lives.
    pub killed: Vec<Uuid>,
}

impl PastIncarnations {
    /// Returns whether a registration belongs to one of these lives, so that nothing written since then is lost.
    pub fn contain(&self, epoch: BrokerEpoch, incarnation: Uuid) -> bool {
        self.stopped == Some(epoch) || self.killed.contains(&incarnation)
    }
}

/// Reads the past lives of a directory.
///
/// # Errors
/// On an I/O error.
pub(crate) fn read(files: &dyn Files, directory: &Path) -> Result<PastIncarnations, FileError> {
    let Some(memory) = files.memory() else { return Ok(PastIncarnations::default()) };
    let text = read_whole(files, &directory.join(LIVES), BYTES_MAX)?;
    Ok(text.and_then(|text| parse(str::from_utf8(&text).ok()?, &memory)).unwrap_or_default())
}

/// Writes the past lives together with the current one, in case the broker is killed.
///
/// # Errors
/// On an I/O error.
pub(crate) fn write(files: &dyn Files, directory: &Path, past: &PastIncarnations, life: Uuid) -> Result<(), FileError> {
    let Some(memory) = files.memory() else { return Ok(()) };
    let path = directory.join(LIVES);
    let has_room = files.facts(&path)?.is_some_and(|metadata| metadata.length == BYTES_MAX);
    let file = if has_room { files.file(&path) } else { files.create(&path)? };
    let mut text = render(past, life, &memory);
    text.extend(std::iter::repeat_n(' ', (BYTES_MAX as usize).saturating_sub(text.len())));
    file.write_at(0, &[IoSlice::new(text.as_bytes())])
}

/// Forgets all lives so far. Called after a failed sync, which can lose writes even though the page cache is the same.
///
/// # Errors
/// On an I/O error.
pub fn forget(files: &dyn Files, directory: &Path) -> Result<(), FileError> {
    files.remove(&directory.join(LIVES))
}

fn render(past: &PastIncarnations, life: Uuid, memory: &str) -> String {
    let killed = &past.killed[past.killed.len().saturating_sub(LIVES_MAX - 1)..];
    let stopped = past.stopped.map(|epoch| format!("stopped={}\n", epoch.0)).unwrap_or_default();
    let killed: String = killed.iter().chain([&life]).map(|life| format!("killed={life}\n")).collect();
    format!("memory={memory}\n{stopped}{killed}end\n")
}

/// Returns `None` for a file that names another page cache or was only partly written.
fn parse(text: &str, memory: &str) -> Option<PastIncarnations> {
    let rest = text
        .strip_prefix("memory=")?
        .strip_prefix(memory)?
        .strip_prefix('\n')?
        .trim_end_matches(' ')
        .strip_suffix("end\n")?;
    let mut past = PastIncarnations::default();
    for line in rest.lines() {
        match line.split_once('=')? {
            ("stopped", epoch) => past.stopped = Some(BrokerEpoch(epoch.parse().ok()?)),
            ("killed", life) => past.killed.push(life.parse().ok()?),
            _ => return None,
        }
    }
    Some(past)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lives_need_the_same_page_cache_and_a_complete_file() {
        let (one, other) = (Uuid([1; 16]), Uuid([2; 16]));
        let past = PastIncarnations { stopped: Some(BrokerEpoch(42)), killed: vec![one] };
        let text = render(&past, other, "here");
        let read = PastIncarnations { killed: vec![one, other], ..past };
        assert_eq!(parse(&text, "here"), Some(read));
        assert_eq!(parse(&text, "her"), None);
        for end in 0..text.len() {
            assert_eq!(parse(&text[..end], "here"), None, "{end}");
        }
    }

    #[test]
    fn a_crash_loop_does_not_overflow_the_file() {
        let mut past = PastIncarnations { stopped: Some(BrokerEpoch(i64::MAX)), killed: Vec::new() };
        for life in 0..200 {
            let text = render(&past, Uuid([life; 16]), "here");
            assert!((text.len() as u64) < BYTES_MAX / 2);
            past = parse(&text, "here").unwrap();
        }
        assert_eq!((past.killed.len(), past.killed.last()), (LIVES_MAX, Some(&Uuid([199; 16]))));
    }
}
