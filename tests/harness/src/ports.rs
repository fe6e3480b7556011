//! Free ports of the loopback interface, for servers that tests start.

use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Context, Result, bail};
use rustix::net::{AddressFamily, SocketFlags, SocketType, sockopt};

/// The port range is below the ephemeral ports (32768 and up on Linux) and Kubernetes' node ports. Any outgoing
/// connection could take an ephemeral port before its server starts, or while it restarts. It also avoids the fixed ports
/// of the local Kubernetes, which may start at any time.
const FIRST: u32 = 13_000;
const COUNT_MAX: u32 = 9_000;

/// The number of ports that this process has tried.
static LOOKED_AT: AtomicU32 = AtomicU32::new(0);

/// Returns unused ports of 127.0.0.1. This process never gets the same port twice.
///
/// # Errors
/// When there are none left.
pub fn free<const COUNT: usize>() -> Result<[u16; COUNT]> {
    free_on("127.0.0.1")
}

/// Like [`free`], on another loopback address such as 127.0.0.2.
///
/// # Errors
/// When there are none left.
pub fn free_on<const COUNT: usize>(address: &str) -> Result<[u16; COUNT]> {
    let mut ports = [0; COUNT];
    for port in &mut ports {
        *port = next(address)?;
    }
    Ok(ports)
}

fn next(address: &str) -> Result<u16> {
    let host: IpAddr = address.parse().with_context(|| format!("{address} is not an IP address"))?;
    // Concurrent processes start far apart in the range.
    let start = std::process::id().wrapping_mul(7919);
    for _ in 0..COUNT_MAX {
        let place = start.wrapping_add(LOOKED_AT.fetch_add(1, Ordering::Relaxed)) % COUNT_MAX;
        let port = (FIRST + place) as u16;
        if probe(SocketAddr::new(host, port)).is_ok() {
            return Ok(port);
        }
    }
    bail!("no port of {address} from {FIRST} to {} is free", FIRST + COUNT_MAX - 1)
}

/// Binds a socket to the address, which fails if somebody listens there.
///
/// The socket must not listen. A child that another thread forks at this moment keeps a copy of it until its `exec`. A
/// listening copy would accept the test's first connections and then reset them, or keep the server from binding.
fn probe(address: SocketAddr) -> rustix::io::Result<OwnedFd> {
    let family = if address.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let socket = rustix::net::socket_with(family, SocketType::STREAM, SocketFlags::CLOEXEC, None)?;
    sockopt::set_socket_reuseaddr(&socket, true)?;
    rustix::net::bind(&socket, &address)?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_probe_that_outlives_its_check_disturbs_neither_client_nor_server() {
        let address = SocketAddr::from(([127, 0, 0, 1], free::<1>().unwrap()[0]));
        let _inherited = probe(address).unwrap();
        assert!(TcpStream::connect(address).is_err());
        let _server = TcpListener::bind(address).unwrap();
        assert!(probe(address).is_err());
    }
}
