//! The long run in which the brokers for amd64 and arm64 take turns on one data directory. The foreign one runs under qemu.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_harness::ports;
use ottla_harness::process::Process;

use crate::build::{self, Target};
use crate::{program, progress};

/// Each is the name of a topic, which the broker compresses with that codec.
const CODECS: [&str; 5] = ["uncompressed", "gzip", "snappy", "lz4", "zstd"];
/// The records per topic and turn. Uncompressed, they fill more than a segment.
const RECORDS: usize = 3_000;
/// Whether each turn ends with a kill, after which the next broker recovers the logs instead of trusting their indexes.
const KILLS: [bool; 3] = [false, true, false];
/// The longest start or stop of an emulated broker on a busy machine.
const WAIT_MAX: Duration = Duration::from_secs(300);

/// The command line on this machine, and the address of the broker.
struct Client {
    ottla: PathBuf,
    bootstrap: String,
}

/// Lets each architecture create a data directory, which the other continues and hands back.
pub(super) fn run() -> Result<String> {
    let targets = Target::released()?;
    (0..targets.len()).try_for_each(|first| exchange(targets.iter().cycle().skip(first)))?;
    let records = targets.len() * KILLS.len() * CODECS.len() * RECORDS;
    Ok(format!("{records} records in five codecs and committed offsets survived a stop and a kill, both ways"))
}

fn exchange<'t>(targets: impl Iterator<Item = &'t Target>) -> Result<()> {
    let (folder, ports) = (tempfile::tempdir().context("make a folder")?, ports::free()?);
    let client =
        Client { ottla: build::release_binary("ottla-cli", "ottla")?, bootstrap: format!("127.0.0.1:{}", ports[0]) };
    for (turn, (target, is_killed)) in targets.zip(KILLS).enumerate() {
        let mut broker = start(target, folder.path(), ports, turn)?;
        let what = format!("turn {turn} on {}", target.architecture());
        let step = progress::step(&what);
        for codec in CODECS {
            client.continue_topic(codec, turn).with_context(|| format!("{what}:\n{}\n", broker.last_lines()))?;
        }
        if is_killed {
            broker.kill()?;
        } else {
            ensure!(broker.terminate(WAIT_MAX)?.success(), "{what} did not end cleanly:\n{}", broker.last_lines());
        }
        step.done();
    }
    Ok(())
}

fn start(target: &Target, folder: &Path, ports: [u16; 3], turn: usize) -> Result<Process> {
    let mut command = Command::new("env");
    command.args(target.foreign_platform()?.map(|platform| platform.emulator));
    // Without this the broker executes itself again, which leaves the emulator.
    command.env_remove("RUST_LOG").env("MALLOC_ARENA_MAX", "2");
    command.arg(build::release("ottla-broker", "ottla-broker", target)?.path);
    for (option, port) in ["listen", "controller-listen", "metrics"].into_iter().zip(ports) {
        command.arg(format!("--{option}=127.0.0.1:{port}"));
    }
    // In a shared log, the previous broker would seem to be serving.
    let log = folder.join(format!("turn-{turn}.log"));
    let mut broker = Process::start("ottla-broker", command.arg("--dev").current_dir(folder), &log)?;
    broker.wait_for_output(" serving ", WAIT_MAX)?;
    Ok(broker)
}

impl Client {
    /// Appends a turn's records in a transaction, and reads them with those of the earlier turns.
    fn continue_topic(&self, topic: &str, turn: usize) -> Result<()> {
        let records = |from: usize, to: usize| String::from_iter((from..to).map(|number| format!("{number:0400}\n")));
        let (start, end) = (turn * RECORDS, (turn + 1) * RECORDS);
        if turn == 0 {
            self.run(&format!("topics create {topic} -p 1 -c segment.bytes=1MiB -c compression.type={topic}"), "")?;
        }
        self.run(&format!("produce {topic} --transactional-id {topic}"), &records(start, end))?;
        for (options, expected) in [
            ("--end".to_owned(), records(0, end)),
            (format!("--end --group {topic}"), records(start, end)),
            (format!("--offset {} --count 1", RECORDS - 1), records(RECORDS - 1, RECORDS)),
            (format!("--isolation-level read_committed --count {end}"), records(0, end)),
        ] {
            let read = self.run(&format!("consume {topic} --timeout-ms {} {options}", WAIT_MAX.as_millis()), "")?;
            ensure!(read == expected, "{topic} with {options} gave {} other records", read.lines().count());
        }
        Ok(())
    }

    fn run(&self, line: &str, input: &str) -> Result<String> {
        let mut ottla = Command::new(&self.ottla);
        program::feed(ottla.env_clear().args(line.split(' ')).args(["--bootstrap-server", &self.bootstrap]), input)
    }
}
