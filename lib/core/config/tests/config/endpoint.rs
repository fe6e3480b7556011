//! The addresses of listeners and voters.

use ottla_config::{Endpoint, HostPort, Voter};

#[test]
fn endpoints_are_parsed_and_written() {
    for (text, written) in [
        ("PLAINTEXT://:9092", "PLAINTEXT://:9092"),
        ("external://broker-1.example:9094", "EXTERNAL://broker-1.example:9094"),
        ("A://[::1]:1", "A://[::1]:1"),
        ("A://0.0.0.0:0", "A://0.0.0.0:0"),
    ] {
        assert_eq!(Endpoint::parse(text).map(|e| e.to_string()), Ok(written.to_owned()));
    }
    for text in ["", "A", "A://", "A://host", "A://host:", "A://ho st:1", "A:host:1", "A://h:x"] {
        assert_eq!(Endpoint::parse(text), Err(format!("Unable to parse {text} to a broker endpoint")));
    }
    assert!(Endpoint::parse("A://h:70000").is_err());
}

#[test]
fn voters_are_parsed_and_written() {
    assert_eq!(Voter::parse("3@[fe80::1]:9093").map(|v| v.to_string()), Ok("3@[fe80::1]:9093".to_owned()));
    assert_eq!(HostPort::parse("http://h:1"), HostPort::parse("h:1"));
    assert_eq!(HostPort::parse("h:"), None);
}
