//! The metrics of compaction. Kafka's `DeadThreadCount` is left out: no error ends the cleaner.

use ottla_replicas::cleaner::CleanerMetrics;

use super::Page;

pub(super) fn render(page: &mut Page, cleaner: &CleanerMetrics) {
    let (last, backlogs) = (cleaner.last_pass, cleaner.backlogs.iter().map(|(_, backlog)| backlog));
    let percent = |fraction: f64| (fraction * 100.0) as u64;
    let gauges = [
        (
            "kafka_log_logcleaner_max_buffer_utilization_percent",
            "How full the map of keys was in the last pass of compaction.",
            percent(last.map_utilization),
        ),
        (
            "kafka_log_logcleaner_cleaner_recopy_percent",
            "The bytes written by the last pass, in percent of the bytes read.",
            percent(last.written_bytes as f64 / last.read_bytes.max(1) as f64),
        ),
        ("kafka_log_logcleaner_max_clean_time_secs", "How long the last pass took.", cleaner.last_pass_time.as_secs()),
        (
            "kafka_log_logcleaner_max_compaction_delay_secs",
            "By how much the oldest dirty record exceeds max.compaction.lag.ms.",
            backlogs.clone().map(|backlog| backlog.delay_ms.unsigned_abs() / 1000).max().unwrap_or(0),
        ),
        (
            "kafka_log_logcleanermanager_max_dirty_percent",
            "The highest dirty ratio of any log, in percent.",
            backlogs.map(|backlog| percent(backlog.dirty_ratio())).max().unwrap_or(0),
        ),
        (
            "kafka_log_logcleanermanager_time_since_last_run_ms",
            "The time since the cleaner last looked for logs to compact.",
            cleaner.since_survey.as_millis() as u64,
        ),
    ];
    for (name, help, value) in gauges {
        page.single(name, "gauge", help, value);
    }
    let help = "Logs whose compaction has failed.";
    page.family("kafka_log_logcleanermanager_uncleanable_partitions_count", "gauge", help);
    for (directory, logs, _) in &cleaner.uncleanable {
        page.sample(&[("logDirectory", directory)], logs);
    }
    page.family("kafka_log_logcleanermanager_uncleanable_bytes", "gauge", "The dirty bytes of these logs.");
    for (directory, _, bytes) in &cleaner.uncleanable {
        page.sample(&[("logDirectory", directory)], bytes);
    }
    page.single("ottla_compaction_passes_total", "counter", "Completed passes of compaction.", cleaner.passes);
    page.family("ottla_compaction_backlog_bytes", "gauge", "Bytes of a log that are waiting for compaction.");
    for (name, backlog) in &cleaner.backlogs {
        page.sample(&[("topic", name.topic.as_str()), ("partition", &name.partition.to_string())], backlog.dirty_bytes);
    }
}
