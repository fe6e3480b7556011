//! The Debian packages and other programs that commands and tests need, and their installation.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, bail};
use ottla_harness::cache;

use crate::{place, program, progress};

/// A package, detected by trying it. A name proves nothing, and the package manager would miss a program that was installed
/// another way.
#[derive(Clone, Copy)]
pub struct Package {
    /// The Debian package name.
    pub name: &'static str,
    /// A shell command that succeeds if the machine can do all that we use the package for.
    probe: &'static str,
}

/// Marks an error of apt, unlike a package that this system or this user cannot get.
#[derive(Debug)]
pub struct InstallationFailed;

impl fmt::Display for InstallationFailed {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("install Debian packages")
    }
}

const fn package(name: &'static str, probe: &'static str) -> Package {
    Package { name, probe }
}

/// Creates and checks certificates.
pub const OPENSSL: Package = package("openssl", "openssl version | grep -E '^OpenSSL [3-9]'");

/// Downloads files.
pub const CURL: Package = package("curl", "curl --fail-with-body --version | grep -w ftp");

/// Runs a command in a terminal.
pub const SCRIPT: Package = package("bsdutils", "script --quiet --return --command true /dev/null");

/// For etcd and the API server.
pub const CONTROL_PLANE: &[Package] = &[package("etcd-server", "etcd --unsafe-no-fsync --version"), OPENSSL];

/// For compiling runc.
const RUNC: &[Package] = &[
    package("gcc", "echo '#include <stdio.h>' | gcc -E -"),
    package("pkg-config", "pkg-config --version"),
    package("libseccomp-dev", "pkg-config --exists libseccomp"),
];

/// Unpacks another release of Debian.
pub const MMDEBSTRAP: Package = package("mmdebstrap", "mmdebstrap --version");

/// Fetches jars.
pub const MAVEN: Package = package("maven", "mvn --version");

/// Compiles and runs Java. Apache Kafka needs version 17.
pub const JDK: Package = package("default-jdk-headless", "javac --release 17 --version && java --version");

/// For Kafka clients and Kafka's own tools: Maven fetches jars, javac compiles test programs, npm and venv install libraries.
/// OpenSSL creates certificates as users do.
pub const CLIENTS: &[Package] = &[MAVEN, JDK, NPM, VENV, OPENSSL];

/// For the Python clients and linters.
pub const VENV: Package =
    package("python3-venv", "python3 -c 'import ensurepip, sys; assert (3, 11) <= sys.version_info'");

/// The linter of shell scripts.
pub const SHELLCHECK: Package = package("shellcheck", "echo true | shellcheck --shell=sh -");

/// For the JavaScript clients and the console's page, whose packages need Node 20.19, or 22.13 and later.
pub const NPM: Package = package(
    "npm",
    "npm --version && node --version | awk -F '[v.]' '{ v = $2 * 100 + $3; exit !(2019 <= v && v < 2100 || 2213 <= v) }'",
);

/// The browser of the console's journeys: Chromium without its own user interface.
pub const CHROMIUM: Package = package("chromium-headless-shell", "chromium-headless-shell --version");

/// For logins with Kerberos: MIT's KDC and tools, and a librdkafka that has GSSAPI, which the one in Python's wheel lacks.
pub const KERBEROS: &[Package] = &[
    package("krb5-kdc", "/usr/sbin/krb5kdc -h 2>&1 | grep -i usage"),
    package("krb5-admin-server", "/usr/sbin/kadmin.local -h 2>&1 | grep -i usage"),
    package("kcat", "kcat -V | grep sasl_gssapi"),
    package("python3-gssapi", "/usr/bin/python3 -c 'import gssapi'"),
    package("libsasl2-modules-gssapi-mit", "ldd /usr/lib*/sasl2/*gssapi* /usr/lib/*/sasl2/*gssapi* | grep gssapi_krb5"),
];

/// For the database loop of `tests/connect`. The tests start a server of their own.
pub const POSTGRES: Package = package("postgresql", "$(ls /usr/lib/postgresql/*/bin/initdb | tail -n 1) --version");

/// For `cargo xtask long keycloak`: Maven fetches the server, and curl asks it for tokens.
pub const KEYCLOAK: &[Package] = &[MAVEN, CURL];

/// The quick TLS scanner, which the tests run.
pub const SSLSCAN: Package = package("sslscan", "sslscan --help | grep -e --tls13");

/// The thorough TLS scanner, for `cargo xtask long hostile`.
pub const TESTSSL: Package = package("testssl.sh", "testssl --help");

/// For images, here and in `cargo xtask images`.
pub const IMAGES: &[Package] = &[
    package("buildah", "buildah push --help | grep -e --compression-level"),
    // Debian 13 only recommends this package, but its buildah creates no container without it.
    package(
        "netavark",
        r#"buildah --version && folder=$(mktemp -d) && trap 'rm -rf "$folder"' EXIT &&
        ! buildah --root "$folder/root" --runroot "$folder/run" --storage-driver vfs from scratch 2>&1 | grep netavark"#,
    ),
];

/// For building programs for amd64 on another machine.
pub const FOR_AMD64: &[Package] = &[
    package("gcc-x86-64-linux-gnu", "x86_64-linux-gnu-gcc -E -"),
    package("libc6-dev-amd64-cross", "test -s /usr/x86_64-linux-gnu/lib/libc.a"),
];

/// For building programs for arm64 on another machine.
pub const FOR_ARM64: &[Package] = &[
    package("gcc-aarch64-linux-gnu", "aarch64-linux-gnu-gcc -E -"),
    package("libc6-dev-arm64-cross", "test -s /usr/aarch64-linux-gnu/lib/libc.a"),
];

/// Runs the programs of other architectures.
pub const QEMU: Package = package("qemu-user", "qemu-aarch64 --version");

/// A shell and small tools for images, and a web server. It may be linked dynamically, because images get its libraries.
pub const BUSYBOX: Package =
    package("busybox-static", "for tool in sh httpd nc nslookup wget; do busybox --list | grep -x $tool || exit; done");

/// For health checks in the image `kafka`.
pub const NETCAT: Package = package("netcat-openbsd", "/usr/bin/nc.openbsd -h 2>&1 | grep OpenBSD");

/// Sets up network namespaces.
pub const IPROUTE: Package = package("iproute2", "ip -json link");

/// For the networks of nodes and containers.
pub const IPTABLES: Package = package("iptables", "iptables --version");

/// The contents of the image `connect`, and the tools that assemble it. jlink strips libraries with objcopy.
pub const CONNECT_IMAGE: &[Package] = &[
    MAVEN,
    package("default-jdk-headless", "jlink --version"),
    package("binutils", "objcopy --version"),
    BUSYBOX,
    package("ca-certificates", "ls /usr/share/ca-certificates/mozilla/*.crt"),
    package("curl", "/usr/bin/curl --version"),
];

/// The registry to which tests push images with plugins.
pub const REGISTRY: Package = package("docker-registry", "docker-registry --version");

/// Formats the disks that tests fill or freeze.
pub const E2FSPROGS: Package = package("e2fsprogs", "mkfs.ext4 -V");

/// A consumer that dumps records with their offsets.
pub const KCAT: Package = package("kcat", "kcat -V");

/// For nodes: the network, the sandbox of each pod, a shell for the pods that make volumes, and disks that tests can fill.
const NODES: &[Package] = &[
    package("containernetworking-plugins", "CNI_COMMAND=VERSION /usr/lib/cni/bridge | grep -F 1.0.0"),
    IPROUTE,
    package("nftables", "nft --version"),
    IPTABLES,
    package("conntrack", "conntrack --version"),
    package("catatonit", "catatonit -h 2>&1 | grep -e -P"),
    E2FSPROGS,
    BUSYBOX,
];

/// Returns everything that a cluster with nodes needs.
pub fn for_nodes() -> Vec<Package> {
    [CONTROL_PLANE, RUNC, IMAGES, NODES].concat()
}

/// Returns whether a shell command succeeds in the checkout.
pub fn succeeds(probe: &str) -> bool {
    let mut shell = Command::new("sh");
    // An ordinary user's path lacks the directories of Debian's administration programs.
    shell.args(["-c", &format!("PATH=$PATH:/usr/sbin:/sbin; {probe}")]).current_dir(place::checkout());
    download_into_cache(&mut shell).is_ok() && program::run(&mut shell).is_ok()
}

/// Makes the package managers that `command` starts keep an ordinary user's downloads in our cache, unless that user has
/// chosen a place.
pub fn download_into_cache(command: &mut Command) -> Result<()> {
    if rustix::process::geteuid().is_root() {
        return Ok(());
    }
    let downloads = cache::folder("downloads")?;
    let folder = |name: &str| downloads.join(name).display().to_string();
    let variables = [
        ("GOPATH", folder("go")),
        ("GOCACHE", folder("go-build")),
        ("MAMBA_ROOT_PREFIX", folder("mamba")),
        ("PIP_CACHE_DIR", folder("pip")),
        ("npm_config_cache", folder("npm")),
    ];
    command.envs(variables.into_iter().filter(|(name, _)| std::env::var_os(name).is_none()));
    // The last definition of a property counts.
    let options = std::env::var("MAVEN_OPTS").unwrap_or_default();
    command.env("MAVEN_OPTS", format!("-Dmaven.repo.local={} {options}", folder("maven")));
    Ok(())
}

/// Returns those of `packages` that are missing or do not work.
pub fn missing(packages: &[Package]) -> Vec<Package> {
    packages.iter().copied().filter(|package| !succeeds(package.probe)).collect()
}

/// Installs those of `packages` that are missing or do not work.
pub fn ensure(packages: &[Package]) -> Result<()> {
    static IS_UPDATED: AtomicBool = AtomicBool::new(false);

    let wanted = missing(packages);
    if wanted.is_empty() {
        return Ok(());
    }
    let names: Vec<&str> = wanted.iter().map(|package| package.name).collect();
    if !rustix::process::geteuid().is_root() || program::find("apt-get").is_none() {
        bail!("packages are missing or too old; on Debian, run as root: apt-get install {}", names.join(" "));
    }
    // apt waits for the lock of dpkg, but not for that of its lists.
    let _lock = cache::fill(&cache::folder("apt")?)?;
    let step = progress::step(format!("install {}", names.join(", ")));
    if !IS_UPDATED.load(Ordering::Relaxed) {
        program::run(apt().arg("update")).context(InstallationFailed)?;
        IS_UPDATED.store(true, Ordering::Relaxed);
    }
    let install = |how| program::run(apt().args(["install", how, "--no-install-recommends"]).args(&names));
    install("--simulate").context("find Debian's packages; on another system, install their equivalents by hand")?;
    install("--yes").context(InstallationFailed)?;
    if let Some(Package { name, probe }) = missing(&wanted).first() {
        bail!("{name} is installed, but `{probe}` fails; it is too old, or another program on the path hides it");
    }
    step.done();
    Ok(())
}

/// Unpacks Debian's Prometheus and promtool into the cache, for `tests/monitoring`.
pub fn unpack_prometheus() -> Result<()> {
    // Newer releases of Debian have a package for each.
    let is_split = succeeds("apt-cache show promtool | grep Version:");
    unpack("prometheus", if is_split { &["prometheus", "promtool"] } else { &["prometheus"] }).map(drop)
}

/// Unpacks packages into the cache's folder `name`, and returns it. Installing them would add users and start services.
pub fn unpack(name: &str, packages: &[&str]) -> Result<PathBuf> {
    // The programs use this system's shared libraries.
    let inputs = packages.join(" ") + &fs::read_to_string("/etc/os-release").unwrap_or_default();
    cache::made_from(cache::folder("programs")?.join(name), inputs.as_bytes(), |folder| {
        let step = progress::step(format!("unpack {name}"));
        fs::create_dir_all(folder).with_context(|| format!("make {}", folder.display()))?;
        let download = || program::run(apt().arg("download").args(packages).current_dir(folder));
        // The list of packages may be missing or stale, and only root can update it.
        download()
            .or_else(|_| program::run(apt().arg("update")).and_then(|()| download()))
            .with_context(|| format!("download {name}"))?;
        let extract = r#"for file in *.deb; do dpkg-deb --extract "$file" . && rm "$file" || exit; done"#;
        program::run(Command::new("sh").args(["-c", extract]).current_dir(folder))?;
        step.done();
        Ok(())
    })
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
        // Optimizing takes minutes, and these programs run for seconds.
        cargo.env("CARGO_PROFILE_DEV_DEBUG", "false");
        program::run(cargo.args(["install", "--debug", "--locked", name, "--version", version, "--root"]).arg(folder))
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
    let folder = cache::made_from(folder, version.as_bytes(), |folder| {
        let step = progress::step(format!("install {name} {version}"));
        // Downloading takes seconds and compiling takes minutes, but not every machine has micromamba.
        if program::run(&mut ottla_harness::conda::install(folder, &[name], version)).is_err() {
            compile(folder)?;
        }
        step.done();
        Ok(())
    })?;
    Ok(folder.join("bin").join(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_with_the_right_name_is_not_enough() {
        let with = |programs: &str, package: Package| succeeds(&format!("{programs}; {}", package.probe));
        assert!(with("busybox() { printf '%s\\n' httpd nc nslookup sh wget; }", BUSYBOX));
        assert!(!with("busybox() { printf '%s\\n' nc nslookup sh wget; }", BUSYBOX));
        assert!(with("npm() { :; }; node() { echo v22.13.0; }", NPM));
        assert!(!with("npm() { :; }; node() { echo v20.9.0; }", NPM));
        assert!(!with("openssl() { echo LibreSSL 3.3.6; }", OPENSSL));
    }
}
