//! An HTTP proxy that gives SeaweedFS the latencies of S3, counts the requests, and injects faults.

use std::f64::consts::TAU;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, RwLock, RwLockWriteGuard};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use ottla_harness::http;
use ottla_harness::s3::S3Server;
use ottla_test_cluster::{TIMEOUT, until};
use ottla_wire_oracle::random::Random;

/// The median latencies. Each distribution is log-normal, with a p99 of three times its median.
const WRITE_MEDIAN: Duration = Duration::from_millis(100);
const READ_MEDIAN: Duration = Duration::from_millis(50);

/// The 99th percentile of the standard normal distribution.
const NORMAL_P99: f64 = 2.326;

const SEED: u64 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// Accepts requests and never responds.
    Silent,
    /// Responds with 503.
    Refusing,
    /// Deletes each parcel from the bucket before it is read.
    Emptied,
}

/// The requests so far.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Counts {
    /// PUTs and listings, which have the same price. Deleting is free.
    pub(super) writes: u64,
    pub(super) reads: u64,
    /// The bytes in PUTs of parcels.
    pub(super) parcel_bytes: u64,
    /// The requests for parcels that met a fault.
    pub(super) faults: u64,
}

/// A running proxy, which listens until the process ends.
#[derive(Clone)]
pub(super) struct Cloud {
    pub(super) port: u16,
    filer: String,
    state: Arc<Mutex<State>>,
    barrier: Arc<RwLock<()>>,
}

struct State {
    fault: Option<Fault>,
    counts: Counts,
    random: Random,
}

struct Request {
    head: String,
    body_bytes: u64,
}

impl Cloud {
    pub(super) fn before(server: &S3Server) -> Result<Cloud> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let state = Arc::new(Mutex::new(State { fault: None, counts: Counts::default(), random: Random::new(SEED) }));
        let cloud =
            Cloud { port: listener.local_addr()?.port(), filer: server.filer.clone(), state, barrier: Arc::default() };
        let (shared, port) = (cloud.clone(), server.port);
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let Ok(server) = TcpStream::connect(("127.0.0.1", port)) else { continue };
                let cloud = shared.clone();
                thread::spawn(move || cloud.serve(&client, &server));
            }
        });
        Ok(cloud)
    }

    pub(super) fn set(&self, fault: Option<Fault>) {
        self.state.lock().unwrap().fault = fault;
    }

    /// Holds new requests back until the result is dropped. They are counted at once.
    pub(super) fn stall(&self) -> RwLockWriteGuard<'_, ()> {
        self.barrier.write().unwrap()
    }

    /// Waits until the count of bytes in parcels has reached `bytes`.
    pub(super) fn wait_for_parcel_bytes(&self, bytes: u64) -> Result<()> {
        until("the records are being uploaded", || Ok((bytes <= self.counts().parcel_bytes).then_some(())))
    }

    pub(super) fn counts(&self) -> Counts {
        self.state.lock().unwrap().counts
    }

    /// Forwards requests at once and holds responses back, so that the server's own time is part of the latency.
    fn serve(&self, client: &TcpStream, server: &TcpStream) {
        let due = Mutex::new(Instant::now());
        let close = |_: io::Result<()>| drop([client, server].map(|stream| stream.shutdown(Shutdown::Both)));
        thread::scope(|scope| {
            scope.spawn(|| close(forward_responses(server, client, &due)));
            close(self.forward_requests(client, server, &due));
        });
    }

    fn forward_requests(&self, mut client: &TcpStream, mut server: &TcpStream, due: &Mutex<Instant>) -> io::Result<()> {
        server.set_nodelay(true)?;
        let mut requests = BufReader::with_capacity(1 << 18, client);
        while let Some(request) = Request::read(&mut requests)? {
            let (fault, latency) = self.state.lock().unwrap().on_request(&request);
            *due.lock().unwrap() = Instant::now() + latency;
            drop(self.barrier.read());
            let mut body = requests.by_ref().take(request.body_bytes);
            match (fault, request.line()) {
                (Some(Fault::Silent), _) => return io::copy(&mut requests, &mut io::sink()).map(drop),
                (Some(Fault::Refusing), _) => {
                    io::copy(&mut body, &mut io::sink())?;
                    client.write_all(b"HTTP/1.1 503 Slow Down\r\ncontent-length: 0\r\n\r\n")?;
                    continue;
                }
                (Some(Fault::Emptied), ("GET", target)) if request.is_for_parcel() => {
                    let path = format!("/buckets{target}");
                    http::call(&self.filer, "DELETE", &path, "", TIMEOUT).map_err(io::Error::other)?;
                }
                _ => {}
            }
            server.write_all(request.head.as_bytes())?;
            io::copy(&mut body, &mut server)?;
        }
        Ok(())
    }
}

impl State {
    /// Counts a request, and returns its fault and its latency.
    fn on_request(&mut self, request: &Request) -> (Option<Fault>, Duration) {
        let (method, target) = request.line();
        let is_write = method == "PUT" || target.contains("list-type=");
        let is_read = method == "GET" && !is_write;
        self.counts.writes += u64::from(is_write);
        self.counts.reads += u64::from(is_read);
        if request.is_for_parcel() {
            self.counts.parcel_bytes += request.body_bytes;
            self.counts.faults += u64::from(self.fault.is_some_and(|fault| fault != Fault::Emptied || is_read));
        }
        // The Box-Muller transform.
        let [radius, angle] = [(); 2].map(|()| (1 + self.random.below(1 << 32)) as f64 / (1_u64 << 32) as f64);
        let normal = (-2.0 * radius.ln()).sqrt() * (TAU * angle).cos();
        let median = if is_read { READ_MEDIAN } else { WRITE_MEDIAN };
        (self.fault, median.mul_f64(3_f64.powf(normal / NORMAL_P99)))
    }
}

impl Request {
    /// Reads up to the body. Returns `None` at the end of the connection.
    fn read(from: &mut impl BufRead) -> io::Result<Option<Request>> {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if from.read_line(&mut head)? == 0 {
                return Ok(None);
            }
        }
        let length = head.lines().find_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok());
        Ok(Some(Request { head, body_bytes: length.unwrap_or(0) }))
    }

    /// Returns the method and the target.
    fn line(&self) -> (&str, &str) {
        let mut words = self.head.split(' ');
        (words.next().unwrap_or_default(), words.next().unwrap_or_default())
    }

    fn is_for_parcel(&self) -> bool {
        self.line().1.contains("/parcels/")
    }
}

fn forward_responses(mut server: &TcpStream, mut client: &TcpStream, due: &Mutex<Instant>) -> io::Result<()> {
    client.set_nodelay(true)?;
    let mut buffer = vec![0; 1 << 18];
    while let length @ 1.. = server.read(&mut buffer)? {
        let due = *due.lock().unwrap();
        thread::sleep(due.saturating_duration_since(Instant::now()));
        client.write_all(&buffer[..length])?;
    }
    Ok(())
}
