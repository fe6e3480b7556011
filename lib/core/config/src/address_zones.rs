//! A map from subnets to zones, and its text: `10.0.0.0/20 10.1.0.7=a,fd00::/64=b`.
//!
//! Which listeners use the map is in [`crate::client_zones`].

use core::fmt;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

/// A range of addresses in CIDR notation, or a single address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Subnet {
    first: IpAddr,
    /// The number of bits after the prefix.
    host_bits: u32,
}

/// The zones of subnets, which may be nested.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddressZones {
    zones: BTreeMap<Subnet, String>,
    /// The sizes of the subnets, as host bits. A lookup tries each, and even a large network has only a few.
    sizes: BTreeSet<u32>,
}

impl AddressZones {
    /// Returns the zone of the smallest subnet that contains the address.
    pub fn zone_of(&self, address: IpAddr) -> Option<&str> {
        // A socket that accepts both families reports an IPv4 client as ::ffff:a.b.c.d.
        self.zone_of_subnet(Subnet::around(address.to_canonical(), 0))
    }

    /// Returns the zone of the smallest subnet that contains all of `inner`.
    pub fn zone_of_subnet(&self, inner: Subnet) -> Option<&str> {
        let mut sizes = self.sizes.range(inner.host_bits..=width(inner.first));
        sizes.find_map(|size| self.zones.get(&Subnet::around(inner.first, *size))).map(String::as_str)
    }

    /// Sets the zone of a subnet, and returns its previous zone.
    pub fn insert(&mut self, subnet: Subnet, zone: &str) -> Option<String> {
        self.sizes.insert(subnet.host_bits);
        self.zones.insert(subnet, zone.to_owned())
    }

    /// Returns the subnets with their zones.
    pub fn entries(&self) -> impl Iterator<Item = (Subnet, &str)> {
        self.zones.iter().map(|(subnet, zone)| (*subnet, zone.as_str()))
    }
}

impl FromStr for AddressZones {
    type Err = String;

    fn from_str(text: &str) -> Result<AddressZones, String> {
        let mut map = AddressZones::default();
        for entry in text.split([',', '\n']).map(str::trim).filter(|entry| !entry.is_empty()) {
            let parts = entry.split_once('=').map(|(subnets, zone)| (subnets, zone.trim()));
            let (subnets, zone) = parts
                .filter(|(subnets, zone)| !subnets.is_empty() && !zone.is_empty() && !zone.contains('='))
                .ok_or_else(|| format!("an entry must be subnet=zone (got {entry})"))?;
            for subnet in subnets.split_whitespace() {
                if let Some(other) = map.insert(subnet.parse()?, zone).filter(|other| other != zone) {
                    return Err(format!("a subnet must have one zone (got {other} and {zone} for {subnet})"));
                }
            }
        }
        Ok(map)
    }
}

impl fmt::Display for AddressZones {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut by_zone: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for (subnet, zone) in self.entries() {
            by_zone.entry(zone).or_default().push(subnet.to_string());
        }
        let entries = by_zone.iter().map(|(zone, subnets)| format!("{}={zone}", subnets.join(" ")));
        f.write_str(&entries.collect::<Vec<_>>().join(","))
    }
}

impl Subnet {
    fn around(address: IpAddr, host_bits: u32) -> Subnet {
        let first = match address {
            IpAddr::V4(v4) => Ipv4Addr::from_bits(v4.to_bits() & u32::MAX.unbounded_shl(host_bits)).into(),
            IpAddr::V6(v6) => Ipv6Addr::from_bits(v6.to_bits() & u128::MAX.unbounded_shl(host_bits)).into(),
        };
        Subnet { first, host_bits }
    }
}

impl FromStr for Subnet {
    type Err = String;

    fn from_str(text: &str) -> Result<Subnet, String> {
        let invalid = || format!("a subnet must be an IP address or a range such as 10.0.0.0/20 (got {text})");
        let (address, prefix) = text.split_once('/').map_or((text, None), |(address, prefix)| (address, Some(prefix)));
        let address: IpAddr = address.parse().map_err(|_| invalid())?;
        let prefix = prefix.map_or(Ok(width(address)), str::parse).map_err(|_| invalid())?;
        let subnet = Subnet::around(address, width(address).checked_sub(prefix).ok_or_else(invalid)?);
        if subnet.first != address {
            return Err(format!("a range must begin with its first address (got {text}); write {subnet}"));
        }
        Ok(Subnet { first: address.to_canonical(), ..subnet })
    }
}

impl fmt::Display for Subnet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host_bits {
            0 => write!(f, "{}", self.first),
            bits => write!(f, "{}/{}", self.first, width(self.first) - bits),
        }
    }
}

fn width(address: IpAddr) -> u32 {
    if address.is_ipv4() { Ipv4Addr::BITS } else { Ipv6Addr::BITS }
}
