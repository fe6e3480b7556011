//! The event log of a run. It keeps a checksum for comparing two runs, and the last lines for reporting a failure.

use std::collections::VecDeque;
use std::fmt;

/// The number of lines kept for a failure report, which covers a few virtual seconds.
const LINES_KEPT: usize = 80;

/// A checksum over everything that happened in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sum(u64);

impl Default for Sum {
    fn default() -> Sum {
        Sum(0xcbf2_9ce4_8422_2325)
    }
}

impl Sum {
    /// Adds bytes to the checksum. FNV-1a is portable and sensitive to every byte.
    pub fn add(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }

    /// Returns the checksum so far.
    pub fn get(self) -> u64 {
        self.0
    }
}

/// The event log of a run.
#[derive(Debug)]
pub struct Trace {
    sum: Sum,
    lines: u64,
    last: VecDeque<String>,
    is_shown: bool,
}

impl Trace {
    /// Creates an empty trace. With `is_shown`, lines are printed as they are added.
    pub fn new(is_shown: bool) -> Trace {
        Trace { sum: Sum::default(), lines: 0, last: VecDeque::new(), is_shown }
    }

    /// Adds an event.
    pub fn record(&mut self, what: fmt::Arguments<'_>) {
        let line = what.to_string();
        self.sum.add(line.as_bytes());
        self.sum.add(b"\n");
        self.lines += 1;
        if self.is_shown {
            #[allow(clippy::print_stdout)] // requested with --trace
            {
                println!("{line}");
            }
        }
        if self.last.len() == LINES_KEPT {
            self.last.pop_front();
        }
        self.last.push_back(line);
    }

    /// Returns whether lines are printed.
    pub fn is_shown(&self) -> bool {
        self.is_shown
    }

    /// Prints details that are not part of the trace, if lines are printed.
    pub fn print_details(&self, lines: &[String]) {
        for line in lines.iter().filter(|_| self.is_shown) {
            #[allow(clippy::print_stdout)] // as above
            {
                println!("    {line}");
            }
        }
    }

    /// Returns the checksum of all lines.
    pub fn sum(&self) -> u64 {
        self.sum.get()
    }

    /// Returns the number of lines.
    pub fn lines(&self) -> u64 {
        self.lines
    }

    /// Returns the last lines.
    pub fn tail(&self) -> impl Iterator<Item = &str> {
        self.last.iter().map(String::as_str)
    }
}
