//! Exact numbers, for bounds, `multipleOf` and the values of `enum`. With doubles, 0.3 would be no multiple of 0.1.

use std::cmp::Ordering;

use crate::value::Number;

/// A number as digits times a power of ten. Equal numbers have equal fields.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Decimal {
    is_negative: bool,
    /// Without leading and trailing zeros, so zero has none.
    digits: Box<str>,
    exponent: i64,
}

impl Decimal {
    pub(super) fn of(number: &Number) -> Self {
        let (is_negative, all, exponent) = number.decimal();
        let digits = all.trim_end_matches('0');
        let exponent = if digits.is_empty() { 0 } else { exponent + (all.len() - digits.len()) as i64 };
        Self { is_negative, digits: digits.into(), exponent }
    }

    pub(super) fn one() -> Self {
        Self { is_negative: false, digits: "1".into(), exponent: 0 }
    }

    /// Returns a text that is the same for all spellings of a number.
    pub(super) fn spell(number: &Number) -> String {
        let Self { is_negative, digits, exponent } = Self::of(number);
        format!("{}{digits}e{exponent}", if is_negative { "-" } else { "" })
    }

    /// Returns the digits, whose count determines the cost of a comparison.
    pub(super) fn digits(&self) -> &str {
        &self.digits
    }

    /// Returns whether this is a multiple of `divisor`. A divisor of more than 36 digits divides only itself.
    pub(super) fn is_multiple_of(&self, divisor: &Self) -> bool {
        if self == divisor {
            return true;
        }
        let Some(modulus) = divisor.digits.parse::<u128>().ok().filter(|_| divisor.digits.len() <= 36) else {
            return false;
        };
        let Ok(zeros) = usize::try_from(self.exponent - divisor.exponent) else { return false };
        // The modulus has fewer than 128 factors of 2 or 5, so further zeros change nothing.
        let digits = self.digits.bytes().chain(std::iter::repeat_n(b'0', zeros.min(128)));
        digits.fold(0, |rest, digit| (rest * 10 + u128::from(digit - b'0')) % modulus) == 0
    }

    fn magnitude(&self) -> (bool, i64, &str) {
        (!self.digits.is_empty(), self.exponent + self.digits.len() as i64, &self.digits)
    }
}

impl std::fmt::Display for Decimal {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (sign, digits) =
            (if self.is_negative { "-" } else { "" }, if self.digits.is_empty() { "0" } else { &self.digits });
        let places = self.exponent.unsigned_abs() as usize;
        match self.exponent {
            0..=20 => write!(formatter, "{sign}{digits}{}", "0".repeat(places)),
            -20..0 => {
                let padded = format!("{digits:0>width$}", width = places + 1);
                let (whole, fraction) = padded.split_at(padded.len() - places);
                write!(formatter, "{sign}{whole}.{fraction}")
            }
            exponent => write!(formatter, "{sign}{digits}e{exponent}"),
        }
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Self) -> Ordering {
        let by_magnitude = self.magnitude().cmp(&other.magnitude());
        other.is_negative.cmp(&self.is_negative).then(if self.is_negative {
            by_magnitude.reverse()
        } else {
            by_magnitude
        })
    }
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
