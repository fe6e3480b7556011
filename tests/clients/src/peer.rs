//! A raw client: one connection that sends typed requests and returns the responses as bytes.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use ottla_wire::Message;
use ottla_wire::exchange::{Asked, Exchange};

/// How long an answer to [`Peer::connect`]'s connection may take.
pub const TIMEOUT: Duration = Duration::from_secs(20);

/// A connection that has completed ApiVersions.
#[derive(Debug)]
pub struct Peer {
    /// The connection, for sending raw bytes.
    pub stream: TcpStream,
    /// Its protocol state, for pipelining frames.
    pub exchange: Exchange,
}

/// A response, with the request that it belongs to.
#[derive(Debug)]
pub struct Answer {
    bytes: Vec<u8>,
    asked: Asked,
}

impl Peer {
    /// Connects to a broker.
    ///
    /// # Errors
    /// When nobody listens there, or does not answer within [`TIMEOUT`].
    pub fn connect(address: &str) -> io::Result<Peer> {
        Peer::connect_within(address, TIMEOUT)
    }

    /// Connects to a broker, with a timeout for each response.
    ///
    /// # Errors
    /// When nobody listens there, or does not answer in time.
    pub fn connect_within(address: &str, timeout: Duration) -> io::Result<Peer> {
        Peer::connect_as("peer", address, timeout)
    }

    /// Like [`Peer::connect_within`], with a client id.
    ///
    /// # Errors
    /// When nobody listens there, or does not answer in time.
    pub fn connect_as(client_id: &str, address: &str, timeout: Duration) -> io::Result<Peer> {
        let mut exchange = Exchange::new(client_id);
        let mut stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(timeout))?;
        stream.set_nodelay(true)?;
        let (frame, asked) = exchange.introduce().expect("an introduction can be written");
        let answer = round(&mut stream, &frame)?;
        exchange.introduced(&answer, asked).map_err(io::Error::other)?;
        Ok(Peer { stream, exchange })
    }

    /// Sends a request in this version and waits for the response.
    ///
    /// # Errors
    /// When the connection breaks or the answer takes too long.
    ///
    /// # Panics
    /// When the version cannot carry the request.
    pub fn ask<'a, Request: Message<'a>>(&mut self, request: &Request, version: i16) -> io::Result<Answer> {
        let (frame, asked) = self.exchange.frame(request, version).expect("the request fits its version");
        Ok(Answer { bytes: round(&mut self.stream, &frame)?, asked })
    }

    /// Reads an answer.
    ///
    /// # Panics
    /// When it does not match the request.
    pub fn read<'a, Response: Message<'a>>(&self, answer: &'a Answer) -> Response {
        answer.asked.read(&answer.bytes).expect("the answer can be read")
    }
}

/// Sends a whole frame and reads the next one, without its length.
///
/// # Errors
/// When the connection breaks or the answer takes too long.
pub fn round(stream: &mut TcpStream, frame: &[u8]) -> io::Result<Vec<u8>> {
    stream.write_all(frame)?;
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut answer = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut answer)?;
    Ok(answer)
}
