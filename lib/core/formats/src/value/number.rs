//! A JSON number as it was written, and the two ways in which Java prints it again.

/// The text of a valid JSON number. Equality compares the spelling: `1.0` is not `1`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Number(pub(super) Box<str>);

impl Number {
    pub(crate) fn from_integer(value: impl Into<i128>) -> Self {
        Self(value.into().to_string().into())
    }

    /// Returns the number as it was written.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns whether it was written without a fraction and an exponent.
    pub(crate) fn is_integer(&self) -> bool {
        !self.0.contains(['.', 'e', 'E'])
    }

    /// Returns the value, if it was written as an integer and fits.
    pub(crate) fn as_i64(&self) -> Option<i64> {
        self.0.parse().ok()
    }

    /// Returns the nearest double, which may be infinite.
    pub fn as_f64(&self) -> f64 {
        self.0.parse().expect("a JSON number is a Rust float")
    }

    /// Returns the sign, the digits without leading zeros, and the power of ten by which they are multiplied.
    /// `-1.50` is `(true, "150", -2)`, and zero has no digits.
    pub(crate) fn decimal(&self) -> (bool, String, i64) {
        let (mantissa, exponent) = self.0.split_once(['e', 'E']).unwrap_or((&self.0, "0"));
        let exponent: i32 = exponent.parse().expect("the parser bounds the exponent");
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits = format!("{whole}{fraction}").trim_start_matches(['-', '0']).to_owned();
        (mantissa.starts_with('-') && !digits.is_empty(), digits, i64::from(exponent) - fraction.len() as i64)
    }

    /// Returns the number times ten to the power of `places`, if that is a whole number of at most `digits_max` digits.
    pub(crate) fn shifted(&self, places: i64, digits_max: usize) -> Option<String> {
        let (is_negative, all, exponent) = self.decimal();
        let digits = all.trim_end_matches('0');
        if digits.is_empty() {
            return Some("0".to_owned());
        }
        let zeros = usize::try_from(exponent + (all.len() - digits.len()) as i64 + places).ok()?;
        let sign = if is_negative { "-" } else { "" };
        (digits.len() + zeros <= digits_max).then(|| format!("{sign}{digits}{}", "0".repeat(zeros)))
    }

    /// Returns the text of Java's `BigDecimal`, which Confluent uses for JSON Schema.
    pub(crate) fn as_big_decimal(&self) -> String {
        let (negative, digits, exponent) = self.decimal();
        let (sign, digits) = (if negative { "-" } else { "" }, if digits.is_empty() { "0" } else { &digits });
        let whole_count = digits.len() as i64 + exponent;
        if exponent == 0 {
            format!("{sign}{digits}")
        } else if 0 < exponent || whole_count < -5 {
            let (first, rest) = digits.split_at(1);
            format!("{sign}{first}{}{rest}E{:+}", if rest.is_empty() { "" } else { "." }, whole_count - 1)
        } else if 0 < whole_count {
            let (whole, fraction) = digits.split_at(whole_count as usize);
            format!("{sign}{whole}.{fraction}")
        } else {
            format!("{sign}0.{}{digits}", "0".repeat(whole_count.unsigned_abs() as usize))
        }
    }

    /// Returns an integer's digits, or else the text of Java's `Double`, which Avro uses.
    pub(crate) fn as_double(&self) -> String {
        if self.is_integer() { self.as_big_decimal() } else { Self::spell_double(self.as_f64()) }
    }

    /// Returns a finite double as a number.
    pub(crate) fn from_f64(value: f64) -> Option<Self> {
        value.is_finite().then(|| Self(Self::spell_double(value).into()))
    }

    /// Returns a double as Jackson writes it: Java's text, in quotes if JSON has no such number.
    pub(crate) fn spell_double(value: f64) -> String {
        if value.is_nan() {
            return "\"NaN\"".to_owned();
        }
        if value.is_infinite() {
            return if value < 0.0 { "\"-Infinity\"" } else { "\"Infinity\"" }.to_owned();
        }
        let is_plain = value == 0.0 || (1e-3..1e7).contains(&value.abs());
        let mut text = if is_plain { format!("{value}") } else { format!("{value:E}") };
        if !text.contains('.') {
            text.insert_str(text.find('E').unwrap_or(text.len()), ".0");
        }
        text
    }
}
