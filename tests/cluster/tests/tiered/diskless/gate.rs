//! A proxy before a listener, which counts the bytes of each client id and type of request.
//!
//! Every client id of these tests ends with its zone. The proxy connects from that zone's address.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicI16, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;

/// The offset of the client id's length in a request, after the frame's length, the key, the version and the correlation id.
const CLIENT_ID_AT: usize = 12;

/// A running proxy, which listens until the process ends.
#[derive(Clone)]
pub(super) struct Gate {
    pub(super) address: SocketAddr,
    /// A response counts for the API key of its connection's latest request.
    bytes: Arc<Mutex<BTreeMap<(String, i16), u64>>>,
}

/// Returns the address from which brokers see the clients of a zone connect.
pub(super) fn address_of(zone: usize) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 0, 100 + zone as u8)
}

pub(super) fn zone_of(client_id: &str) -> Option<usize> {
    client_id.rsplit_once("zone-")?.1.parse().ok()
}

impl Gate {
    pub(super) fn before(broker: SocketAddr) -> io::Result<Gate> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let gate = Gate { address: listener.local_addr()?, bytes: Arc::default() };
        let shared = gate.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let gate = shared.clone();
                thread::spawn(move || gate.serve(&client, broker));
            }
        });
        Ok(gate)
    }

    /// Returns the bytes in both directions for the client ids and API keys that `is_wanted` selects.
    pub(super) fn bytes(&self, is_wanted: impl Fn(&str, i16) -> bool) -> u64 {
        self.bytes.lock().unwrap().iter().filter(|((id, key), _)| is_wanted(id, *key)).map(|(_, bytes)| bytes).sum()
    }

    fn serve(&self, client: &TcpStream, broker: SocketAddr) -> io::Result<()> {
        let mut first = Vec::new();
        read_frame(client, &mut first)?;
        let id = &first[CLIENT_ID_AT + 2..][..short_at(&first, CLIENT_ID_AT).max(0) as usize];
        let id = String::from_utf8_lossy(id).into_owned();
        let broker = connect_from(address_of(zone_of(&id).expect("the client id ends with a zone")), broker)?;
        let key = AtomicI16::default();
        let count = |bytes: &[u8]| {
            *self.bytes.lock().unwrap().entry((id.clone(), key.load(Ordering::Relaxed))).or_default() +=
                bytes.len() as u64;
        };
        let close = |_: io::Result<()>| drop([client, &broker].map(|stream| stream.shutdown(Shutdown::Both)));
        thread::scope(|scope| {
            scope.spawn(|| close(forward(BufReader::new(&broker), client, count)));
            close(forward(first.chain(BufReader::new(client)), &broker, |request| {
                key.store(short_at(request, 4), Ordering::Relaxed);
                count(request);
            }));
        });
        Ok(())
    }
}

/// Reads a frame with its length.
fn read_frame(mut from: impl Read, frame: &mut Vec<u8>) -> io::Result<()> {
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    frame.resize(length.len() + u32::from_be_bytes(length) as usize, 0);
    frame[..length.len()].copy_from_slice(&length);
    from.read_exact(&mut frame[length.len()..])
}

fn short_at(frame: &[u8], at: usize) -> i16 {
    i16::from_be_bytes([frame[at], frame[at + 1]])
}

/// The standard library cannot choose the source address.
#[tokio::main(flavor = "current_thread")]
async fn connect_from(source: Ipv4Addr, broker: SocketAddr) -> io::Result<TcpStream> {
    let socket = tokio::net::TcpSocket::new_v4()?;
    socket.bind((source, 0).into())?;
    let stream = socket.connect(broker).await?.into_std()?;
    stream.set_nonblocking(false)?;
    Ok(stream)
}

fn forward(mut from: impl BufRead, mut to: &TcpStream, on_frame: impl Fn(&[u8])) -> io::Result<()> {
    to.set_nodelay(true)?;
    let mut frame = Vec::new();
    loop {
        read_frame(&mut from, &mut frame)?;
        on_frame(&frame);
        to.write_all(&frame)?;
    }
}
