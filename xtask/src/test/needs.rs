//! The prerequisites of tests besides the toolchain: how each is detected, and how it is installed.
//!
//! A machine may lack one, which leaves its tests out. If it has all that a prerequisite takes and the installation still
//! fails, that is a failure.

use std::fmt;

use anyhow::{Result, anyhow, ensure};
use clap::ValueEnum;
use ottla_harness::cache;
use ottla_harness::java::{self, Jars};
use ottla_test_clients::install;

use crate::packages::{self, Package};
use crate::{console, crds, dist, kubernetes, lint, release};

/// A prerequisite, under the name that `tests/tiers.txt` and `#[ignore = "needs …"]` use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Need {
    Clippy,
    Rustfmt,
    Shellcheck,
    Actionlint,
    Openssl,
    Curl,
    Script,
    Kcat,
    Debian,
    Java,
    Python,
    Node,
    Go,
    Helm,
    Kubeconform,
    Browser,
    Kerberos,
    Postgres,
    Sslscan,
    Prometheus,
    S3,
    Registry,
    Signing,
    Namespaces,
    Mounts,
    Cgroups,
    FreeSpace,
    ApiServer,
    Kubernetes,
}

/// Something that no package of Debian provides: a shell command that detects it, and its description.
type Ability = (&'static str, &'static str);

const CLIPPY: Ability = ("bash -c 'clippy-driver --version'", "bash, and `rustup component add clippy`");
const RUSTFMT: Ability = ("cargo fmt --version", "`rustup component add rustfmt`");
const DEBIAN: Ability = ("dpkg-deb --version && dpkg-query --version", "Debian or one of its derivatives");
const GO: Ability = ("go -C xtask/modules/containerd list -m", "Go 1.26, or an older Go that may download it");
const CONDA_OR_GO: Ability = (
    "test $(uname -m) = x86_64 && micromamba --version || go -C xtask/modules/kubernetes list -m",
    "micromamba on x86-64, or Go 1.26",
);
const PROMETHEUS: Ability = (
    "prometheus --version && promtool --version || apt-cache show prometheus || { test $(id -u) = 0 && apt-get --version; }",
    "Prometheus with promtool, or Debian's list of packages",
);
const WEED: Ability =
    (r#""$OTTLA_WEED" version || micromamba --version"#, "micromamba, or SeaweedFS's program `weed` in OTTLA_WEED");
const NAMESPACES: Ability = (
    "unshare --map-root-user --net --pid --mount-proc --kill-child mount -t tmpfs none /run",
    "root or unprivileged user namespaces",
);
const ROOT: Ability = ("test $(id -u) = 0 && unshare --mount --net true", "root, with the right to mount");
const CGROUPS: Ability = (
    "cd /sys/fs/cgroup && { test -w memory -a -w cpu || { test -w . && grep 'cpu .*memory' cgroup.subtree_control; }; }",
    "root, with the controllers of memory and CPU",
);
const LOOP_DEVICES: Ability = ("losetup --find", "loop devices");

impl Need {
    /// Parses a name.
    pub fn named(name: &str) -> Result<Need> {
        Need::from_str(name, false).map_err(|_| {
            let known: Vec<String> = Need::value_variants().iter().map(Need::to_string).collect();
            anyhow!("a need must be one of {}; got {name:?}", known.join(", "))
        })
    }

    /// Checks that the machine has all that this need takes. For root, it installs Debian's packages.
    ///
    /// # Errors
    /// With what the machine lacks.
    pub fn check(self) -> Result<()> {
        for (probe, description) in self.abilities() {
            ensure!(packages::succeeds(probe), "it takes {description}");
        }
        if self == Need::FreeSpace {
            check_free_space()?;
        }
        packages::ensure(&self.packages())
    }

    /// Installs this need's tools into the cache. Tools that only a few tests use are left to those tests.
    pub fn install(self) -> Result<()> {
        match self {
            Need::Actionlint => lint::actionlint().map(drop),
            Need::Java => [Jars::Kafka, Jars::Tools].into_iter().try_for_each(java::archive_classes),
            Need::Python => install::python().map(drop),
            Need::Node => install::javascript().and_then(|_| console::install()),
            Need::Go => install::go().map(drop),
            Need::Helm => kubernetes::helm().map(drop),
            Need::Kubeconform => crds::kubeconform().map(drop),
            Need::Prometheus if !packages::succeeds("prometheus --version && promtool --version") => {
                packages::unpack_prometheus()
            }
            Need::S3 => ottla_harness::s3::install().map(drop),
            Need::Signing => dist::sign::cosign().and_then(|_| release::oras()).map(drop),
            Need::ApiServer => kubernetes::prepare_control_plane(),
            Need::Kubernetes => kubernetes::prepare(),
            _ => Ok(()),
        }
    }

    fn abilities(self) -> &'static [Ability] {
        match self {
            Need::Clippy => &[CLIPPY],
            Need::Rustfmt => &[RUSTFMT],
            Need::Debian => &[DEBIAN],
            Need::Go | Need::Kubeconform => &[GO],
            Need::Actionlint | Need::Helm | Need::Signing | Need::ApiServer => &[CONDA_OR_GO],
            Need::Prometheus => &[PROMETHEUS],
            Need::S3 => &[WEED],
            Need::Namespaces => &[NAMESPACES],
            Need::Registry => &[ROOT],
            Need::Mounts => &[ROOT, LOOP_DEVICES],
            Need::Cgroups => &[CGROUPS],
            Need::Kubernetes => &[ROOT, DEBIAN, GO],
            _ => &[],
        }
    }

    fn packages(self) -> Vec<Package> {
        match self {
            Need::Shellcheck => vec![packages::SHELLCHECK],
            Need::Openssl => vec![packages::OPENSSL],
            Need::Curl => vec![packages::CURL],
            Need::Script => vec![packages::SCRIPT],
            Need::Kcat => vec![packages::KCAT],
            Need::Java => vec![packages::JDK, packages::MAVEN],
            Need::Python => vec![packages::VENV],
            Need::Node => vec![packages::NPM],
            Need::Browser => vec![packages::CHROMIUM],
            Need::Kerberos => packages::KERBEROS.into(),
            Need::Postgres => vec![packages::POSTGRES],
            Need::Sslscan => vec![packages::SSLSCAN],
            Need::Registry => [packages::IMAGES, &[packages::REGISTRY]].concat(),
            Need::Signing => vec![packages::BUSYBOX],
            Need::Namespaces => vec![packages::IPROUTE],
            Need::Mounts => vec![packages::E2FSPROGS],
            Need::ApiServer => packages::CONTROL_PLANE.into(),
            Need::Kubernetes => packages::for_nodes(),
            _ => Vec::new(),
        }
    }
}

/// The volumes of pods are folders in the cache, and the operator moves no replica onto a disk that is 90 % full.
fn check_free_space() -> Result<()> {
    const PERCENT_MIN: u64 = 11;
    let folder = cache::folder("kubernetes")?;
    let disk = rustix::fs::statvfs(&folder)?;
    let percent = (100 * disk.f_bavail).checked_div(disk.f_blocks).unwrap_or(100);
    ensure!(PERCENT_MIN <= percent, "it takes {PERCENT_MIN} % of free space in {}; got {percent} %", folder.display());
    Ok(())
}

impl fmt::Display for Need {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.to_possible_value().expect("no variant is skipped").get_name())
    }
}
