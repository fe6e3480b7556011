//! Assigns ports to nodes. The first broker gets the ports in its manifest if they are free, because every example uses
//! `localhost:9092`; further brokers follow in steps of 100.
//!
//! Internal ports come from a separate range, starting at a position derived from the state folder. A controller can
//! never change its port, so clusters in different folders should not compete for the same ones.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use ottla_plan::platform::Socket;
use tokio::net::TcpSocket;

const STEP: u16 = 100;
/// Above the ports that people usually choose, and below the ephemeral range.
const INTERNAL: std::ops::Range<u16> = 20_000..32_000;

/// Assigns a port to each socket. Omits sockets for which no port is free. Those that `is_internal` selects get internal
/// ports.
pub(crate) fn assign(
    sockets: &BTreeSet<Socket>,
    taken: &BTreeSet<u16>,
    folder: &Path,
    is_internal: impl Fn(&Socket) -> bool,
    is_free: impl Fn(u16) -> bool,
) -> BTreeMap<Socket, u16> {
    let (mut taken, mut assigned) = (taken.clone(), BTreeMap::new());
    // A port named in a manifest is never used as a fallback.
    let named: BTreeSet<u16> = sockets.iter().map(|socket| socket.port).collect();
    for socket in sockets {
        let is_open = |port: &u16| !taken.contains(port) && is_free(*port);
        let port = if is_internal(socket) {
            internal(folder).find(is_open)
        } else {
            let further = (1..).map_while(|step| socket.port.checked_add(STEP.checked_mul(step)?));
            let further = further.chain(1024..socket.port).filter(|port| !named.contains(port));
            std::iter::once(socket.port).chain(further).find(is_open)
        };
        let Some(port) = port else { continue };
        taken.insert(port);
        assigned.insert(socket.clone(), port);
    }
    assigned
}

/// Returns all internal ports, starting at a position derived from the folder.
fn internal(folder: &Path) -> impl Iterator<Item = u16> {
    let mut hasher = DefaultHasher::new();
    folder.hash(&mut hasher);
    let place = usize::try_from(hasher.finish() % INTERNAL.len() as u64).unwrap_or(0);
    INTERNAL.cycle().skip(place).take(INTERNAL.len())
}

/// Returns whether a server could listen on a port.
pub(crate) fn is_free(host: IpAddr, port: u16) -> bool {
    probe(SocketAddr::new(host, port)).is_ok()
}

/// Binds an address the way a server would, but does not listen. A child that another thread forks at this moment holds
/// a copy of the socket until its `exec`. A listening copy would keep the real server from binding, and reset its clients.
fn probe(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assigned(pods: &[&str], ports: &[u16], taken: &[u16], busy: &[u16]) -> Vec<(String, u16, u16)> {
        let sockets =
            pods.iter().flat_map(|pod| ports.iter().map(|port| Socket { pod: (*pod).to_owned(), port: *port }));
        let taken = taken.iter().copied().collect();
        let assigned =
            assign(&sockets.collect(), &taken, Path::new("/a"), Socket::is_internal, |port| !busy.contains(&port));
        assigned.into_iter().map(|(socket, port)| (socket.pod, socket.port, port)).collect()
    }

    #[test]
    fn a_probe_that_a_forked_child_still_holds_neither_accepts_clients_nor_blocks_the_server() {
        // No other test uses this address, so nothing else can take the port.
        let inherited = probe(SocketAddr::from(([127, 0, 243, 1], 0))).unwrap();
        let address = inherited.local_addr().unwrap();
        assert!(std::net::TcpStream::connect(address).is_err());
        assert!(is_free(address.ip(), address.port()));
        let _server = std::net::TcpListener::bind(address).unwrap();
        assert!(!is_free(address.ip(), address.port()));
    }

    #[test]
    fn the_first_node_has_the_ports_of_the_manifest_and_nobody_gets_a_port_twice() {
        let row = |pod: &str, port, given| (pod.to_owned(), port, given);
        assert_eq!(
            assigned(&["a-0", "a-1"], &[9092, 9192], &[], &[]),
            [row("a-0", 9092, 9092), row("a-0", 9192, 9192), row("a-1", 9092, 9292), row("a-1", 9192, 9392)]
        );
        assert_eq!(assigned(&["b-0"], &[9092], &[9092, 9192], &[9092, 9292]), [row("b-0", 9092, 9392)]);
        assert_eq!(assigned(&["b-0"], &[65500], &[], &[65500]), [row("b-0", 65500, 1024)]);
        let [(_, _, first), (_, _, second)] = &assigned(&["a-0", "a-1"], &[9090], &[], &[])[..] else { panic!() };
        assert!(INTERNAL.contains(first) && INTERNAL.contains(second) && first != second);
    }
}
