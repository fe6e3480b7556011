//! `cargo xtask chart`: regenerates the chart's copy of the CRDs, its dashboards, and the plain YAML in `deploy/`. With
//! `--check`, verifies that these are up to date and that the chart is valid with every values file in `ci/`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};

use crate::{dashboards, kubernetes, place, program, progress};

/// The namespace of the plain YAML. Strimzi's quick start has the same.
const NAMESPACE: &str = "kafka";
/// The chart's folder of generated dashboards.
const DASHBOARDS: &str = "files/dashboards";
/// The kinds of the Prometheus Operator that the chart creates if they are defined.
const MONITORING_KINDS: &str = "monitoring.coreos.com/v1/PodMonitor,monitoring.coreos.com/v1/PrometheusRule";

/// Values with which the console would be open to strangers or would not start, and a part of the chart's refusal.
const UNSAFE_CONSOLES: [(&str, &str); 4] = [
    ("console.login={none},console.tls.secretName=a", "console.login must not have none"),
    ("console.publicUrl=https://a.example", "need TLS"),
    ("console.tls.terminatedByProxy=true", "console.publicUrl must be set"),
    ("console.login={mtls},console.tls.secretName=a", "console.tls.clientCaSecretName"),
];

/// Cases of monitoring: whether the platform is OpenShift, the values, and the namespaces that get a PodMonitor for brokers.
const MONITORED: [(bool, &str, &str); 7] = [
    (false, "watchNamespaces={a,b}", "kafka"),
    (false, "watchNamespaces={a,b},monitoringPerNamespace.namespaces={a}", "kafka a b"),
    (true, "watchNamespaces={a,kafka,b}", "kafka a b"),
    (true, "watchNamespaces={a,b},monitoringPerNamespace.enabled=false", "kafka"),
    (false, "watchNamespaces={a,b},monitoringPerNamespace.enabled=true", "kafka a b"),
    (true, "watchAnyNamespace=true", "kafka"),
    (true, "watchAnyNamespace=true,monitoringPerNamespace.namespaces={c}", "kafka c"),
];

/// The arguments of `cargo xtask chart`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Write nothing; fail if a file is stale or the chart is invalid.
    #[arg(long)]
    pub check: bool,
}

/// A generated file and its expected contents.
pub struct Derived {
    pub path: PathBuf,
    pub text: String,
}

/// Regenerates or checks the files.
pub fn run(arguments: &Arguments) -> Result<()> {
    let helm = kubernetes::helm()?;
    let chart = place::checkout().join("charts/ottla");
    let mut parts = definitions(&chart)?;
    parts.extend(dashboards(&chart)?);
    let obsolete = obsolete(&chart, &parts)?;
    if arguments.check {
        let stale: Vec<String> = parts
            .iter()
            .filter(|file| !file.is_fresh())
            .map(|file| file.path.display().to_string())
            .chain(obsolete.iter().map(|path| path.display().to_string()))
            .collect();
        if !stale.is_empty() {
            bail!("stale: {}; regenerate with `cargo xtask chart`", stale.join(", "));
        }
        inspect(&helm, &chart)?;
        for plain in plain(&helm, &chart)? {
            ensure!(plain.is_fresh(), "stale: {}; regenerate with `cargo xtask chart`", plain.path.display());
        }
        return Ok(());
    }
    for path in obsolete {
        fs::remove_file(&path).with_context(|| format!("remove {}", path.display()))?;
    }
    parts.iter().try_for_each(Derived::write)?;
    inspect(&helm, &chart)?;
    plain(&helm, &chart)?.iter().try_for_each(Derived::write)
}

impl Derived {
    fn is_fresh(&self) -> bool {
        fs::read_to_string(&self.path).is_ok_and(|committed| committed == self.text)
    }

    fn write(&self) -> Result<()> {
        fs::write(&self.path, &self.text).with_context(|| format!("write {}", self.path.display()))
    }
}

/// Returns the chart's copies of the CRDs.
pub fn definitions(chart: &Path) -> Result<Vec<Derived>> {
    let source = place::checkout().join("crds/yaml");
    files(&source, "yaml")?
        .into_iter()
        .map(|path| {
            let text = fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?;
            let name = path.file_name().expect("a listed file has a name");
            Ok(Derived { path: chart.join("crds").join(name), text })
        })
        .collect()
}

/// Returns the chart's dashboards.
fn dashboards(chart: &Path) -> Result<Vec<Derived>> {
    let source = chart.join("dashboards.yaml");
    let description = fs::read_to_string(&source).with_context(|| format!("read {}", source.display()))?;
    let rendered = dashboards::render(&description).with_context(|| source.display().to_string())?;
    Ok(rendered.into_iter().map(|(name, text)| Derived { path: chart.join(DASHBOARDS).join(name), text }).collect())
}

/// Returns the generated files whose source no longer exists.
fn obsolete(chart: &Path, parts: &[Derived]) -> Result<Vec<PathBuf>> {
    let mut present = [files(&chart.join("crds"), "yaml")?, files(&chart.join(DASHBOARDS), "json")?].concat();
    present.retain(|path| !parts.iter().any(|part| part.path == *path));
    Ok(present)
}

/// Checks that the chart passes helm's linter and renders with each values file in `ci/`.
fn inspect(helm: &Path, chart: &Path) -> Result<()> {
    for values in files(&chart.join("ci"), "yaml")? {
        let step = progress::step(format!("the chart with {}", values.file_name().unwrap_or_default().display()));
        program::run(Command::new(helm).args(["lint", "--strict", "--quiet"]).arg(chart).arg("--values").arg(&values))?;
        let rendered =
            Command::new(helm).args(["template", "ottla"]).arg(chart).arg("--values").arg(&values).output()?;
        let text = String::from_utf8_lossy(&rendered.stdout);
        ensure!(rendered.status.success(), "{}", String::from_utf8_lossy(&rendered.stderr));
        for wanted in ["/operator", "/broker", "/connect", "/mirror"] {
            let is_ours = text.lines().any(|line| line.contains("ottla") && line.contains(wanted));
            ensure!(is_ours, "with {} the chart does not name our image …{wanted}", values.display());
        }
        ensure!(!text.contains("${env:"), "with {} the chart leaves an expression of log4j", values.display());
        step.done();
    }
    for (values, named) in UNSAFE_CONSOLES {
        let refusal = render(helm, chart, &["--set", &format!("console.enabled=true,{values}")]).err();
        ensure!(
            refusal.is_some_and(|why| format!("{why:#}").contains(named)),
            "with {values} the chart must fail with \"{named}\""
        );
    }
    let old_strimzi =
        ["--api-versions", "core.strimzi.io/v1beta2", "--api-versions", "kafka.strimzi.io/v1alpha1/Kafka"];
    let refusal = render(helm, chart, &old_strimzi[..2]).err();
    ensure!(
        refusal.is_some_and(|why| format!("{why:#}").contains("ottla adopt --definitions")),
        "beside the definitions of Strimzi before 1.0 the chart must fail"
    );
    render(helm, chart, &old_strimzi)?;
    let read_only =
        render(helm, chart, &["--set", "console.enabled=true,console.readOnly=true", "-s", "templates/console.yaml"])?;
    ensure!(!read_only.contains("patch"), "a console that is read-only may patch objects");
    inspect_scrapers(helm, chart)?;
    inspect_monitoring(helm, chart)
}

/// Checks who may read the metrics of the operator and the console.
fn inspect_scrapers(helm: &Path, chart: &Path) -> Result<()> {
    for (values, namespace, expected) in [
        ("replicas=1", NAMESPACE, 2),
        ("metricsNamespaces={monitoring}", "monitoring", 2),
        ("operatorNetworkPolicy.enabled=true", NAMESPACE, 1),
        ("generateNetworkPolicy=false", NAMESPACE, 0),
    ] {
        let text = render(helm, chart, &["--set", &format!("console.enabled=true,{values}")])?;
        let found = text.matches(&format!("metadata.name, operator: In, values: [\"{namespace}\"]")).count();
        ensure!(
            found == expected,
            "with {values}, {expected} policies must admit {namespace} to metrics, and {found} do"
        );
    }
    Ok(())
}

/// Checks in which namespaces the PodMonitors and the alerts end up.
fn inspect_monitoring(helm: &Path, chart: &Path) -> Result<()> {
    for (is_openshift, values, expected) in MONITORED {
        let versions = format!("{MONITORING_KINDS}{}", if is_openshift { ",security.openshift.io/v1" } else { "" });
        let text = render(helm, chart, &["--api-versions", &versions, "--set", values])?;
        let places = |mark: &str| {
            let objects = text.split("\n---\n").filter(|object| object.contains(mark));
            let namespaces =
                objects.filter_map(|object| object.lines().find_map(|line| line.strip_prefix("  namespace: ")));
            namespaces.collect::<Vec<_>>().join(" ")
        };
        let central = if expected == NAMESPACE { NAMESPACE } else { "" };
        for (mark, expected) in [
            ("- port: tcp-prometheus", expected),
            ("alert: OttlaPartitionsOffline", expected),
            ("alert: OttlaConnectorFailed", expected),
            ("alert: OttlaOperatorDown", NAMESPACE),
            ("alert: OttlaClusterNotScraped", central),
        ] {
            let found = places(mark);
            ensure!(
                found == expected,
                "with {values} and {versions}, `{mark}` must be in [{expected}], and is in [{found}]"
            );
        }
    }
    Ok(())
}

/// Renders the operator, its monitoring and the console as plain YAML, for installation without helm.
pub fn plain(helm: &Path, chart: &Path) -> Result<[Derived; 3]> {
    let objects = render(helm, chart, &[])?;
    ensure!(!objects.contains("monitoring.coreos.com"), "the chart needs the Prometheus Operator by default");
    let templates = "templates/pod-monitors.yaml";
    let only = ["--api-versions", MONITORING_KINDS, "--show-only", templates, "--show-only", "templates/alerts.yaml"];
    let monitoring = format!(
        "# PodMonitors and alerts for the Prometheus Operator. Rendered from charts/ottla by `cargo xtask chart`: change it there.\n\
         # NetworkPolicies must admit your Prometheus: see docs/reference/network.md.\n{}",
        render(helm, chart, &only)?
    );
    let text = format!(
        "# The operator in the namespace {NAMESPACE}, which it serves. Rendered from charts/ottla by `cargo xtask chart`: change it there.\n\
         # The definitions of the custom resources come first: see README.md beside this file.\n\
         apiVersion: v1\n\
         kind: Namespace\n\
         metadata:\n\
         \x20 name: {NAMESPACE}\n\
         \x20 labels:\n\
         \x20   pod-security.kubernetes.io/enforce: restricted\n\
         {objects}"
    );
    let console = format!(
        "# The web console. Rendered from charts/ottla by `cargo xtask chart`: change it there.\n\
         # The operator needs a variable for it: see README.md beside this file.\n{}",
        render(helm, chart, &["--set", "console.enabled=true", "--show-only", "templates/console.yaml"])?
    );
    let files = [("deploy/ottla.yaml", text), ("deploy/monitoring.yaml", monitoring), ("deploy/console.yaml", console)];
    Ok(files.map(|(file, text)| Derived { path: place::checkout().join(file), text }))
}

/// Renders the chart with its default values.
pub fn render(helm: &Path, chart: &Path, options: &[&str]) -> Result<String> {
    let rendered = program::output(
        Command::new(helm)
            .args(["template", "ottla", "--namespace", NAMESPACE, "--skip-crds"])
            .args(options)
            .arg(chart),
    )?;
    // Helm's own comments and labels do not apply to plain YAML.
    Ok(rendered
        .lines()
        .filter(|line| !line.starts_with("# Source:") && line.trim() != "app.kubernetes.io/managed-by: Helm")
        // Releases of helm differ in the blank lines between documents.
        .filter(|line| !line.is_empty())
        .map(|line| format!("{line}\n"))
        .collect())
}

fn files(directory: &Path, wanted: &str) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).with_context(|| format!("list {}", directory.display()))? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == wanted) {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}
