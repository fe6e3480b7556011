//! The log levels of a worker. Logging starts once in a process, so this is a single test.

use std::path::PathBuf;

use ottla_config::log_levels::ROOT;
use ottla_worker::Levels;
use serde_json::json;

#[test]
fn levels_come_from_the_file_and_then_from_requests() {
    let levels = Levels::start(PathBuf::new()).unwrap();
    levels.load(
        "rootLogger.level = warn\nlogger.a.name=org.apache.kafka.connect\nlogger.a.level=DEBUG\nlogger.b.level=OFF",
    );
    assert!(tracing::enabled!(target: "ottla_mirror", tracing::Level::DEBUG));
    assert!(!tracing::enabled!(target: "ottla_client", tracing::Level::INFO));
    assert_eq!(levels.describe()[ROOT], json!({ "level": "WARN", "last_modified": null }));
    assert_eq!(levels.set("org.apache.kafka.clients", "trace").unwrap(), ["org.apache.kafka.clients"]);
    assert!(tracing::enabled!(target: "ottla_client", tracing::Level::TRACE));
    assert!(levels.describe()["org.apache.kafka.clients"]["last_modified"].is_u64());
    assert_eq!(levels.set(ROOT, "loud"), None);
    // The clients of other tests share this log.
    levels.set(ROOT, "off");
}
