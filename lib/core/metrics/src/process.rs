//! The metrics that every process has. This is the only part of the crate that reads files: those of Linux's `/proc`,
//! which never wait for a disk.

use std::sync::OnceLock;

use crate::page::Page;

/// Fields of `/proc/self/stat`, counted from the one after the program's name.
const USER_TIME: usize = 11;
const SYSTEM_TIME: usize = 12;
const START_AFTER_BOOT: usize = 19;

impl Page {
    /// Adds this process's memory, threads, file descriptors, processor time and start time. Without `/proc`, it adds nothing.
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
        if let Some(seconds) = stat_seconds(&[USER_TIME, SYSTEM_TIME]) {
            self.add("process_cpu_seconds_total", &[], seconds);
        }
        if let Some(seconds) = start_seconds() {
            self.add("process_start_time_seconds", &[], seconds);
        }
    }
}

/// Returns the start time. It is read once, because the boot time moves with the clock, and a change looks like a restart.
fn start_seconds() -> Option<f64> {
    static START: OnceLock<f64> = OnceLock::new();
    START.get().copied().or_else(|| {
        let stat = std::fs::read_to_string("/proc/stat").ok()?;
        let boot: f64 = stat.lines().find_map(|line| line.strip_prefix("btime "))?.parse().ok()?;
        let start = boot + stat_seconds(&[START_AFTER_BOOT])?;
        Some(*START.get_or_init(|| start))
    })
}

/// Returns the sum of some times of this process. Linux counts them in hundredths of a second.
fn stat_seconds(places: &[usize]) -> Option<f64> {
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
    let ticks = |place: usize| fields.get(place)?.parse::<u64>().ok();
    Some(places.iter().copied().map(ticks).sum::<Option<u64>>()? as f64 / 100.0)
}
