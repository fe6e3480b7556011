//! The Kubernetes programs that Debian lacks or has in too old a version, add-ons for long runs, and their cache.
//!
//! All can be compiled from their Go modules. Each family has its own go.mod and go.sum in `xtask/modules/`, since their
//! dependencies disagree. Where micromamba is installed, the largest come from conda-forge instead, in seconds
//! (docs/internals/design/tests.md#the-time-of-ci). What Debian has is in [`crate::packages`].

use std::fmt;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use ottla_harness::cache;
use ottla_test_clients::install::GO_COMPILER_FLAGS;

use crate::{program, progress};

/// Programs that come from one module and are compiled together.
pub struct Family {
    /// The folder in `xtask/modules/`.
    name: &'static str,
    /// The version that go.mod requires.
    module_version: &'static str,
    /// go.mod as it is committed. It is empty if the family comes only from conda-forge.
    module: &'static str,
    /// go.sum as it is committed.
    sums: &'static str,
    /// main.go as it is committed, if the module has no program that Go can install. Otherwise it is empty.
    main: &'static str,
    /// Whether C is linked, for runc's seccomp.
    cgo: bool,
    tags: &'static str,
    /// Linker flags that stamp values into the programs.
    stamps: &'static str,
    /// The build time on two cores with empty caches, shown to the user.
    minutes: f32,
    prebuilt: Option<Prebuilt>,
}

/// A family's packages in conda-forge.
#[derive(Clone, Copy)]
struct Prebuilt {
    version: &'static str,
    packages: &'static [&'static str],
}

macro_rules! family {
    ($name:literal, $version:literal, $minutes:literal $(, $field:ident: $value:expr)* $(,)?) => {
        Family {
            $($field: $value,)*
            ..Family {
                name: $name,
                module_version: $version,
                module: include_str!(concat!("../../modules/", $name, "/go.mod")),
                sums: include_str!(concat!("../../modules/", $name, "/go.sum")),
                main: "",
                cgo: false,
                tags: "",
                stamps: "",
                minutes: $minutes,
                prebuilt: None,
            }
        }
    };
}

/// kube-apiserver, kube-controller-manager, kube-scheduler, kube-proxy, kubelet and kubectl.
pub const KUBERNETES: Family = family!(
    "kubernetes",
    "1.36.3",
    8.0,
    // Without these `kubectl version` and version checks of charts see v0.0.0.
    stamps: "-X k8s.io/component-base/version.gitVersion=v1.36.3 \
             -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=36",
    prebuilt: Some(Prebuilt { version: "1.34.3", packages: KUBERNETES_PACKAGES }),
);
/// The oldest Kubernetes that the chart accepts. No module for it is committed, so it cannot be compiled.
pub const OLDEST_KUBERNETES: Family = Family {
    module_version: "1.30.3",
    module: "",
    prebuilt: Some(Prebuilt { version: "1.30.3", packages: KUBERNETES_PACKAGES }),
    ..KUBERNETES
};
/// The newest Kubernetes, which conda-forge lacks.
pub const NEWEST_KUBERNETES: Family = Family { prebuilt: None, ..KUBERNETES };
const KUBERNETES_PACKAGES: &[&str] = &["kubernetes-server", "kubernetes-node", "kubernetes-client"];
/// containerd, its shim and ctr.
pub const CONTAINERD: Family = family!("containerd", "2.4.2", 1.6);
/// Debian's runc 1.1 is too old for containerd 2.4, which writes specifications of version 1.3.
pub const RUNC: Family = family!("runc", "1.5.2", 0.2, cgo: true, tags: "seccomp");
/// The cluster's DNS.
pub const COREDNS: Family =
    family!("coredns", "1.15.0", 3.0, prebuilt: Some(Prebuilt { version: "1.8.4", packages: &["coredns"] }));
/// Volumes as directories that a pod without root may write; the controller manager's own host paths cannot be.
pub const LOCAL_PATH: Family = family!("local-path", "0.0.30", 1.5);
/// Installs the chart.
pub const HELM: Family =
    family!("helm", "4.3.1", 2.5, prebuilt: Some(Prebuilt { version: "4.2.0", packages: &["kubernetes-helm"] }));

/// Open Policy Agent, for `cargo xtask long opa`.
pub const OPA: Family = family!("opa", "1.22.4", 2.0);
/// cert-manager's controllers, for `cargo xtask long cert-manager`.
pub const CERT_MANAGER: Family =
    family!("cert-manager", "1.21.3", 3.0, main: include_str!("../../modules/cert-manager/main.go"));
/// kstatus and an interpreter for Argo CD's health checks, for `cargo xtask long gitops`.
pub const GITOPS: Family = family!("gitops", "1.2.3", 1.0, main: include_str!("../../modules/gitops/main.go"));
/// The controller of kube-network-policies, for the variant `policies`.
pub const NETWORK_POLICIES: Family =
    family!("network-policies", "0.8.0", 2.0, main: include_str!("../../modules/network-policies/main.go"));

/// Set this variable to compile every family, which tests the newer versions.
const COMPILE: &str = "OTTLA_COMPILE_KUBERNETES";

impl Family {
    /// The packages that this machine installs; `None` if it compiles the family.
    fn prebuilt(&self) -> Option<Prebuilt> {
        let is_possible = cfg!(target_arch = "x86_64") && program::find("micromamba").is_some();
        self.prebuilt.filter(|_| is_possible && std::env::var_os(COMPILE).is_none())
    }

    /// The version that this machine uses.
    pub fn version(&self) -> &'static str {
        self.prebuilt().map_or(self.module_version, |prebuilt| prebuilt.version)
    }

    /// Where the programs are, or will be.
    pub fn directory(&self) -> Result<PathBuf> {
        Ok(cache::folder("kubernetes/programs")?.join(format!("{}-{}", self.name, self.version())))
    }

    /// One program of the family, which [`ensure`] has put there.
    pub fn program(&self, name: &str) -> Result<PathBuf> {
        Ok(self.directory()?.join("bin").join(name))
    }

    /// Returns the folder with the files of a module that is required or has its version in its name, and downloads them if Go's cache lacks them.
    pub fn sources(&self, module: &str) -> Result<PathBuf> {
        let directory = self.directory()?;
        program::run(go(self, &directory).args(["mod", "download", module]))?;
        Ok(program::output(go(self, &directory).args(["list", "-m", "-f", "{{.Dir}}", module]))?.trim().into())
    }

    /// Whether the programs in the cache are complete and follow the current recipe.
    fn is_built(&self) -> Result<bool> {
        Ok(fs::read_to_string(self.directory()?.join("recipe")).is_ok_and(|recipe| recipe == self.recipe()))
    }

    /// Returns all inputs of the build. It is stored beside the programs once they are complete.
    fn recipe(&self) -> String {
        if let Some(prebuilt) = self.prebuilt() {
            return format!("conda-forge {}", prebuilt.packages.join(" "));
        }
        let Family { cgo, tags, stamps, module, sums, main, .. } = self;
        format!("cgo {cgo} tags [{tags}] stamps [{stamps}]\n{module}\n{sums}{main}")
    }
}

impl fmt::Display for Family {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.name, self.version())
    }
}

/// Returns everything that a cluster with nodes needs, the longest first.
pub fn all(kubernetes: &'static Family) -> [&'static Family; 6] {
    [kubernetes, &CONTAINERD, &RUNC, &COREDNS, &LOCAL_PATH, &HELM]
}

/// Which of `families` are not in the cache.
pub fn missing<'f>(families: &[&'f Family]) -> Result<Vec<&'f Family>> {
    let mut missing = Vec::new();
    for family in families {
        if !family.is_built()? {
            missing.push(*family);
        }
    }
    Ok(missing)
}

/// Describes what it takes to get `families`: one line for each source.
pub fn describe(families: &[&Family]) -> Vec<String> {
    let (installed, compiled): (Vec<&Family>, Vec<&Family>) =
        families.iter().partition(|family| family.prebuilt().is_some());
    let names = |families: &[&Family]| families.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let mut lines = Vec::new();
    if !installed.is_empty() {
        lines.push(format!("downloads {} from conda-forge", names(&installed)));
    }
    if !compiled.is_empty() {
        let minutes: f32 = compiled.iter().map(|family| family.minutes).sum();
        lines.push(format!("compiles {} with Go, once, about {} min on two cores", names(&compiled), minutes.ceil()));
    }
    lines
}

/// Installs or compiles what is missing of `families`.
pub fn ensure(families: &[&Family]) -> Result<()> {
    missing(families)?.into_iter().try_for_each(|family| provide(family).with_context(|| format!("get {family}")))
}

fn provide(family: &Family) -> Result<()> {
    let directory = family.directory()?;
    let lock = File::create(directory.with_file_name(format!("{}.lock", family.name))).context("create the lock")?;
    lock.lock().context("wait for another process that does the same")?;
    if family.is_built()? {
        return Ok(());
    }
    let prebuilt = family.prebuilt();
    anyhow::ensure!(
        prebuilt.is_some() || !family.module.is_empty(),
        "it comes only from conda-forge; install micromamba on x86-64, and unset {COMPILE}"
    );
    // The recipe marks the programs as complete, so it is removed first and written last.
    if directory.exists() {
        fs::remove_dir_all(&directory).with_context(|| format!("clear {}", directory.display()))?;
    }
    match prebuilt {
        Some(prebuilt) => install(family, prebuilt, &directory)?,
        None => compile(family, &directory)?,
    }
    fs::write(directory.join("recipe"), family.recipe()).context("write the recipe")
}

fn install(family: &Family, prebuilt: Prebuilt, directory: &Path) -> Result<()> {
    let step = progress::step(format!("download {family}"));
    let mut command = ottla_harness::conda::install(directory, prebuilt.packages, prebuilt.version);
    program::run(&mut command).with_context(|| format!("install from conda-forge; {COMPILE}=1 compiles instead"))?;
    step.done();
    Ok(())
}

fn compile(family: &Family, directory: &Path) -> Result<()> {
    let programs = directory.join("bin");
    fs::create_dir_all(&programs).with_context(|| format!("make {}", programs.display()))?;
    fs::write(directory.join("go.mod"), family.module).context("write go.mod")?;
    fs::write(directory.join("go.sum"), family.sums).context("write go.sum")?;
    if !family.main.is_empty() {
        fs::write(directory.join("main.go"), family.main).context("write main.go")?;
    }

    let mut step = progress::step(format!("compile {family}"));
    step.note("fetching modules");
    let mut compiled = 0;
    program::run_logged(&mut go_build(family, directory, &programs), &directory.join("build.log"), |line| {
        // `go build -v` names each package as it is compiled, and each module as it is fetched.
        if !line.starts_with("go: ") {
            compiled += 1;
        }
        step.note(format!("{compiled} packages, {line}"));
    })?;
    step.done();
    Ok(())
}

fn go_build(family: &Family, directory: &Path, programs: &Path) -> Command {
    let mut command = go(family, directory);
    command
        .args(["build", "-v", "-mod=readonly", "-trimpath", "-buildvcs=false", "-tags", family.tags])
        .arg(GO_COMPILER_FLAGS)
        .args(["-ldflags", &format!("-s -w {}", family.stamps)])
        .arg("-o")
        .arg(format!("{}/", programs.display()))
        .arg("tool");
    command
}

fn go(family: &Family, directory: &Path) -> Command {
    // A low priority keeps the machine usable during the build.
    let mut command = Command::new("nice");
    command
        .args(["-n", "15", "go"])
        .current_dir(directory)
        .env("CGO_ENABLED", if family.cgo { "1" } else { "0" })
        // The user's workspace file or flags would change what is compiled.
        .env("GOWORK", "off")
        .env_remove("GOFLAGS");
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_module_file_requires_the_version_that_is_shown() {
        for family in all(&KUBERNETES).into_iter().chain([&OPA, &CERT_MANAGER, &GITOPS, &NETWORK_POLICIES]) {
            assert!(
                family.module.split_whitespace().any(|word| word == format!("v{}", family.module_version)),
                "xtask/modules/{}/go.mod does not require v{}",
                family.name,
                family.module_version
            );
        }
        assert!(KUBERNETES.stamps.contains(KUBERNETES.module_version));
    }

    #[test]
    fn the_oldest_kubernetes_is_the_oldest_that_the_chart_accepts() {
        let chart = fs::read_to_string(crate::place::checkout().join("charts/ottla/Chart.yaml")).unwrap();
        let (minor, _) = OLDEST_KUBERNETES.version().rsplit_once('.').unwrap();
        assert!(chart.contains(&format!("kubeVersion: \">={minor}.0-0\"")), "{minor}");
    }
}
