//! The sender of a request, as a path of ever smaller groups: from the best proven fact to the least proven one.
//!
//! A resource is divided among the groups of the first level, each share among those of the second, and so on. A forged
//! header therefore only divides its sender's own share, and no proxy has to be configured as trusted.

use std::hash::{BuildHasher, Hash, RandomState};
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::sync::LazyLock;

use hyper::HeaderMap;

use crate::message::Request;

/// The header to which each proxy appends its client's address.
pub(crate) const FORWARDED_FOR: &str = "x-forwarded-for";
/// A name, and the addresses seen by this server, by a replica that forwards, and by a proxy.
pub(super) const LEVELS: usize = 4;

/// The hash is secret, so that nobody can choose a name that collides with another.
static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// The groups to which the sender of a request belongs, largest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Caller(pub(super) [u64; LEVELS]);

impl Caller {
    /// Returns the caller of which only the address is known.
    pub fn at(address: IpAddr) -> Caller {
        Caller::behind(address, &HeaderMap::new(), "")
    }

    /// Returns the sender of a request that has not logged in. `claimed` is the name that it gives, or empty.
    pub fn anonymous(request: &Request, claimed: &str) -> Caller {
        Caller::behind(request.client.ip(), &request.headers, claimed)
    }

    /// Returns the sender of a request that has proven its name.
    pub fn named(request: &Request, name: &str) -> Caller {
        let mut group = 0;
        let first = narrow(&mut group, name);
        let [peer, near, far] = hops(request.client.ip(), &request.headers).map(|hop| narrow(&mut group, hop));
        Caller([first, peer, near, far])
    }

    /// Returns a number for each of the caller's groups, largest first.
    pub fn groups(self) -> [u64; LEVELS] {
        self.0
    }

    pub(crate) fn behind(address: IpAddr, headers: &HeaderMap, claimed: &str) -> Caller {
        let mut group = 0;
        let [peer, near, far] = hops(address, headers).map(|hop| narrow(&mut group, hop));
        Caller([peer, near, far, narrow(&mut group, claimed)])
    }
}

/// Replaces a group with one of its parts, and returns that part.
fn narrow(group: &mut u64, part: impl Hash) -> u64 {
    *group = HASHER.hash_one((*group, part));
    *group
}

/// Returns the address of the connection, and the last two that proxies have added.
fn hops(address: IpAddr, headers: &HeaderMap) -> [Option<IpAddr>; 3] {
    let lines = headers.get_all(FORWARDED_FOR).into_iter().rev();
    // The client chooses the bytes before a proxy's entry, so those must not spoil the line.
    let entries = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
    let mut added = entries.map(|entry| {
        let text = str::from_utf8(entry).ok()?.trim();
        text.parse::<IpAddr>().ok().or_else(|| Some(text.parse::<SocketAddr>().ok()?.ip()))
    });
    [Some(address), added.next().flatten(), added.next().flatten()].map(|hop| hop.map(network))
}

/// Cuts an IPv6 address to its first 64 bits, because one machine can choose the others freely.
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address @ IpAddr::V4(_) => address,
    }
}

#[cfg(test)]
pub(super) mod tests {
    use hyper::header::HeaderValue;

    use super::*;

    /// Reads `ADDRESS` or `ADDRESS for HEADER`.
    pub(crate) fn caller(text: &str) -> Caller {
        let (address, forwarded) = text.split_once(" for ").unwrap_or((text, ""));
        let mut headers = HeaderMap::new();
        headers.insert(FORWARDED_FOR, HeaderValue::from_bytes(forwarded.as_bytes()).unwrap());
        Caller::behind(address.parse().unwrap(), &headers, "")
    }

    #[test]
    fn a_header_only_divides_the_group_of_its_sender() {
        for (one, other, common) in [
            ("10.0.0.1", "10.0.0.2", 0),
            ("10.0.0.1 for 10.0.0.9", "10.0.0.2 for 10.0.0.9", 0),
            ("10.0.0.1 for 10.0.0.8", "10.0.0.1 for 10.0.0.9", 1),
            ("10.0.0.1 for 10.0.0.7, 10.0.0.9", "10.0.0.1 for \u{e9}, 10.0.0.9:4711", 2),
            ("10.0.0.1", "::ffff:10.0.0.1", 4),
            ("2001:db8::1", "2001:db8::2", 4),
            ("2001:db8::1", "2001:db8:0:1::1", 0),
        ] {
            let pairs = caller(one).0.into_iter().zip(caller(other).0);
            assert_eq!(pairs.filter(|(one, other)| one == other).count(), common, "{one} and {other}");
        }
    }
}
