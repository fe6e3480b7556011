//! The logical types `decimal` and `big-decimal`: an integer in two's complement, and the places after its point.

use num_bigint::{BigInt, Sign};

use super::decode::take_sized;
use super::{Kind, Type};
use crate::data::{Fit, Mismatch, put_zigzag, take_zigzag};
use crate::value::{NUMBER_BYTES_MAX, Number, Value};

/// The longest integer that is shown as a number. Printing takes quadratic time, and JSON could not hold more digits.
const BYTES_MAX: usize = 400;

#[derive(Debug, Clone, Copy)]
pub(super) enum Decimal {
    /// `size` is that of a fixed type.
    Scaled { precision: usize, scale: u16, size: Option<usize> },
    /// Each value has its own scale, which follows its integer.
    Big,
}

impl Type {
    pub(super) fn decimal(&self) -> Option<Decimal> {
        let properties = self.properties.as_ref()?;
        let property = |name| properties.get(name).map(|value| value.as_number()?.as_str().parse::<u16>().ok());
        let size = match self.kind {
            Kind::Primitive("bytes") => None,
            Kind::Fixed(size) => Some(size.unsigned_abs() as usize),
            _ => return None,
        };
        match properties.get("logicalType")?.as_str()? {
            "decimal" => {
                let precision = property("precision").flatten().map_or(NUMBER_BYTES_MAX, usize::from);
                Some(Decimal::Scaled { precision, scale: property("scale").unwrap_or(Some(0))?, size })
            }
            "big-decimal" if size.is_none() => Some(Decimal::Big),
            _ => None,
        }
    }
}

impl Decimal {
    /// Returns the number, unless the bytes are none or it is too long for JSON.
    pub(super) fn read(self, mut bytes: &[u8]) -> Option<Value> {
        let (unscaled, scale) = match self {
            Self::Scaled { scale, .. } => (bytes, i64::from(scale)),
            Self::Big => (take_sized(&mut bytes).ok()?, take_zigzag(&mut bytes).ok().filter(|_| bytes.is_empty())?),
        };
        let integer = (1..=BYTES_MAX).contains(&unscaled.len()).then(|| BigInt::from_signed_bytes_be(unscaled))?;
        let text = match usize::try_from(scale) {
            Ok(0) => integer.to_string(),
            Ok(places @ ..BYTES_MAX) => {
                let digits = format!("{:01$}", integer.magnitude(), places + 1);
                let (whole, fraction) = digits.split_at(digits.len() - places);
                format!("{}{whole}.{fraction}", if integer.sign() == Sign::Minus { "-" } else { "" })
            }
            _ => format!("{integer}e{}", scale.checked_neg()?),
        };
        Value::parse(&text).ok()
    }

    pub(super) fn write(self, number: &Number) -> Fit<Vec<u8>> {
        let bytes = |digits: String| digits.parse::<BigInt>().expect("these are digits").to_signed_bytes_be();
        let misfit = |rule: String| Mismatch::must_be(rule, &Value::Number(number.clone()));
        let Self::Scaled { precision, scale, size } = self else {
            let scale = i32::try_from(-number.decimal().2).map_err(|_| misfit("of a scale that fits an int".into()))?;
            let unscaled = bytes(number.shifted(scale.into(), NUMBER_BYTES_MAX).expect("that leaves its own digits"));
            let mut out = Vec::new();
            put_zigzag(&mut out, unscaled.len() as i64);
            out.extend(unscaled);
            put_zigzag(&mut out, scale.into());
            return Ok(out);
        };
        let rule = || misfit(format!("a decimal with at most {scale} places, and {precision} digits including those"));
        let unscaled = bytes(number.shifted(scale.into(), precision.min(NUMBER_BYTES_MAX)).ok_or_else(rule)?);
        let Some(size) = size else { return Ok(unscaled) };
        let padding = size.checked_sub(unscaled.len()).ok_or_else(|| misfit(format!("a decimal of {size} bytes")))?;
        Ok([vec![(unscaled[0].cast_signed() >> 7).cast_unsigned(); padding], unscaled].concat())
    }
}
