//! The metrics that every process has. This is the only part of the crate that reads files: those of Linux's `/proc`,
//! which never wait for a disk.

use crate::page::Page;

impl Page {
    /// Adds this process's memory, threads, file descriptors and processor time. Without `/proc`, it adds nothing.
    pub fn add_process(&mut self) {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let number = |key: &str| {
            let line = status.lines().find_map(|line| line.strip_prefix(key));
            line.and_then(|rest| rest.trim().trim_end_matches(" kB").parse::<u64>().ok())
        };
        if let Some(kibibytes) = number("VmRSS:") {
            self.add("process_resident_memory_bytes", &[], kibibytes * 1024);
        }
        if let Some(threads) = number("Threads:") {
            self.add("process_threads", &[], threads);
        }
        if let Ok(open) = std::fs::read_dir("/proc/self/fd") {
            self.add("process_open_fds", &[], open.count());
        }
        if let Some(seconds) = processor_seconds() {
            self.add("process_cpu_seconds_total", &[], seconds);
        }
    }
}

/// Returns the user and system CPU time. Linux counts it in hundredths of a second.
fn processor_seconds() -> Option<f64> {
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
    let ticks = |place: usize| fields.get(place)?.parse::<u64>().ok();
    Some((ticks(11)? + ticks(12)?) as f64 / 100.0)
}
