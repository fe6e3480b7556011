//! Free ports of the loopback interface, for servers that tests start.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::os::fd::OwnedFd;
use std::sync::{LazyLock, Mutex, PoisonError};

use anyhow::{Context, Result, bail};
use rustix::net::{AddressFamily, SocketFlags, SocketType, sockopt};

/// The port range is below the ephemeral ports (32768 and up on Linux) and Kubernetes' node ports. Any outgoing
/// connection could take an ephemeral port before its server starts, or while it restarts. It also avoids the fixed ports
/// of the local Kubernetes and the internal ports of `ottla up` (20000 and up), which may start at any time.
const FIRST: u16 = 13_000;
const COUNT_MAX: u16 = 7_000;
/// The number of ports that a process reserves at once.
const BLOCK: u16 = 50;

/// Processes start at different places, so that the ports of one that has just ended are rarely the next to be used.
static PORTS: LazyLock<Mutex<Ports>> = LazyLock::new(|| {
    Mutex::new(Ports::from_place((std::process::id().wrapping_mul(7919) % u32::from(COUNT_MAX)) as u16))
});

/// Returns unused ports of 127.0.0.1. No other process gets them while this one runs.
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
    let host: IpAddr = address.parse().with_context(|| format!("{address} is not an IP address"))?;
    let mut ports = [0; COUNT];
    for port in &mut ports {
        *port = PORTS.lock().unwrap_or_else(PoisonError::into_inner).take(host)?;
    }
    Ok(ports)
}

/// The ports of one process.
///
/// A port looks free until its server has started, and again while that restarts. So a process only takes ports from blocks
/// that it has reserved, by listening on their first port. The kernel ends the reservation with the process.
struct Ports {
    place: u16,
    reservations: BTreeMap<u16, TcpListener>,
}

impl Ports {
    fn from_place(place: u16) -> Ports {
        Ports { place, reservations: BTreeMap::new() }
    }

    fn take(&mut self, host: IpAddr) -> Result<u16> {
        for _ in 0..COUNT_MAX {
            self.place = (self.place + 1) % COUNT_MAX;
            let port = FIRST + self.place;
            let block = port - self.place % BLOCK;
            if port != block && self.reserve(block) && probe(SocketAddr::new(host, port)).is_ok() {
                return Ok(port);
            }
        }
        bail!("no port of {host} from {FIRST} to {} is free", FIRST + COUNT_MAX - 1)
    }

    fn reserve(&mut self, block: u16) -> bool {
        let Entry::Vacant(entry) = self.reservations.entry(block) else { return true };
        TcpListener::bind((Ipv4Addr::LOCALHOST, block)).map(|listener| entry.insert(listener)).is_ok()
    }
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
    use std::collections::BTreeSet;
    use std::net::TcpStream;

    use super::*;

    #[test]
    fn processes_that_start_at_one_place_share_no_port_before_their_servers_listen() {
        let mut processes = [Ports::from_place(7), Ports::from_place(7)];
        let mut taken = BTreeSet::new();
        for _ in 0..2 * BLOCK {
            for process in &mut processes {
                let port = process.take(Ipv4Addr::LOCALHOST.into()).unwrap();
                assert!(taken.insert(port), "{port} was given out twice");
            }
        }
    }

    #[test]
    fn a_probe_that_outlives_its_check_disturbs_neither_client_nor_server() {
        let address = SocketAddr::from(([127, 0, 0, 1], free::<1>().unwrap()[0]));
        let _inherited = probe(address).unwrap();
        assert!(TcpStream::connect(address).is_err());
        let _server = TcpListener::bind(address).unwrap();
        assert!(probe(address).is_err());
    }
}
