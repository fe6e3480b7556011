//! A web server for one test, with or without TLS.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};

use ottla_harness::certificates::Certificates;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) target: String,
    pub(crate) authorization: Option<String>,
}

pub(crate) struct Server {
    pub(crate) address: String,
    pub(crate) url: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl Server {
    /// Serves until the process ends. `respond` returns the bytes of a whole response.
    pub(crate) fn start(
        tls: Option<&Certificates>,
        mut respond: impl FnMut(&Request) -> Vec<u8> + Send + 'static,
    ) -> Self {
        let config = tls.map(|files| {
            let chain = vec![CertificateDer::from_pem_file(&files.broker).unwrap()];
            let key = PrivateKeyDer::from_pem_file(&files.broker).unwrap();
            Arc::new(ServerConfig::builder().with_no_client_auth().with_single_cert(chain, key).unwrap())
        });
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let requests = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&requests);
        std::thread::spawn(move || {
            let mut respond = |request: Request| {
                log.lock().unwrap().push(request.clone());
                respond(&request)
            };
            for stream in listener.incoming().flatten() {
                match config.clone() {
                    Some(tls) => serve(StreamOwned::new(ServerConnection::new(tls).unwrap(), stream), &mut respond),
                    None => serve(stream, &mut respond),
                };
            }
        });
        Self { url: format!("{}://{address}", if tls.is_some() { "https" } else { "http" }), address, requests }
    }

    pub(crate) fn requests(&self) -> Vec<Request> {
        self.requests.lock().unwrap().clone()
    }
}

pub(crate) fn ok(body: impl AsRef<[u8]>) -> Vec<u8> {
    let head = format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n", body.as_ref().len());
    [head.as_bytes(), body.as_ref()].concat()
}

/// Returns a response without a body. Each of the `headers` must end with CRLF.
pub(crate) fn status(code: u16, headers: &str) -> Vec<u8> {
    format!("HTTP/1.1 {code} -\r\nconnection: close\r\ncontent-length: 0\r\n{headers}\r\n").into()
}

fn serve(mut stream: impl Read + Write, respond: impl FnOnce(Request) -> Vec<u8>) -> Option<()> {
    let head: Vec<String> =
        BufReader::new(&mut stream).lines().map_while(Result::ok).take_while(|it| !it.is_empty()).collect();
    let authorization =
        head.iter().filter_map(|line| line.split_once(": ")).find(|it| it.0.eq_ignore_ascii_case("authorization"));
    let target = head.first()?.split(' ').nth(1)?.to_owned();
    let response = respond(Request { target, authorization: authorization.map(|(_, value)| value.to_owned()) });
    stream.write_all(&response).and_then(|()| stream.flush()).ok()
}
