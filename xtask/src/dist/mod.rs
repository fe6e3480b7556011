//! `cargo xtask dist`: builds a release in `target/dist`. For each target there is an archive with `ottla`, the images
//! and an SBOM. The chart follows, and the checksums are written last.
//!
//! The archive holds one program: `ottla` contains the broker, and the operator is only useful as an image. Publishing
//! is manual (docs/internals/releasing.md).

mod archive;
pub mod notices;
pub mod sbom;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use comfy_table::Table;
use comfy_table::presets::UTF8_FULL_CONDENSED;
use indicatif::HumanBytes;

use crate::build::{self, Binary, Target};
use crate::images::{self, Image};
use crate::{kubernetes, packages, place, program, progress};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Checksums of all other files, in the format of `sha256sum --check`.
const SUMS: &str = "SHA256SUMS";

/// The arguments of `cargo xtask dist`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Build for this target, such as aarch64-unknown-linux-gnu, instead of this machine. May be given several times.
    #[arg(long = "target", value_name = "TRIPLE")]
    targets: Vec<String>,
}

/// A release that is being built.
struct Release {
    /// The output folder.
    folder: PathBuf,
    /// The staging folder for the contents of archives.
    parts: PathBuf,
    /// The commit time in seconds since 1970, used for all packed files.
    time: u64,
    /// The names of its files, each with a description.
    files: Vec<(String, String)>,
}

/// Builds a release.
///
/// # Errors
/// When a target is not installed, or something does not build.
pub fn run(arguments: &Arguments) -> Result<()> {
    let targets = match &arguments.targets[..] {
        [] => vec![Target::host()?],
        named => named.iter().map(|triple| Target::named(triple)).collect::<Result<_>>()?,
    };
    // Missing tools should be reported before minutes of compiling.
    packages::ensure(packages::IMAGES)?;
    let helm = kubernetes::helm()?;
    let mut release = Release::begin("dist")?;
    for target in &targets {
        release.add_target(target)?;
    }
    release.add_chart(&helm)?;
    release.finish()
}

/// Builds only the archive with `ottla`, in a folder of its own, and returns its path.
///
/// # Errors
/// When the program does not build.
pub fn program_archive(target: &Target) -> Result<PathBuf> {
    Release::begin("dist-archive")?.add_program(&build::release("ottla-cli", "ottla", target)?, target)
}

impl Release {
    fn begin(name: &str) -> Result<Self> {
        let output = std::path::absolute(place::target()).context("resolve the target directory")?;
        let (folder, parts) = (output.join(name), output.join(format!("{name}-parts")));
        empty(&folder)?;
        empty(&parts)?;
        let time =
            program::output(Command::new("git").args(["log", "-1", "--format=%ct"]).current_dir(place::checkout()))
                .context("a release is built from a commit")?;
        let time = time.trim().parse().context("read the time of the commit")?;
        Ok(Self { folder, parts, time, files: Vec::new() })
    }

    /// Builds and packs the platform-specific files.
    fn add_target(&mut self, target: &Target) -> Result<()> {
        let images = images::released(target)?;
        let ottla = build::release("ottla-cli", "ottla", target)?;
        let step = progress::step(format!("pack for {}", target.triple));
        let (metadata, mut system) = (sbom::metadata()?, sbom::system(target)?);
        self.add_program(&ottla, target)?;
        let mut crates = ottla.crates;
        for image in images {
            self.add_image(&image, target)?;
            crates.extend(image.binaries.into_iter().flat_map(|binary| binary.crates));
            // Two images may have the same package.
            let added: Vec<_> = image.components.into_iter().filter(|one| !system.contains(one)).collect();
            system.extend(added);
        }
        let description =
            format!("the {} crates, jars and packages in them, as CycloneDX", crates.len() + system.len());
        let path = self.add(format!("ottla-{VERSION}-{}.cdx.json", target.triple), description);
        write(&path, &sbom::render(metadata, &crates, &system)?)?;
        step.done();
        Ok(())
    }

    /// Packs `ottla`, and returns the path of the archive.
    fn add_program(&mut self, ottla: &Binary, target: &Target) -> Result<PathBuf> {
        let notices = notices::render(sbom::metadata()?, &ottla.crates, &sbom::system(target)?)?;
        let name = format!("ottla-{VERSION}-{}", target.triple);
        let contents = self.parts.join(&name);
        empty(&contents)?;
        copy(&ottla.path, &contents.join("ottla"))?;
        for (from, to) in [
            ("LICENSE", "LICENSE"),
            ("xtask/src/dist/contents.md", "README.md"),
            ("deploy/examples/kafka-ephemeral.yaml", "kafka.yaml"),
        ] {
            copy(&place::checkout().join(from), &contents.join(to))?;
        }
        write(&contents.join("THIRD-PARTY-LICENSES"), &notices)?;
        let archive = self.add(format!("{name}.tar.gz"), "the program ottla");
        archive::pack(&self.parts, &name, &archive, self.time)?;
        Ok(archive)
    }

    fn add_image(&mut self, image: &Image, target: &Target) -> Result<()> {
        // buildah's own archives carry the time at which they were written.
        let layout = self.parts.join(&image.name);
        empty(&layout)?;
        image.lay_out(&layout)?;
        let name = format!("ottla-{}-{VERSION}-{}.oci.tar", image.name, target.triple);
        let description = format!("the image {}", image.reference_by_version());
        archive::pack(&layout, ".", &self.add(name, description), self.time)
    }

    fn add_chart(&mut self, helm: &Path) -> Result<()> {
        let step = progress::step("pack the chart");
        program::run(
            Command::new(helm)
                .args(["package", "--version", VERSION, "--app-version", VERSION])
                .arg(place::checkout().join("charts/ottla"))
                .arg("--destination")
                .arg(&self.parts),
        )?;
        // helm keeps the times of the checkout's files, which differ from clone to clone.
        let name = format!("ottla-{VERSION}.tgz");
        program::run(Command::new("tar").args(["--extract", "--file", &name]).current_dir(&self.parts))?;
        let archive = self.add(name, "the chart");
        archive::pack(&self.parts, "ottla", &archive, self.time)?;
        step.done();
        Ok(())
    }

    /// Registers a file and returns its path.
    fn add(&mut self, name: String, description: impl Into<String>) -> PathBuf {
        let path = self.folder.join(&name);
        self.files.push((name, description.into()));
        path
    }

    /// Writes the checksums and shows what was built.
    fn finish(mut self) -> Result<()> {
        let names: Vec<&str> = self.files.iter().map(|(name, _)| &**name).collect();
        let sums = sums(&self.folder, &names)?;
        let path = self.add(SUMS.to_owned(), "checksums of all of these");
        write(&path, &sums)?;
        fs::remove_dir_all(&self.parts).with_context(|| format!("remove {}", self.parts.display()))?;

        let mut table = Table::new();
        table.load_style(UTF8_FULL_CONDENSED);
        table.set_header(["file", "size", "what it is"]);
        for (name, description) in &self.files {
            let file = self.folder.join(name);
            let bytes = fs::metadata(&file).with_context(|| format!("look at {}", file.display()))?.len();
            table.add_row([name, &HumanBytes(bytes).to_string(), description]);
        }
        println!("{}\n{table}", self.folder.display());
        Ok(())
    }
}

/// Returns the SHA-256 checksums of files in `folder`, in the format of `sha256sum --check`.
fn sums(folder: &Path, names: &[&str]) -> Result<String> {
    program::output(Command::new("sha256sum").args(names).current_dir(folder))
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::copy(from, to).with_context(|| format!("copy {} to {}", from.display(), to.display()))?;
    Ok(())
}

fn write(file: &Path, text: &str) -> Result<()> {
    fs::write(file, text).with_context(|| format!("write {}", file.display()))
}

/// Creates `folder`, or empties it if it exists.
fn empty(folder: &Path) -> Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder).with_context(|| format!("clear {}", folder.display()))?;
    }
    fs::create_dir_all(folder).with_context(|| format!("make {}", folder.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_are_checked_by_the_usual_program() {
        let folder = place::target().join("tmp/dist-sums");
        empty(&folder).unwrap();
        fs::write(folder.join("a"), "one").unwrap();
        fs::write(folder.join("b"), "two").unwrap();
        let sums = sums(&folder, &["a", "b"]).unwrap();
        assert!(sums.starts_with("7692c3ad3540bb803c020b3aee66cd8887123234ea0c6e7143c0add73ff431ed  a\n"), "{sums}");
        let check = || program::feed(Command::new("sha256sum").arg("--check").current_dir(&folder), &sums);
        assert_eq!(check().unwrap(), "a: OK\nb: OK\n");
        fs::write(folder.join("b"), "three").unwrap();
        assert!(check().is_err());
    }
}
