//! The two images that a cluster needs before it can run any other: the sandbox that holds a pod's namespaces, and a
//! small shell for the pods that make and remove volumes. Each is one of this machine's programs, with its
//! libraries, on an empty base.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use ottla_harness::cache;

use crate::build::Target;
use crate::images::{build_archive, copy_libraries};
use crate::{program, progress};

/// Holds a pod's namespaces and reaps its orphans.
pub const PAUSE: &str = "localhost/ottla/pause:1";
/// A shell and a few tools.
pub const SHELL: &str = "localhost/ottla/shell:1";

/// The commands that the shell image links to busybox.
const APPLETS: [&str; 12] =
    ["sh", "mkdir", "rm", "cat", "ls", "chmod", "sleep", "nslookup", "wget", "nc", "id", "touch"];

/// Returns the archives of both images.
pub fn archives() -> Result<[PathBuf; 2]> {
    Ok([
        archive(PAUSE, "catatonit", &[], r#"ENTRYPOINT ["/bin/catatonit", "-P"]"#)?,
        archive(SHELL, "busybox", &APPLETS, "")?,
    ])
}

/// Returns the archive of an image with the program `name`, and builds it if the program or the recipe has changed.
fn archive(reference: &str, name: &str, links: &[&str], instruction: &str) -> Result<PathBuf> {
    let program = program::find(name).with_context(|| format!("{name} is not installed"))?;
    let dockerfile = format!("FROM scratch\nCOPY files /\n{instruction}\n");
    let mut inputs = fs::read(&program).with_context(|| format!("read {}", program.display()))?;
    inputs.extend(format!("{reference} {links:?} {dockerfile}").bytes());
    let folder = cache::made_from(cache::folder("kubernetes/images")?.join(name), &inputs, |context| {
        let step = progress::step(format!("build {reference}"));
        let programs = context.join("files/bin");
        fs::create_dir_all(&programs).with_context(|| format!("make {}", programs.display()))?;
        fs::copy(&program, programs.join(name)).with_context(|| format!("copy {}", program.display()))?;
        for link in links {
            std::os::unix::fs::symlink(name, programs.join(link)).with_context(|| format!("link {link}"))?;
        }
        copy_libraries(&[program], &context.join("files"))?;
        fs::write(context.join("Dockerfile"), dockerfile)?;
        build_archive(context, reference, &context.join("image.tar"), &Target::host()?)?;
        step.done();
        Ok(())
    })?;
    Ok(folder.join("image.tar"))
}
