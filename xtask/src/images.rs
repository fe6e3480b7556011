//! `cargo xtask images`: builds our images with buildah. Each holds static binaries and their SBOM on an empty base, and
//! `connect` and `kafka` also the file systems of [`java`] and [`kafka`]. Any other builder produces the same from the
//! contexts that `--prepare` writes (see images/README.md).
//!
//! An image's tag ends in a digest of its inputs, so a changed binary causes a rollout and an unchanged one is not
//! built again. In a registry and on the nodes of the local cluster, the image is also tagged with the plain project
//! version, which is the chart's default.

mod contents;
mod debian;
mod java;
mod jdk;
mod kafka;
mod postgres;
mod system;

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::str::FromStr;

use anyhow::{Context, Result, bail};
use ottla_harness::cache;
use serde_json::Value;

pub use self::debian::copy_libraries;
use self::java::Root;
pub use self::java::ensure_java;
pub use self::postgres::postgres;
use crate::build::{self, Binary, Target};
use crate::dist::{notices, sbom};
use crate::{packages, place, program, progress};

/// The registry name of images that have not been pushed.
const REGISTRY: &str = "localhost";
const REPOSITORY: &str = "ottla";

/// The software bill of materials in each image, under a name that vulnerability scanners look for.
const SBOM: &str = "sbom.cdx.json";

/// The licenses of the contents of the images `connect` and `kafka`.
const NOTICES: &str = "THIRD-PARTY-LICENSES";

/// The chart's default tag, which is its appVersion.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The arguments of `cargo xtask images`.
#[derive(clap::Args)]
pub struct Arguments {
    /// The images to build. By default, all that the chart uses.
    images: Vec<Name>,
    /// Only write the build contexts, for another builder.
    #[arg(long)]
    prepare: bool,
    /// Push the images to a registry, such as registry.example.com/ottla, tagged with the project's version. Run
    /// `buildah login` first if the registry requires it.
    #[arg(long, value_name = "REGISTRY/REPOSITORY", conflicts_with = "prepare")]
    push: Option<Repository>,
    /// With --push: use this tag instead.
    #[arg(long, requires = "push")]
    tag: Option<String>,
    /// With --push: allow plain HTTP and untrusted certificates.
    #[arg(long, requires = "push")]
    insecure: bool,
}

/// A location in a registry, split the way the chart's values are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repository {
    /// The host, with an optional port.
    pub registry: String,
    /// The path before an image's name.
    pub repository: String,
}

impl FromStr for Repository {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let Some((registry, repository)) =
            text.split_once('/').filter(|(host, path)| !host.is_empty() && !path.is_empty())
        else {
            bail!("a registry and a path in it are wanted, such as registry.example.com/ottla")
        };
        // A release writes the location into YAML and into a script.
        let is_allowed = |character: char| character.is_ascii_alphanumeric() || "./_-:[]".contains(character);
        if !text.chars().all(is_allowed) || text.contains("//") || repository.contains(char::is_uppercase) {
            bail!("must be a host and a lower-case path, without a scheme, such as registry.example.com/ottla");
        }
        Ok(Self { registry: registry.to_owned(), repository: repository.trim_end_matches('/').to_owned() })
    }
}

impl std::fmt::Display for Repository {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{}/{}", self.registry, self.repository)
    }
}

/// An image of ours.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Name {
    /// Brokers and controllers.
    Broker,
    /// The operator.
    Operator,
    /// Apache's Kafka Connect worker.
    Connect,
    /// The native mirror.
    Mirror,
    /// The HTTP bridge, the schema registry and the web console.
    Http,
    /// A broker for compose files and Testcontainers.
    Kafka,
}

/// The inputs of an image.
struct Recipe {
    /// The folder in `images/`, and the image's name.
    name: &'static str,
    /// The packages and their binaries.
    programs: &'static [(&'static str, &'static str)],
    /// The key of the image's settings in the chart's values; empty if the chart does not use it.
    values: &'static str,
}

const BROKER: Recipe = Recipe { name: "broker", programs: &[("ottla-broker", "ottla-broker")], values: "kafka.image" };
const OPERATOR: Recipe =
    Recipe { name: "operator", programs: &[("ottla-operator", "ottla-operator")], values: "image" };
const CONNECT: Recipe =
    Recipe { name: "connect", programs: &[("ottla-connect", "ottla-connect")], values: "kafkaConnect.image" };
const MIRROR: Recipe =
    Recipe { name: "mirror", programs: &[("ottla-connect", "ottla-connect")], values: "kafkaMirrorMaker2.image" };
const HTTP: Recipe = Recipe {
    name: "http",
    programs: &[
        ("ottla-bridge", "ottla-bridge"),
        ("ottla-registry", "ottla-registry"),
        ("ottla-console", "ottla-console"),
    ],
    values: "kafkaBridge.image",
};
const KAFKA: Recipe =
    Recipe { name: "kafka", programs: &[("ottla-broker", "ottla-broker"), ("ottla-cli", "ottla")], values: "" };

/// An image in an archive.
#[derive(Debug, Clone)]
pub struct Image {
    /// The last part of its name, before the colon.
    pub name: String,
    /// The tag.
    pub tag: String,
    /// The OCI archive that holds it.
    pub archive: PathBuf,
    /// The programs in it.
    pub binaries: Vec<Binary>,
    /// Its other contents, as components of an SBOM.
    pub components: Vec<Value>,
    /// The key of its settings in the chart's values.
    pub values: &'static str,
}

impl Image {
    /// Returns the full image reference, as used in a pod spec.
    pub fn reference(&self) -> String {
        format!("{REGISTRY}/{REPOSITORY}/{}:{}", self.name, self.tag)
    }

    /// Returns the reference with the plain project version, which the chart's defaults and `deploy/` use.
    pub fn reference_by_version(&self) -> String {
        format!("{REGISTRY}/{REPOSITORY}/{}:{VERSION}", self.name)
    }

    /// Pushes the image under `tag`, and returns its reference in the registry.
    pub fn push(&self, to: &Repository, tag: &str, insecure: bool) -> Result<String> {
        let reference = format!("{}/{}/{}:{tag}", to.registry, to.repository, self.name);
        let step = progress::step(format!("push {reference}"));
        self.copy(&[&format!("--tls-verify={}", !insecure)], &format!("docker://{reference}"))?;
        step.done();
        Ok(reference)
    }

    /// Writes the image to `folder` as an OCI layout, tagged with the plain project version.
    pub fn lay_out(&self, folder: &Path) -> Result<()> {
        self.copy(&[], &format!("oci:{}:{}", folder.display(), self.reference_by_version()))
    }

    /// Copies the image from its archive to `destination`, given in buildah's `transport:location` form.
    fn copy(&self, options: &[&str], destination: &str) -> Result<()> {
        let source = format!("oci-archive:{}", self.archive.display());
        program::run(buildah()?.args(["pull", "--quiet", &source]))?;
        let copied =
            program::run(buildah()?.args(["push", "--quiet"]).args(options).args([&self.reference(), destination]));
        program::run(buildah()?.args(["rmi", "--force", &self.reference()]))?;
        copied.with_context(|| format!("copy {} to {destination}", self.reference()))
    }
}

impl Repository {
    /// Returns the location of images that have not been pushed.
    pub fn local() -> Self {
        Self { registry: REGISTRY.to_owned(), repository: REPOSITORY.to_owned() }
    }
}

/// Builds the requested images.
pub fn run(arguments: &Arguments) -> Result<()> {
    let host = Target::host()?;
    let all = [Name::Broker, Name::Operator, Name::Connect, Name::Mirror, Name::Http];
    let tag = arguments.tag.as_deref().unwrap_or(VERSION);
    let recipe = |name: &Name| match name {
        Name::Broker => &BROKER,
        Name::Operator => &OPERATOR,
        Name::Connect => &CONNECT,
        Name::Mirror => &MIRROR,
        Name::Http => &HTTP,
        Name::Kafka => &KAFKA,
    };
    let names = if arguments.images.is_empty() { &all[..] } else { &arguments.images };
    let recipes: Vec<&Recipe> = names.iter().map(recipe).collect();
    build_together(&recipes, &host)?;
    for recipe in recipes {
        if arguments.prepare {
            println!("{}", context(recipe, &host)?.display());
            continue;
        }
        let image = image(recipe, &host)?;
        println!(
            "{}  {:.1} MiB, its programs {:.1} MiB  {}",
            image.reference(),
            mebibytes(&image.archive)?,
            image.binaries.iter().map(|binary| mebibytes(&binary.path)).sum::<Result<f64>>()?,
            image.archive.display()
        );
        if let Some(to) = &arguments.push {
            image.push(to, tag, arguments.insecure)?;
        }
    }
    if let Some(Repository { registry, repository }) = &arguments.push {
        println!(
            "Install them, for clusters in the namespace kafka, with\n  kubectl create namespace kafka\n  \
             helm install ottla charts/ottla --namespace ottla --create-namespace --set 'watchNamespaces={{kafka}}' \\\n    \
             --set defaultImageRegistry={registry},defaultImageRepository={repository},defaultImageTag={tag},architecture={}",
            host.architecture()
        );
    }
    Ok(())
}

fn mebibytes(file: &Path) -> Result<f64> {
    let bytes = fs::metadata(file).with_context(|| format!("look at {}", file.display()))?.len();
    Ok(bytes as f64 / 1024.0 / 1024.0)
}

/// Returns the broker's image, and builds it if it changed.
pub fn broker() -> Result<Image> {
    image(&BROKER, &Target::host()?)
}

/// Returns the operator's image, and builds it if it changed.
pub fn operator() -> Result<Image> {
    image(&OPERATOR, &Target::host()?)
}

/// Returns the image of Java workers, and builds it if it changed.
pub fn connect() -> Result<Image> {
    image(&CONNECT, &Target::host()?)
}

/// Writes the build context of the image for compose files and Testcontainers, and returns its folder.
pub fn kafka_context() -> Result<PathBuf> {
    context(&KAFKA, &Target::host()?)
}

/// Returns the chart's images for `target`, and builds them if they changed.
pub fn all(target: &Target) -> Result<Vec<Image>> {
    images(&[&BROKER, &OPERATOR, &MIRROR, &HTTP, &CONNECT], target)
}

/// Returns the images of a release for `target`, and builds them if they changed.
pub fn released(target: &Target) -> Result<Vec<Image>> {
    let mut recipes = vec![&BROKER, &OPERATOR, &MIRROR, &HTTP];
    if target.is_native()? || target.foreign_platform()?.is_some() {
        recipes.extend([&CONNECT, &KAFKA]);
    } else {
        eprintln!("warning: the images connect and kafka for {} must be built on such a machine", target.triple);
    }
    images(&recipes, target)
}

fn images(recipes: &[&Recipe], target: &Target) -> Result<Vec<Image>> {
    build_together(recipes, target)?;
    recipes.iter().map(|recipe| image(recipe, target)).collect()
}

fn build_together(recipes: &[&Recipe], target: &Target) -> Result<()> {
    let programs = recipes.iter().flat_map(|recipe| recipe.programs);
    let names: BTreeSet<&str> = programs.map(|(_, binary)| *binary).collect();
    build::release_together(&build::Directories::current()?, &Vec::from_iter(names), target)
}

fn binaries(recipe: &Recipe, target: &Target) -> Result<Vec<Binary>> {
    recipe.programs.iter().map(|(package, binary)| build::release(package, binary, target)).collect()
}

fn image(recipe: &Recipe, target: &Target) -> Result<Image> {
    let binaries = binaries(recipe, target)?;
    let root = root(recipe, &binaries, target)?;
    let tag = format!("{VERSION}-{}", digest(recipe, &binaries, root.as_ref())?);
    let directory = directory(target)?;
    let archive = directory.join(format!("{}-{tag}.tar", recipe.name));
    let components = root.iter().flat_map(|root| root.components.clone()).collect();
    let image = Image { name: recipe.name.to_owned(), tag, archive, binaries, components, values: recipe.values };
    if !image.archive.exists() {
        packages::ensure(packages::IMAGES)?;
        let step = progress::step(format!("image {}", recipe.name));
        let context = prepare(recipe, &image.binaries, root.as_ref(), target)?;
        remove_older(&directory, recipe.name)?;
        build_archive(&context, &image.reference(), &image.archive, target)?;
        step.done();
    }
    Ok(image)
}

/// Returns the folder for the build contexts and archives of `target`.
fn directory(target: &Target) -> Result<PathBuf> {
    let images = place::target().join("images");
    Ok(if *target == Target::host()? { images } else { images.join(&target.triple) })
}

/// Returns the file system below the binary, if the image has one.
fn root(recipe: &Recipe, binaries: &[Binary], target: &Target) -> Result<Option<Root>> {
    if recipe.name == KAFKA.name {
        return kafka::root(binaries, target).map(Some);
    }
    (recipe.name == CONNECT.name).then(|| java::root(target)).transpose()
}

fn context(recipe: &Recipe, target: &Target) -> Result<PathBuf> {
    let binaries = binaries(recipe, target)?;
    prepare(recipe, &binaries, root(recipe, &binaries, target)?.as_ref(), target)
}

/// Writes the build context of `recipe`: a folder with the static binaries, their SBOM, its Dockerfile and its `root`.
fn prepare(recipe: &Recipe, binaries: &[Binary], root: Option<&Root>, target: &Target) -> Result<PathBuf> {
    let context = directory(target)?.join(recipe.name);
    fs::create_dir_all(&context).with_context(|| format!("make {}", context.display()))?;
    let names = recipe.programs.iter().map(|(_, binary)| *binary);
    let programs = binaries.iter().map(|binary| binary.path.clone()).zip(names.clone());
    for (from, name) in programs.chain([(dockerfile(recipe), "Dockerfile")]) {
        let to = context.join(name);
        fs::copy(&from, &to).with_context(|| format!("copy {} to {}", from.display(), to.display()))?;
    }
    if build::prebuilt(target)?.is_some() {
        let programs: Vec<PathBuf> = names.clone().map(|name| context.join(name)).collect();
        adapt_to_test_programs(&context, &programs, root.is_some())?;
    }
    let mut system = sbom::system(target)?;
    let mut modes: Vec<_> = names.map(|name| (name, 0o755)).chain([(SBOM, 0o644)]).collect();
    let crates: BTreeSet<String> = binaries.iter().flat_map(|binary| binary.crates.clone()).collect();
    if let Some(root) = root {
        program::run(Command::new("rm").args(["--recursive", "--force"]).arg(context.join("root")))?;
        program::run(Command::new("cp").arg("--archive").arg(&root.folder).arg(context.join("root")))?;
        system.extend(root.components.iter().cloned());
        fs::write(context.join(NOTICES), notices::render(sbom::metadata()?, &crates, &system)?)
            .with_context(|| format!("write {NOTICES} to {}", context.display()))?;
        modes.push((NOTICES, 0o644));
    }
    let listed = sbom::render(sbom::metadata()?, &crates, &system)?;
    fs::write(context.join(SBOM), listed).with_context(|| format!("write {SBOM} to {}", context.display()))?;
    // The image keeps these permissions, which would otherwise depend on the umask.
    for (name, mode) in modes {
        fs::set_permissions(context.join(name), Permissions::from_mode(mode))
            .with_context(|| format!("set the permissions of {name} in {}", context.display()))?;
    }
    Ok(context)
}

/// Strips the programs of a test run, and gives them their stack size and their shared libraries.
fn adapt_to_test_programs(context: &Path, programs: &[PathBuf], has_libraries: bool) -> Result<()> {
    program::run(Command::new("strip").args(programs))?;
    let (path, libraries) = (context.join("Dockerfile"), context.join("libraries"));
    let mut text = fs::read_to_string(&path)? + &format!("ENV RUST_MIN_STACK={}\n", crate::test::STACK_BYTES);
    if !has_libraries {
        copy_libraries(programs, &libraries)?;
        text += "COPY libraries/ /\n";
    }
    fs::write(&path, text).with_context(|| format!("write {}", path.display()))
}

fn dockerfile(recipe: &Recipe) -> PathBuf {
    place::checkout().join("images").join(recipe.name).join("Dockerfile")
}

/// Returns a twelve-character digest of the image's inputs.
fn digest(recipe: &Recipe, binaries: &[Binary], root: Option<&Root>) -> Result<String> {
    // The SBOM is represented by its sources, because rendering it needs `cargo metadata`, which is slow.
    let sbom = ["Cargo.lock", "xtask/src/dist/sbom.rs"].map(|file| place::checkout().join(file));
    let lines = program::output(
        Command::new("sha256sum").args(binaries.iter().map(|binary| &binary.path)).arg(dockerfile(recipe)).args(sbom),
    )?;
    // Each line also has the file's path, which must not affect the digest.
    let sums: String = lines.lines().filter_map(|line| line.split_whitespace().next()).collect();
    let sum = program::feed(&mut Command::new("sha256sum"), &(sums + root.map_or("", |root| &root.inputs)))?;
    sum.get(..12).map(str::to_owned).context("sha256sum gives 64 characters")
}

/// Removes the archives of earlier builds, which would otherwise fill the disk.
fn remove_older(directory: &Path, name: &str) -> Result<()> {
    for entry in fs::read_dir(directory).with_context(|| format!("list {}", directory.display()))? {
        let path = entry?.path();
        let file = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if file.starts_with(&format!("{name}-")) && file.ends_with(".tar") {
            fs::remove_file(&path).with_context(|| format!("remove {}", path.display()))?;
        }
    }
    Ok(())
}

/// Builds the Dockerfile in `context` and writes the image, called `reference`, to `archive`.
///
/// buildah with chroot isolation needs neither a daemon nor namespaces.
pub fn build_archive(context: &Path, reference: &str, archive: &Path, target: &Target) -> Result<()> {
    // A fixed timestamp makes the image reproducible.
    program::run(
        buildah()?
            .args(["build", "--isolation", "chroot", "--quiet", "--timestamp", "0", "--tag", reference])
            .args(["--arch", target.architecture()])
            .arg(context),
    )
    .with_context(|| format!("build {reference}"))?;
    // Written under another name and then renamed, so that an archive is never incomplete.
    let unfinished = archive.with_extension("tar.unfinished");
    let _ = fs::remove_file(&unfinished);
    // Only in Docker's format is a short name, such as postgres:15, imported under the full name that a kubelet asks for.
    let format = if reference.contains('/') { "oci" } else { "docker" };
    program::run(
        buildah()?
            // The archive stays on this machine, so speed matters more than size.
            .args(["push", "--quiet", "--compression-format", "gzip", "--compression-level", "1", reference])
            .arg(format!("{format}-archive:{}:{reference}", unfinished.display())),
    )
    .with_context(|| format!("write {reference} to an archive"))?;
    fs::rename(&unfinished, archive).with_context(|| format!("finish {}", archive.display()))?;
    program::run(buildah()?.args(["rmi", "--force", reference]))
        .with_context(|| format!("empty the storage of {reference}"))
}

/// Returns a buildah command that uses its own storage in our cache, so that the user's images stay untouched.
fn buildah() -> Result<Command> {
    let storage = cache::folder("buildah")?;
    let mut command = Command::new("buildah");
    command.arg("--root").arg(storage.join("root")).arg("--runroot").arg(storage.join("run"));
    command.args(["--storage-driver", "vfs"]);
    Ok(command)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_registry_and_the_path_in_it_are_told_apart() {
        let parsed = |text: &str| text.parse::<Repository>().map(|to| (to.registry, to.repository));
        let parts = |registry: &str, repository: &str| (registry.to_owned(), repository.to_owned());
        assert_eq!(parsed("registry.example.com/ottla").unwrap(), parts("registry.example.com", "ottla"));
        assert_eq!(parsed("127.0.0.1:5000/teams/kafka/").unwrap(), parts("127.0.0.1:5000", "teams/kafka"));
        assert!(parsed("registry.example.com").is_err() && parsed("/ottla").is_err() && parsed("host/").is_err());
        assert!(["oci://host/ottla", "host/Ottla", "host/$(id)"].iter().all(|text| parsed(text).is_err()));
    }
}
