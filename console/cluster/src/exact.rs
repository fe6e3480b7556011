//! Numbers and times that travel as strings, because a JavaScript number is exact only up to 2^53.

use ottla_vocabulary::{Offset, Timestamp};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use ts_rs::TS;

/// An offset, a size or a count, as decimal digits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, TS)]
pub struct Exact(#[ts(type = "string")] pub i64);

/// A point in time: the milliseconds since 1970, as decimal digits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, TS)]
pub struct Time(#[ts(type = "string")] pub i64);

impl Serialize for Exact {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Exact {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Exact, D::Error> {
        let text = String::deserialize(deserializer)?;
        let invalid = |_| de::Error::invalid_value(de::Unexpected::Str(&text), &"a whole number of at most 64 bits");
        text.parse().map(Exact).map_err(invalid)
    }
}

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Exact(self.0).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Time, D::Error> {
        Exact::deserialize(deserializer).map(|millis| Time(millis.0))
    }
}

impl From<i64> for Exact {
    fn from(number: i64) -> Exact {
        Exact(number)
    }
}

impl From<u64> for Exact {
    fn from(number: u64) -> Exact {
        Exact(i64::try_from(number).unwrap_or(i64::MAX))
    }
}

impl From<usize> for Exact {
    fn from(number: usize) -> Exact {
        Exact::from(number as u64)
    }
}

impl From<Offset> for Exact {
    fn from(offset: Offset) -> Exact {
        Exact(offset.0)
    }
}

impl From<Timestamp> for Time {
    fn from(time: Timestamp) -> Time {
        Time(time.0)
    }
}

impl From<Time> for Timestamp {
    fn from(time: Time) -> Timestamp {
        Timestamp(time.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_64_bits_survive_and_a_json_number_is_refused() {
        let text = serde_json::to_string(&Exact(i64::MAX)).unwrap();
        assert_eq!(text, r#""9223372036854775807""#);
        assert_eq!(serde_json::from_str::<Exact>(&text).unwrap(), Exact(i64::MAX));
        assert!(serde_json::from_str::<Exact>("9007199254740993").is_err());
        assert!(serde_json::from_str::<Time>(r#""noon""#).is_err());
    }
}
