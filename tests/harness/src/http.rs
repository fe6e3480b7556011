//! Fetches the health and metrics pages of a broker or an operator, and calls REST APIs.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, Result};

/// Long enough for a busy machine, and short enough to poll a paused process.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the whole response to a GET, including its status line and headers.
///
/// # Errors
/// When the connection fails or the response does not arrive in time.
pub fn get(address: &str, path: &str) -> Result<String> {
    let mut stream = TcpStream::connect(address).with_context(|| format!("connect to {address}"))?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    write!(stream, "GET {path} HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n")?;
    let mut response = String::new();
    stream.read_to_string(&mut response).with_context(|| format!("read {path} from {address}"))?;
    Ok(response)
}

/// Sends a request with a JSON body, which may be empty. Returns the status code and the body of the response.
///
/// # Errors
/// When the connection fails or the response does not arrive within `timeout`.
pub fn call(address: &str, method: &str, path: &str, body: &str, timeout: Duration) -> Result<(u16, String)> {
    let mut stream = TcpStream::connect(address).with_context(|| format!("connect to {address}"))?;
    stream.set_read_timeout(Some(timeout))?;
    // A response to HTTP/1.0 is never chunked, and ends with the connection.
    let headers = format!("host: {address}\r\ncontent-type: application/json\r\ncontent-length: {}", body.len());
    // The console refuses a POST without this header, and other servers ignore it.
    let headers = format!("{headers}\r\nx-ottla-console: 1");
    stream.write_all(format!("{method} {path} HTTP/1.0\r\n{headers}\r\n\r\n{body}").as_bytes())?;
    let mut response = String::new();
    stream.read_to_string(&mut response).with_context(|| format!("read the response to {method} {path}"))?;
    let parts = response.split_once("\r\n\r\n");
    let parsed = parts.and_then(|(head, body)| Some((head.split(' ').nth(1)?.parse().ok()?, body.to_owned())));
    parsed.with_context(|| format!("{address} answered {method} {path} with {response:?}"))
}
