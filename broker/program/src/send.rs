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
use std::time::{Duration, Instant};

use ottla_api::{Reply, Splice};
use ottla_commit_log::{Descriptor, FileError, prefetch};
use ottla_waiting::Disks;
use rustix::net::SendFlags;
use tokio::io::{AsyncWriteExt, Interest};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

use crate::scheduler::has_had_its_turn;
use crate::socket::Socket;
use crate::stream::Stream;
use crate::threads::step_back;

/// Spans of at most this many bytes are sent from memory. Measured on loopback: below this size, the extra system call
/// of `sendfile` costs more than reading the bytes.
const COPIED_BYTES_MAX: u64 = 32 * 1024;
/// Copied spans are sent once they add up to this many bytes, which a slow peer may keep in memory.
const GATHERED_BYTES: usize = 64 << 10;
/// The distance between the bytes that stand for a range in the page cache. Linux reads ahead at least this far.
const PROBED_BYTES: usize = 128 << 10;
/// How much is read from a disk at a time before it is sent: enough for good throughput, but little memory.
const FETCHED_BYTES: usize = 1 << 20;
/// How long a response may make no progress, because of the peer or the disk, before the connection is closed. The
/// response holds memory and open files meanwhile.
const STALL_MAX: Duration = Duration::from_secs(60);

/// The size of a chunk to encrypt and send: four TLS records, which is as much as rustls buffers for a slow peer.
const ENCRYPTED_BYTES: usize = 64 << 10;

/// Sends a whole reply.
pub(crate) async fn send(stream: &mut Stream, disks: &Disks, reply: Reply) -> io::Result<()> {
    send_within(stream, disks, reply, usize::MAX).await
}

/// Like [`send`], but encrypts at most `unsent_max` bytes of records ahead of the peer.
pub(crate) async fn send_within(stream: &mut Stream, disks: &Disks, reply: Reply, unsent_max: usize) -> io::Result<()> {
    match stream {
        Stream::Plain(socket) => send_copying(socket.tcp(), disks, &reply, COPIED_BYTES_MAX).await,
        Stream::Tls(stream) => send_encrypted(stream, disks, &reply, ENCRYPTED_BYTES.min(unsent_max)).await,
    }
}

async fn send_encrypted(
    stream: &mut TlsStream<Socket>,
    disks: &Disks,
    reply: &Reply,
    piece_max: usize,
) -> io::Result<()> {
    if reply.splices.is_empty() {
        encrypt(stream, &reply.bytes).await?;
        return in_time(stream.flush()).await;
    }
    let mut piece = Vec::with_capacity((reply.length() as usize).min(piece_max));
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
        let (now, later) = bytes.split_at(bytes.len().min(piece.capacity() - piece.len()));
        piece.extend_from_slice(now);
        bytes = later;
    }
    Ok(())
}

/// Appends a span to a chunk, and sends the chunk whenever it is full.
async fn add_span(
    stream: &mut TlsStream<Socket>,
    disks: &Disks,
    piece: &mut Vec<u8>,
    splice: &Splice,
) -> io::Result<()> {
    let (mut position, end) = (splice.position, splice.position + u64::from(splice.length));
    while position < end {
        make_room(stream, piece).await?;
        let length = ((end - position) as usize).min(piece.capacity() - piece.len());
        read_onto(piece, disks, splice, position, length).await?;
        position += length as u64;
    }
    Ok(())
}

async fn make_room(stream: &mut TlsStream<Socket>, piece: &mut Vec<u8>) -> io::Result<()> {
    if piece.len() == piece.capacity() {
        encrypt(stream, piece).await?;
        in_time(stream.flush()).await?;
        piece.clear();
        take_turns().await;
    }
    Ok(())
}

async fn encrypt(stream: &mut TlsStream<Socket>, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        let sent = in_time(stream.write(bytes)).await?;
        bytes = &bytes[sent..];
        if !bytes.is_empty() {
            take_turns().await;
        }
    }
    Ok(())
}

async fn send_copying(stream: &TcpStream, disks: &Disks, reply: &Reply, copied_max: u64) -> io::Result<()> {
    if reply.splices.is_empty() {
        return send_bytes(stream, &reply.bytes, SendFlags::empty()).await;
    }
    let is_copied = |splice: &&Splice| u64::from(splice.length) <= copied_max;
    let copied: usize = reply.splices.iter().filter(is_copied).map(|splice| splice.length as usize).sum();
    let (mut gathered, mut taken) = (Vec::with_capacity((reply.bytes.len() + copied).min(GATHERED_BYTES)), 0);
    for splice in &reply.splices {
        gathered.extend_from_slice(&reply.bytes[taken..splice.at]);
        taken = splice.at;
        if !is_copied(&splice) || GATHERED_BYTES < gathered.len() + splice.length as usize {
            send_bytes(stream, &gathered, SendFlags::MORE).await?;
            gathered.clear();
            take_turns().await;
        }
        if is_copied(&splice) {
            read_onto(&mut gathered, disks, splice, splice.position, splice.length as usize).await?;
        } else {
            send_file(stream, disks, splice).await?;
        }
    }
    gathered.extend_from_slice(&reply.bytes[taken..]);
    send_bytes(stream, &gathered, SendFlags::empty()).await
}

/// Appends part of a span to the buffer.
async fn read_onto(
    buffer: &mut Vec<u8>,
    disks: &Disks,
    splice: &Splice,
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

/// Reads bytes on a thread of their disk.
async fn fetch(disks: &Disks, splice: &Splice, position: u64, length: usize) -> io::Result<Vec<u8>> {
    let reading = on_disk(disks, splice, move |file| {
        let mut bytes = vec![0; length];
        file.read_at(position, &mut bytes).map(|read| (read, bytes))
    });
    let (read, bytes) = reading.await?;
    if read < length { Err(short(splice)) } else { Ok(bytes) }
}

async fn on_disk<T: Send + 'static>(
    disks: &Disks,
    splice: &Splice,
    read: impl FnOnce(&dyn Descriptor) -> Result<T, FileError> + Send + 'static,
) -> io::Result<T> {
    let file = splice.descriptor.clone();
    let reading = disks.run_cancellable(splice.disk, splice.work, move || read(&*file));
    let hangs = |_elapsed| io::Error::new(io::ErrorKind::TimedOut, "the disk did not return the records for a minute");
    tokio::time::timeout(STALL_MAX, reading).await.map_err(hangs)?.map_err(io::Error::other)
}

/// Returns whether a range of a file is in the page cache, judging by samples. Its ends alone say little, because the
/// lookup of a span has just read them.
fn is_cached(splice: &Splice, position: u64, length: usize) -> io::Result<bool> {
    let last = position + length as u64 - 1;
    for place in (position..last).step_by(PROBED_BYTES.min(length.div_ceil(2))).chain([last]) {
        if splice.descriptor.read_cached(place, &mut [0]).map_err(io::Error::other)?.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}

fn short(splice: &Splice) -> io::Error {
    let Splice { position, length, .. } = splice;
    let message = format!("a file ended within the {length} bytes at {position} to be sent");
    io::Error::new(io::ErrorKind::UnexpectedEof, message)
}

async fn send_bytes(stream: &TcpStream, mut bytes: &[u8], flags: SendFlags) -> io::Result<()> {
    let flags = flags | SendFlags::NOSIGNAL;
    while !bytes.is_empty() {
        let sent = writing(stream, || Ok(rustix::net::send(stream.as_fd(), bytes, flags)?)).await?;
        bytes = &bytes[sent..];
        if !bytes.is_empty() {
            take_turns().await;
        }
    }
    Ok(())
}

async fn send_file(stream: &TcpStream, disks: &Disks, splice: &Splice) -> io::Result<()> {
    let Some(file) = splice.descriptor.fd() else { return send_in_pieces(stream, disks, splice).await };
    let (mut position, mut cached_to) = (splice.position, splice.position);
    let end = splice.position + u64::from(splice.length);
    while position < end {
        take_turns().await;
        if cached_to <= position {
            let length = ((end - position) as usize).min(FETCHED_BYTES);
            if !is_cached(splice, position, length)? {
                on_disk(disks, splice, move |file| prefetch::load(file, position..position + length as u64)).await?;
            }
            cached_to = position + length as u64;
        }
        let count = (cached_to - position) as usize;
        let attempt = || {
            let mut from = position;
            Ok(rustix::fs::sendfile(stream.as_fd(), file, Some(&mut from), count)?)
        };
        match writing(stream, attempt).await? {
            0 => return Err(short(splice)),
            sent => position += sent as u64,
        }
    }
    Ok(())
}

/// Sends a span without `sendfile`, because it is in memory or its file system does not tell what is cached.
async fn send_in_pieces(stream: &TcpStream, disks: &Disks, splice: &Splice) -> io::Result<()> {
    let end = splice.position + u64::from(splice.length);
    for position in (splice.position..end).step_by(GATHERED_BYTES) {
        take_turns().await;
        let mut piece = Vec::new();
        read_onto(&mut piece, disks, splice, position, GATHERED_BYTES.min((end - position) as usize)).await?;
        send_bytes(stream, &piece, SendFlags::empty()).await?;
    }
    Ok(())
}

/// Keeps a fast consumer from holding a worker for a whole response.
async fn take_turns() {
    if has_had_its_turn(Instant::now()) {
        step_back().await;
    }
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
mod tests;
