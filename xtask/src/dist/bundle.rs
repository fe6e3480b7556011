//! The bundle for the Operator Lifecycle Manager (OLM). It is derived from the chart, so both install the same operator.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail};
use serde::Deserialize;
use serde_json::{Value, json};

use super::layout::Layout;
use super::{Release, VERSION, archive, empty, sha256, write};
use crate::{chart, kubernetes, place, program};

/// The files in `deploy/examples` that catalogs offer as templates.
const EXAMPLES: [&str; 2] = ["kafka-persistent.yaml", "topic.yaml"];

impl Release {
    /// Packs the bundle as a folder, and as an image whose only layer is that archive.
    pub(super) fn add_bundle(&mut self, chart: &Path) -> Result<()> {
        let folder = self.parts.join("olm");
        write_folder(chart, &self.architectures, &folder)?;
        let layer = self.add("olm-bundle.tar.gz".to_owned(), "the OLM bundle");
        let uncompressed = folder.with_extension("tar");
        [&layer, &uncompressed].into_iter().try_for_each(|file| archive::pack(&folder, ".", file, self.time))?;
        let config = json!({
            "os": "linux",
            "architecture": "amd64",
            "config": {"Labels": labels()},
            "rootfs": {"type": "layers", "diff_ids": [format!("sha256:{}", sha256(&uncompressed)?)]},
        });
        let mut layout = Layout::create(self.parts.join("bundle"))?;
        let manifest = layout.add_manifest(json!({
            "config": layout.add_json("application/vnd.oci.image.config.v1+json", &config)?,
            "layers": [layout.add_file("application/vnd.oci.image.layer.v1.tar+gzip", &layer)?],
        }))?;
        self.attest(&mut layout, &manifest, &[])?;
        layout.finish(manifest)?;
        let image = self.add(format!("ottla-bundle-{VERSION}.oci.tar"), "the OLM bundle for a registry");
        archive::pack(&layout.folder, ".", &image, self.time)
    }
}

fn labels() -> Value {
    json!({
        "operators.operatorframework.io.bundle.mediatype.v1": "registry+v1",
        "operators.operatorframework.io.bundle.manifests.v1": "manifests/",
        "operators.operatorframework.io.bundle.metadata.v1": "metadata/",
        "operators.operatorframework.io.bundle.package.v1": "ottla",
        "operators.operatorframework.io.bundle.channels.v1": "stable",
        "operators.operatorframework.io.bundle.channel.default.v1": "stable",
    })
}

fn write_folder(chart: &Path, architectures: &BTreeSet<String>, folder: &Path) -> Result<()> {
    let manifests = folder.join("manifests");
    empty(&manifests)?;
    empty(&folder.join("metadata"))?;
    write(&folder.join("metadata/annotations.yaml"), &serde_yaml::to_string(&json!({"annotations": labels()}))?)?;
    let mut owned = Vec::new();
    for file in chart::definitions(chart)? {
        write(&manifests.join(file.path.file_name().unwrap_or_default()), &file.text)?;
        let definition: Value = serde_yaml::from_str(&file.text)?;
        let kind = &definition["spec"]["names"]["kind"];
        owned.extend(items(&definition["spec"]["versions"]).map(|version| {
            json!({"name": definition["metadata"]["name"], "version": version["name"], "kind": kind, "displayName": kind})
        }));
    }
    let objects = documents(&chart::render(&kubernetes::helm()?, chart, &[])?)?;
    write(&manifests.join("network-policy.yaml"), &serde_yaml::to_string(&network_policy(&objects)?)?)?;
    let mut version = service_version(chart, &installation(objects)?, &owned)?;
    for architecture in architectures {
        version["metadata"]["labels"][format!("operatorframework.io/arch.{architecture}")] = json!("supported");
    }
    write(&manifests.join("ottla.clusterserviceversion.yaml"), &serde_yaml::to_string(&version)?)
}

/// Returns the ClusterServiceVersion.
fn service_version(chart: &Path, install: &Value, owned: &[Value]) -> Result<Value> {
    let about: Value = serde_yaml::from_str(&fs::read_to_string(chart.join("Chart.yaml"))?)?;
    let operator = &install["deployments"][0]["spec"]["template"]["spec"]["containers"][0];
    let mut images = vec![json!({"name": "operator", "image": operator["image"]})];
    images.extend(items(&operator["env"]).filter_map(|variable| {
        let name = variable["name"].as_str()?.strip_prefix("OTTLA_")?.strip_suffix("_IMAGE")?;
        Some(json!({"name": name.to_lowercase(), "image": variable["value"]}))
    }));
    let mut examples = Vec::new();
    for name in EXAMPLES {
        examples.extend(documents(&fs::read_to_string(place::checkout().join("deploy/examples").join(name))?)?);
    }
    let icon = place::checkout().join("console/web/public/favicon.svg");
    let icon = program::output(Command::new("base64").arg("--wrap=0").arg(icon))?;
    let modes = ["OwnNamespace", "SingleNamespace", "MultiNamespace", "AllNamespaces"];
    Ok(json!({
        "apiVersion": "operators.coreos.com/v1alpha1",
        "kind": "ClusterServiceVersion",
        "metadata": {
            "name": format!("ottla.v{VERSION}"),
            "annotations": {
                "alm-examples": serde_json::to_string(&examples)?,
                "capabilities": "Seamless Upgrades",
                "categories": "Streaming & Messaging",
                "containerImage": operator["image"],
                "olm.skipRange": format!("<{VERSION}"),
            },
        },
        "spec": {
            "displayName": "Ottla",
            "description": about["description"],
            "keywords": about["keywords"],
            "provider": {"name": "Ottla"},
            "icon": [{"mediatype": "image/svg+xml", "base64data": icon}],
            "version": VERSION,
            "minKubeVersion": about["kubeVersion"].as_str().and_then(|range| range.strip_prefix(">=")),
            "installModes": modes.map(|mode| json!({"type": mode, "supported": true})),
            "install": {"strategy": "deployment", "spec": install},
            "customresourcedefinitions": {"owned": owned},
            "relatedImages": images,
        },
    }))
}

/// Returns the chart's NetworkPolicy for whichever namespace OLM installs the operator in. It admits that namespace.
fn network_policy(objects: &[Value]) -> Result<Value> {
    let policy = objects.iter().find(|object| object["kind"] == "NetworkPolicy");
    let mut policy = policy.context("the chart has no NetworkPolicy")?.clone();
    policy["metadata"] = json!({"name": policy["metadata"]["name"], "labels": policy["metadata"]["labels"]});
    policy["spec"]["ingress"] = json!([{"from": [{"podSelector": {}}]}]);
    Ok(policy)
}

/// Returns the chart's Deployment and rights in OLM's form.
fn installation(objects: Vec<Value>) -> Result<Value> {
    let mut deployment = Value::Null;
    let mut rules = Vec::new();
    let mut cluster_rules = Vec::new();
    for object in objects {
        match object["kind"].as_str().unwrap_or_default() {
            "Deployment" => deployment = object,
            "Role" => rules.extend(items(&object["rules"]).cloned()),
            "ClusterRole" => cluster_rules.extend(items(&object["rules"]).cloned()),
            // OLM creates the account and the bindings. The ConfigMap of loggers is optional, and an upgrade would empty it.
            "ServiceAccount" | "RoleBinding" | "ClusterRoleBinding" | "ConfigMap" => {}
            // The bundle has it as a manifest of its own.
            "NetworkPolicy" => {}
            kind => bail!("the OLM bundle has no place for the chart's {kind}"),
        }
    }
    let pod = &mut deployment["spec"]["template"]["spec"];
    let account = pod["serviceAccountName"].clone();
    let variables = pod["containers"][0]["env"].as_array_mut().context("the chart has no operator")?;
    variables.retain(|variable| variable["name"] != "STRIMZI_NAMESPACE");
    let targets = json!({"fieldRef": {"fieldPath": "metadata.annotations['olm.targetNamespaces']"}});
    variables.push(json!({"name": "STRIMZI_NAMESPACE", "valueFrom": targets}));
    variables.push(json!({"name": "OTTLA_WATCH_ALL_IF_EMPTY", "value": "true"}));
    let metadata = &deployment["metadata"];
    Ok(json!({
        "deployments": [{"name": metadata["name"], "label": metadata["labels"], "spec": deployment["spec"]}],
        "permissions": [{"serviceAccountName": account, "rules": rules}],
        "clusterPermissions": [{"serviceAccountName": account, "rules": cluster_rules}],
    }))
}

fn documents(text: &str) -> Result<Vec<Value>> {
    let mut all: Vec<Value> =
        serde_yaml::Deserializer::from_str(text).map(Value::deserialize).collect::<Result<_, _>>()?;
    all.retain(Value::is_object);
    Ok(all)
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::packages;

    #[test]
    #[ignore = "needs go, helm"]
    fn the_operator_framework_accepts_the_bundle() {
        // The validator skips a folder whose name begins with a dot.
        let folder = tempfile::TempDir::with_prefix("bundle").unwrap();
        write_folder(&place::checkout().join("charts/ottla"), &["amd64".to_owned()].into(), folder.path()).unwrap();
        let package = "github.com/operator-framework/api/cmd/operator-verify";
        let mut verify = Command::new(packages::go_program("operator-verify", "0.45.0", package).unwrap());
        verify.args(["manifests", "--operatorhub_validate", "--object_validate"]).arg(folder.path());
        // Its exit status ignores what it finds.
        let mut errors = || {
            let log = String::from_utf8(verify.output().unwrap().stderr).unwrap();
            Vec::from_iter(log.lines().filter(|line| !line.contains("level=warning"))).join("\n")
        };
        assert_eq!(errors(), "");
        fs::remove_file(folder.path().join("manifests/kafkatopics.yaml")).unwrap();
        assert!(errors().contains("KafkaTopic"));
    }
}
