//! The metrics of the process, from `/proc`.

use super::Page;

pub(super) fn render(page: &mut Page) {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let kibibytes = |key: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(key));
        line.and_then(|rest| rest.trim().trim_end_matches(" kB").parse::<u64>().ok())
    };
    if let Some(resident) = kibibytes("VmRSS:") {
        page.single("process_resident_memory_bytes", "gauge", "Memory in use.", resident * 1024);
    }
    if let Some(threads) = kibibytes("Threads:") {
        page.single("process_threads", "gauge", "Threads.", threads);
    }
    if let Ok(open) = std::fs::read_dir("/proc/self/fd") {
        page.single("process_open_fds", "gauge", "Open file descriptors.", open.count());
    }
    let io = std::fs::read_to_string("/proc/self/io").unwrap_or_default();
    let bytes = |key: &str| io.lines().find_map(|line| line.strip_prefix(key)?.trim().parse::<u64>().ok());
    if let Some(read) = bytes("read_bytes:") {
        page.single("kafka_server_kafkaserver_linux_disk_read_bytes", "gauge", "Bytes read from disks.", read);
    }
    if let Some(written) = bytes("write_bytes:") {
        page.single("kafka_server_kafkaserver_linux_disk_write_bytes", "gauge", "Bytes written to disks.", written);
    }
    if let Some(seconds) = processor_seconds() {
        page.single("process_cpu_seconds_total", "counter", "Processor time used.", seconds);
    }
}

/// Returns the user and system CPU time. Linux counts it in hundredths of a second.
fn processor_seconds() -> Option<f64> {
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
    let ticks = |place: usize| fields.get(place)?.parse::<u64>().ok();
    Some((ticks(11)? + ticks(12)?) as f64 / 100.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_process_reports_its_own_metrics() {
        let mut page = Page::default();
        render(&mut page);
        for name in ["process_resident_memory_bytes ", "process_open_fds ", "process_cpu_seconds_total "] {
            assert!(page.text.contains(name), "{name} is missing");
        }
    }
}
