//! A connection to a broker that reports being closed as an ordinary outcome.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use ottla_wire::ApiKey;

use crate::api::{Api, Decoded};
use crate::notation::parse_fields;
use crate::request::{Scope, build};

/// How long any answer or any awaited state may take. No case waits for a timer, so this only ends a run that hangs.
pub const TIMEOUT: Duration = Duration::from_secs(60);

/// How a broker reacted to a request.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// It answered.
    Answer(Decoded),
    /// It closed the connection.
    Closed,
    /// It went on to the next request, as after a produce with `acks=0`.
    Silent,
    /// It sent bytes that are no answer to the request.
    Unreadable(String),
}

/// A connection.
#[derive(Debug)]
pub struct Connection {
    stream: TcpStream,
}

impl Connection {
    /// Connects to a port of 127.0.0.1.
    ///
    /// # Errors
    /// When nobody listens there.
    pub fn open(port: u16) -> Result<Connection> {
        let stream = TcpStream::connect(("127.0.0.1", port)).with_context(|| format!("connect to port {port}"))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(Connection { stream })
    }

    /// Sends a frame. If the broker has closed the connection, [`Connection::receive`] reports that.
    pub fn send(&mut self, frame: &[u8]) {
        let _ = write_frame(&mut self.stream, frame);
    }

    /// Reads the answer to a frame.
    ///
    /// # Errors
    /// When nothing happens within [`TIMEOUT`].
    pub fn receive(&mut self, api: Api, version: i16, request: &[u8]) -> Result<Outcome> {
        let answer = match read_frame(&mut self.stream) {
            Ok(answer) => answer,
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {
                bail!("no answer to {} within {TIMEOUT:?}", api.key.name())
            }
            Err(_) => return Ok(Outcome::Closed),
        };
        Ok(match api.read_answer(version, request, &answer) {
            Ok((version, value)) => Outcome::Answer(Decoded { message: api.response, version, value }),
            Err(error) => Outcome::Unreadable(error.to_string()),
        })
    }

    /// Finds out how the broker took a request that has no answer, by sending one that has.
    ///
    /// # Errors
    /// When nothing happens within [`TIMEOUT`].
    pub fn probe(&mut self) -> Result<Outcome> {
        Ok(match self.exchange(ApiKey::ApiVersions, 0, "")? {
            Outcome::Answer(_) => Outcome::Silent,
            other => other,
        })
    }

    /// Sends a request that is not a case, written in the notation, and returns its answer.
    ///
    /// # Errors
    /// When there is no answer.
    pub fn ask(&mut self, key: ApiKey, version: i16, fields: &str) -> Result<Decoded> {
        match self.exchange(key, version, fields)? {
            Outcome::Answer(answer) => Ok(answer),
            other => bail!("{} {fields}: {other:?}", key.name()),
        }
    }

    fn exchange(&mut self, key: ApiKey, version: i16, fields: &str) -> Result<Outcome> {
        let api = Api::of(key);
        let request = build(api.request, version, &parse_fields(fields)?, &Vec::new(), &Scope::default())?;
        let frame = api.frame(version, "suite", &request);
        self.send(&frame);
        self.receive(api, version, &frame)
    }
}

pub(crate) fn write_frame(stream: &mut TcpStream, frame: &[u8]) -> std::io::Result<()> {
    stream.write_all(&[&(frame.len() as u32).to_be_bytes(), frame].concat())
}

pub(crate) fn read_frame(stream: &mut TcpStream) -> std::io::Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut frame)?;
    Ok(frame)
}
