//! Syncs a whole file system with `syncfs`, where that is as safe as syncing each file.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use ottla_commit_log::{FileError, FileOperation};

use crate::fault::refuse;
use crate::lock::DirectoryLock;

/// Fewer folders are synced one by one, because `syncfs` also waits for the data of other programs.
const FOLDERS_MIN: usize = 128;

/// Older kernels drop the errors of file writes (before 5.8) or of the journal (before 5.17).
const KERNEL_MIN: (u32, u32) = (5, 17);

/// The magic numbers of ext4 and XFS. Others, such as FUSE, may not pass the call on to their storage.
const TRUSTED: [u32; 2] = [0xef53, 0x5846_5342];

/// Implements [`ottla_commit_log::HeldLock::sync_together`].
pub(crate) fn sync(lock: &DirectoryLock, folders: &[&Path]) -> Result<bool, FileError> {
    if folders.len() < FOLDERS_MIN || !covers(lock.file(), folders) {
        return Ok(false);
    }
    // The call reports every write error since its file was opened, even those that another sync has reported.
    rustix::fs::syncfs(lock.file()).map_err(|error| refuse(FileOperation::Sync, &lock.path, &error.into()))?;
    Ok(true)
}

fn covers(file: &File, folders: &[&Path]) -> bool {
    let Ok(own) = file.metadata() else { return false };
    Some(KERNEL_MIN) <= version(&rustix::system::uname().release().to_string_lossy())
        && rustix::fs::fstatfs(file).is_ok_and(|found| TRUSTED.contains(&(found.f_type as u32)))
        // A partition's folder may be a link to another disk.
        && folders.iter().all(|folder| fs::metadata(folder).is_ok_and(|found| found.dev() == own.dev()))
}

fn version(release: &str) -> Option<(u32, u32)> {
    let mut numbers = release.split(|next: char| !next.is_ascii_digit()).map(|number| number.parse().ok());
    numbers.next()?.zip(numbers.next()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kernel_releases_are_compared_by_number() {
        for (release, is_trusted) in [("5.4.0-1103-aws", false), ("5.17-rc8", true), ("6.1.0+", true), ("", false)] {
            assert_eq!(Some(KERNEL_MIN) <= version(release), is_trusted, "{release}");
        }
    }

    #[test]
    fn a_folder_on_another_file_system_is_not_claimed_to_be_synced() {
        let folder = tempfile::tempdir().unwrap();
        let lock = DirectoryLock::take(&folder.path().join(".lock")).unwrap();
        let mut folders = vec![folder.path(); FOLDERS_MIN];
        folders.push(Path::new("/proc"));
        assert_eq!(sync(&lock, &folders), Ok(false));
    }
}
