//! The ways in which a local Kubernetes can differ from the usual one. The commands that start one read them from
//! [`VARIABLE`], which also reaches the calls that tests make. The others use the variant of the cluster that exists.

use anyhow::{Result, bail, ensure};
use serde::{Deserialize, Serialize};

use super::programs::{self, Family};

/// The variable that holds the words of a variant, separated by commas.
pub const VARIABLE: &str = "OTTLA_KUBERNETES";

/// A kind of local Kubernetes. The default is that of `cargo xtask test`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[allow(clippy::struct_excessive_bools)] // each is a word of the variable
pub struct Variant {
    /// Use the oldest Kubernetes that the chart accepts. It comes from conda-forge.
    pub oldest: bool,
    /// Use the newest Kubernetes. It is compiled with Go.
    pub newest: bool,
    /// Give nodes, pods and Services only IPv6 addresses.
    pub ipv6: bool,
    /// Cache names for 30 s, drop packets to pods that are gone, and let load balancers adopt pods 30 s late.
    pub slow: bool,
    /// Enforce NetworkPolicies between pods.
    #[serde(default)]
    pub policies: bool,
}

impl Variant {
    /// Returns the variant that [`VARIABLE`] asks for.
    pub fn wanted() -> Result<Self> {
        Self::parse(&std::env::var(VARIABLE).unwrap_or_default())
    }

    /// Returns the words that name this variant in [`VARIABLE`].
    pub fn words(self) -> Vec<&'static str> {
        let words = [
            (self.oldest, "oldest"),
            (self.newest, "newest"),
            (self.ipv6, "ipv6"),
            (self.slow, "slow"),
            (self.policies, "policies"),
        ];
        words.into_iter().filter_map(|(is_chosen, word)| is_chosen.then_some(word)).collect()
    }

    /// Returns the programs of Kubernetes itself.
    pub fn kubernetes(self) -> &'static Family {
        match self {
            Self { oldest: true, .. } => &programs::OLDEST_KUBERNETES,
            Self { newest: true, .. } => &programs::NEWEST_KUBERNETES,
            _ => &programs::KUBERNETES,
        }
    }

    fn parse(words: &str) -> Result<Self> {
        let mut variant = Self::default();
        for word in words.split(',').filter(|word| !word.is_empty()) {
            match word {
                "oldest" => variant.oldest = true,
                "newest" => variant.newest = true,
                "ipv6" => variant.ipv6 = true,
                "slow" => variant.slow = true,
                "policies" => variant.policies = true,
                _ => bail!("{VARIABLE}: each word must be oldest, newest, ipv6, slow or policies; got {word:?}"),
            }
        }
        ensure!(!(variant.oldest && variant.newest), "{VARIABLE}: oldest and newest exclude each other; got {words:?}");
        Ok(variant)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variant_is_read_from_its_words_and_other_words_are_refused() {
        for words in ["", "slow", "newest", "oldest,ipv6,slow,policies"] {
            assert_eq!(Variant::parse(words).unwrap().words().join(","), words);
        }
        for (words, error) in [("ipv6,old", "got \"old\""), ("newest,oldest", "exclude each other")] {
            assert!(Variant::parse(words).unwrap_err().to_string().contains(error), "{words}");
        }
    }
}
