//! Measures the CPU time of servers, and with `--profile` also where it goes.
//!
//! A profile is recorded by `perf`. A sample in the kernel is attributed to the system call in its call chain, and any
//! other sample to the function that was running.

use std::fmt::Write;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_harness::ottla_broker::processor_time;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::report::{Figure, Report};

/// The kernel's columns, each with parts of the function names that identify it. The last one takes the rest.
const KERNEL: [(&str, &[&str]); 5] = [
    ("receive", &["sys_recv"]),
    ("files", &["sys_pwrite", "sys_pread", "sys_fdatasync", "sys_fsync", "sys_sync_file", "sys_fadvise"]),
    ("send", &["sys_send", "sys_writev"]),
    ("wait and wake", &["sys_epoll", "sys_futex", "eventfd", "nanosleep"]),
    ("other kernel", &[""]),
];

/// The columns outside the kernel, in the same form.
const USER: [(&str, &[&str]); 5] = [
    ("CRC, TLS", &["crc_fast", "aws_lc", "rustls", "aes", "rsaz", "sha256", "sha512", "curve25519", "bn_", "ossl_"]),
    ("Ottla", &["ottla_"]),
    ("tokio", &["tokio", "mio::"]),
    ("allocate, copy", &["alloc", "free", "memmove", "memcpy", "memset", "unlink_chunk"]),
    ("other", &[""]),
];

/// The number of samples in each column.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Profile([usize; KERNEL.len() + USER.len()]);

/// A running measurement of some processes.
pub struct Meter {
    processes: Vec<u32>,
    before: Duration,
    recording: Option<(Child, TempDir)>,
}

impl Meter {
    /// Starts to measure, and to profile if the report collects profiles.
    ///
    /// # Errors
    /// When a process has ended, or `perf` does not start.
    pub fn start(processes: &[u32], report: &Report) -> Result<Meter> {
        let recording = report.profiles.is_some().then(|| record(processes)).transpose()?;
        Ok(Meter { processes: processes.to_vec(), before: total(processes)?, recording })
    }

    /// Returns the CPU time since the start, and adds the profile to the report as that of `figure`.
    ///
    /// # Errors
    /// When a process has ended, or `perf` fails.
    pub fn stop(self, figure: Figure, report: &mut Report) -> Result<Duration> {
        let used = total(&self.processes)? - self.before;
        if let (Some((mut perf, folder)), Some(profiles)) = (self.recording, &mut report.profiles) {
            kill_process(Pid::from_child(&perf), Signal::INT).context("stop perf")?;
            perf.wait().context("wait for perf")?;
            let arguments = ["script", "--input=samples", "--fields=ip,sym", "--no-inline"];
            let script = Command::new("perf").args(arguments).current_dir(&folder).output().context("start perf")?;
            ensure!(script.status.success(), "perf recorded nothing; it needs root, or kernel.perf_event_paranoid=1");
            profiles.push((figure, Profile::of(&String::from_utf8_lossy(&script.stdout))));
        }
        Ok(used)
    }
}

/// Returns the CPU time that the processes have used.
///
/// # Errors
/// When a process has ended.
pub fn total(processes: &[u32]) -> Result<Duration> {
    processes.iter().copied().map(processor_time).sum()
}

fn record(processes: &[u32]) -> Result<(Child, TempDir)> {
    let folder = tempfile::tempdir().context("make a folder for the profile")?;
    let ids: Vec<String> = processes.iter().map(u32::to_string).collect();
    let mut perf = Command::new("perf");
    perf.args(["record", "--quiet", "--freq=4999", "-g", "--no-buildid", "--output=samples", "--pid", &ids.join(",")]);
    let perf = perf.current_dir(&folder).stdin(Stdio::null()).spawn();
    let perf = perf.context("start perf; Debian has it in the package linux-perf")?;
    std::thread::sleep(Duration::from_millis(500)); // until it has attached to all threads
    Ok((perf, folder))
}

impl Profile {
    /// Counts the samples of `perf script`: paragraphs with one address and function per line, the innermost first.
    fn of(script: &str) -> Profile {
        let column = |columns: &[(&str, &[&str])], functions: &str| {
            columns.iter().position(|(_, parts)| parts.iter().any(|part| functions.contains(part))).unwrap_or(0)
        };
        let mut profile = Profile::default();
        for chain in script.split("\n\n").map(str::trim) {
            match chain.lines().next() {
                Some(running) if running.starts_with("ffff") => profile.0[column(&KERNEL, chain)] += 1,
                Some(running) => profile.0[KERNEL.len() + column(&USER, running)] += 1,
                None => {}
            }
        }
        profile
    }
}

/// Returns the profiles as a Markdown table, in percent of each row's samples.
pub fn table(profiles: &[(Figure, Profile)]) -> String {
    let names: Vec<&str> = KERNEL.iter().chain(&USER).map(|(name, _)| *name).collect();
    let mut text = format!("| | {} |\n|---|{}\n", names.join(" | "), "---|".repeat(names.len()));
    for (figure, Profile(samples)) in profiles {
        let total = samples.iter().sum::<usize>().max(1) as f64;
        let shares = samples.map(|count| format!("{:.0}", count as f64 * 100.0 / total));
        writeln!(text, "| {} | {} |", figure.name, shares.join(" | ")).expect("a string takes every line");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kernel_samples_belong_to_their_system_call_and_others_to_their_function() {
        let script = "\n\tffffffff81000001 rep_movs\n\tffffffff81000002 __x64_sys_pwritev\n\t401000 ottla_disk::write\n\n\
                      \n\tffffffff81000003 handle_mm_fault\n\n\
                      \n\t402000 __malloc\n\t403000 ottla_api::produce\n\n";
        assert_eq!(Profile::of(script), Profile([0, 1, 0, 0, 1, 0, 0, 0, 1, 0]));
    }
}
