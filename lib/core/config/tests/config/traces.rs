//! The settings of tracing.

use ottla_config::Properties;
use ottla_config::traces::TraceConfig;

fn read(text: &str) -> (Option<String>, Vec<String>) {
    let mut refused = Vec::new();
    let config = TraceConfig::read(&Properties::parse(text).unwrap(), &mut |_, value| refused.push(value.to_owned()));
    (config.map(|config| config.endpoint.url), refused)
}

#[test]
fn a_bare_address_gets_the_standard_path_and_invalid_values_are_refused() {
    assert_eq!(read("ottla.tracing.endpoint=http://a:4318/").0.unwrap(), "http://a:4318/v1/traces");
    assert_eq!(read("ottla.tracing.endpoint=https://a/otlp/v1/traces").0.unwrap(), "https://a/otlp/v1/traces");
    assert_eq!(
        read("ottla.tracing.endpoint=a:4317\nottla.tracing.one.in=0"),
        (None, vec!["0".into(), "a:4317".into()])
    );
    assert_eq!(read("ottla.tracing.endpoint=http://me:secret@a"), (None, vec!["[hidden]".into()]));
}
