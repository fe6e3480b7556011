//! Fetches the health and metrics pages of a broker or an operator.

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
