//! The metrics of compaction. Kafka's `DeadThreadCount` is left out: no error ends the cleaner.

use ottla_replicas::cleaner::CleanerMetrics;

use super::Page;

pub(super) fn render(page: &mut Page, cleaner: &CleanerMetrics) {
    let (last, backlogs) = (cleaner.last_pass, cleaner.backlogs.iter().map(|(_, backlog)| backlog));
    let percent = |fraction: f64| (fraction * 100.0) as u64;
    page.add("kafka_log_logcleaner_max_buffer_utilization_percent", &[], percent(last.map_utilization));
    let recopied = last.written_bytes as f64 / last.read_bytes.max(1) as f64;
    page.add("kafka_log_logcleaner_cleaner_recopy_percent", &[], percent(recopied));
    page.add("kafka_log_logcleaner_max_clean_time_secs", &[], cleaner.last_pass_time.as_secs());
    let delay = backlogs.clone().map(|backlog| backlog.delay_ms.unsigned_abs() / 1000).max();
    page.add("kafka_log_logcleaner_max_compaction_delay_secs", &[], delay.unwrap_or(0));
    let dirty = backlogs.map(|backlog| percent(backlog.dirty_ratio())).max();
    page.add("kafka_log_logcleanermanager_max_dirty_percent", &[], dirty.unwrap_or(0));
    page.add("kafka_log_logcleanermanager_time_since_last_run_ms", &[], cleaner.since_survey.as_millis());
    for (directory, logs, bytes) in &cleaner.uncleanable {
        page.add("kafka_log_logcleanermanager_uncleanable_partitions_count", &[directory], *logs);
        page.add("kafka_log_logcleanermanager_uncleanable_bytes", &[directory], *bytes);
    }
    page.add("ottla_compaction_passes_total", &[], cleaner.passes);
    for (name, backlog) in &cleaner.backlogs {
        let labels = [name.topic.as_str(), &name.partition.to_string()];
        page.add("ottla_compaction_backlog_bytes", &labels, backlog.dirty_bytes);
    }
}
