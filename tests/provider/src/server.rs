//! The HTTP server of the mocks: a thread and one request for each connection. It runs until the test's process ends.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::Value;

/// The boundary with which a multipart response begins.
pub(crate) const BOUNDARY: &str = "batch";

type Endpoints = Mutex<BTreeMap<String, Arc<dyn Fn(&Request) -> (u16, Value) + Send + Sync>>>;

pub(crate) struct Server {
    pub(crate) origin: String,
    pub(crate) endpoints: Arc<Endpoints>,
}

/// A request to an endpoint.
#[derive(Debug, Default)]
pub struct Request {
    /// The `Authorization` header, or an empty string.
    pub authorization: String,
    pub(crate) method: String,
    target: String,
    headers: BTreeMap<String, String>,
    pub(crate) body: Vec<u8>,
}

impl Request {
    /// Returns a field of the form in the body, or an empty string.
    pub fn field(&self, name: &str) -> String {
        form_urlencoded::parse(&self.body).find(|(key, _)| key == name).unwrap_or_default().1.into_owned()
    }

    /// Returns a parameter of the query, or an empty string.
    pub fn parameter(&self, name: &str) -> String {
        let query = self.target.split_once('?').unwrap_or_default().1;
        form_urlencoded::parse(query.as_bytes()).find(|(key, _)| key == name).unwrap_or_default().1.into_owned()
    }

    /// Returns a header by its name in lower case, or an empty string.
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    pub(crate) fn path(&self) -> &str {
        self.target.split('?').next().unwrap_or_default()
    }

    /// Returns the body as JSON.
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap()
    }
}

impl Server {
    pub(crate) fn start(keystore: Option<&Path>) -> Server {
        let endpoints = Arc::<Endpoints>::default();
        let served = Arc::clone(&endpoints);
        let origin = listen(keystore, move |request| {
            let endpoint = served.lock().get(request.path()).cloned();
            let (status, body) = endpoint.map_or((404, Value::Null), |endpoint| endpoint(request));
            (status, body.to_string().into_bytes())
        });
        Server { origin, endpoints }
    }
}

/// Responds to each request with the status and the body that a function returns. Returns the server's URL.
pub(crate) fn listen(
    keystore: Option<&Path>,
    respond: impl Fn(&Request) -> (u16, Vec<u8>) + Clone + Send + 'static,
) -> String {
    let tls = keystore.map(|file| {
        let (chain, key) =
            (vec![CertificateDer::from_pem_file(file).unwrap()], PrivateKeyDer::from_pem_file(file).unwrap());
        Arc::new(ServerConfig::builder().with_no_client_auth().with_single_cert(chain, key).unwrap())
    });
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let origin = format!("{}://{}", if tls.is_some() { "https" } else { "http" }, socket.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in socket.incoming().flatten() {
            let (tls, respond) = (tls.clone(), respond.clone());
            std::thread::spawn(move || match tls {
                Some(tls) => answer(StreamOwned::new(ServerConnection::new(tls).unwrap(), stream), respond),
                None => answer(stream, respond),
            });
        }
    });
    origin
}

fn answer(stream: impl Read + Write, respond: impl Fn(&Request) -> (u16, Vec<u8>)) -> io::Result<()> {
    let (mut stream, mut request) = (BufReader::new(stream), Request::default());
    let head: Vec<String> = stream.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let mut words = head.first().into_iter().flat_map(|line| line.split(' ')).map(str::to_owned);
    (request.method, request.target) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    let headers = head.iter().filter_map(|line| line.split_once(": "));
    request.headers = headers.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
    request.authorization = request.header("authorization").to_owned();
    request.body = vec![0; request.header("content-length").parse().unwrap_or(0)];
    stream.read_exact(&mut request.body)?;
    assert_eq!(request.header("proxy-authorization"), "", "only the proxy may get its password");
    // Firewalls commonly have this rule. Clients of other projects request tokens too, and need not follow it.
    let is_blocked = request.header("user-agent").is_empty() && request.path() != "/token";
    let (status, body) = if is_blocked { (403, Vec::new()) } else { respond(&request) };
    let kind = match body.starts_with(format!("--{BOUNDARY}").as_bytes()) {
        true => &format!("multipart/mixed; boundary={BOUNDARY}"),
        false => "application/json",
    };
    // The clients of stores require the last two.
    let headers = "Connection: close\r\nETag: \"1\"\r\nLast-Modified: Thu, 01 Jan 2026 00:00:00 GMT";
    let head = format!(
        "HTTP/1.1 {status} Test\r\n{headers}\r\nContent-Type: {kind}\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    stream.get_mut().write_all(&[head.into_bytes(), body].concat())?;
    stream.get_mut().flush()
}
