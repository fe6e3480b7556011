//! The hosts that an access rule applies to: all (`*`), one address, or a range (`10.0.0.0/8`, since metadata.version
//! 4.4-IV1).

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The wildcard for all hosts.
pub const ALL_HOSTS: &str = "*";

/// Returns whether a rule's host includes an address, which must be in its canonical form.
pub fn includes(rule_host: &str, address: IpAddr) -> bool {
    match rule_host {
        ALL_HOSTS => true,
        range if range.contains('/') => Range::parse(range).is_ok_and(|range| range.includes(address)),
        // Kafka compares strings and writes IPv6 addresses without `::`, so a rule for `::1` never matches there.
        one => one.parse() == Ok(address),
    }
}

/// A range of addresses in CIDR notation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Range {
    /// Addresses that share this many bits with an IPv4 address.
    V4(Ipv4Addr, u32),
    /// Addresses that share this many bits with an IPv6 address.
    V6(Ipv6Addr, u32),
}

impl Range {
    /// Parses a range.
    ///
    /// # Errors
    /// Kafka's message for an invalid range.
    pub fn parse(text: &str) -> Result<Range, String> {
        if text.contains(':') { parse_v6(text) } else { parse_v4(text) }
    }

    /// Returns whether an address is in the range. `0.0.0.0` never is.
    pub fn includes(self, address: IpAddr) -> bool {
        match (self, address) {
            (Range::V4(network, bits), IpAddr::V4(address)) => {
                let difference = network.to_bits() ^ address.to_bits();
                !address.is_unspecified() && difference.checked_shr(32 - bits).unwrap_or(0) == 0
            }
            (Range::V6(network, bits), IpAddr::V6(address)) => {
                let difference = network.to_bits() ^ address.to_bits();
                difference.checked_shr(128 - bits).unwrap_or(0) == 0
            }
            _ => false,
        }
    }
}

/// Parses an IPv4 range. Kafka allows leading zeros, and reads such numbers as decimal.
fn parse_v4(text: &str) -> Result<Range, String> {
    let read = || {
        let (address, bits) = text.split_once('/')?;
        let mut octets = address.split('.').map(|octet| decimal(octet, 3));
        let four = [octets.next()??, octets.next()??, octets.next()??, octets.next()??];
        octets.next().is_none().then_some((four, decimal(bits, 2)?))
    };
    let (octets, bits) = read().ok_or_else(|| format!("Could not parse [{text}]"))?;
    let bounded = octets.into_iter().map(|octet| (octet, 255)).chain([(bits, 32)]);
    if let Some((value, most)) = bounded.into_iter().find(|(value, most)| most < value) {
        return Err(format!("Value [{value}] not in range [0,{most}]"));
    }
    Ok(Range::V4(Ipv4Addr::from(octets.map(|octet| octet as u8)), bits))
}

fn decimal(text: &str, digits_max: usize) -> Option<u32> {
    let is_number = text.len() <= digits_max && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_number)
}

fn parse_v6(text: &str) -> Result<Range, String> {
    let refuse = |what: &str, why: &str| Err(format!("Could not parse [{what}]{why}"));
    let Some((address, bits)) = text.split_once('/') else {
        return refuse(text, " - missing prefix length");
    };
    let bits = match bits.parse::<i32>() {
        Ok(bits @ 0..=128) => bits as u32,
        Ok(_) => return refuse(text, " - prefix length must be between 0 and 128"),
        Err(_) => return refuse(text, " - invalid prefix length"),
    };
    match address.parse::<Ipv6Addr>() {
        Ok(mapped) if mapped.to_ipv4_mapped().is_some() => refuse(address, " - not an IPv6 address"),
        Ok(network) => Ok(Range::V6(network, bits)),
        Err(_) => refuse(address, ""),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_all_or_one_or_a_range() {
        for (rule_host, address, expected) in [
            ("*", "10.0.0.1", true),
            ("10.0.0.1", "10.0.0.1", true),
            ("10.0.0.1", "10.0.0.2", false),
            ("::1", "::1", true),
            ("0:0:0:0:0:0:0:1", "::1", true),
            ("localhost", "127.0.0.1", false),
            ("10.0.0.0/8", "10.255.0.1", true),
            ("10.0.0.0/8", "11.0.0.1", false),
            ("10.0.0.9/8", "10.0.0.0", true),
            ("10.0.0.1/32", "10.0.0.1", true),
            ("10.0.0.1/32", "10.0.0.0", false),
            ("0.0.0.0/0", "255.255.255.255", true),
            ("0.0.0.0/0", "0.0.0.0", false),
            ("0.0.0.0/0", "::1", false),
            ("::/0", "10.0.0.1", false),
            ("::/0", "fe80::1", true),
            ("fe80::/10", "febf::1", true),
            ("fe80::/10", "fec0::1", false),
            ("::1/128", "::2", false),
            ("10.0.0.0/33", "10.0.0.1", false),
        ] {
            assert_eq!(includes(rule_host, address.parse().unwrap()), expected, "{rule_host} and {address}");
        }
    }

    #[test]
    fn a_wrong_range_is_refused_in_kafkas_words() {
        for (text, expected) in [
            ("10.0.0/8", "Could not parse [10.0.0/8]"),
            ("10.0.0.0.0/8", "Could not parse [10.0.0.0.0/8]"),
            ("10.0.0.0/008", "Could not parse [10.0.0.0/008]"),
            ("10.0.0.256/8", "Value [256] not in range [0,255]"),
            ("10.0.0.0/33", "Value [33] not in range [0,32]"),
            ("::1/129", "Could not parse [::1/129] - prefix length must be between 0 and 128"),
            ("::1/x", "Could not parse [::1/x] - invalid prefix length"),
            ("::g/8", "Could not parse [::g]"),
            ("::ffff:10.0.0.1/120", "Could not parse [::ffff:10.0.0.1] - not an IPv6 address"),
        ] {
            assert_eq!(Range::parse(text), Err(expected.to_owned()), "{text}");
        }
    }
}
