//! Log levels from the files of Log4j.

use ottla_config::Properties;
use ottla_config::log4j::{Log4j, OF_NODE};

/// Returns everything that is read from a file, as one line.
fn check(file: &str) -> String {
    let variable = |name: &str| (name == "SET").then(|| "trace".to_owned());
    let read = Log4j::read(&Properties::parse(&file.replace(';', "\n")).unwrap(), &variable);
    let (ours, others) = read.translate(OF_NODE);
    let invalid = read.invalid.iter().map(|(key, why)| format!("{key} {why}"));
    let parts = [ours.to_string(), others.to_string(), if read.is_json { "json" } else { "" }.to_owned()];
    let parts = parts.into_iter().chain(invalid).chain(read.unsupported.iter().map(|key| format!("not {key}")));
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" | ")
}

#[test]
fn both_versions_of_log4j_are_read() {
    for (file, expected) in [
        ("rootLogger.level=WARN;logger.kafka.level=DEBUG", "warn,ottla=debug"),
        ("rootLogger=ERROR, STDOUT;logger.x=TRACE;logger.x.name=kafka.log", "error,ottla_replicas=trace"),
        ("kafka.root.logger.level=DEBUG", "debug"),
        ("log4j.rootLogger=${kafka.root.logger.level}, CONSOLE;kafka.root.logger.level=WARN", "warn"),
        ("log4j.rootLogger=${mine};mine=OFF;log4j.logger.kafka.log=, FILE", "off"),
        ("rootLogger.level=${env:SET:-INFO};logger.kafka.level=${env:UNSET:-WARN}", "trace,ottla=warn"),
        ("log4j.logger.kafka.raft=WARN;log4j.logger.kafka.controller=DEBUG", "ottla_controller=debug"),
        (
            "log4j.logger.ottla_peers=ALL;log4j.logger.org.apache.zookeeper=INFO",
            "ottla_peers=trace | org.apache.zookeeper=info",
        ),
        ("appender.a.type=Console;appender.a.layout.type=JsonTemplateLayout", "json"),
        ("log4j.appender.C=org.apache.log4j.ConsoleAppender;log4j.appender.C.layout=x.JSONEventLayoutV1", "json"),
        ("name=K;appender.a.layout.type=PatternLayout;rootLogger.appenderRef.a.ref=A", ""),
    ] {
        assert_eq!(check(file), expected, "{file}");
    }
}

#[test]
fn what_cannot_be_followed_is_named() {
    for (file, expected) in [
        (
            "rootLogger.level=LOUD",
            "rootLogger.level must be OFF, FATAL, ERROR, WARN, INFO, DEBUG, TRACE or ALL (got \"LOUD\")",
        ),
        ("logger.mine.level=INFO", "logger.mine.level belongs to no logger: add logger.mine.name"),
        ("appender.f.type=RollingFile;appender.f.fileName=/f", "not appender.f.type"),
        ("appender.c.filter.a.type=RegexFilter;appender.c.filter.a.regex=x", "not appender.c.filter.a.type"),
        ("root.level=INFO", "not root.level"),
    ] {
        assert_eq!(check(file), expected, "{file}");
    }
}
