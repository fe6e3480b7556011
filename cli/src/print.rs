//! Prints lines without panicking when the reader, such as `head`, has closed the pipe.

use std::io::Write;

/// Prints a line to standard output.
pub(crate) fn print_line(text: &str) {
    let _ = try_print_line(text);
}

/// Prints a line to standard output, and returns whether the write succeeded.
pub(crate) fn try_print_line(text: &str) -> bool {
    writeln!(std::io::stdout(), "{text}").is_ok()
}

/// Prints an error or a progress message to standard error.
pub(crate) fn print_error(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}
