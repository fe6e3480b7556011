//! The cert-manager Certificate of a node or of the operator.

use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind};
use ottla_pki::{Name, ORGANIZATION, Wanted};
use serde_json::json;

use super::metadata;
use crate::model::{CertManager, KeyAlgorithm, Metadata, Spec};

/// Renders the Certificate of one holder, after which it is named.
pub(crate) fn render(cluster: &Spec, manager: &CertManager, holder: &str, wanted: &Wanted) -> Object {
    let (hosts, addresses): (Vec<&Name>, Vec<&Name>) =
        wanted.names.iter().partition(|name| matches!(name, Name::Dns(_)));
    let texts = |names: Vec<&Name>| names.iter().map(ToString::to_string).collect::<Vec<_>>();
    // Go's duration format, so that a webhook that re-serializes it changes nothing.
    let duration = |days: u32| format!("{}h0m0s", u64::from(days) * 24);
    let (validity, renewal) = cluster.cluster_ca.term.days();
    let algorithm = cluster.key_algorithm.unwrap_or(KeyAlgorithm::Rsa);
    let size = if algorithm == KeyAlgorithm::Rsa { 2048 } else { 256 };
    let spec = json!({
        "issuerRef": manager.issuer,
        "secretName": names::issued_secret(holder),
        "secretTemplate": {"labels": {names::CLUSTER: cluster.name}},
        "subject": {"organizations": [ORGANIZATION]},
        "commonName": wanted.common_name,
        "dnsNames": texts(hosts),
        "ipAddresses": texts(addresses),
        "usages": ["digital signature", "server auth", "client auth"],
        "duration": duration(validity),
        "renewBefore": duration(renewal),
        "privateKey": {"algorithm": algorithm.name(), "size": size, "encoding": "PKCS8", "rotationPolicy": "Always"},
    });
    let metadata = metadata(cluster, holder, &Keys::new(), &Metadata::default());
    Object::new(ObjectKind::Certificate, &json!({"metadata": metadata, "spec": spec}))
}
