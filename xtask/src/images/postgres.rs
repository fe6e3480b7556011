//! A stand-in for the official PostgreSQL image, for a cluster that cannot pull it. It holds this machine's PostgreSQL,
//! and has the same user and paths. Only `cargo xtask demo connect` uses it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use ottla_harness::cache;

use super::java::list;
use super::system::System;
use super::{build_archive, debian};
use crate::build::Target;
use crate::{packages, place, program, progress};

const USER: &str = "postgres:x:999:999::/var/lib/postgresql:/bin/sh";
const PROGRAMS: [&str; 6] = ["initdb", "pg_ctl", "pg_isready", "pgbench", "postgres", "psql"];
/// The files of the checkout that determine the result.
const RECIPE: [&str; 3] =
    ["xtask/src/images/debian.rs", "xtask/src/images/postgres.rs", "xtask/src/images/postgres-entrypoint.sh"];

/// Returns the archive of the image, called `reference`, and builds it if it changed.
pub fn postgres(reference: &str) -> Result<PathBuf> {
    packages::ensure(&[packages::IMAGES, &[packages::POSTGRES, packages::BUSYBOX]].concat())?;
    let versions = list(Path::new("/usr/lib/postgresql"))?;
    let home = versions.iter().rfind(|home| home.join("bin/postgres").exists()).context("find PostgreSQL's server")?;
    let sums = program::output(
        Command::new("sha256sum").args(RECIPE).arg(home.join("bin/postgres")).current_dir(place::checkout()),
    )?;
    let inputs = sums + reference;
    let context = cache::folder("postgres-image")?;
    let _lock = cache::fill(&context)?;
    let (archive, stamp) = (context.join("image.tar"), context.join("inputs"));
    if fs::read_to_string(&stamp).is_ok_and(|built| built == inputs) {
        return Ok(archive);
    }
    let step = progress::step(format!("assemble {reference} from Debian's packages"));
    fs::remove_dir_all(&context).with_context(|| format!("clear {}", context.display()))?;
    assemble(&context.join("root"), home).with_context(|| format!("assemble {}", context.display()))?;
    let dockerfile = format!(
        "FROM scratch\nCOPY root/ /\nENV LANG=C.UTF-8 PATH={}/bin:/usr/bin\nSTOPSIGNAL SIGINT\n\
         ENTRYPOINT [\"sh\", \"/entrypoint.sh\"]\nCMD [\"postgres\"]\n",
        home.display()
    );
    fs::write(context.join("Dockerfile"), dockerfile)?;
    build_archive(&context, reference, &archive, &Target::host()?)?;
    fs::write(stamp, inputs)?;
    step.done();
    Ok(archive)
}

/// Fills `root` with the version of PostgreSQL that is installed in `home`.
fn assemble(root: &Path, home: &Path) -> Result<()> {
    let system = System::host();
    debian::create(&system, root, USER)?;
    let programs = PROGRAMS.map(|name| home.join("bin").join(name));
    // The compiler of queries is optional, and would bring all of LLVM.
    let is_module = |file: &PathBuf| file.is_file() && !file.to_string_lossy().contains("llvmjit");
    let mut files = system.libraries(root, programs.clone());
    files.extend(programs.into_iter().chain(list(&home.join("lib"))?.into_iter().filter(is_module)));
    debian::install(&system, root, files)?;
    let share = Path::new("/usr/share/postgresql").join(home.file_name().context("a version has a name")?);
    let mut copy = Command::new("cp");
    program::run(copy.args(["--recursive", "--dereference", "--parents"]).args([&share, root]))?;
    program::run(Command::new("cp").args(["--recursive", "--parents", "/usr/share/zoneinfo"]).arg(root))?;
    fs::write(root.join("entrypoint.sh"), include_str!("postgres-entrypoint.sh"))?;
    fs::create_dir_all(root.join("var/run/postgresql"))?;
    debian::set_permissions(root)?;
    debian::chmod(root, "1777", &["var/run/postgresql"])
}
