//! Checks that a thread hands over its other tasks before each operation that waits for the disk, and before no other.

use std::cell::Cell;
use std::io::IoSlice;

use ottla_commit_log::{FileError, Files};
use ottla_disk::Disk;

thread_local! {
    static HAS_HANDED_OVER: Cell<bool> = const { Cell::new(false) };
}

fn hands_over<T>(operation: impl FnOnce() -> Result<T, FileError>) -> bool {
    ottla_waiting::set_hand_over(|act| {
        HAS_HANDED_OVER.set(true);
        act();
    });
    HAS_HANDED_OVER.set(false);
    operation().expect("the disk works");
    HAS_HANDED_OVER.get()
}

#[test]
fn only_the_page_cache_is_used_without_a_hand_over() {
    let (root, disk) = (tempfile::tempdir().unwrap(), Disk::new(8));
    let folder = root.path().join("folder");
    let (path, other) = (folder.join("file"), folder.join("other"));
    assert!(hands_over(|| disk.create_folder(&folder)));
    assert!(hands_over(|| disk.facts(&path)), "the kernel has not looked this name up yet");
    assert!(hands_over(|| disk.create(&path)));
    let file = disk.file(&path);
    let descriptor = file.descriptor().unwrap();

    assert!(!hands_over(|| file.write_at(0, &[IoSlice::new(&[7; 100])])));
    assert!(!hands_over(|| file.read_at(0, &mut [0; 200])));

    assert!(hands_over(|| file.sync()));
    assert!(hands_over(|| descriptor.sync()));
    assert!(hands_over(|| file.truncate(1)));
    assert!(hands_over(|| disk.list(&folder)));
    assert!(hands_over(|| disk.rename(&path, &other)));
    assert!(hands_over(|| disk.sync_folder(&folder)));
    assert!(hands_over(|| disk.remove(&other)));
    assert!(hands_over(|| disk.remove_folder(&folder)));
}
