//! A TCP proxy that passes bytes through unchanged: to one backend, or to the backend for the host name in a TLS ClientHello (SNI).

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use anyhow::{Context, Result};
use rustls::server::Acceptor;

use crate::backend::Backend;

/// Where connections are forwarded to.
#[derive(Clone, Debug)]
pub enum Backends {
    /// All to this backend.
    One(Backend),
    /// By host name. Connections for other names are closed.
    ByName(BTreeMap<String, Backend>),
}

/// A running proxy. It stops accepting connections when it is dropped.
#[derive(Debug)]
pub struct Proxy {
    address: SocketAddr,
    backends: Backends,
    is_stopped: Arc<AtomicBool>,
}

impl Proxy {
    /// Starts listening.
    ///
    /// # Errors
    /// When the address is in use.
    pub fn start(address: SocketAddr, backends: Backends) -> Result<Proxy> {
        let listener = TcpListener::bind(address).with_context(|| format!("listen on {address}"))?;
        let proxy = Proxy { address: listener.local_addr()?, backends: backends.clone(), is_stopped: Arc::default() };
        let is_stopped = Arc::clone(&proxy.is_stopped);
        thread::spawn(move || {
            for client in listener.incoming().take_while(|_| !is_stopped.load(Ordering::SeqCst)).flatten() {
                let backends = backends.clone();
                thread::spawn(move || {
                    forward(&client, &backends).inspect_err(|error| eprintln!("proxy {address}: {error:#}"))
                });
            }
        });
        Ok(proxy)
    }

    /// Returns whether every backend has an address for connections.
    #[must_use]
    pub fn is_serving(&self) -> bool {
        match &self.backends {
            Backends::One(backend) => backend.choose().is_some(),
            Backends::ByName(routes) => routes.values().all(|backend| backend.choose().is_some()),
        }
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::SeqCst);
        // Wakes the thread that accepts connections.
        let _ = TcpStream::connect(self.address);
    }
}

/// Copies both ways until the connection ends. It is closed at once if its backend has no address.
fn forward(client: &TcpStream, backends: &Backends) -> Result<()> {
    let (backend, hello) = match backends {
        Backends::One(backend) => (backend, Vec::new()),
        Backends::ByName(routes) => {
            let (name, hello) = read_hello(client)?;
            (routes.get(&name).with_context(|| format!("no route for {name}"))?, hello)
        }
    };
    let Some(address) = backend.choose() else { return Ok(()) };
    let mut backend = TcpStream::connect(address).with_context(|| format!("connect to {address}"))?;
    backend.write_all(&hello)?;
    let copy = |mut from: &TcpStream, mut to: &TcpStream| {
        // A reset ends the connection like a close.
        let _ = io::copy(&mut from, &mut to);
        let _ = to.shutdown(Shutdown::Write);
    };
    thread::scope(|scope| {
        scope.spawn(|| copy(client, &backend));
        copy(&backend, client);
    });
    Ok(())
}

/// Reads exactly one ClientHello. Returns its host name and its bytes.
fn read_hello(mut client: &TcpStream) -> Result<(String, Vec<u8>)> {
    let (mut acceptor, mut bytes, mut byte) = (Acceptor::default(), Vec::new(), [0]);
    loop {
        client.read_exact(&mut byte)?;
        bytes.extend(byte);
        acceptor.read_tls(&mut &byte[..])?;
        if let Some(accepted) = acceptor.accept().map_err(|(error, _)| error)? {
            return Ok((accepted.client_hello().server_name().context("the client names no host")?.to_owned(), bytes));
        }
    }
}

#[cfg(test)]
mod tests {
    use rustls::{ClientConfig, ClientConnection, RootCertStore};

    use super::*;

    /// Starts a backend that answers one connection with its name and all that it received.
    fn echo(name: &'static str) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        thread::spawn(move || {
            let (mut stream, mut answer) = (listener.accept().unwrap().0, Vec::from(name));
            stream.read_to_end(&mut answer).unwrap();
            stream.write_all(&answer).unwrap();
        });
        address
    }

    fn exchange(proxy: &Proxy, bytes: &[u8]) -> io::Result<Vec<u8>> {
        let (mut stream, mut answer) = (TcpStream::connect(proxy.address)?, Vec::new());
        stream.write_all(bytes)?;
        stream.shutdown(Shutdown::Write)?;
        stream.read_to_end(&mut answer)?;
        Ok(answer)
    }

    fn hello(name: &'static str) -> Vec<u8> {
        let config = ClientConfig::builder().with_root_certificates(RootCertStore::empty()).with_no_client_auth();
        let mut bytes = Vec::new();
        ClientConnection::new(config.into(), name.try_into().unwrap()).unwrap().write_tls(&mut bytes).unwrap();
        bytes
    }

    #[test]
    fn bytes_reach_the_backend_of_their_host_name_unchanged() {
        let (any, names) = (SocketAddr::from(([127, 0, 0, 1], 0)), ["a.test", "b.test"]);
        let router =
            Proxy::start(any, Backends::ByName(names.map(|name| (name.to_owned(), Backend::fixed(echo(name)))).into()))
                .unwrap();
        for refused in [hello("c.test"), hello("127.0.0.1"), Vec::from("not TLS at all")] {
            assert!(exchange(&router, &refused).unwrap_or_default().is_empty());
        }
        let balancer = Proxy::start(any, Backends::One(Backend::fixed(router.address))).unwrap();
        for name in names {
            let sent = [hello(name), vec![7; 100_000]].concat();
            assert!(exchange(&balancer, &sent).unwrap() == [name.as_bytes(), &sent].concat(), "{name}");
        }
    }
}
