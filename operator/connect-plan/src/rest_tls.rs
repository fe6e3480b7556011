//! TLS for the REST API of Apache's worker, from a Secret with `tls.crt`, `tls.key` and `ca.crt`.
//!
//! The worker's HTTP server reads no PEM, so the entries become PKCS #12 stores among the credentials. Workers and the
//! operator trust the CA and not one certificate, so old and new workers reach each other during a renewal.

use k8s_openapi::api::core::v1::{Container, HTTPHeader};
use ottla_crds::raw::WorkerResource;
use ottla_model::finding::{Findings, Reason};
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, fingerprint};
use ottla_pki::{Certificate, Identity, Name, Secret};
use ottla_plan::question::Inquiry;
use serde_json::Value;

use crate::model::{Properties, Workers};
use crate::names::{self, Names, REST_TLS_SECRET};
use crate::references::{self, Entries, References};
use crate::validate::WORKERS;

const CERTIFICATE: &str = "tls.crt";
const KEY: &str = "tls.key";
const AUTHORITIES: &str = "ca.crt";

const KEYSTORE_FILE: &str = "_rest-keystore.p12";
const TRUSTSTORE_FILE: &str = "_rest-truststore.p12";
const PASSWORD_FILE: &str = "_rest-password";
const AUTHORITIES_FILE: &str = "_rest-ca.pem";

/// Returns the name of the Secret, if the REST API has TLS.
pub(crate) fn read(resource: &WorkerResource, has_pods: bool, findings: &mut Findings) -> Option<String> {
    let name = resource.annotation(REST_TLS_SECRET)?;
    if !ottla_model::names::is_valid(name) {
        let message =
            format!("the annotation {REST_TLS_SECRET} must be the name of a Secret in this namespace (got {name:?})");
        findings.refuse_as(WORKERS, Reason::InvalidAnnotation, message);
    } else if !has_pods {
        let message = format!("the annotation {REST_TLS_SECRET} has no effect: local workers listen only on loopback");
        findings.warn(WORKERS, Reason::UnsupportedFields, message);
    }
    has_pods.then(|| name.to_owned())
}

/// Returns the files for the workers. A changed entry restarts them, and an unusable one refuses the resource.
pub(crate) fn credentials(workers: &Workers, name: &str, references: &mut References<'_>) -> Entries {
    let object = ObjectKind::Secret.named(name);
    let field = format!("the annotation {REST_TLS_SECRET}");
    let mut secret = Secret::named(name);
    for key in [CERTIFICATE, KEY, AUTHORITIES] {
        let Some(value) = references.entry(&object, key, &field) else { return Entries::new() };
        references.track(&object, key, &value);
        secret.data.insert(key.to_owned(), value);
    }
    let pods = format!("*.{}.{}.svc", workers.names().component(), workers.namespace);
    files(&secret, &[&workers.names().api_host(&workers.namespace), &pods]).unwrap_or_else(|why| {
        references.complain(&object, CERTIFICATE, format!("{field}: {why}"));
        Entries::new()
    })
}

/// Converts a Secret into the files that [`properties`] names.
///
/// # Errors
/// If an entry is unusable, or callers of these hosts would reject the certificate.
pub fn files(secret: &Secret, hosts: &[&str]) -> Result<Entries, String> {
    let entry = |key: &str| format!("the entry {key:?} of Secret {}", secret.name);
    let identity = Identity::read_pair(secret, CERTIFICATE, KEY).map_err(|fault| fault.to_string())?;
    let named = &identity.chain[0].names;
    if !hosts.iter().all(|host| host.parse().is_ok_and(|host| named.contains(&host))) {
        let found = Vec::from_iter(named.iter().map(Name::to_string));
        return Err(format!("{} must have the names {} (got {found:?})", entry(CERTIFICATE), hosts.join(" and ")));
    }
    let trusted = secret.data.get(AUTHORITIES).and_then(|pem| Certificate::read_all(pem).ok()).unwrap_or_default();
    if !identity.chain.iter().any(|certificate| trusted.iter().any(|issuer| certificate.is_signed_by(issuer))) {
        return Err(format!("{} must have the CA of {CERTIFICATE} in PEM form", entry(AUTHORITIES)));
    }
    // Java needs a password. It is stored beside the key, and derived from it so that each plan gives the same files.
    let password = fingerprint::of_text(identity.key.pem());
    let keystore = identity.pkcs12("rest", &password).ok_or_else(|| {
        format!("{} must be in PKCS #8 form; with cert-manager, set privateKey.encoding to PKCS8", entry(KEY))
    })?;
    Ok(Entries::from([
        (KEYSTORE_FILE.to_owned(), keystore),
        (TRUSTSTORE_FILE.to_owned(), Certificate::pkcs12_truststore(&trusted, &password)),
        (PASSWORD_FILE.to_owned(), password.into_bytes()),
        (AUTHORITIES_FILE.to_owned(), String::from_iter(trusted.iter().map(Certificate::pem)).into_bytes()),
    ]))
}

/// Returns the settings of a worker that finds the [`files`] in a directory.
pub fn properties(directory: &str) -> Properties {
    let mut all = Properties::from([("listeners".to_owned(), format!("https://:{}", names::REST_PORT))]);
    for (store, file) in [("keystore", KEYSTORE_FILE), ("truststore", TRUSTSTORE_FILE)] {
        let key = |name| format!("listeners.https.ssl.{store}.{name}");
        all.insert(key("type"), "PKCS12".to_owned());
        all.insert(key("location"), format!("{directory}/{file}"));
        all.insert(key("password"), format!("${{strimzidir:{directory}:{PASSWORD_FILE}}}"));
    }
    all
}

/// Makes the probes use TLS. The server rejects a host that its certificate lacks, such as the pod's address.
pub(crate) fn adapt_probes(workers: &Workers, container: &mut Container) {
    let host = HTTPHeader { name: "Host".to_owned(), value: workers.names().api_host(&workers.namespace) };
    let probes = [&mut container.startup_probe, &mut container.liveness_probe, &mut container.readiness_probe];
    for request in probes.into_iter().filter_map(|probe| probe.as_mut()?.http_get.as_mut()) {
        request.scheme = Some("HTTPS".to_owned());
        request.http_headers = Some(vec![host.clone()]);
    }
}

/// Returns the CAs that the workers of a StatefulSet trust, if they use TLS.
pub(crate) fn authorities(names: Names<'_>, set: &Value, inquiry: &Inquiry<'_>) -> Option<String> {
    Meta::of(&set["spec"]["template"]).annotation(names::WORKER_REST_TLS)?;
    let stored = references::stored(names.credentials(), inquiry).remove(AUTHORITIES_FILE);
    Some(String::from_utf8_lossy(&stored.unwrap_or_default()).into_owned())
}
