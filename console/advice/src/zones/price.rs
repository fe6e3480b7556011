//! The price of traffic between zones.

use std::fmt;
use std::str::FromStr;

use serde::Serialize;

/// A month of 730 hours, as in the clouds' price lists.
pub(super) const MONTH_SECONDS: f64 = 730.0 * 3600.0;

const GIB: f64 = (1 << 30) as f64;

/// The dollars that one GiB costs when it crosses zones, for the sender and the receiver together.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Price(f64);

/// A cloud whose prices differ from those of AWS.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cloud {
    Azure,
    Google,
}

impl Cloud {
    /// Recognizes a cloud by the name that its Kubernetes gives a zone: `westeurope-1` or `europe-west4-a`.
    pub(super) fn of(zone: &str) -> Option<Cloud> {
        let is_region = |name: &str| {
            ["north", "east", "south", "west", "central"].iter().any(|side| name.contains(side) && name != *side)
        };
        match Vec::from_iter(zone.split('-'))[..] {
            [region, "1" | "2" | "3" | "4"] if is_region(region) => Some(Cloud::Azure),
            [_, region, letter] if is_region(region) && matches!(letter.as_bytes(), [b'a'..=b'z']) => {
                Some(Cloud::Google)
            }
            _ => None,
        }
    }

    pub(super) fn list_price(self) -> Price {
        match self {
            Cloud::Azure => Price(0.0),
            Cloud::Google => Price(0.01),
        }
    }
}

impl Price {
    /// The rule for a price, as it follows "must be" in an error. The upper bound keeps all sums finite.
    pub const RULE: &str =
        "the dollars per GiB as a number from 0 to 1000, with a decimal point and no currency sign, such as 0.02";

    /// Returns the dollars that these bytes cost.
    pub(super) fn of(self, bytes: f64) -> f64 {
        bytes / GIB * self.0
    }

    /// Returns the dollars that this rate costs in a month.
    pub(super) fn per_month(self, bytes_per_second: f64) -> f64 {
        self.of(bytes_per_second * MONTH_SECONDS)
    }
}

/// AWS's list price: one cent in each direction.
impl Default for Price {
    fn default() -> Price {
        Price(0.02)
    }
}

impl FromStr for Price {
    type Err = String;

    fn from_str(text: &str) -> Result<Price, String> {
        let dollars = text.parse().ok().filter(|dollars: &f64| dollars.is_sign_positive() && *dollars <= 1000.0);
        dollars.map(Price).ok_or_else(|| format!("must be {}", Price::RULE))
    }
}

/// Writes the number as it is parsed.
impl fmt::Display for Price {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
