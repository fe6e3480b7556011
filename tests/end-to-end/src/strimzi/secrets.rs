//! Generates Strimzi's Secrets with OpenSSL: RSA keys in PKCS #8, and certificates that are signed with SHA-512.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::Result;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use super::objects::COMPONENT;
use super::{PASSWORD, PODS};
use crate::kubernetes::run;
use crate::namespace::CLUSTER;

const AUTHORITY: &str = "-newkey rsa:4096 -addext basicConstraints=critical,CA:TRUE,pathlen:0 \
                         -addext keyUsage=critical,keyCertSign,cRLSign";
const SIGNED: &str = "-newkey rsa:2048 -CA cluster-ca.crt -CAkey cluster-ca.key";
const CLIENT: &str =
    "-addext basicConstraints=critical,CA:FALSE -addext keyUsage=critical,digitalSignature,keyEncipherment";

/// Returns the Secrets, and the certificate of the cluster CA.
pub(super) fn generate(namespace: &str) -> Result<(Vec<Value>, String)> {
    let temporary = tempfile::tempdir()?;
    let (folder, mut secrets) = (temporary.path(), Vec::new());
    let cluster = add_authority(folder, "cluster-ca", &mut secrets)?;
    let clients = add_authority(folder, "clients-ca", &mut secrets)?;
    let bundle = [("cluster-ca.crt", &cluster[..]), ("clients-ca.crt", &clients)];
    secrets.push(secret(&format!("{CLUSTER}-trustbundle"), "trust-bundle", "cluster-ca-cert", &bundle));

    let [key, certificate] = issue(folder, "operator", "cluster-operator", &format!("{SIGNED} {CLIENT}"))?;
    let data = [("cluster-operator.key", &key[..]), ("cluster-operator.crt", &certificate)];
    secrets.push(secret(&format!("{CLUSTER}-cluster-operator-certs"), "strimzi", "cluster-ca-cert", &data));

    for pod in PODS {
        let hosts = [
            format!("{CLUSTER}-kafka-bootstrap"),
            format!("{CLUSTER}-kafka-brokers"),
            format!("{pod}.{CLUSTER}-kafka-brokers"),
        ];
        let names = hosts.map(|host| format!("DNS:{host}.{namespace}.svc,DNS:{host}.{namespace}.svc.cluster.local"));
        let options = format!("{SIGNED} -addext subjectAltName={}", names.join(","));
        let [key, mut chain] = issue(folder, pod, &format!("{CLUSTER}-kafka"), &options)?;
        chain.extend(&cluster);
        secrets.push(secret(
            pod,
            "kafka",
            "cluster-ca-cert",
            &[(&format!("{pod}.key"), &key), (&format!("{pod}.crt"), &chain)],
        ));
    }
    Ok((secrets, String::from_utf8(cluster)?))
}

/// Adds the two Secrets of a CA, and returns its certificate.
fn add_authority(folder: &Path, name: &str, secrets: &mut Vec<Value>) -> Result<Vec<u8>> {
    let [key, certificate] = issue(folder, name, &format!("{name} v0"), AUTHORITY)?;
    run(openssl(folder, &format!("pkcs12 -export -nokeys -in {name}.crt -out ca.p12 -passout pass:{PASSWORD}")))?;
    let store = fs::read(folder.join("ca.p12"))?;
    let public = [("ca.crt", &certificate[..]), ("ca.p12", &store), ("ca.password", PASSWORD.as_bytes())];
    secrets.push(secret(&format!("{CLUSTER}-{name}"), "certificate-authority", "ca-key", &[("ca.key", &key)]));
    secrets.push(secret(&format!("{CLUSTER}-{name}-cert"), "certificate-authority", "ca-cert", &public));
    Ok(certificate)
}

/// Returns a new key and its certificate.
fn issue(folder: &Path, file: &str, common_name: &str, options: &str) -> Result<[Vec<u8>; 2]> {
    let request =
        format!("req -x509 -config /dev/null -sha512 -nodes -days 365 -keyout {file}.key -out {file}.crt {options}");
    run(openssl(folder, &request).args(["-subj", &format!("/O=io.strimzi/CN={common_name}")]))?;
    Ok([fs::read(folder.join(format!("{file}.key")))?, fs::read(folder.join(format!("{file}.crt")))?])
}

fn openssl(folder: &Path, arguments: &str) -> Command {
    let mut command = Command::new("openssl");
    command.args(arguments.split_whitespace()).current_dir(folder);
    command
}

fn secret(name: &str, component: &str, generation: &str, data: &[(&str, &[u8])]) -> Value {
    let data: Value = data.iter().map(|(key, bytes)| (*key, BASE64_STANDARD.encode(bytes))).collect();
    let annotations = json!({format!("strimzi.io/{generation}-generation"): "0"});
    let metadata = json!({"name": name, "labels": {COMPONENT: component}, "annotations": annotations});
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data})
}
