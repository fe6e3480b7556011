//! The long runs that get `ottla` as users do, and run the quick start's commands with it outside the checkout.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use ottla_harness::quick_start::QuickStart;

use super::show;
use crate::build::{self, Target};
use crate::release::rehearsal::Rehearsal;
use crate::{dist, place, program};

const RECORDS: u32 = 1_000_000;

/// Runs `./quick-start` in a new clone of the last commit, and then writes a million records with its program.
pub(super) fn quick_start() -> Result<String> {
    let folder = tempfile::tempdir().context("make a folder")?;
    let clone = folder.path().join("clone");
    program::run(Command::new("git").args(["clone", "--quiet"]).arg(place::checkout()).arg(&clone))?;
    // Bash reports the time of the script and of the compilers that it waited for.
    let mut script = Command::new("bash");
    script.args(["-c", "time ./quick-start"]).env("TIMEFORMAT", "%0R seconds in all, %0U + %0S of CPU time");
    let started = show(script.env_remove("CARGO_TARGET_DIR").current_dir(&clone));
    let programs = clone.join("target/quick");
    let stopped = program::run(Command::new(programs.join("ottla")).arg("down").current_dir(&clone));
    started.and(stopped)?;
    play(&programs)
}

/// Installs the last commit's `ottla` with cargo, which clones this checkout.
pub(super) fn with_cargo() -> Result<String> {
    let folder = tempfile::tempdir().context("make a folder")?;
    let mut install = Command::new(env!("CARGO"));
    install.args(["install", "--locked", "--git", &format!("file://{}", place::checkout().display()), "ottla-cli"]);
    show(install.args(["--profile", &build::profile(), "--root"]).arg(folder.path()).current_dir(&folder))?;
    play(&folder.path().join("bin"))
}

/// Builds the archive as `cargo xtask dist` does, and unpacks it.
pub(super) fn from_archive() -> Result<String> {
    let archive = dist::program_archive(&Target::host()?)?;
    let folder = tempfile::tempdir().context("make a folder")?;
    let mut tar = Command::new("tar");
    program::run(tar.args(["--extract", "--strip-components=1", "--file"]).arg(archive).current_dir(&folder))?;
    look_up_on_newer_debian(&folder.path().join("ottla"))?;
    play(folder.path())
}

/// Checks that the static program survives name lookups on a host whose NSS modules belong to another glibc.
fn look_up_on_newer_debian(ottla: &Path) -> Result<()> {
    let root = tempfile::tempdir().context("make a folder")?;
    let mut unpack = Command::new("mmdebstrap");
    program::run(unpack.args(["--variant=extract", "--include=libnss-myhostname", "trixie"]).arg(root.path()))?;
    fs::copy(ottla, root.path().join("ottla"))?;
    fs::write(root.path().join("etc/nsswitch.conf"), "hosts: files myhostname dns\n")?;
    let mut isolated = Command::new("unshare");
    isolated.args(["--net", "--root"]).arg(root.path());
    let output = isolated.args(["/ottla", "topics", "list", "--bootstrap-server", "kafka.invalid:9092"]).output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    let is_reported = output.status.code().is_some() && errors.contains("kafka.invalid");
    ensure!(is_reported, "on Debian 13, ottla must report an unknown name; got {}: {errors}", output.status);
    Ok(())
}

/// Builds a release with a new key, publishes it on loopback, verifies it, and installs its program.
pub(super) fn from_release() -> Result<String> {
    let (rehearsal, folder) = (Rehearsal::start()?, place::target().join("dist-rehearsal"));
    dist::build(&folder, &Target::released()?, rehearsal.registry.clone(), Some(rehearsal.signer()?))?;
    rehearsal.publish(&folder, false)?;
    let images = ["broker", "operator", "connect", "mirror", "http", "kafka"];
    for image in images {
        rehearsal.verify_image(image)?;
    }
    rehearsal.verify_chart()?;
    rehearsal.download()?;
    let _cluster = QuickStart::play(&rehearsal.install(&[])?)?;
    Ok(format!("{} images, the chart and the files verified", images.len()))
}

/// Runs the three commands with the `ottla` in `programs`, and times a million more records.
fn play(programs: &Path) -> Result<String> {
    let cluster = QuickStart::play(programs)?;
    let began = Instant::now();
    cluster.run(&format!("seq {RECORDS} | ottla produce my-topic"))?;
    let written = began.elapsed();
    let last = cluster.run("ottla consume my-topic --end | tail -n 1")?;
    let read = began.elapsed() - written;
    ensure!(last.trim() == RECORDS.to_string(), "the last record must be {RECORDS}; got {last:?}");
    Ok(format!("the three commands passed; {RECORDS} records were written in {written:.1?} and read in {read:.1?}"))
}
