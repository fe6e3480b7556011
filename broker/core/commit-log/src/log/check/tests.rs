//! Each invariant catches a planted corruption.

use std::io::IoSlice;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use ottla_vocabulary::{LeaderEpoch, Now, Offset, Timestamp};

use crate::segment::Segment;
use crate::{Checkpointed, Descriptor, Entry, EpochStart, FileError, FileMetadata, Files, HeldLock, Log, LogFile};

/// A disk that stores nothing. The crates with real ones depend on this one, and cannot reach a log's fields.
#[derive(Debug)]
struct Void;

#[rustfmt::skip]
impl Files for Void {
    fn file(&self, _: &Path) -> Arc<dyn LogFile> { Arc::new(Void) }
    fn create(&self, _: &Path) -> Result<Arc<dyn LogFile>, FileError> { Ok(Arc::new(Void)) }
    fn facts(&self, _: &Path) -> Result<Option<FileMetadata>, FileError> { Ok(None) }
    fn list(&self, _: &Path) -> Result<Vec<Entry>, FileError> { Ok(Vec::new()) }
    fn rename(&self, _: &Path, _: &Path) -> Result<(), FileError> { Ok(()) }
    fn create_folder(&self, _: &Path) -> Result<(), FileError> { Ok(()) }
    fn remove(&self, _: &Path) -> Result<(), FileError> { Ok(()) }
    fn remove_folder(&self, _: &Path) -> Result<(), FileError> { Ok(()) }
    fn sync_folder(&self, _: &Path) -> Result<(), FileError> { Ok(()) }
    fn memory(&self) -> Option<String> { None }
    fn lock(&self, _: &Path) -> Result<Box<dyn HeldLock>, FileError> { unreachable!() }
}

#[rustfmt::skip]
impl LogFile for Void {
    fn read_at(&self, _: u64, _: &mut [u8]) -> Result<usize, FileError> { Ok(0) }
    fn write_at(&self, _: u64, _: &[IoSlice<'_>]) -> Result<(), FileError> { Ok(()) }
    fn sync(&self) -> Result<(), FileError> { Ok(()) }
    fn forget_cached(&self, _: u64) -> Result<(), FileError> { Ok(()) }
    fn truncate(&self, _: u64) -> Result<(), FileError> { Ok(()) }
    fn length(&self) -> Result<u64, FileError> { Ok(0) }
    fn unreadable(&self) -> Option<std::ops::Range<u64>> { None }
    fn descriptor(&self) -> Result<Arc<dyn Descriptor>, FileError> { unreachable!() }
}

fn check(rule: &str, plant: impl FnOnce(&mut Log)) {
    let checkpointed = Checkpointed { clean_stop: true, log_start: Offset(5), ..Checkpointed::default() };
    let (mut log, _) = Log::open(Arc::new(Void), "log".into(), Arc::default(), checkpointed, Now::default()).unwrap();
    plant(&mut log);
    let message = catch_unwind(AssertUnwindSafe(|| log.check())).expect_err(rule).downcast::<String>().unwrap();
    assert!(message.contains(rule), "{message}");
}

#[test]
fn each_invariant_catches_a_planted_corruption() {
    let epoch = |epoch, start| EpochStart { epoch: LeaderEpoch(epoch), start: Offset(start) };
    check("log start <= high watermark", |log| log.high_watermark = Offset(4));
    check("high watermark <= log end", |log| log.high_watermark = Offset(6));
    check("recovery point <= log end", |log| log.recovery_point = Offset(6));
    check("recovery point <= trusted offset", |log| log.trusted = Offset(4));
    check("cleaned offset <= log end", |log| log.cleaned = Offset(6));
    check("start of the last epoch <= log end", |log| log.epochs.entries = vec![epoch(1, 6)]);
    check("epochs out of order", |log| log.epochs.entries = vec![epoch(2, 4), epoch(1, 5)]);
    check("epochs out of order", |log| log.epochs.entries = vec![epoch(1, 5), epoch(2, 4)]);
    if cfg!(debug_assertions) {
        check("segments out of order", |log| log.segments.push(Segment::found(Offset(4), 0, Timestamp(0))));
        check("miscounts its sealed bytes", |log| log.sealed_bytes = 1);
    }
}
