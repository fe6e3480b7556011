//! The broker under attack, and blocking connections to it.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_harness::OttlaBroker;
use ottla_harness::certificates::Certificates;
use ottla_harness::ottla_broker::peak_resident_bytes;
use ottla_test_hostile::requests::{LOGINS, PASSWORD, authenticate, handshake};
use ottla_wire::{Message, SaslAuthenticateResponse};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ClientConnection, RootCertStore};

/// How long to wait for something that must happen.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// A broker with one listener for clients, who log in by SASL.
pub(crate) struct Broker {
    pub(crate) server: OttlaBroker,
    pub(crate) folder: tempfile::TempDir,
    tls: Option<Arc<ClientConfig>>,
}

pub(crate) struct Connection {
    pub(crate) socket: TcpStream,
    pub(crate) tls: Option<ClientConnection>,
}

impl Broker {
    /// Starts a broker with `SASL_PLAINTEXT` or `SASL_SSL`, and waits until it serves.
    pub(crate) fn start(protocol: &str, more: &str) -> Broker {
        ottla_disk::raise_descriptor_limit();
        let folder = tempfile::tempdir().unwrap();
        let protocols = format!("listener.security.protocol.map=PLAINTEXT:{protocol},CONTROLLER:PLAINTEXT");
        let mut properties = vec![LOGINS.to_owned(), protocols, more.to_owned()];
        let tls = (protocol == "SASL_SSL").then(|| {
            let certificates = Certificates::create(folder.path()).unwrap();
            properties.extend(certificates.broker_properties());
            let mut roots = RootCertStore::empty();
            roots.add(CertificateDer::from_pem_file(&certificates.authority).unwrap()).unwrap();
            Arc::new(ClientConfig::builder().with_root_certificates(roots).with_no_client_auth())
        });
        let broker = Broker { server: OttlaBroker::start_configured(folder.path(), &properties).unwrap(), folder, tls };
        broker.wait_for_log(" serving ");
        broker
    }

    /// Connects. The TLS handshake takes place when the first frame is sent.
    pub(crate) fn connect(&self) -> Connection {
        let socket = TcpStream::connect(&self.server.bootstrap).unwrap();
        socket.set_nodelay(true).unwrap();
        socket.set_read_timeout(Some(TIMEOUT)).unwrap();
        let tls = self.tls.clone().map(|tls| ClientConnection::new(tls, "localhost".try_into().unwrap()).unwrap());
        Connection { socket, tls }
    }

    pub(crate) fn log_in(&self, user: &str) -> Connection {
        let mut connection = self.connect();
        connection.ask(&handshake("PLAIN", 1)).unwrap();
        let answer = connection.ask(&authenticate(&format!("\0{user}\0{PASSWORD}"), 2)).unwrap();
        assert_eq!(read::<SaslAuthenticateResponse<'_>>(&answer, 2).error_code, 0);
        connection
    }

    pub(crate) fn peak_mebibytes(&self) -> u64 {
        peak_resident_bytes(self.server.process.id()).unwrap() >> 20
    }

    pub(crate) fn wait_for_log(&self, text: &str) {
        let deadline = Instant::now() + TIMEOUT;
        while !self.server.process.output().contains(text) {
            assert!(Instant::now() < deadline, "no `{text}` in {}", self.server.process.output());
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    pub(crate) fn assert_no_panic(&self) {
        let log = self.server.process.output();
        let panic: Vec<&str> = log.lines().skip_while(|line| !line.contains("panicked at")).take(3).collect();
        assert!(panic.is_empty(), "{panic:#?}");
    }
}

impl Connection {
    /// Sends a frame and returns the answer, both without their length.
    pub(crate) fn ask(&mut self, frame: &[u8]) -> io::Result<Vec<u8>> {
        match &mut self.tls {
            Some(tls) => exchange(&mut rustls::Stream::new(tls, &mut self.socket), frame),
            None => exchange(&mut self.socket, frame),
        }
    }

    pub(crate) fn encrypted(&mut self) -> impl Read + Write {
        rustls::Stream::new(self.tls.as_mut().unwrap(), &mut self.socket)
    }

    /// Waits until the broker closes the connection.
    pub(crate) fn wait_for_close(mut self) {
        if let Err(error) = self.socket.read_to_end(&mut Vec::new()) {
            assert_eq!(error.kind(), ErrorKind::ConnectionReset);
        }
    }
}

fn exchange(stream: &mut (impl Read + Write), frame: &[u8]) -> io::Result<Vec<u8>> {
    stream.write_all(&with_length(frame))?;
    receive(stream)
}

pub(crate) fn with_length(frame: &[u8]) -> Vec<u8> {
    [&(frame.len() as u32).to_be_bytes(), frame].concat()
}

pub(crate) fn receive(stream: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut answer = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut answer)?;
    Ok(answer)
}

/// Decodes an answer of a flexible version.
pub(crate) fn read<'a, M: Message<'a>>(answer: &'a [u8], version: i16) -> M {
    M::from_bytes(&answer[5..], version).unwrap()
}
