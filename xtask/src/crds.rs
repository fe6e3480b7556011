//! `cargo xtask crds`: regenerates `crds/yaml/` and `crds/json-schema/` from the types, or with `--check` verifies that
//! they are up to date.
//!
//! The generator is a binary of `ottla-crds`, so that xtask does not depend on Kubernetes libraries.

use std::process::Command;

use anyhow::Result;

use crate::{packages, place, program};

/// The arguments of `cargo xtask crds`.
#[derive(clap::Args)]
pub struct Arguments {
    /// Write nothing; fail if a committed file is stale.
    #[arg(long)]
    pub check: bool,
}

/// Runs the generator over `crds/`.
///
/// # Errors
/// When it does not compile, cannot write, or (with `--check`) finds a stale file.
pub fn run(arguments: &Arguments) -> Result<()> {
    let mut generator = Command::new("cargo");
    generator.args(["run", "--quiet", "--package", "ottla-crds", "--bin", "generate-crds", "--"]);
    if arguments.check {
        generator.arg("--check");
    }
    program::run(generator.arg(place::checkout().join("crds")).current_dir(place::checkout()))
}

/// Returns kubeconform, which tests the JSON Schemas, and installs it on first use.
pub fn kubeconform() -> Result<Command> {
    packages::go_program("kubeconform", "0.7.0", "github.com/yannh/kubeconform/cmd/kubeconform").map(Command::new)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// The only location of schemas, so kubeconform downloads none.
    const LOCATION: &str = "json-schema/{{.Group}}/{{.ResourceKind}}.json";

    const KAFKA: &str = "
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: a, labels: {team: b}, creationTimestamp: null}
spec:
  kafka:
    replicas: 3
    listeners: [{name: plain, port: 9092, type: internal, tls: false, authentication: null}]
  clusterCa: {certificateExpirationPolicy: null}
  kafkaExporter: {template: {pod: {priorityClassName: low}}}
  tenants: null
";

    fn check(arguments: &[&str]) -> Result<String> {
        let mut command = kubeconform()?;
        command.args(["-strict", "-summary", "-schema-location", LOCATION]).args(arguments);
        program::output(command.current_dir(place::checkout().join("crds")))
    }

    #[test]
    #[ignore = "needs kubeconform"]
    fn kubeconform_accepts_all_examples_with_the_location_in_the_manual() {
        assert!(fs::read_to_string(place::checkout().join("docs/run/gitops.md")).unwrap().contains(LOCATION));
        for folder in ["../deploy/examples", "../tests/manifests"] {
            // `-ignore-missing-schemas` would also skip a kind whose schema is broken.
            let summary = check(&["-skip", "ConfigMap,Pod,Secret,Service,StatefulSet", folder]).unwrap();
            assert!(!summary.contains("Valid: 0,"), "{summary}");
        }
    }

    #[test]
    #[ignore = "needs kubeconform"]
    fn kubeconform_finds_mistakes_also_in_loose_and_shallow_fields() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("kafka.yaml");
        let check_text = |text: &str| {
            fs::write(&file, text).unwrap();
            check(&[file.to_str().unwrap()])
        };
        check_text(KAFKA).unwrap();
        for (right, wrong, complaint) in [
            ("tls: false", "tls: false, tsl: true", "/listeners/0': additional properties 'tsl' not allowed"),
            ("priorityClassName", "priorityClass", "/pod': additional properties 'priorityClass' not allowed"),
            ("labels", "lables", "/metadata': additional properties 'lables' not allowed"),
            ("replicas: 3", "replicas: '3'", "/replicas': got string"),
            ("port: 9092, ", "", "/listeners/0': missing property 'port'"),
            ("port: 9092", "port: null", "/port': got null"),
            ("listeners: [", "listeners: [null, ", "/listeners/0': got null"),
            ("internal", "inner", "/type': value must be one of"),
            ("io/v1", "io/v2", "/apiVersion': value must be one of"),
        ] {
            let error = check_text(&KAFKA.replace(right, wrong)).expect_err(complaint).to_string();
            assert!(error.contains(complaint), "{complaint}: {error}");
        }
    }
}
