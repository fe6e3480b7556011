//! Validity and renewal periods of certificates, and time conversions for certificates and messages.

use ottla_vocabulary::time::Timestamp;
use thiserror::Error;
use x509_parser::time::ASN1Time;

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

/// Over 2,700 years, and safely below year 9999, the last that RFC 5280 can encode.
const VALIDITY_DAYS_MAX: u32 = 1_000_000;

/// The `validityDays` and `renewalDays` of an authority. They apply to its own certificate and to those it issues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Term {
    validity_days: u32,
    renewal_days: u32,
}

/// An invalid combination of `validityDays` and `renewalDays`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum InvalidTerm {
    /// Each new certificate would be due for renewal at once.
    #[error("renewalDays: must be less than validityDays (got {renewal_days} and {validity_days}); lower renewalDays")]
    NeverFresh {
        /// `validityDays` as given.
        validity_days: u32,
        /// `renewalDays` as given.
        renewal_days: u32,
    },
    /// No certificate can be valid for that long.
    #[error("validityDays: must be at most {VALIDITY_DAYS_MAX} (got {0})")]
    TooLong(u32),
}

impl Term {
    /// Creates a term, checking that certificates are not due for renewal as soon as they are issued.
    ///
    /// # Errors
    /// When they would be, or when the validity exceeds what a certificate can express.
    pub fn new(validity_days: u32, renewal_days: u32) -> Result<Term, InvalidTerm> {
        if validity_days <= renewal_days {
            return Err(InvalidTerm::NeverFresh { validity_days, renewal_days });
        }
        if validity_days > VALIDITY_DAYS_MAX {
            return Err(InvalidTerm::TooLong(validity_days));
        }
        Ok(Term { validity_days, renewal_days })
    }

    /// Returns the term with the given values overridden.
    ///
    /// # Errors
    /// As for [`Term::new`].
    pub fn with(self, validity_days: Option<u32>, renewal_days: Option<u32>) -> Result<Term, InvalidTerm> {
        Term::new(validity_days.unwrap_or(self.validity_days), renewal_days.unwrap_or(self.renewal_days))
    }

    /// Returns `validityDays` and `renewalDays`.
    pub fn days(self) -> (u32, u32) {
        (self.validity_days, self.renewal_days)
    }

    /// Returns the expiry of a certificate that is issued `now`.
    pub(crate) fn end(self, now: Timestamp) -> Timestamp {
        Timestamp(now.0 + i64::from(self.validity_days) * DAY_MS)
    }

    /// Returns the time after which a certificate that expires at `expires` is renewed.
    pub fn renewal_of(self, expires: Timestamp) -> Timestamp {
        Timestamp(expires.0 - self.renewal_ms())
    }

    /// Returns the length of the renewal period.
    pub(crate) fn renewal_ms(self) -> i64 {
        i64::from(self.renewal_days) * DAY_MS
    }

    /// Returns whether a certificate that expires at `expires` is due for renewal.
    pub(crate) fn is_due(self, expires: Timestamp, now: Timestamp) -> bool {
        self.renewal_of(expires) < now
    }

    /// Returns whether a certificate that expires at `expires` is in the last third of its renewal period.
    pub(crate) fn is_urgent(self, expires: Timestamp, now: Timestamp) -> bool {
        expires.0 - self.renewal_ms() / 3 <= now.0
    }
}

/// Converts a time to a certificate's format, in whole seconds.
pub(crate) fn asn1(time: Timestamp) -> ASN1Time {
    ASN1Time::from_timestamp(time.0.div_euclid(1000)).expect("clocks and terms stay far below year 9999")
}

pub(crate) fn timestamp(time: ASN1Time) -> Timestamp {
    Timestamp(time.timestamp() * 1000)
}

/// Formats a time for messages: `2027-01-15T08:00:00Z`.
pub(crate) fn text(time: Timestamp) -> String {
    let at = asn1(time).to_datetime();
    let (year, month, day) = (at.year(), u8::from(at.month()), at.day());
    format!("{year:04}-{month:02}-{day:02}T{:02}:{:02}:{:02}Z", at.hour(), at.minute(), at.second())
}
