//! Checks the Markdown pages against the broker's command line and metrics.

use ottla_harness::pages;

use super::*;

#[test]
fn the_command_lines_in_the_pages_parse() {
    pages::check_commands("ottla-broker", |words| Options::try_parse_from(words).map(drop)).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_documented_metrics_exist() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    let metrics = get(broker.http, "/metrics");
    let mut missing = pages::metric_names("Broker metrics").unwrap();
    missing.retain(|name| !metrics.contains(&format!("# TYPE {name} ")));
    assert!(missing.is_empty(), "{missing:?}");
    broker.running.stop().await.unwrap();
}
