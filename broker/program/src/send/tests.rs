//! Sending bytes and spans over real sockets.

use std::os::fd::BorrowedFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::*;
use ottla_commit_log::{FileError, Files};
use ottla_waiting::{Disk, Work};
use tokio::io::AsyncReadExt;

use crate::shell::Clocks;
use crate::threads::Threads;

fn disks() -> Disks {
    Disks::new(Threads::new(Clocks::start(), 1).unwrap())
}

async fn pair() -> (TcpStream, TcpStream) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (near, far) = tokio::join!(TcpStream::connect(listener.local_addr().unwrap()), listener.accept());
    (near.unwrap(), far.unwrap().0)
}

/// A connection in plaintext and one over TLS.
async fn both_pairs() -> [(Stream, Stream); 2] {
    let (near, far) = pair().await;
    [(Stream::Plain(near.into()), Stream::Plain(far.into())), crate::tls::tests::pair().await]
}

#[tokio::test]
async fn bytes_and_spans_arrive_in_order_copied_encrypted_or_sent_from_the_file() {
    let folder = tempfile::tempdir().unwrap();
    let disk = ottla_disk::Disk::new(16);
    let file = disk.create(&folder.path().join("file")).unwrap();
    let content: Vec<u8> = (0..200_000u32).map(|place| (place / 7) as u8).collect();
    file.write_at(0, &[io::IoSlice::new(&content)]).unwrap();
    for length in [10u32, 65_536 - 4, 150_000] {
        for (mut near, mut far) in both_pairs().await {
            let splice = |at, position| Splice {
                at,
                descriptor: file.descriptor().unwrap(),
                position,
                length,
                disk: Disk(1),
                work: Work::Read,
            };
            let reply = Reply {
                bytes: b"headmiddletail".to_vec(),
                splices: vec![splice(4, 5), splice(10, 50_000)],
                ..Reply::default()
            };
            let span = |from: usize| &content[from..from + length as usize];
            let expected = [b"head", span(5), b"middle", span(50_000), b"tail"].concat();
            let sending = async move {
                send(&mut near, &disks(), reply).await.unwrap();
                near.close().await;
            };
            let mut received = Vec::new();
            let (_, read) = tokio::join!(sending, far.read_to_end(&mut received));
            read.unwrap();
            assert!(received == expected, "{length} {}", far.form());
        }
    }
}

/// A file of which the page cache has only the first and the last byte. Counts the bytes of its blocking reads.
#[derive(Debug)]
struct Uncached {
    file: Arc<dyn Descriptor>,
    read_bytes: Arc<AtomicUsize>,
    has_fd: bool,
}

impl Descriptor for Uncached {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
        self.read_bytes.fetch_add(buffer.len(), Ordering::Relaxed);
        self.file.read_at(position, buffer)
    }

    fn read_cached(&self, position: u64, buffer: &mut [u8]) -> Result<Option<usize>, FileError> {
        [0, 99_999].contains(&position).then(|| self.file.read_at(position, &mut buffer[..1])).transpose()
    }

    fn sync(&self) -> Result<(), FileError> {
        self.file.sync()
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        self.file.fd().filter(|_| self.has_fd)
    }
}

#[tokio::test]
async fn spans_that_are_not_cached_are_read_before_they_are_sent() {
    let folder = tempfile::tempdir().unwrap();
    let disk = ottla_disk::Disk::new(16);
    let file = disk.create(&folder.path().join("file")).unwrap();
    let content = vec![7; 100_000];
    file.write_at(0, &[io::IoSlice::new(&content)]).unwrap();
    for (length, has_fd) in [(100u32, true), (100_000, true), (100_000, false)] {
        for (mut near, mut far) in both_pairs().await {
            let read_bytes = Arc::new(AtomicUsize::new(0));
            let descriptor =
                Arc::new(Uncached { file: file.descriptor().unwrap(), read_bytes: Arc::clone(&read_bytes), has_fd });
            let splice = Splice { at: 0, descriptor, position: 0, length, disk: Disk(1), work: Work::Read };
            let reply = Reply { bytes: Vec::new(), splices: vec![splice], ..Reply::default() };
            let sending = async move {
                send(&mut near, &disks(), reply).await.unwrap();
                near.close().await;
            };
            let mut received = Vec::new();
            let (_, read) = tokio::join!(sending, far.read_to_end(&mut received));
            read.unwrap();
            assert!(received == content[..length as usize], "{length} {}", far.form());
            assert_eq!(read_bytes.load(Ordering::Relaxed), length as usize, "{}", far.form());
        }
    }
}

#[tokio::test]
async fn a_file_that_ends_early_ends_the_connection() {
    let folder = tempfile::tempdir().unwrap();
    let disk = ottla_disk::Disk::new(16);
    let file = disk.create(&folder.path().join("file")).unwrap();
    file.write_at(0, &[io::IoSlice::new(&[1; 20_000])]).unwrap();
    for (mut near, _far) in both_pairs().await {
        for length in [100u32, 30_000] {
            let splice = Splice {
                at: 0,
                descriptor: file.descriptor().unwrap(),
                position: 19_950,
                length,
                disk: Disk(1),
                work: Work::Read,
            };
            let reply = Reply { bytes: Vec::new(), splices: vec![splice], ..Reply::default() };
            assert_eq!(send(&mut near, &disks(), reply).await.unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
        }
    }
}

#[tokio::test]
async fn a_peer_that_never_reads_is_given_up() {
    let pairs = both_pairs().await;
    tokio::time::pause();
    for (mut near, _far) in pairs {
        let reply = Reply { bytes: vec![0; 128 << 20], splices: Vec::new(), ..Reply::default() };
        assert_eq!(send(&mut near, &disks(), reply).await.unwrap_err().kind(), io::ErrorKind::TimedOut);
    }
}

#[tokio::test]
async fn a_response_that_waits_for_a_hanging_disk_is_given_up_and_releases_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let file = ottla_disk::Disk::new(16).create(&folder.path().join("file")).unwrap();
    // Nothing runs the jobs of this runtime.
    let hanging = Disks::new(Arc::new(ottla_waiting::simulation::Simulated::new(1)));
    let pairs = both_pairs().await;
    tokio::time::pause();
    for (mut near, _far) in pairs {
        let read_bytes = Arc::new(AtomicUsize::new(0));
        let descriptor =
            Arc::new(Uncached { file: file.descriptor().unwrap(), read_bytes: Arc::clone(&read_bytes), has_fd: true });
        let splice = Splice { at: 0, descriptor, position: 0, length: 100_000, disk: Disk(1), work: Work::Read };
        let reply = Reply { bytes: Vec::new(), splices: vec![splice], ..Reply::default() };
        let sent = tokio::time::timeout(2 * STALL_MAX, send(&mut near, &hanging, reply)).await;
        assert_eq!(sent.expect("it gives up").unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert_eq!(Arc::strong_count(&read_bytes), 1, "no copy of the descriptor is left");
    }
}

/// Where [`COPIED_BYTES_MAX`] comes from: `cargo test -p ottla-broker --profile published sending_from -- --ignored --nocapture`.
#[tokio::test]
#[ignore = "a measurement"]
async fn sending_from_memory_and_from_the_file_compared() {
    let folder = tempfile::tempdir().unwrap();
    let disk = ottla_disk::Disk::new(16);
    let file = disk.create(&folder.path().join("file")).unwrap();
    file.write_at(0, &[io::IoSlice::new(&vec![7; 1 << 20])]).unwrap();
    for length in [1u32 << 10, 4 << 10, 16 << 10, 32 << 10, 64 << 10, 256 << 10, 1 << 20] {
        for copied_max in [0, u64::MAX] {
            let (near, mut far) = pair().await;
            let reader = tokio::spawn(async move {
                let mut buffer = vec![0; 1 << 20];
                while matches!(far.read(&mut buffer).await, Ok(1..)) {}
            });
            let rounds = (256 << 20) / length.max(16 << 10);
            let start = Instant::now();
            for _ in 0..rounds {
                let splice = Splice {
                    at: 60,
                    descriptor: file.descriptor().unwrap(),
                    position: 0,
                    length,
                    disk: Disk(1),
                    work: Work::Read,
                };
                let reply = Reply { bytes: vec![1; 80], splices: vec![splice], ..Reply::default() };
                send_copying(&near, &disks(), &reply, copied_max).await.unwrap();
            }
            let micros = start.elapsed().as_secs_f64() * 1e6 / f64::from(rounds);
            println!("{length:>8} bytes, {}: {micros:.1} µs", if copied_max == 0 { "sendfile" } else { "copied  " });
            drop(near);
            reader.await.unwrap();
        }
    }
}
