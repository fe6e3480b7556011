//! Waits for a pod's rack in the mirror's image, which has no shell.

use std::path::Path;
use std::time::Duration;

/// Returns once the file has content, or after this many seconds.
pub(crate) fn wait(file: &Path, seconds: u32, mut sleep: impl FnMut(Duration)) {
    for _ in 0..seconds {
        if file.metadata().is_ok_and(|metadata| metadata.len() != 0) {
            return;
        }
        sleep(Duration::from_secs(1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_ends_with_the_rack_or_at_the_limit() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("rack.id");
        let mut waited = Duration::ZERO;
        wait(&file, 5, |pause| waited += pause);
        assert_eq!(waited, Duration::from_secs(5));
        let mut contents = ["", "zone-a"].into_iter();
        wait(&file, 5, |_| std::fs::write(&file, contents.next().unwrap()).unwrap());
        assert_eq!(contents.next(), None);
    }
}
