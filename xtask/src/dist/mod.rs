//! `cargo xtask dist`: builds a release in `target/dist`. For each target there is an archive with `ottla`, the images
//! and an SBOM. The signed indexes of the images, the chart and the installer follow, and the checksums are written last.
//!
//! The archive holds one program: `ottla` contains the broker, and the operator is only useful as an image.
//! [`crate::release`] publishes the result (docs/internals/releasing.md).

mod archive;
mod bundle;
mod defaults;
pub mod layout;
pub mod notices;
pub mod provenance;
pub mod sbom;
pub mod sign;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use comfy_table::Table;
use comfy_table::presets::UTF8_FULL_CONDENSED;
use indicatif::HumanBytes;
use serde_json::{Value, json};

use self::layout::Layout;
use self::sign::Signer;
use crate::build::{self, Binary, Target};
use crate::images::{self, Image, Repository};
use crate::{kubernetes, long, packages, place, program, progress};

/// The version of the release.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Checksums of all other files, in the format of `sha256sum --check`.
pub const SUMS: &str = "SHA256SUMS";

/// The installer, in the checkout and in a release.
pub const INSTALLER: &str = "install.sh";

/// The name of the chart's layout, among those of the images.
pub const CHART: &str = "chart";

/// The variable with the only address of a release.
pub const REGISTRY: &str = "OTTLA_REGISTRY";

/// The arguments of `cargo xtask dist`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Build for this target, such as aarch64-unknown-linux-gnu, instead of amd64 and arm64. May be repeated.
    #[arg(long = "target", value_name = "TRIPLE")]
    targets: Vec<String>,
    /// Where the release will be published, such as registry.example.com/ottla. Its chart and installer default to that.
    #[arg(long, env = REGISTRY)]
    registry: Option<Repository>,
    /// Sign with this key of cosign: a file, env://VARIABLE or the URI of a KMS. COSIGN_PASSWORD has its password.
    #[arg(long)]
    key: Option<String>,
    /// Fail unless this git tag names the project's version, is checked out without changes, and has fresh long runs.
    #[arg(long)]
    tag: Option<String>,
}

/// A release that is being built.
pub struct Release {
    /// The output folder.
    folder: PathBuf,
    /// The staging folder for the contents of archives.
    parts: PathBuf,
    /// The commit time in seconds since 1970, used for all packed files.
    time: u64,
    /// The names of its files, each with a description.
    files: Vec<(String, String)>,
    /// Where it will be published.
    registry: Repository,
    signer: Option<Signer>,
    /// The predicate that describes this build.
    provenance: Value,
    /// The images by name, with one variant for each architecture.
    images: BTreeMap<String, Vec<Variant>>,
    architectures: BTreeSet<String>,
}

/// An image for one architecture.
struct Variant {
    architecture: String,
    layout: PathBuf,
    sbom: Value,
}

/// Builds a release.
///
/// # Errors
/// When a target is not installed, or something does not build.
pub fn run(arguments: &Arguments) -> Result<()> {
    arguments.tag.as_deref().map(inspect_tag).transpose()?;
    let signer = arguments.key.as_deref().map(Signer::open).transpose()?;
    let targets = match &arguments.targets[..] {
        [] => Target::released()?,
        named => named.iter().map(|triple| Target::named(triple)).collect::<Result<_>>()?,
    };
    if signer.is_none() {
        eprintln!("warning: without --key, the release is not signed, and `cargo xtask release` will refuse it");
    }
    let registry = arguments.registry.clone().unwrap_or_else(Repository::local);
    build(&place::target().join("dist"), &targets, registry, signer)
}

/// Builds a release in `folder`.
pub fn build(folder: &Path, targets: &[Target], registry: Repository, signer: Option<Signer>) -> Result<()> {
    // Missing tools should be reported before minutes of compiling.
    packages::ensure(packages::IMAGES)?;
    targets.iter().try_for_each(Target::ensure_linker)?;
    targets.iter().try_for_each(images::ensure_java)?;
    kubernetes::helm()?;
    let mut release = Release::begin(folder, targets, registry, signer)?;
    for target in targets {
        let images = images::released(target)?;
        release.add_target(target, &build::release("ottla-cli", "ottla", target)?, &images)?;
    }
    release.finish()
}

/// Builds only the archive with `ottla`, in a folder of its own, and returns its path.
///
/// # Errors
/// When the program does not build.
pub fn program_archive(target: &Target) -> Result<PathBuf> {
    let folder = place::target().join("dist-archive");
    Release::begin(&folder, std::slice::from_ref(target), Repository::local(), None)?
        .add_program(&build::release("ottla-cli", "ottla", target)?, target)
}

impl Release {
    /// Empties `folder` for a release.
    pub fn begin(folder: &Path, targets: &[Target], registry: Repository, signer: Option<Signer>) -> Result<Self> {
        let folder = std::path::absolute(folder).context("resolve the target directory")?;
        let parts = folder.with_extension("parts");
        empty(&folder)?;
        empty(&parts)?;
        let time = git(&["log", "-1", "--format=%ct"])?.parse().context("read the time of the commit")?;
        let provenance = provenance::describe(targets, &registry)?;
        let (files, images, architectures) = Default::default();
        Ok(Self { folder, parts, time, files, registry, signer, provenance, images, architectures })
    }

    /// Packs the platform-specific files.
    pub fn add_target(&mut self, target: &Target, ottla: &Binary, images: &[Image]) -> Result<()> {
        let step = progress::step(format!("pack for {}", target.triple));
        let (metadata, linked) = (sbom::metadata()?, sbom::system(target)?);
        self.add_program(ottla, target)?;
        // An index has one image for each architecture, even if two targets share that.
        let is_indexed = self.architectures.insert(target.architecture().to_owned());
        let (mut crates, mut system) = (ottla.crates.clone(), linked.clone());
        for image in images {
            let layout = self.add_image(image, target)?;
            let own: BTreeSet<String> = image.binaries.iter().flat_map(|binary| binary.crates.clone()).collect();
            if is_indexed {
                let sbom = sbom::render(metadata, &own, &[&linked[..], &image.components].concat())?.parse()?;
                let variant = Variant { architecture: target.architecture().to_owned(), layout, sbom };
                self.images.entry(image.name.clone()).or_default().push(variant);
            }
            crates.extend(own);
            // Two images may have the same package.
            let added: Vec<_> = image.components.iter().filter(|one| !system.contains(one)).cloned().collect();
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
        std::os::unix::fs::symlink("ottla", contents.join("kubectl-ottla")).context("link kubectl-ottla")?;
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

    /// Packs an image for one target, and returns the folder of its layout.
    fn add_image(&mut self, image: &Image, target: &Target) -> Result<PathBuf> {
        // buildah's own archives carry the time at which they were written.
        let layout = self.parts.join(&target.triple).join(&image.name);
        empty(&layout)?;
        image.lay_out(&layout)?;
        let name = format!("ottla-{}-{VERSION}-{}.oci.tar", image.name, target.triple);
        let description = format!("the image {}", image.reference_by_version());
        archive::pack(&layout, ".", &self.add(name, description), self.time)?;
        Ok(layout)
    }

    /// Packs the variants of an image under one index. They are signed too, because a pod may name one by its digest.
    fn add_index(&mut self, name: &str, variants: &[Variant]) -> Result<()> {
        let step = progress::step(format!("pack the index of {name}"));
        let (mut layout, mut images) = (Layout::create(self.parts.join(name))?, Vec::new());
        for variant in variants {
            let image = layout.add_image(&variant.layout, &variant.architecture)?;
            self.attest(&mut layout, &image, std::slice::from_ref(variant))?;
            images.push(image);
        }
        let index = layout.add_index(&images)?;
        self.attest(&mut layout, &index, variants)?;
        layout.finish(index)?;
        let archive = self.add(format!("ottla-{name}-{VERSION}.oci.tar"), format!("{name} for all architectures"));
        archive::pack(&layout.folder, ".", &archive, self.time)?;
        step.done();
        Ok(())
    }

    fn add_chart(&mut self) -> Result<()> {
        let step = progress::step("pack the chart");
        program::run(
            Command::new(kubernetes::helm()?)
                .args(["package", "--version", VERSION, "--app-version", VERSION])
                .arg(place::checkout().join("charts/ottla"))
                .arg("--destination")
                .arg(&self.parts),
        )?;
        // helm keeps the times of the checkout's files, which differ from clone to clone.
        let name = format!("ottla-{VERSION}.tgz");
        program::run(Command::new("tar").args(["--extract", "--file", &name]).current_dir(&self.parts))?;
        let chart = self.parts.join("ottla");
        defaults::set_in_chart(&chart, &self.registry, 1 < self.architectures.len())?;
        let archive = self.add(name.clone(), "the chart");
        archive::pack(&self.parts, "ottla", &archive, self.time)?;
        self.sign(&name)?;
        self.add_plain_yaml(&chart)?;
        self.add_bundle(&chart)?;

        let mut layout = Layout::create(self.parts.join(CHART))?;
        let metadata = serde_yaml::from_str(&fs::read_to_string(chart.join("Chart.yaml"))?)?;
        let manifest = layout.add_manifest(json!({
            "config": layout.add_json("application/vnd.cncf.helm.config.v1+json", &metadata)?,
            "layers": [layout.add_file("application/vnd.cncf.helm.chart.content.v1.tar+gzip", &archive)?],
        }))?;
        self.attest(&mut layout, &manifest, &[])?;
        layout.finish(manifest)?;
        let archive = self.add(format!("ottla-{CHART}-{VERSION}.oci.tar"), "the chart for a registry");
        archive::pack(&layout.folder, ".", &archive, self.time)?;
        step.done();
        Ok(())
    }

    fn add_plain_yaml(&mut self, chart: &Path) -> Result<()> {
        for file in crate::chart::plain(&kubernetes::helm()?, chart)? {
            let name = file.path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            write(&self.add(name, "plain YAML"), &file.text)?;
        }
        let definitions: Vec<String> = crate::chart::definitions(chart)?.into_iter().map(|file| file.text).collect();
        write(&self.add("crds.yaml".to_owned(), "the CustomResourceDefinitions"), &definitions.join("---\n"))
    }

    fn add_installer(&mut self) -> Result<()> {
        let public_key = self.signer.as_ref().map(|signer| signer.public_key.clone());
        if let Some(public_key) = &public_key {
            write(&self.add(sign::PUBLIC_KEY.to_owned(), "the public key"), public_key)?;
        }
        let installer = self.add(INSTALLER.to_owned(), "the installer");
        copy(&place::checkout().join(INSTALLER), &installer)?;
        defaults::set_in_installer(&installer, &self.registry, &public_key.unwrap_or_default())
    }

    /// Attaches a signature, the provenance and the SBOMs of `variants` to a manifest, if there is a key.
    fn attest(&self, layout: &mut Layout, subject: &Value, variants: &[Variant]) -> Result<()> {
        let Some(signer) = &self.signer else { return Ok(()) };
        signer.attest(layout, subject, sign::SIGNATURE, &json!({}))?;
        signer.attest(layout, subject, provenance::KIND, &self.provenance)?;
        variants.iter().try_for_each(|variant| signer.attest(layout, subject, sign::SBOM, &variant.sbom))
    }

    /// Adds the signature of a file, if there is a key.
    fn sign(&mut self, name: &str) -> Result<()> {
        let Some(signer) = &self.signer else { return Ok(()) };
        signer.sign_file(&self.folder.join(name), &self.folder.join(sign::bundle_of(name)))?;
        self.add(sign::bundle_of(name), "its signature");
        Ok(())
    }

    /// Registers a file and returns its path.
    fn add(&mut self, name: String, description: impl Into<String>) -> PathBuf {
        let path = self.folder.join(&name);
        self.files.push((name, description.into()));
        path
    }

    /// Adds the files that all targets share, and shows what was built.
    pub fn finish(mut self) -> Result<()> {
        for (name, variants) in std::mem::take(&mut self.images) {
            self.add_index(&name, &variants)?;
        }
        self.add_chart()?;
        let schemas = self.add("json-schema.tar.gz".to_owned(), "the JSON Schemas of the resources");
        archive::pack(&place::checkout().join("crds"), "json-schema", &schemas, self.time)?;
        self.add_installer()?;
        let names: Vec<&str> = self.files.iter().map(|(name, _)| &**name).collect();
        let mut listed = sums(&self.folder, &names)?;
        let statement = provenance::statement(parse_sums(&listed), provenance::KIND, &self.provenance);
        write(&self.add(provenance::FILE.to_owned(), "the provenance of all of these"), &format!("{statement:#}\n"))?;
        listed += &sums(&self.folder, &[provenance::FILE])?;
        write(&self.add(SUMS.to_owned(), "checksums of all of these"), &listed)?;
        self.sign(SUMS)?;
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

/// Returns the names and hashes in a list of checksums.
pub fn parse_sums(sums: &str) -> impl Iterator<Item = (&str, &str)> {
    sums.lines().filter_map(|line| line.split_once("  ")).map(|(hash, name)| (name, hash))
}

/// Returns the SHA-256 hash of a file, in hexadecimal.
pub fn sha256(file: &Path) -> Result<String> {
    let line = program::output(Command::new("sha256sum").arg(file))?;
    line.split_whitespace().next().map(str::to_owned).context("sha256sum printed nothing")
}

fn inspect_tag(tag: &str) -> Result<()> {
    ensure!(tag == format!("v{VERSION}"), "--tag: must be v{VERSION}, the version in Cargo.toml; got {tag:?}");
    let tags = git(&["tag", "--points-at", "HEAD"])?;
    ensure!(tags.lines().any(|found| found == tag), "--tag: {tag} must be checked out; this commit has {tags:?}");
    let changed = git(&["status", "--porcelain"])?;
    ensure!(changed.is_empty(), "--tag: the checkout must have no changes; got\n{changed}");
    // `release` checks this too, but only after hours of compiling.
    long::ensure_releasable("HEAD")
}

fn git(arguments: &[&str]) -> Result<String> {
    let printed = program::output(Command::new("git").args(arguments).current_dir(place::checkout()));
    Ok(printed.context("a release is built from a commit")?.trim_end().to_owned())
}

/// Returns the SHA-256 checksums of files in `folder`, in the format of `sha256sum --check`.
fn sums(folder: &Path, names: &[&str]) -> Result<String> {
    program::output(Command::new("sha256sum").args(names).current_dir(folder))
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::copy(from, to).with_context(|| format!("copy {} to {}", from.display(), to.display()))?;
    Ok(())
}

fn read_json(file: &Path) -> Result<Value> {
    let failed = || format!("read {}", file.display());
    serde_json::from_slice(&fs::read(file).with_context(failed)?).with_context(failed)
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
    fn the_tag_of_another_version_is_refused() {
        assert!(inspect_tag("v0.0.1").unwrap_err().to_string().contains(&format!("must be v{VERSION}")));
    }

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
