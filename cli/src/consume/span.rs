//! The value of `ottla consume --offset`: a start, a stop or both, as kcat and rpk write them.

use std::time::Duration;

use anyhow::{Context, Result};
use ottla_vocabulary::Timestamp;

use super::start::Position;
use crate::values;

/// The part of each partition that is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Span {
    pub(super) start: Option<Position>,
    pub(super) stop: Option<Stop>,
}

/// The place before which reading stops, unless the partition ends earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    End,
    Offset(i64),
    /// The first record of this time or later.
    Time(Timestamp),
}

impl Span {
    /// Parses a start, rpk's `START:STOP` and `@TIME:TIME`, or kcat's `e@TIME`.
    pub(crate) fn parse(text: &str) -> Result<Span> {
        let span = if let Some(start) = Position::parse(text) {
            Some(Span { start: Some(start), stop: None })
        } else if let Some(rest) = text.strip_prefix("e@") {
            time("s@", rest).map(|stop| Span { start: None, stop: Some(Stop::Time(stop)) })
        } else if let Some(rest) = text.strip_prefix('@') {
            // A time has colons of its own.
            rest.rmatch_indices(':').find_map(|(place, _)| of_times(&rest[..place], &rest[place + 1..]))
        } else {
            text.split_once(':').and_then(|(from, to)| of_offsets(from, to))
        };
        span.context(
            "expected a number, -COUNT, beginning, end, or a range such as 2:5, :end or @-2h:-1h; --group NAME starts \
             at stored offsets, and --partition chooses partitions",
        )
    }

    /// Returns whether the stop lies before the start.
    pub(super) fn is_reversed(self) -> bool {
        match (self.start, self.stop) {
            (Some(Position::At(start) | Position::Nearest(start)), Some(Stop::Offset(stop))) => stop < start,
            (Some(Position::Time(start)), Some(Stop::Time(stop))) => stop < start,
            _ => false,
        }
    }
}

fn of_offsets(from: &str, to: &str) -> Option<Span> {
    let start = match Position::parse(from) {
        _ if from.is_empty() => None,
        Some(Position::At(offset)) => Some(Position::Nearest(offset)),
        other => Some(other?),
    };
    let stop = match to {
        "" => None,
        "end" => Some(Stop::End),
        _ if to.starts_with(['+', '-']) => return None,
        _ => Some(Stop::Offset(to.parse().ok()?)),
    };
    Some(Span { start, stop })
}

fn of_times(from: &str, to: &str) -> Option<Span> {
    // Such a number is a piece of a time of day, which was cut at the wrong colon.
    if [from, to].iter().any(|part| part.len() <= 2 && part.parse::<u8>().is_ok()) {
        return None;
    }
    let start = if from.is_empty() { None } else { Some(time("@", from)?) };
    let stop = match (to, signed_millis(to)) {
        ("", _) => None,
        ("end", _) => Some(Stop::End),
        (_, Some(millis)) => {
            // As in rpk, a duration counts from a fixed start, and otherwise from now.
            let base = start.filter(|_| signed_millis(from).is_none()).unwrap_or_else(|| values::ago(Duration::ZERO));
            Some(Stop::Time(Timestamp(base.0.saturating_add(millis))))
        }
        (_, None) => Some(Stop::Time(time("@", to)?)),
    };
    Some(Span { start: start.map(Position::Time), stop })
}

/// Reads a time as a start with this prefix is read.
fn time(prefix: &str, text: &str) -> Option<Timestamp> {
    match Position::parse(&format!("{prefix}{text}"))? {
        Position::Time(time) => Some(time),
        _ => None,
    }
}

fn signed_millis(text: &str) -> Option<i64> {
    let (sign, rest) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    let duration = values::duration(rest).ok().filter(|_| !rest.contains(':'))?;
    Some(sign * i64::try_from(duration.as_millis()).ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_read_as_other_tools_write_them() {
        let from = |hours: i64| Some(Position::Time(Timestamp(hours * 3_600_000)));
        let to = |hours: i64| Some(Stop::Time(Timestamp(hours * 3_600_000)));
        for (text, start, stop) in [
            ("2:5", Some(Position::Nearest(2)), Some(Stop::Offset(5))),
            (":end", None, Some(Stop::End)),
            ("-3:end", Some(Position::BeforeEnd(3)), Some(Stop::End)),
            ("e@3600000", None, to(1)),
            ("@:1970-01-02", None, to(24)),
            ("@1970-01-02:1h", from(24), to(25)),
            ("@1970-01-02T01:00:00Z", from(25), None),
            ("@1970-01-02T01:00:00Z:1970-01-02T02:00:00Z", from(25), to(26)),
        ] {
            assert_eq!(Span::parse(text).unwrap(), Span { start, stop }, "{text}");
        }
        for text in ["", "1:2:3", "1:-2", "1:+2", "a:5", "@soon:end", "e@"] {
            assert!(Span::parse(text).is_err(), "{text}");
        }
    }
}
