//! The Debian packages and other programs that commands and tests need, and their installation.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use ottla_harness::cache;

use crate::{program, progress};

/// A package, detected by one of its files. The package manager would miss a program that was installed another way.
#[derive(Clone, Copy)]
pub struct Package {
    /// The Debian package name.
    pub name: &'static str,
    /// A program on the path, an absolute file path, or `python3 -m` followed by a Python module.
    mark: &'static str,
}

const PYTHON_MODULE: &str = "python3 -m ";

impl Package {
    fn exists(&self) -> bool {
        if let Some(module) = self.mark.strip_prefix(PYTHON_MODULE) {
            return program::run(Command::new("python3").args(["-c", &format!("import {module}")])).is_ok();
        }
        if self.mark.starts_with('/') { Path::new(self.mark).exists() } else { program::find(self.mark).is_some() }
    }
}

const fn package(name: &'static str, mark: &'static str) -> Package {
    Package { name, mark }
}

/// Creates and checks certificates.
pub const OPENSSL: Package = package("openssl", "openssl");

/// Downloads files.
pub const CURL: Package = package("curl", "curl");

/// For etcd and the API server.
pub const CONTROL_PLANE: &[Package] = &[package("etcd-server", "etcd"), OPENSSL];

/// For compiling runc.
const RUNC: &[Package] =
    &[package("gcc", "gcc"), package("pkg-config", "pkg-config"), package("libseccomp-dev", "/usr/include/seccomp.h")];

/// For Kafka clients and Kafka's own tools: Maven fetches jars, javac compiles test programs, npm and venv install libraries.
/// OpenSSL creates certificates as users do.
pub const CLIENTS: &[Package] =
    &[package("maven", "mvn"), package("default-jdk-headless", "javac"), NPM, VENV, OPENSSL];

/// For the Python clients and linters.
pub const VENV: Package = package("python3-venv", "python3 -m ensurepip");

/// The linter of shell scripts.
pub const SHELLCHECK: Package = package("shellcheck", "shellcheck");

/// For the JavaScript clients and the console's page.
pub const NPM: Package = package("npm", "npm");

/// The browser of the console's journeys: Chromium without its own user interface.
pub const CHROMIUM: Package = package("chromium-headless-shell", "chromium-headless-shell");

/// For logins with Kerberos: MIT's KDC and tools, and a librdkafka that has GSSAPI, which the one in Python's wheel lacks.
pub const KERBEROS: &[Package] = &[
    package("krb5-kdc", "/usr/sbin/krb5kdc"),
    package("krb5-admin-server", "/usr/sbin/kadmin.local"),
    package("kcat", "kcat"),
    package("python3-gssapi", "/usr/lib/python3/dist-packages/gssapi"),
    package("libsasl2-modules-gssapi-mit", "/usr/share/doc/libsasl2-modules-gssapi-mit"),
];

/// For the database loop of `tests/connect`. The tests start a server of their own.
pub const POSTGRES: Package = package("postgresql", "/usr/lib/postgresql");

/// For `cargo xtask long keycloak`: Maven fetches the server, and curl asks it for tokens.
pub const KEYCLOAK: &[Package] = &[package("maven", "mvn"), CURL];

/// The quick TLS scanner, which the tests run.
pub const SSLSCAN: Package = package("sslscan", "sslscan");

/// The thorough TLS scanner, for `cargo xtask long scanners`.
pub const TESTSSL: Package = package("testssl.sh", "testssl");

/// For images, here and in `cargo xtask images`.
pub const IMAGES: &[Package] = &[package("buildah", "buildah")];

/// For building programs for amd64 on another machine.
pub const FOR_AMD64: &[Package] = &[
    package("gcc-x86-64-linux-gnu", "x86_64-linux-gnu-gcc"),
    package("libc6-dev-amd64-cross", "/usr/x86_64-linux-gnu/lib/libc.a"),
];

/// For building programs for arm64 on another machine.
pub const FOR_ARM64: &[Package] = &[
    package("gcc-aarch64-linux-gnu", "aarch64-linux-gnu-gcc"),
    package("libc6-dev-arm64-cross", "/usr/aarch64-linux-gnu/lib/libc.a"),
];

/// Runs the programs of other architectures.
pub const QEMU: Package = package("qemu-user", "qemu-aarch64");

/// A shell and small tools for images, and a web server.
pub const BUSYBOX: Package = package("busybox-static", "busybox");

/// For health checks in the image `kafka`.
pub const NETCAT: Package = package("netcat-openbsd", "/usr/bin/nc.openbsd");

/// Sets up network namespaces.
pub const IPROUTE: Package = package("iproute2", "ip");

/// For the networks of nodes and containers.
pub const IPTABLES: Package = package("iptables", "iptables");

/// The contents of the image `connect`, and the tools that assemble it. jlink strips libraries with objcopy.
pub const CONNECT_IMAGE: &[Package] = &[
    package("maven", "mvn"),
    package("default-jdk-headless", "jlink"),
    package("binutils", "objcopy"),
    BUSYBOX,
    package("ca-certificates", "/usr/share/ca-certificates/mozilla"),
    package("curl", "/usr/bin/curl"),
];

/// The registry to which tests push images with plugins.
pub const REGISTRY: Package = package("docker-registry", "docker-registry");

/// For nodes: the network, the sandbox of each pod, a shell for the pods that make volumes, and disks that tests can fill.
const NODES: &[Package] = &[
    package("containernetworking-plugins", "/usr/lib/cni/bridge"),
    IPROUTE,
    package("nftables", "nft"),
    IPTABLES,
    package("conntrack", "conntrack"),
    package("catatonit", "catatonit"),
    package("e2fsprogs", "mkfs.ext4"),
    BUSYBOX,
];

/// Returns everything that a cluster with nodes needs.
pub fn for_nodes() -> Vec<Package> {
    [CONTROL_PLANE, RUNC, IMAGES, NODES].concat()
}

/// Returns the missing ones among `packages`.
pub fn missing(packages: &[Package]) -> Vec<Package> {
    packages.iter().copied().filter(|package| !package.exists()).collect()
}

/// Installs the missing ones among `packages`.
pub fn ensure(packages: &[Package]) -> Result<()> {
    let missing = missing(packages);
    if missing.is_empty() {
        return Ok(());
    }
    let names: Vec<&str> = missing.iter().map(|package| package.name).collect();
    if !rustix::process::geteuid().is_root() {
        bail!("these Debian packages are missing and only root can install them: apt-get install {}", names.join(" "));
    }
    // apt waits for the lock of dpkg, but not for that of its lists.
    let _lock = cache::fill(&cache::folder("apt")?)?;
    let step = progress::step(format!("install {}", names.join(", ")));
    program::run(apt().arg("update")).context("ask Debian for its list of packages")?;
    program::run(apt().args(["install", "--yes", "--no-install-recommends"]).args(&names))
        .context("install Debian packages; on another system install their like by hand")?;
    step.done();
    Ok(())
}

/// Unpacks Debian's Prometheus and promtool into the cache, for `tests/monitoring`.
pub fn unpack_prometheus() -> Result<()> {
    unpack("prometheus", &["prometheus"]).map(drop)
}

/// Unpacks packages into the cache's folder `name`, and returns it. Installing them would add users and start services.
pub fn unpack(name: &str, packages: &[&str]) -> Result<PathBuf> {
    let folder = cache::folder("programs")?.join(name);
    let _lock = cache::fill(&folder)?;
    if folder.exists() {
        return Ok(folder);
    }
    let step = progress::step(format!("unpack {name}"));
    let draft = cache::folder(&format!("programs/{name}.draft"))?;
    let download = || program::run(apt().arg("download").args(packages).current_dir(&draft));
    // The list of packages may be missing or stale, and only root can update it.
    download()
        .or_else(|_| program::run(apt().arg("update")).and_then(|()| download()))
        .with_context(|| format!("download {name}"))?;
    let extract = r#"for file in *.deb; do dpkg-deb --extract "$file" . && rm "$file" || exit; done"#;
    program::run(Command::new("sh").args(["-c", extract]).current_dir(&draft))?;
    fs::rename(&draft, &folder).with_context(|| format!("make {}", folder.display()))?;
    step.done();
    Ok(folder)
}

/// Returns a quiet `apt-get` that asks no questions.
pub fn apt() -> Command {
    let mut command = Command::new("apt-get");
    // Another apt (an unattended upgrade, say) may hold the lock for a while.
    command.env("DEBIAN_FRONTEND", "noninteractive").args(["-qq", "-o", "DPkg::Lock::Timeout=300"]);
    command
}

/// Returns the path of the program `name`, which is installed into the cache on first use. The name and the version must
/// be the same on conda-forge and crates.io.
pub fn rust_program(name: &str, version: &str) -> Result<PathBuf> {
    cached_program(name, version, |folder| {
        let mut cargo = Command::new(env!("CARGO"));
        program::run(cargo.args(["install", "--locked", name, "--version", version, "--root"]).arg(folder))
    })
}

/// Like [`rust_program`], for the Go package `package`.
pub fn go_program(name: &str, version: &str, package: &str) -> Result<PathBuf> {
    cached_program(name, version, |folder| {
        let mut go = Command::new("go");
        program::run(go.args(["install", &format!("{package}@v{version}")]).env("GOBIN", folder.join("bin")))
            .with_context(|| format!("install {name}, which needs micromamba or Go"))
    })
}

fn cached_program(name: &str, version: &str, compile: impl FnOnce(&Path) -> Result<()>) -> Result<PathBuf> {
    let folder = cache::folder("programs")?.join(format!("{name}-{}", version.replace('.', "-")));
    let (path, complete) = (folder.join("bin").join(name), folder.join("complete"));
    let _lock = cache::fill(&folder)?;
    if complete.exists() {
        return Ok(path);
    }
    if folder.exists() {
        fs::remove_dir_all(&folder).with_context(|| format!("clear {}", folder.display()))?;
    }
    let step = progress::step(format!("install {name} {version}"));
    let mut download = ottla_harness::conda::install(&folder, &[name], version);
    // Downloading takes seconds and compiling takes minutes, but not every machine has micromamba.
    if program::run(&mut download).is_err() {
        compile(&folder)?;
    }
    fs::write(&complete, "").with_context(|| format!("write {}", complete.display()))?;
    step.done();
    Ok(path)
}
