//! The root file system of the image `connect`: a JRE, Apache's worker and a few of Debian's programs.
//!
//! It is assembled from a JDK and Debian's packages, so it needs no base image. It does not contain our binary, and is
//! kept in the cache until its recipe or one of those packages changes.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_harness::process::Process;
use ottla_harness::{cache, ports};
use serde_json::Value;

use super::system::System;
use super::{contents, debian, jdk};
use crate::build::{self, Target};
use crate::{packages, place, program, progress};

/// The files of the checkout that determine the result.
const RECIPE: [&str; 9] = [
    "connect/program/java/pom.xml",
    "connect/program/src/distribution.rs",
    "connect/program/src/training.rs",
    "images/connect/TrustStore.java",
    "xtask/src/images/contents.rs",
    "xtask/src/images/debian.rs",
    "xtask/src/images/java.rs",
    "xtask/src/images/jdk.rs",
    "xtask/src/images/system.rs",
];

/// All modules except the development tools, because any plugin may need any of them. jcmd stays for thread dumps.
/// Newer JDKs have merged some of these into `java.base`.
const MODULES: &str = "java.se,java.smartcardio,jdk.charsets,jdk.crypto.cryptoki,jdk.crypto.ec,jdk.dynalink,jdk.httpserver,\
    jdk.jcmd,jdk.jdwp.agent,jdk.jfr,jdk.localedata,jdk.management,jdk.management.agent,jdk.management.jfr,jdk.naming.dns,\
    jdk.naming.rmi,jdk.net,jdk.nio.mapmode,jdk.random,jdk.security.auth,jdk.security.jgss,jdk.unsupported,jdk.xml.dom,jdk.zipfs";

/// The programs for Maven's script and for users' Dockerfiles. BusyBox is added to them.
const PROGRAMS: [&str; 2] = ["/usr/bin/bash", "/usr/bin/curl"];
/// The libraries that the native code in plugins expects, whether or not the JVM links them.
const LIBRARIES: [&str; 8] = [
    "libdl.so.2",
    "libm.so.6",
    "libpthread.so.0",
    "libresolv.so.2",
    "librt.so.1",
    "libutil.so.1",
    "libstdc++.so.6",
    "libz.so.1",
];
/// Parts of the names of the JRE's libraries for screens and sound, whose large dependencies no worker needs.
const DESKTOP: [&str; 5] = ["font", "jawt", "jsound", "splash", "xawt"];
/// Debian's own CAs. The machine's bundle in /etc may also have private ones, which must not be shipped.
const AUTHORITIES: &str = "/usr/share/ca-certificates/mozilla";
const USER: &str = "kafka:x:1001:0:kafka:/var/lib/kafka:/bin/bash";

/// Stands in for `java` of another architecture. It runs with the image's own libraries, so a missing one fails the build.
const EMULATED_JAVA: &str = "#!/bin/sh\nexec \"$EMULATOR\" -L \"$IMAGE\" \"$IMAGE/opt/java/bin/java\" \"$@\"\n";

/// Where the contents come from.
struct Sources {
    system: System,
    /// The JDK whose modules go into the image, as a path of `system`.
    jdk: PathBuf,
    /// This machine's JDK, whose tools are run.
    tools: PathBuf,
}

/// The assembled file system.
pub(super) struct Root {
    pub(super) folder: PathBuf,
    /// The checksums of the recipe and the versions of the packages.
    pub(super) inputs: String,
    /// The JRE, the packages and the jars, as components of an SBOM.
    pub(super) components: Vec<Value>,
}

/// Returns the root file system, and assembles it if it changed.
pub(super) fn root(target: &Target) -> Result<Root> {
    packages::ensure(packages::CONNECT_IMAGE)?;
    let cached = cache::folder(&format!("connect-image-{}", target.architecture()))?;
    let _lock = cache::fill(&cached)?;
    let (folder, stamp, listed) = (cached.join("root"), cached.join("inputs"), cached.join("components.json"));
    let sources = sources(target)?;
    if inputs(&folder, &sources).ok().is_none_or(|inputs| fs::read_to_string(&stamp).ok() != Some(inputs)) {
        let step = progress::step("assemble Java and Kafka Connect");
        fs::remove_dir_all(&cached).with_context(|| format!("clear {}", cached.display()))?;
        let components = assemble(&folder, &sources).with_context(|| format!("assemble {}", folder.display()))?;
        fs::write(&listed, serde_json::to_vec(&components)?)?;
        fs::write(&stamp, inputs(&folder, &sources)?)?;
        step.done();
    }
    Ok(Root { folder, inputs: fs::read_to_string(stamp)?, components: serde_json::from_slice(&fs::read(listed)?)? })
}

/// Installs or downloads the packages of the image `connect`, so that a missing one is reported before compiling.
pub fn ensure_java(target: &Target) -> Result<()> {
    packages::ensure(packages::CONNECT_IMAGE)?;
    sources(target).map(drop)
}

/// Chooses this machine's JDK, or Debian's for another architecture. jlink reads only modules of its own major version.
fn sources(target: &Target) -> Result<Sources> {
    let tools = jdk::choose(target)?;
    let major = jdk::major(&tools)?;
    let system = System::of(target, "connect", &["ca-certificates", "curl", &format!("openjdk-{major}-jdk-headless")])
        .with_context(|| format!("get Java {major}; if Debian lacks that version, set JAVA_HOME to one that it has"))?;
    let jdk = match system.foreign {
        Some(_) => format!("/usr/lib/jvm/java-{major}-openjdk-{}", target.architecture()).into(),
        None => tools.clone(),
    };
    Ok(Sources { system, jdk, tools })
}

fn inputs(root: &Path, Sources { system, jdk, .. }: &Sources) -> Result<String> {
    let recipe = program::output(Command::new("sha256sum").args(RECIPE).current_dir(place::checkout()))?;
    let versions = program::output(system.dpkg_query().arg("--show").args(contents::package_names(root)?))?;
    Ok([recipe, versions, fs::read_to_string(system.path(jdk).join("release"))?].concat())
}

/// Creates the file system, and returns its contents as components of an SBOM.
fn assemble(root: &Path, Sources { system, jdk, tools }: &Sources) -> Result<Vec<Value>> {
    debian::create(system, root, USER)?;
    for folder in ["etc/ssl/certs", "opt", "var/lib/kafka"] {
        fs::create_dir_all(root.join(folder))?;
    }
    let (jre, home) = (root.join("opt/java"), root.join("opt/kafka"));
    let available = program::output(Command::new(tools.join("bin/java")).arg("--list-modules"))?;
    let is_available = |module: &&str| available.lines().any(|line| line.split('@').next() == Some(module));
    let modules: Vec<&str> = MODULES.split(',').filter(is_available).collect();
    let mut jlink = Command::new(tools.join("bin/jlink"));
    jlink.args(["--add-modules", &modules.join(","), "--no-header-files", "--no-man-pages"]);
    jlink.args(["--strip-native-debug-symbols", "exclude-debuginfo-files"]);
    if let Some(platform) = system.foreign {
        packages::ensure(platform.packages)?;
        let objcopy = program::find(&platform.compiler.replace("gcc", "objcopy")).context("find objcopy")?;
        jlink.arg("--module-path").arg(system.path(jdk).join("jmods"));
        jlink.args(["--strip-native-debug-symbols", &format!("objcopy={}", objcopy.display())]);
    }
    program::run(jlink.arg("--output").arg(&jre))?;
    let added = jdk::add_libraries(jdk, root)?;
    add_authorities(system, root, tools)?;
    let mut copied = add_programs(system, root, &jre)?;
    copied.extend([AUTHORITIES.into(), debian::LOCALE.into(), jdk.join("bin/java")]);
    contents::record_packages(system, root, &copied)?;

    let connect = &build::release_binary("ottla-connect", "ottla-connect")?;
    program::run(Command::new(connect).arg("install").arg(&home))?;
    symlink("/ottla-connect", home.join("kafka_connect_run.sh"))?;
    // The class archive is valid only while the jars keep their times, which builders reset to zero.
    program::run(Command::new("find").arg(home.join("libs")).args(["-exec", "touch", "--date=@0", "{}", "+"]))?;
    archive_classes(system, root, connect)?;

    debian::set_permissions(root)?;
    debian::chmod(root, "g+w", &["var/lib/kafka"])?;
    Ok(contents::components(root)?.into_iter().chain(added).collect())
}

fn add_authorities(system: &System, root: &Path, jdk: &Path) -> Result<()> {
    let mut bundle = String::new();
    for file in list(&system.path(AUTHORITIES))? {
        bundle += fs::read_to_string(file)?.trim_end();
        bundle.push('\n');
    }
    let (bundle_file, store) =
        (root.join("etc/ssl/certs/ca-certificates.crt"), root.join("opt/java/lib/security/cacerts"));
    fs::write(&bundle_file, bundle)?;
    // In Debian's JDK this may be a link to the machine's own store.
    let _ = fs::remove_file(&store);
    let source = place::checkout().join("images/connect/TrustStore.java");
    program::run(Command::new(jdk.join("bin/java")).args([source, bundle_file, store]))
}

/// Copies the programs, and the shared libraries that they and the JRE need. Returns their paths in `system`.
fn add_programs(system: &System, root: &Path, jre: &Path) -> Result<BTreeSet<PathBuf>> {
    let is_needed = |file: &PathBuf| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        name.ends_with(".so") && !DESKTOP.iter().any(|part| name.contains(part))
    };
    let native = [list(&jre.join("lib"))?, list(&jre.join("lib/server"))?].concat().into_iter().filter(is_needed);
    let mut files = system.libraries(root, native.chain(PROGRAMS.map(|file| system.path(file))));
    let libc =
        files.iter().find(|file| file.ends_with("libc.so.6")).context("ldd does not report the C library")?.clone();
    files.extend(LIBRARIES.map(|name| libc.with_file_name(name)));
    files.extend(PROGRAMS.map(PathBuf::from));
    debian::install(system, root, files)
}

/// Lets a worker run against a temporary broker, to archive the classes that it loads.
fn archive_classes(system: &System, root: &Path, connect: &Path) -> Result<()> {
    let data = place::target().join("tmp/connect-image-broker");
    let _ = fs::remove_dir_all(&data);
    fs::create_dir_all(&data)?;
    let ports = ports::free()?;
    let [bootstrap, controller, http] = ports.map(|port| format!("127.0.0.1:{port}"));
    let mut command = Command::new(build::release_binary("ottla-broker", "ottla-broker")?);
    command.args(["--dev", "--listen", &bootstrap, "--controller-listen", &controller, "--metrics", &http]);
    let mut broker =
        Process::start("ottla-broker", command.arg("--data-dir").arg(data.join("data")), &data.join("log"))?;
    broker.wait_for_port(ports[0], Duration::from_secs(120))?;
    let mut archive = Command::new(connect);
    archive.args(["archive-classes", "--home", ".", "--bootstrap", &bootstrap]).current_dir(root.join("opt/kafka"));
    if let Some(platform) = system.foreign {
        fs::create_dir(data.join("bin"))?;
        fs::write(data.join("bin/java"), EMULATED_JAVA)?;
        debian::chmod(&data, "+x", &["bin/java"])?;
        archive.env("JAVA_HOME", std::path::absolute(&data)?).env("EMULATOR", platform.emulator).env("IMAGE", root);
    } else {
        archive.env("JAVA_HOME", root.join("opt/java"));
    }
    program::run(&mut archive)
}

/// Returns the entries of `folder`, sorted by name.
pub(super) fn list(folder: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(folder).with_context(|| format!("list {}", folder.display()))?;
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}
