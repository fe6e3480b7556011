//! The local Kubernetes with our operator installed. The operator serves all namespaces, so that tests can run in
//! parallel. Every change is made with the commands that a user would type.

use std::ffi::OsStr;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use anyhow::{Context, Result, ensure};
use ottla_test_kubernetes::reader::Reader;
use serde_json::json;

/// The operator's namespace. The demo uses the same one, so that each upgrades the other's Helm release.
pub const OPERATOR_NAMESPACE: &str = "kafka";

/// The label of a Kafka resource that the shared operator leaves to another one.
pub const OWN_OPERATOR: &str = "own-operator";

/// The environment in which commands reach the cluster.
#[derive(Debug)]
pub struct Kubernetes {
    kubeconfig: String,
    path: String,
    reader: OnceLock<Reader>,
}

/// A version of Ottla whose images are on the nodes.
#[derive(Debug)]
pub struct Release {
    /// Its sources, with the chart and the examples.
    pub checkout: PathBuf,
    images: Vec<String>,
}

/// Returns the cluster, starting it at the first call in a process.
///
/// # Panics
/// When it cannot be started. Every later call panics with the same reason.
pub fn kubernetes() -> &'static Kubernetes {
    static ONCE: OnceLock<Result<Kubernetes, String>> = OnceLock::new();
    match ONCE.get_or_init(|| Kubernetes::start().map_err(|error| format!("{error:#}"))) {
        Ok(kubernetes) => kubernetes,
        Err(error) => panic!("no Kubernetes to test on: {error}"),
    }
}

/// Returns whether the cluster is the slow variant of `cargo xtask kubernetes up`.
#[must_use]
pub fn is_slow() -> bool {
    is_variant("slow")
}

/// Returns whether the cluster's network enforces NetworkPolicies.
#[must_use]
pub fn enforces_policies() -> bool {
    is_variant("policies")
}

/// Returns whether the cluster resizes pods in place, which takes Kubernetes 1.33.
#[must_use]
pub fn resizes_pods() -> bool {
    !is_variant("oldest")
}

fn is_variant(wanted: &str) -> bool {
    std::env::var("OTTLA_KUBERNETES").is_ok_and(|words| words.split(',').any(|word| word == wanted))
}

/// Returns the root of the checkout.
#[must_use]
pub fn checkout() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this crate lies two folders deep")
}

impl Release {
    /// Builds and loads the images of this checkout.
    ///
    /// # Errors
    /// When the build or the import fails.
    pub fn current() -> Result<Release> {
        Release::load(checkout(), &mut xtask(["images"]))
    }

    /// Builds and loads images with the broker and the operator in the folder `programs`, which also keeps the images.
    ///
    /// # Errors
    /// When the build or the import fails.
    pub fn earlier(checkout: &Path, programs: &Path) -> Result<Release> {
        let mut build = Command::new(ottla_harness::process::built("ottla-xtask")?);
        build.args(["images", "broker", "operator"]).env("OTTLA_PROGRAMS", programs).env("CARGO_TARGET_DIR", programs);
        Release::load(checkout, &mut build)
    }

    /// Returns the image of brokers and controllers.
    #[must_use]
    pub fn broker_image(&self) -> &str {
        &self.images[0]
    }

    fn load(checkout: &Path, build: &mut Command) -> Result<Release> {
        // One line per image: name, size, archive.
        let built = run(build)?;
        let (images, archives): (Vec<String>, Vec<&str>) = built
            .lines()
            .filter_map(|line| Some((line.split_whitespace().next()?.to_owned(), line.split_whitespace().last()?)))
            .unzip();
        ensure!(2 <= images.len(), "cargo xtask images must name at least two images; got:\n{built}");
        run(xtask(["kubernetes", "load"]).args(archives))?;
        Ok(Release { checkout: checkout.to_owned(), images })
    }
}

impl Kubernetes {
    fn start() -> Result<Kubernetes> {
        // Each node is in its own zone, for rack-aware clusters.
        run(xtask(["kubernetes", "up", "--nodes", "3"]))?;
        let kubernetes = Kubernetes::from_setup(&run(xtask(["kubernetes", "env"]))?)?;
        kubernetes.install(&Release::current()?)?;
        Ok(kubernetes)
    }

    /// Parses the output of `cargo xtask kubernetes env`: `export KUBECONFIG=… PATH=…:$PATH`.
    fn from_setup(setup: &str) -> Result<Kubernetes> {
        let value = |name: &str| {
            let words = setup.split_whitespace();
            let found = words.filter_map(|word| word.strip_prefix(name)).find_map(|rest| rest.strip_prefix('='));
            found.map(str::to_owned).with_context(|| format!("no {name} in {setup}"))
        };
        let rest = std::env::var("PATH").context("read PATH")?;
        let path = value("PATH")?.replace("$PATH", &rest);
        Ok(Kubernetes { kubeconfig: value("KUBECONFIG")?, path, reader: OnceLock::new() })
    }

    /// Installs a release, or returns to it.
    ///
    /// # Errors
    /// When the installation fails.
    pub fn install(&self, release: &Release) -> Result<()> {
        run(self.apply().arg(release.checkout.join("charts/ottla/crds")))?;
        self.install_chart(release, &[])
    }

    /// Upgrades to the release of this checkout, by the steps of docs/run/upgrades.md.
    ///
    /// # Errors
    /// When one of them fails.
    pub fn upgrade(&self, release: &Release) -> Result<()> {
        let mut ottla = Command::new(ottla_harness::process::built("ottla")?);
        let definitions = run(ottla.args(["adopt", "--definitions"]).env("KUBECONFIG", &self.kubeconfig))?;
        feed(self.apply().arg("-"), &definitions)?;
        // Harder than the guide's option, because the chart gets no defaults for the values that are new.
        self.install_chart(release, &["--reuse-values"])
    }

    fn apply(&self) -> Command {
        let mut kubectl = self.command("kubectl");
        kubectl.args(["apply", "--server-side", "--force-conflicts", "--filename"]);
        kubectl
    }

    fn install_chart(&self, Release { checkout, images }: &Release, options: &[&str]) -> Result<()> {
        let chart = checkout.join("charts/ottla");
        ottla_harness::definitions::await_listed(|| self.command("kubectl"))?;
        let tag = |image: &str| image.rsplit_once(':').map(|(_, tag)| tag.to_owned()).context("an image has a tag");
        let mut helm = self.command("helm");
        helm.args(["upgrade", "--install", "ottla"]).arg(&chart).args(options);
        helm.args(["--namespace", OPERATOR_NAMESPACE, "--create-namespace", "--skip-crds"]);
        helm.args(["--set", "watchAnyNamespace=true", "--wait", "--timeout", "3m"]);
        // Most pods of the tests request no CPU, which counts as 2m for all of them on a node together. With its usual
        // 50m, the operator would starve its neighbours on a busy machine whenever it generates keys.
        helm.args(["--set", "resources.requests.cpu=2m"]);
        // A test that needs the settling time sets it on its Kafka. An older chart may not know the value.
        helm.args((checkout == self::checkout()).then_some("--set=settlingSeconds=0"));
        helm.args((checkout == self::checkout()).then_some("--set=rbac.createPods=true,rbac.resizePods=true"));
        let selector = json!([{"name": "STRIMZI_CUSTOM_RESOURCE_SELECTOR", "value": format!("!{OWN_OPERATOR}")}]);
        helm.args(["--set-json", &format!("extraEnvs={selector}")]);
        // In the order in which the images are listed.
        let keys = ["kafka.image", "image", "kafkaConnect.image", "kafkaMirrorMaker2.image", "kafkaBridge.image"];
        for (key, image) in keys.iter().zip(images) {
            helm.args(["--set-string", &format!("{key}.tag={}", tag(image)?)]);
        }
        run(&mut helm).map(drop)
    }

    /// Installs a second operator with the same images and the console, which serves only its own namespace.
    ///
    /// # Errors
    /// When it does not come up.
    pub fn install_operator_into(&self, namespace: &str) -> Result<()> {
        let values = ["get", "values", "ottla", "--namespace", OPERATOR_NAMESPACE, "--output=json"];
        let values = run(self.command("helm").args(values))?;
        let mut helm = self.command("helm");
        helm.args(["install", "own"]).arg(checkout().join("charts/ottla"));
        helm.args(["--namespace", namespace, "--skip-crds", "--wait", "--timeout", "3m", "--values", "-"]);
        helm.args(["--set", "watchAnyNamespace=false,createGlobalResources=false,console.enabled=true"]);
        helm.args(["--set-json", "extraEnvs=[]"]);
        feed(&mut helm, &values).map(drop)
    }

    /// Builds the Dockerfile in `context`, and loads the image into every node as `reference`.
    ///
    /// # Errors
    /// When the build or the import fails.
    pub fn build_image(&self, context: &Path, reference: &str) -> Result<()> {
        let buildah = |arguments: &[&str]| {
            let mut buildah = Command::new("buildah");
            buildah.arg("--root").arg(context.join("storage")).arg("--runroot").arg(context.join("run"));
            run(buildah.args(["--storage-driver", "vfs"]).args(arguments).current_dir(context))
        };
        // Every run must give the same image, because containerd cannot mount one whose tag was imported with other contents.
        buildah(&["build", "--isolation", "chroot", "--quiet", "--timestamp", "0", "--tag", reference, "."])?;
        buildah(&["push", "--quiet", reference, &format!("oci-archive:image.tar:{reference}")])?;
        run(xtask(["kubernetes", "load"]).arg(context.join("image.tar"))).map(drop)
    }

    /// Returns a kubectl or helm command for this cluster.
    #[must_use]
    pub fn command(&self, program: &str) -> Command {
        let found =
            std::env::split_paths(&self.path).map(|directory| directory.join(program)).find(|path| path.is_file());
        let mut command = Command::new(found.unwrap_or_else(|| program.into()));
        command.env("KUBECONFIG", &self.kubeconfig).env("PATH", &self.path);
        command
    }

    /// Returns the reader of this cluster's objects.
    pub fn reader(&self) -> &Reader {
        self.reader.get_or_init(|| Reader::start(&self.command("kubectl")))
    }

    /// Wraps a local program so that it resolves the cluster's DNS names.
    #[must_use]
    pub fn within(&self, command: &Command) -> Command {
        let mut seeing = xtask(["kubernetes", "within"]);
        seeing.arg(command.get_program()).args(command.get_args());
        for (name, value) in command.get_envs() {
            if let Some(value) = value {
                seeing.env(name, value);
            }
        }
        seeing
    }

    /// Returns the operator's log.
    ///
    /// # Errors
    /// When kubectl fails.
    pub fn operator_log(&self) -> Result<String> {
        let mut kubectl = self.command("kubectl");
        kubectl.args(["--namespace", OPERATOR_NAMESPACE, "logs", "--selector", "strimzi.io/kind=cluster-operator"]);
        run(kubectl.arg("--tail=-1"))
    }
}

/// Returns a `cargo xtask` command.
fn xtask<Word: AsRef<OsStr>>(words: impl IntoIterator<Item = Word>) -> Command {
    let mut command = Command::new(ottla_harness::process::built("ottla-xtask").expect("xtask compiles"));
    command.args(words).current_dir(checkout());
    command
}

/// Runs a command and returns its standard output.
///
/// # Errors
/// When it fails. The error includes its output.
pub fn run(mut command: impl std::borrow::BorrowMut<Command>) -> Result<String> {
    feed(command.borrow_mut(), "")
}

/// Runs a command with the given standard input, and returns its standard output.
///
/// # Errors
/// When it fails. The error includes its output.
pub fn feed(command: &mut Command, input: &str) -> Result<String> {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .with_context(|| format!("start {command:?}"))?;
    // If the program closes its input early, its exit status reports the problem.
    let _ = child.stdin.take().expect("standard input is piped").write_all(input.as_bytes());
    let output = child.wait_with_output().with_context(|| format!("wait for {command:?}"))?;
    ensure!(
        output.status.success(),
        "{command:?} ended with {}:\n{}{}",
        output.status,
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).context("read what the program printed")
}
