//! Maintenance windows: Quartz cron expressions in UTC, as in Strimzi.
//!
//! A window is open during each second that its expression matches, so `* * 1-2 * * ?` is open from 01:00 to 03:00, and
//! `0 0 1 * * ?` for one second a day. The next opening is not computed, because the operator checks every two minutes
//! anyway.

use core::fmt;
use std::collections::BTreeSet;

use k8s_openapi::jiff;
use k8s_openapi::jiff::civil::{Date, Weekday};
use k8s_openapi::jiff::tz::TimeZone;
use ottla_vocabulary::Timestamp;

const MONTHS: [&str; 12] = ["JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"];
const WEEKDAYS: [&str; 7] = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"];

/// A maintenance window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    seconds: BTreeSet<i16>,
    minutes: BTreeSet<i16>,
    hours: BTreeSet<i16>,
    days: Days,
    months: BTreeSet<i16>,
    years: BTreeSet<i16>,
}

/// The days of a window, from the day-of-month or the day-of-week field. The other field is `?`.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Days {
    /// These days of the month.
    OfMonth(BTreeSet<i16>),
    /// This many days before the last day of the month: `L` or `L-3`.
    BeforeLast(i16),
    /// The weekday, Monday to Friday, nearest to this day within the month: `15W`.
    Near(i16),
    /// The last weekday, Monday to Friday, of the month: `LW`.
    LastWorking,
    /// These days of the week, Sunday being 1.
    OfWeek(BTreeSet<i16>),
    /// The last such day of the week in a month: `6L`.
    LastOfWeek(i16),
    /// The nth such day of the week in a month: `6#3`.
    NthOfWeek(i16, i16),
}

/// Why a string is not a valid maintenance window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidWindow(&'static str);

impl fmt::Display for InvalidWindow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

impl Window {
    /// Reads an expression of six or seven fields: second, minute, hour, day of month, month, day of week, and year.
    ///
    /// # Errors
    /// If a field is invalid, or unless exactly one of the two day fields is `?`.
    pub fn read(text: &str) -> Result<Window, InvalidWindow> {
        let text = text.to_uppercase();
        let fields: Vec<&str> = text.split_whitespace().collect();
        let (Some([second, minute, hour, day, month, weekday]), 6..=7) = (fields.first_chunk(), fields.len()) else {
            return Err(InvalidWindow("it must have 6 or 7 fields: second minute hour day month weekday [year]"));
        };
        let year = fields.get(6).unwrap_or(&"*");
        let days = match (*day, *weekday) {
            ("?", "?") => None,
            (day, "?") => Some(days_of_month(day).ok_or(InvalidWindow("its day of the month cannot be read"))?),
            ("?", weekday) => Some(days_of_week(weekday).ok_or(InvalidWindow("its day of the week cannot be read"))?),
            _ => None,
        };
        Ok(Window {
            seconds: numbers(second, 0, 59, &[]).ok_or(InvalidWindow("its second cannot be read"))?,
            minutes: numbers(minute, 0, 59, &[]).ok_or(InvalidWindow("its minute cannot be read"))?,
            hours: numbers(hour, 0, 23, &[]).ok_or(InvalidWindow("its hour cannot be read"))?,
            days: days.ok_or(InvalidWindow("either the day of the month or the day of the week must be ?"))?,
            months: numbers(month, 1, 12, &MONTHS).ok_or(InvalidWindow("its month cannot be read"))?,
            years: numbers(year, 1970, 2099, &[]).ok_or(InvalidWindow("its year cannot be read"))?,
        })
    }

    /// Returns a window that never opens.
    pub fn never() -> Window {
        let none = BTreeSet::new;
        let days = Days::OfMonth(none());
        Window { seconds: none(), minutes: none(), hours: none(), days, months: none(), years: none() }
    }

    /// Returns whether the window is open.
    pub fn is_open(&self, now: Timestamp) -> bool {
        let now = TimeZone::UTC.to_datetime(jiff::Timestamp::from_millisecond(now.0).unwrap_or_default());
        self.seconds.contains(&now.second().into())
            && self.minutes.contains(&now.minute().into())
            && self.hours.contains(&now.hour().into())
            && self.months.contains(&now.month().into())
            && self.years.contains(&now.year())
            && self.days.contain(now.date())
    }
}

/// Returns whether maintenance is allowed now: a window is open, or there are no windows.
pub fn allows_maintenance(windows: &[Window], now: Timestamp) -> bool {
    windows.is_empty() || windows.iter().any(|window| window.is_open(now))
}

impl Days {
    fn contain(&self, date: Date) -> bool {
        let (day, last) = (i16::from(date.day()), i16::from(date.days_in_month()));
        let weekday = i16::from(date.weekday().to_sunday_one_offset());
        match self {
            Days::OfMonth(days) => days.contains(&day),
            Days::BeforeLast(before) => day == last - before,
            Days::Near(wanted) => *wanted <= last && day == working_day_near(date, *wanted),
            Days::LastWorking => day == working_day_near(date, last),
            Days::OfWeek(days) => days.contains(&weekday),
            Days::LastOfWeek(wanted) => weekday == *wanted && last - day < 7,
            Days::NthOfWeek(wanted, nth) => weekday == *wanted && (day - 1) / 7 == nth - 1,
        }
    }
}

/// Returns the weekday (Monday to Friday) nearest to `day` within the month of `date`.
fn working_day_near(date: Date, day: i16) -> i16 {
    let wanted = date.first_of_month().saturating_add(jiff::Span::new().days(day - 1));
    match wanted.weekday() {
        Weekday::Saturday if day == 1 => 3,
        Weekday::Saturday => day - 1,
        Weekday::Sunday if day == i16::from(date.days_in_month()) => day - 2,
        Weekday::Sunday => day + 1,
        _ => day,
    }
}

fn days_of_month(field: &str) -> Option<Days> {
    if field == "LW" {
        return Some(Days::LastWorking);
    }
    if let Some(before) = field.strip_prefix('L') {
        let before = if before.is_empty() { Some(0) } else { before.strip_prefix('-')?.parse().ok() };
        return before.filter(|before| (0..=30).contains(before)).map(Days::BeforeLast);
    }
    match field.strip_suffix('W') {
        Some(day) => number(day, 1, 31, &[]).map(Days::Near),
        None => numbers(field, 1, 31, &[]).map(Days::OfMonth),
    }
}

fn days_of_week(field: &str) -> Option<Days> {
    let weekday = |text| number(text, 1, 7, &WEEKDAYS);
    if let Some((day, nth)) = field.split_once('#') {
        return Some(Days::NthOfWeek(weekday(day)?, number(nth, 1, 5, &[])?));
    }
    match field.strip_suffix('L') {
        // The last day of the week, which is Saturday.
        Some("") => Some(Days::OfWeek([7].into())),
        Some(day) => weekday(day).map(Days::LastOfWeek),
        None => numbers(field, 1, 7, &WEEKDAYS).map(Days::OfWeek),
    }
}

/// Parses a list of numbers, ranges and steps. A range may wrap around, as in `22-2`.
fn numbers(field: &str, least: i16, greatest: i16, names: &[&str]) -> Option<BTreeSet<i16>> {
    let number = |text| number(text, least, greatest, names);
    let mut all = BTreeSet::new();
    for part in field.split(',') {
        let (range, step) = match part.split_once('/') {
            Some((range, step)) => (range, Some(step.parse::<usize>().ok().filter(|step| 0 < *step)?)),
            None => (part, None),
        };
        let (from, to) = match range.split_once('-') {
            _ if range == "*" => (least, greatest),
            Some((from, to)) => (number(from)?, number(to)?),
            None => (number(range)?, if step.is_some() { greatest } else { number(range)? }),
        };
        let range: Vec<i16> = match from <= to {
            true => (from..=to).collect(),
            false => (from..=greatest).chain(least..=to).collect(),
        };
        all.extend(range.into_iter().step_by(step.unwrap_or(1)));
    }
    Some(all)
}

/// Parses a number, or a name that stands for one.
fn number(text: &str, least: i16, greatest: i16, names: &[&str]) -> Option<i16> {
    let named = names.iter().position(|name| *name == text).and_then(|place| i16::try_from(place).ok());
    let number = named.map(|place| place + least).or_else(|| text.parse().ok())?;
    (least..=greatest).contains(&number).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_open(window: &str, time: &str) -> bool {
        let time: jiff::Timestamp = time.parse().unwrap();
        Window::read(window).unwrap().is_open(Timestamp(time.as_millisecond()))
    }

    #[test]
    fn a_window_is_open_in_the_seconds_that_its_expression_names() {
        // 2026-01-01 is a Thursday, 2026-01-31 a Saturday, 2026-02-28 a Saturday, 2026-05-31 a Sunday.
        for (window, open, closed) in [
            ("* * 8-10 * * ?", "2026-01-01T10:59:59Z", "2026-01-01T11:00:00Z"),
            ("* * 0-1 ? * SUN,MON,TUE,WED,THU *", "2026-01-01T00:30:00Z", "2026-01-02T00:30:00Z"),
            ("* * 22-2 ? * *", "2026-01-01T02:00:00Z", "2026-01-01T03:00:00Z"),
            ("0 0/15 * * * ?", "2026-01-01T02:45:00Z", "2026-01-01T02:45:01Z"),
            ("* * * 1/10 jan-mar ? 2026-2027", "2026-01-11T00:00:00Z", "2028-01-11T00:00:00Z"),
            ("* * * L * ?", "2026-02-28T00:00:00Z", "2026-02-27T00:00:00Z"),
            ("* * * L-3 * ?", "2026-01-28T00:00:00Z", "2026-01-31T00:00:00Z"),
            ("* * * LW * ?", "2026-05-29T00:00:00Z", "2026-05-31T00:00:00Z"),
            ("* * * 31W * ?", "2026-01-30T00:00:00Z", "2026-02-27T00:00:00Z"),
            ("* * * 1W * ?", "2026-08-03T00:00:00Z", "2026-08-01T00:00:00Z"),
            ("* * * ? * L", "2026-01-31T00:00:00Z", "2026-01-30T00:00:00Z"),
            ("* * * ? * 5L", "2026-01-29T00:00:00Z", "2026-01-22T00:00:00Z"),
            ("* * * ? * thu#2", "2026-01-08T00:00:00Z", "2026-01-15T00:00:00Z"),
        ] {
            assert!(is_open(window, open), "{window} at {open}");
            assert!(!is_open(window, closed), "{window} at {closed}");
        }
    }

    #[test]
    fn what_quartz_refuses_is_refused() {
        for (text, complaint) in [
            ("* * 8-10", "6 or 7 fields"),
            ("* * 8-10 * * ? * *", "6 or 7 fields"),
            ("* * * * * *", "must be ?"),
            ("* * * ? * ?", "must be ?"),
            ("60 * * * * ?", "second"),
            ("* */0 * * * ?", "minute"),
            ("* * 24 * * ?", "hour"),
            ("* * * 0 * ?", "day of the month"),
            ("* * * L-x * ?", "day of the month"),
            ("* * * * SUN ?", "month"),
            ("* * * ? * 8", "day of the week"),
            ("* * * ? * 2#6", "day of the week"),
            ("* * * * * ? 1969", "year"),
        ] {
            let error = Window::read(text).expect_err(text).to_string();
            assert!(error.contains(complaint), "{text}: {error}");
        }
    }
}
