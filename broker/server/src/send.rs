//! Writes a response to its socket: encoded bytes, interleaved with spans of files.
//!
//! Large spans go out by `sendfile`, so that their bytes never enter the process. Small spans are read and written
//! together with the surrounding bytes, because an extra system call costs more than the copy. Bytes that are not in
//! the page cache are first read on a thread of their disk, so a connection's thread never blocks on one. If a file was
//! truncated and ends within a span, the connection is closed, because the response's length has already been sent.
//!
//! Over TLS everything must be encrypted in the process, so bytes and spans are assembled into chunks of bounded size.

use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use ottla_api::{Reply, Splice};
use ottla_commit_log::Descriptor;
use ottla_waiting::{Disks, Work};
use rustix::net::SendFlags;
use tokio::io::{AsyncWriteExt, Interest};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

use crate::socket::Socket;
use crate::stream::Stream;

/// Responses whose spans total at most this many bytes are sent from memory. Measured on loopback: below this size, the
/// extra system call of `sendfile` costs more than reading the bytes.
const COPIED_BYTES_MAX: u64 = 32 * 1024;
/// How much is read from a disk at a time before it is sent: enough for good throughput, but little memory.
const FETCHED_BYTES: usize = 1 << 20;
/// How long a response may make no progress, because of the peer or the disk, before the connection is closed. The
/// response holds memory and open files meanwhile.
const STALL_MAX: Duration = Duration::from_secs(60);

/// The size of a chunk to encrypt and send: four TLS records, which is as much as rustls buffers for a slow peer.
const ENCRYPTED_BYTES: usize = 64 << 10;

/// Sends a whole reply.
pub(crate) async fn send<D: Descriptor + AsFd>(stream: &mut Stream, disks: &Disks, reply: Reply<D>) -> io::Result<()> {
    match stream {
        Stream::Plain(socket) => send_copying(socket.tcp(), disks, &reply, COPIED_BYTES_MAX).await,
        Stream::Tls(stream) => send_encrypted(stream, disks, &reply).await,
    }
}

async fn send_encrypted<D: Descriptor>(
    stream: &mut TlsStream<Socket>,
    disks: &Disks,
    reply: &Reply<D>,
) -> io::Result<()> {
    if reply.splices.is_empty() {
        encrypt(stream, &reply.bytes).await?;
        return in_time(stream.flush()).await;
    }
    let mut piece = Vec::with_capacity((reply.length() as usize).min(ENCRYPTED_BYTES));
    let mut sent = 0;
    for splice in &reply.splices {
        add_bytes(stream, &mut piece, &reply.bytes[sent..splice.at]).await?;
        sent = splice.at;
        add_span(stream, disks, &mut piece, splice).await?;
    }
    add_bytes(stream, &mut piece, &reply.bytes[sent..]).await?;
    encrypt(stream, &piece).await?;
    in_time(stream.flush()).await
}

/// Appends bytes to a chunk, and sends the chunk whenever it is full.
async fn add_bytes(stream: &mut TlsStream<Socket>, piece: &mut Vec<u8>, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        make_room(stream, piece).await?;
        let (now, later) = bytes.split_at(bytes.len().min(ENCRYPTED_BYTES - piece.len()));
        piece.extend_from_slice(now);
        bytes = later;
    }
    Ok(())
}

/// Appends a span to a chunk, and sends the chunk whenever it is full.
async fn add_span<D: Descriptor>(
    stream: &mut TlsStream<Socket>,
    disks: &Disks,
    piece: &mut Vec<u8>,
    splice: &Splice<D>,
) -> io::Result<()> {
    let (mut position, end) = (splice.position, splice.position + u64::from(splice.length));
    while position < end {
        make_room(stream, piece).await?;
        let length = ((end - position) as usize).min(ENCRYPTED_BYTES - piece.len());
        read_onto(piece, disks, splice, position, length).await?;
        position += length as u64;
    }
    Ok(())
}

async fn make_room(stream: &mut TlsStream<Socket>, piece: &mut Vec<u8>) -> io::Result<()> {
    if piece.len() == ENCRYPTED_BYTES {
        encrypt(stream, piece).await?;
        piece.clear();
    }
    Ok(())
}

async fn encrypt(stream: &mut TlsStream<Socket>, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        let sent = in_time(stream.write(bytes)).await?;
        bytes = &bytes[sent..];
    }
    Ok(())
}

async fn send_copying<D: Descriptor + AsFd>(
    stream: &TcpStream,
    disks: &Disks,
    reply: &Reply<D>,
    copied_max: u64,
) -> io::Result<()> {
    let spliced: u64 = reply.splices.iter().map(|splice| u64::from(splice.length)).sum();
    if spliced == 0 {
        return send_bytes(stream, &reply.bytes, SendFlags::empty()).await;
    }
    if spliced <= copied_max {
        return send_bytes(stream, &gather(disks, reply).await?, SendFlags::empty()).await;
    }
    let mut sent = 0;
    for splice in &reply.splices {
        if sent < splice.at {
            send_bytes(stream, &reply.bytes[sent..splice.at], SendFlags::MORE).await?;
            sent = splice.at;
        }
        send_file(stream, disks, splice).await?;
    }
    if sent < reply.bytes.len() {
        send_bytes(stream, &reply.bytes[sent..], SendFlags::empty()).await?;
    }
    Ok(())
}

async fn gather<D: Descriptor>(disks: &Disks, reply: &Reply<D>) -> io::Result<Vec<u8>> {
    let mut whole = Vec::with_capacity(reply.length() as usize);
    let mut sent = 0;
    for splice in &reply.splices {
        whole.extend_from_slice(&reply.bytes[sent..splice.at]);
        sent = splice.at;
        read_onto(&mut whole, disks, splice, splice.position, splice.length as usize).await?;
    }
    whole.extend_from_slice(&reply.bytes[sent..]);
    Ok(whole)
}

/// Appends part of a span to the buffer.
async fn read_onto<D: Descriptor>(
    buffer: &mut Vec<u8>,
    disks: &Disks,
    splice: &Splice<D>,
    position: u64,
    length: usize,
) -> io::Result<()> {
    let from = buffer.len();
    buffer.resize(from + length, 0);
    let cached = splice.descriptor.read_cached(position, &mut buffer[from..]).map_err(io::Error::other)?;
    if cached != Some(length) {
        buffer[from..].copy_from_slice(&fetch(disks, splice, position, length).await?);
    }
    Ok(())
}

/// Reads bytes on a thread of their disk. This also loads them into the page cache for `sendfile`.
async fn fetch<D: Descriptor>(disks: &Disks, splice: &Splice<D>, position: u64, length: usize) -> io::Result<Vec<u8>> {
    let descriptor = splice.descriptor.clone();
    let reading = disks.run_cancellable(splice.disk, Work::Serve, move || {
        let mut bytes = vec![0; length];
        descriptor.read_at(position, &mut bytes).map(|read| (read, bytes))
    });
    let hangs = |_elapsed| io::Error::new(io::ErrorKind::TimedOut, "the disk did not return the records for a minute");
    let (read, bytes) = tokio::time::timeout(STALL_MAX, reading).await.map_err(hangs)?.map_err(io::Error::other)?;
    if read < length { Err(short(splice)) } else { Ok(bytes) }
}

/// Returns whether a range of a file is in the page cache. Checks only its ends, assuming that the bytes between them
/// were written or read at the same time.
fn is_cached<D: Descriptor>(splice: &Splice<D>, position: u64, length: usize) -> io::Result<bool> {
    for place in [position, position + length as u64 - 1] {
        if splice.descriptor.read_cached(place, &mut [0]).map_err(io::Error::other)?.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}

fn short<D>(splice: &Splice<D>) -> io::Error {
    let Splice { position, length, .. } = splice;
    io::Error::new(
        io::ErrorKind::UnexpectedEof,
        format!("a file ended within the {length} bytes at {position} to be sent"),
    )
}

async fn send_bytes(stream: &TcpStream, mut bytes: &[u8], flags: SendFlags) -> io::Result<()> {
    let flags = flags | SendFlags::NOSIGNAL;
    while !bytes.is_empty() {
        let sent = writing(stream, || Ok(rustix::net::send(stream.as_fd(), bytes, flags)?)).await?;
        bytes = &bytes[sent..];
    }
    Ok(())
}

async fn send_file<D: Descriptor + AsFd>(stream: &TcpStream, disks: &Disks, splice: &Splice<D>) -> io::Result<()> {
    let (mut position, mut cached_to) = (splice.position, splice.position);
    let end = splice.position + u64::from(splice.length);
    while position < end {
        if cached_to <= position {
            let length = ((end - position) as usize).min(FETCHED_BYTES);
            if !is_cached(splice, position, length)? {
                fetch(disks, splice, position, length).await?;
            }
            cached_to = position + length as u64;
        }
        let count = (cached_to - position) as usize;
        let attempt = || {
            let mut from = position;
            Ok(rustix::fs::sendfile(stream.as_fd(), splice.descriptor.as_fd(), Some(&mut from), count)?)
        };
        match writing(stream, attempt).await? {
            0 => return Err(short(splice)),
            sent => position += sent as u64,
        }
    }
    Ok(())
}

/// Performs a write, and retries it when the socket becomes writable if it would block.
async fn writing(stream: &TcpStream, mut write: impl FnMut() -> io::Result<usize>) -> io::Result<usize> {
    loop {
        match stream.try_io(Interest::WRITABLE, &mut write) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                in_time(stream.writable()).await?;
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            done => return done,
        }
    }
}

/// Waits for a write to make progress, for at most [`STALL_MAX`].
async fn in_time<T>(taking: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    tokio::time::timeout(STALL_MAX, taking).await.unwrap_or_else(|_elapsed| {
        Err(io::Error::new(io::ErrorKind::TimedOut, "the peer did not read its response for a minute"))
    })
}

#[cfg(test)]
mod tests {
    use std::os::fd::BorrowedFd;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use ottla_commit_log::{FileError, Files, LogFile};
    use ottla_waiting::Disk;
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
                };
                let reply = Reply {
                    bytes: b"headmiddletail".to_vec(),
                    splices: vec![splice(4, 5), splice(10, 50_000)],
                    mute_ms: 0,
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

    /// A file that is never in the page cache. Counts the bytes of its blocking reads.
    #[derive(Clone, Debug)]
    struct Uncached {
        file: ottla_disk::OpenFile,
        read_bytes: Arc<AtomicUsize>,
    }

    impl Descriptor for Uncached {
        fn read_at(&self, position: u64, buffer: &mut [u8]) -> Result<usize, FileError> {
            self.read_bytes.fetch_add(buffer.len(), Ordering::Relaxed);
            self.file.read_at(position, buffer)
        }

        fn read_cached(&self, _position: u64, _buffer: &mut [u8]) -> Result<Option<usize>, FileError> {
            Ok(None)
        }

        fn sync(&self) -> Result<(), FileError> {
            self.file.sync()
        }
    }

    impl AsFd for Uncached {
        fn as_fd(&self) -> BorrowedFd<'_> {
            self.file.as_fd()
        }
    }

    #[tokio::test]
    async fn spans_that_are_not_cached_are_read_before_they_are_sent() {
        let folder = tempfile::tempdir().unwrap();
        let disk = ottla_disk::Disk::new(16);
        let file = disk.create(&folder.path().join("file")).unwrap();
        let content = vec![7; 100_000];
        file.write_at(0, &[io::IoSlice::new(&content)]).unwrap();
        for length in [100u32, 100_000] {
            for (mut near, mut far) in both_pairs().await {
                let read_bytes = Arc::new(AtomicUsize::new(0));
                let descriptor = Uncached { file: file.descriptor().unwrap(), read_bytes: Arc::clone(&read_bytes) };
                let splice = Splice { at: 0, descriptor, position: 0, length, disk: Disk(1) };
                let reply = Reply { bytes: Vec::new(), splices: vec![splice], mute_ms: 0 };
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
                let splice =
                    Splice { at: 0, descriptor: file.descriptor().unwrap(), position: 19_950, length, disk: Disk(1) };
                let reply = Reply { bytes: Vec::new(), splices: vec![splice], mute_ms: 0 };
                assert_eq!(send(&mut near, &disks(), reply).await.unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
            }
        }
    }

    #[tokio::test]
    async fn a_peer_that_never_reads_is_given_up() {
        let pairs = both_pairs().await;
        tokio::time::pause();
        for (mut near, _far) in pairs {
            let reply = Reply::<crate::shell::OpenFile> { bytes: vec![0; 128 << 20], splices: Vec::new(), mute_ms: 0 };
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
            let descriptor = Uncached { file: file.descriptor().unwrap(), read_bytes: Arc::clone(&read_bytes) };
            let splice = Splice { at: 0, descriptor, position: 0, length: 100_000, disk: Disk(1) };
            let reply = Reply { bytes: Vec::new(), splices: vec![splice], mute_ms: 0 };
            let sent = tokio::time::timeout(2 * STALL_MAX, send(&mut near, &hanging, reply)).await;
            assert_eq!(sent.expect("it gives up").unwrap_err().kind(), io::ErrorKind::TimedOut);
            assert_eq!(Arc::strong_count(&read_bytes), 1, "no copy of the descriptor is left");
        }
    }

    /// Where [`COPIED_BYTES_MAX`] comes from: `cargo test -p ottla-server --release sending_from -- --ignored --nocapture`.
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
                let start = std::time::Instant::now();
                for _ in 0..rounds {
                    let splice =
                        Splice { at: 60, descriptor: file.descriptor().unwrap(), position: 0, length, disk: Disk(1) };
                    let reply = Reply { bytes: vec![1; 80], splices: vec![splice], mute_ms: 0 };
                    send_copying(&near, &disks(), &reply, copied_max).await.unwrap();
                }
                let micros = start.elapsed().as_secs_f64() * 1e6 / f64::from(rounds);
                println!(
                    "{length:>8} bytes, {}: {micros:.1} µs",
                    if copied_max == 0 { "sendfile" } else { "copied  " }
                );
                drop(near);
                reader.await.unwrap();
            }
        }
    }
}
