//! The notation of log levels.

use ottla_config::log_levels::{InvalidLevel, LogLevels};

#[test]
fn the_notation_is_read_and_written() {
    let read = |text: &str| text.parse::<LogLevels>().map(|levels| levels.to_string());
    assert_eq!(read(" ottla_api=TRACE, Warn,a=fatal,"), Ok("warn,a=error,ottla_api=trace".to_owned()));
    assert_eq!(read(""), Ok(String::new()));
    for wrong in ["loud", "a=", "=info", "a=b=info"] {
        assert_eq!(read(wrong), Err(InvalidLevel(wrong.to_owned())));
    }
}
