//! Passwords and CAs change, or are lost.

use anyhow::{Context, Result, ensure};
use serde_json::json;

use crate::site::{CA_CERTIFICATE, KAFKA, Site, secret, until};

const CA_KEY: &str = "my-cluster-cluster-ca";
const CA_COPY: &str = "my-cluster-retained-ca";
/// The user with whom the plugin logs in.
const USER: &str = "my-cluster-incident";

pub(crate) fn rotate_password(site: &mut Site) -> Result<()> {
    let old = secret(&site.namespace, USER, "sasl.jaas.config")?;
    site.kubectl(&format!("annotate secret {USER} strimzi.io/force-renew=true"))?;
    site.await_event("PasswordChanged", USER)?;
    site.await_line(&format!("topics -X 'sasl.jaas.config={old}'"), &["check that the KafkaUser is ready"])?;
    site.await_line("topics", &["my-topic"])
}

/// The application keeps the certificate that it has.
pub(crate) fn delete_ca(site: &mut Site) -> Result<()> {
    let before = secret(&site.namespace, CA_CERTIFICATE, "ca.crt")?;
    site.kubectl(&format!("delete secret {CA_KEY} {CA_CERTIFICATE}"))?;
    wake_operator(site, "deleted")?;
    site.await_event("CaRestored", CA_CERTIFICATE)?;
    ensure!(secret(&site.namespace, CA_CERTIFICATE, "ca.crt")? == before, "the CA has another certificate");
    Ok(())
}

pub(crate) fn replace_ca_key(site: &mut Site) -> Result<()> {
    let old = secret(&site.namespace, CA_CERTIFICATE, "ca.crt")?;
    site.kubectl(&format!("annotate secret {CA_KEY} strimzi.io/force-replace=true"))?;
    wake_operator(site, "replaced")?;
    let message = site.await_reason(KAFKA, "True", "CaChanging", CA_CERTIFICATE)?;
    site.await_event("CaReplaced", CA_CERTIFICATE)?;
    // All nodes have loaded the new certificate, and a client that has only the old one still connects.
    site.await_service()?;
    site.await_reason(KAFKA, "True", "CaChanging", CA_CERTIFICATE)?;

    site.load.trust(&secret(&site.namespace, CA_CERTIFICATE, "ca.crt")?)?;
    site.load.await_progress()?;
    let annotation = message.split([' ', '`']).find(|word| word.starts_with("ottla.io/") && word.ends_with("=0"));
    site.kubectl(&format!("annotate {KAFKA} {}", annotation.with_context(|| message.clone())?))?;
    site.await_event("CaActivated", CA_KEY)?;
    let new = until("the old certificate is removed", || {
        let trusted = secret(&site.namespace, CA_CERTIFICATE, "ca.crt")?;
        ensure!(!trusted.contains(old.trim()), "it is still trusted");
        Ok(trusted)
    })?;
    site.load.trust(&new)?;
    site.await_line("topics", &["my-topic"])
}

pub(crate) fn lose_ca_and_copy(site: &mut Site) -> Result<()> {
    let mut backups = Vec::new();
    for name in [CA_KEY, CA_CERTIFICATE] {
        let mut backup = site.namespace.get(&format!("secret/{name}"))?;
        let kept = &backup["metadata"];
        backup["metadata"] = json!({"name": name, "labels": kept["labels"], "annotations": kept["annotations"]});
        backups.push(backup);
    }
    let before = secret(&site.namespace, CA_CERTIFICATE, "ca.crt")?;
    site.kubectl(&format!("delete secret {CA_COPY} {CA_KEY} {CA_CERTIFICATE} --wait=false"))?;
    wake_operator(site, "lost")?;
    let message = site.await_reason(KAFKA, "True", "CaLost", "from a backup")?;
    site.await_event("CaLost", CA_KEY)?;
    site.await_line("status", &["CA is lost"])?;
    site.await_line("topics", &["my-topic"])?;
    site.load.await_progress()?;

    backups.retain(|backup| message.split(' ').any(|word| backup["metadata"]["name"] == word));
    site.namespace.apply(&json!({"apiVersion": "v1", "kind": "List", "items": backups}).to_string())?;
    site.await_end_of("CaLost")?;
    ensure!(secret(&site.namespace, CA_CERTIFICATE, "ca.crt")? == before, "the CA has another certificate");
    Ok(())
}

/// Makes the operator read the Secrets of the CAs now, as it does for any commit. Otherwise that takes up to four minutes.
fn wake_operator(site: &Site, commit: &str) -> Result<()> {
    site.kubectl(&format!("label {KAFKA} --overwrite commit={commit}")).map(drop)
}
