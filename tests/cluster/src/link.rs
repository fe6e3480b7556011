//! A TCP proxy that plays the network between a broker and its store, or between two brokers.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, mpsc};
use std::thread;
use std::time::{Duration, Instant};

/// The behavior of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// Forwards everything at once.
    Healthy,
    /// Closes every connection.
    Unreachable,
    /// Forwards nothing.
    Silent,
    /// Responds with this status.
    Rejecting(u16),
    /// Closes a connection after 5 kB in either direction. No chunk gets through, although the client resumes downloads.
    Interrupting,
    /// Delays each request, and limits the bytes per second of all responses together.
    Slow(Duration, u32),
    /// Adds this time to each round trip, without limiting the rate. Requests take the whole delay, so that the far larger
    /// responses need no queue. A connection that has been delayed takes no faults afterwards.
    Distant(Duration),
}

/// A running proxy, which listens until the process ends.
#[derive(Clone)]
pub struct Link {
    /// The port that leads to the server.
    pub port: u16,
    /// The condition, and when the link has carried all earlier responses.
    state: Arc<Mutex<(Condition, Instant)>>,
    received_bytes: Arc<AtomicU64>,
}

impl Link {
    /// Starts a healthy link from 127.0.0.1 to a server.
    ///
    /// # Errors
    /// When no port is free.
    pub fn to(server: SocketAddr) -> io::Result<Link> {
        Link::from_host("127.0.0.1", server)
    }

    /// Like [`Link::to`], from another loopback address.
    pub(crate) fn from_host(host: &str, server: SocketAddr) -> io::Result<Link> {
        let listener = TcpListener::bind((host, 0))?;
        let link = Link {
            port: listener.local_addr()?.port(),
            state: Arc::new(Mutex::new((Condition::Healthy, Instant::now()))),
            received_bytes: Arc::default(),
        };
        let shared = link.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten().map(Arc::new) {
                let Ok(server) = TcpStream::connect(server).map(Arc::new) else { continue };
                for (from, to, is_request) in [(client.clone(), server.clone(), true), (server, client, false)] {
                    let link = shared.clone();
                    thread::spawn(move || {
                        let _closed = link.forward(&from, &to, is_request);
                        [from, to].map(|stream| stream.shutdown(Shutdown::Both))
                    });
                }
            }
        });
        Ok(link)
    }

    /// Changes the condition, also for open connections.
    pub fn set(&self, condition: Condition) {
        self.state().0 = condition;
    }

    /// Returns the bytes that have arrived in both directions. It is complete only if the link was always healthy.
    pub fn received_bytes(&self) -> u64 {
        self.received_bytes.load(Ordering::Relaxed)
    }

    fn state(&self) -> MutexGuard<'_, (Condition, Instant)> {
        self.state.lock().expect("no thread panics with the lock")
    }

    fn forward(&self, mut from: &TcpStream, mut to: &TcpStream, is_request: bool) -> io::Result<()> {
        let (mut buffer, mut total) = (vec![0; 1 << 18], 0);
        to.set_nodelay(true)?;
        while let length @ 1.. = from.read(&mut buffer)? {
            total += length;
            self.received_bytes.fetch_add(length as u64, Ordering::Relaxed);
            let condition = self.state().0;
            match condition {
                Condition::Unreachable => break,
                Condition::Silent => return io::copy(&mut from, &mut io::sink()).map(drop),
                Condition::Rejecting(status) if is_request => {
                    return write!(from, "HTTP/1.1 {status} No\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
                }
                Condition::Interrupting if 5000 < total => {
                    return to.write_all(&buffer[..(5000 + length).saturating_sub(total)]);
                }
                Condition::Slow(latency, _) if is_request => thread::sleep(latency),
                Condition::Slow(_, rate) => thread::sleep(self.reserve(Duration::from_secs(length as u64) / rate)),
                Condition::Distant(_) if is_request => return self.delay(from, to, buffer, length),
                _ => {}
            }
            to.write_all(&buffer[..length])?;
        }
        Ok(())
    }

    /// Forwards the first `length` bytes of `buffer` and all later ones, each a round trip after it arrived.
    fn delay(
        &self,
        mut from: &TcpStream,
        mut to: &TcpStream,
        mut buffer: Vec<u8>,
        mut length: usize,
    ) -> io::Result<()> {
        // Far more reads than a follower's requests cause in one round trip.
        let (sender, queue) = mpsc::sync_channel::<(Instant, Vec<u8>)>(256);
        thread::scope(move |scope| {
            scope.spawn(move || {
                queue.into_iter().try_for_each(|(due, bytes)| {
                    thread::sleep(due.saturating_duration_since(Instant::now()));
                    to.write_all(&bytes)
                })
            });
            while 0 < length {
                let delay = if let Condition::Distant(delay) = self.state().0 { delay } else { Duration::ZERO };
                sender.send((Instant::now() + delay, buffer[..length].to_vec())).map_err(io::Error::other)?;
                length = from.read(&mut buffer)?;
            }
            Ok(())
        })
    }

    /// Takes the link for some time, and returns how long it is until the end of that time.
    fn reserve(&self, time: Duration) -> Duration {
        let (free, now) = (&mut self.state().1, Instant::now());
        *free = now.max(*free) + time;
        *free - now
    }
}
