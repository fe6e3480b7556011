//! Calls the web console as its page does.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::{Value, json};

/// Longer than the console waits for brokers.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A visitor of the console at a plaintext address on loopback.
#[derive(Debug)]
pub struct Browser {
    address: String,
    cookie: String,
}

impl Browser {
    /// Returns a visitor who has not logged in.
    #[must_use]
    pub fn new(address: &str) -> Browser {
        Browser { address: address.to_owned(), cookie: String::new() }
    }

    /// Logs in to a cluster.
    ///
    /// # Errors
    /// See [`Browser::call`].
    pub fn log_in(&mut self, cluster: &str, user: &str, password: &str) -> Result<Value, String> {
        self.call("/api/login/password", Some(&json!({"cluster": cluster, "user": user, "password": password})))
    }

    /// Sends a GET, or a POST if there is a body, and returns the response's JSON.
    ///
    /// # Errors
    /// When the connection fails, or the status is not 200. The error is then the whole response.
    pub fn call(&mut self, path: &str, body: Option<&Value>) -> Result<Value, String> {
        let (method, body) = body.map_or(("GET", String::new()), |body| ("POST", body.to_string()));
        let Browser { address, cookie } = self;
        // A response to HTTP/1.0 is never chunked, and ends with the connection.
        let request = format!(
            "{method} {path} HTTP/1.0\r\nhost: {address}\r\ncookie: {cookie}\r\nx-ottla-console: 1\r\n\
             content-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        let mut response = String::new();
        let exchanged = TcpStream::connect(&*address).and_then(|mut stream| {
            stream.set_read_timeout(Some(TIMEOUT))?;
            stream.write_all(request.as_bytes())?;
            stream.read_to_string(&mut response)
        });
        exchanged.map_err(|error| format!("{method} {path}: {error}"))?;
        let parts = response.split_once("\r\n\r\n").filter(|(head, _)| head.split(' ').nth(1) == Some("200"));
        let (head, body) = parts.ok_or_else(|| format!("{method} {path}: {response}"))?;
        if let Some(set) = head.lines().find_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next()) {
            set.clone_into(cookie);
        }
        serde_json::from_str(body).map_err(|error| format!("{method} {path}: {error}: {body}"))
    }

    /// Returns the first sentence of the screen Today.
    ///
    /// # Errors
    /// See [`Browser::call`].
    pub fn sentence(&mut self, cluster: &str) -> Result<String, String> {
        let today = self.call(&format!("/api/clusters/{cluster}/today"), None)?;
        today["sentence"].as_str().map(str::to_owned).ok_or_else(|| today.to_string())
    }
}
