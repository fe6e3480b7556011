//! The visitor's time zone, and the problems with times that were typed in it. `ottla_text::time` reads the phrases.

pub use ottla_text::time::Period;
use ottla_vocabulary::Timestamp;

use crate::Problem;

/// A time zone. The default is UTC.
#[derive(Clone, Debug, Default)]
pub struct Zone(ottla_text::time::Zone);

impl Zone {
    /// Returns a zone of the IANA database.
    ///
    /// # Errors
    /// If there is no such zone.
    pub fn named(name: &str) -> Result<Zone, Problem> {
        let (zone, rule) = (ottla_text::time::Zone::named(name), "must be a name such as Europe/Prague");
        zone.map(Zone).ok_or_else(|| Problem::invalid("time zone", rule, name, "Switch the page to UTC."))
    }

    /// Reads a phrase that was typed into a field.
    ///
    /// # Errors
    /// If it is not a time.
    pub fn parse(&self, field: &str, phrase: &str, now: Timestamp) -> Result<Period, Problem> {
        self.0.period(phrase, now).ok_or_else(|| {
            let remedy = "Write it like 14:05, yesterday 9-10, 10m, 2026-03-01 14:05 or 2026-03-01T14:05:00Z.";
            Problem::invalid(field, "must be a time, or a period that ends after it begins", phrase, remedy)
        })
    }

    /// Returns a time in full, such as "2026-03-01 14:05:00 CET".
    pub fn show(&self, time: Timestamp) -> String {
        self.0.show(time)
    }
}
