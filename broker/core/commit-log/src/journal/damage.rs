//! Tells a damaged journal from a torn write, and keeps the evidence.
//!
//! Nothing says whose records a damaged page had. So every log with a lease gets the mark [`DAMAGED`], and counts as having
//! lost synced records until its owner removes the mark.

use std::io::IoSlice;
use std::path::{Path, PathBuf};

use super::lease::is_lease;
use super::pages::{PAGE_BYTES, Pages, Progress};
use crate::files::{FileError, Files};
use crate::layout::{DAMAGED, DAMAGED_JOURNAL, JOURNAL, PartitionFolder};
use crate::{meta_properties, past_incarnations};

/// Returns whether a page is missing that was synced and is still needed. `found` has the progress of each page of the file.
pub(super) fn is_damaged(found: &[Option<Progress>]) -> bool {
    let Some(latest) = latest_progress(found) else { return false };
    (latest.freed..latest.written).any(|number| match found.get(latest.slot(number) as usize) {
        // A page from an earlier round of the ring means that the disk has dropped a write.
        Some(Some(page)) => page.written + latest.page_count <= number,
        Some(None) | None => true,
    })
}

/// Marks the logs that may lack records. After a crash, the next start repeats this.
pub(super) fn mark_logs(files: &dyn Files, directory: &Path) -> Result<(), FileError> {
    // The file may be gone already.
    let _refused = past_incarnations::forget(files, directory);
    for entry in files.list(directory)?.into_iter().filter(|entry| entry.is_folder) {
        let folder = directory.join(&entry.name);
        let is_partition = matches!(PartitionFolder::of(&entry.name), PartitionFolder::Partition(_));
        if is_partition && files.list(&folder)?.iter().any(|file| is_lease(&file.name)) {
            files.create(&folder.join(DAMAGED))?;
            files.sync_folder(&folder)?;
        }
    }
    Ok(())
}

/// Renames the journal, once the logs are marked.
pub(super) fn set_aside(files: &dyn Files, directory: &Path) -> Result<(), FileError> {
    meta_properties::change_marks(files, directory, |marks| marks.has_journal = false)?;
    let path = |number: u32| directory.join(format!("{DAMAGED_JOURNAL}{number}"));
    let mut number = 1;
    while files.facts(&path(number))?.is_some() {
        number += 1;
    }
    files.rename(&directory.join(JOURNAL), &path(number))?;
    files.sync_folder(directory)
}

/// Makes room on a full disk: cuts a replayed journal to one header, which still counts as damaged.
pub(super) fn shrink(files: &dyn Files, directory: &Path, found: &[Option<Progress>]) -> Result<(), FileError> {
    let progress = latest_progress(found).expect("only its progress shows that a journal is damaged");
    let file = files.file(&directory.join(JOURNAL));
    file.write_at(0, &[IoSlice::new(&Pages::header(progress))])?;
    file.sync()?;
    file.truncate(PAGE_BYTES as u64)?;
    file.sync()
}

/// Returns the journals that [`set_aside`] has renamed.
pub(crate) fn kept_files(files: &dyn Files, directory: &Path) -> Result<Vec<PathBuf>, FileError> {
    let kept = files.list(directory)?.into_iter().filter(|entry| !entry.is_folder);
    Ok(kept.filter(|entry| entry.name.starts_with(DAMAGED_JOURNAL)).map(|entry| directory.join(entry.name)).collect())
}

fn latest_progress(found: &[Option<Progress>]) -> Option<Progress> {
    let latest = found.iter().flatten().max_by_key(|progress| progress.written)?;
    let freed = found.iter().flatten().map(|progress| progress.freed).fold(0, u64::max);
    Some(Progress { freed, ..*latest })
}
