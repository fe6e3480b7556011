//! The Secrets of a cluster: CAs and the certificates that they issued. `certificates` provides the contents.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1 as core;
use ottla_model::names::{self, Keys};
use ottla_model::{Object, ObjectKind};
use ottla_pki::{Role, Secret};

use super::metadata;
use crate::model::{Metadata, Pool, Spec};

/// Renders a Secret of a CA, with the labels that Strimzi uses.
pub(crate) fn authority(cluster: &Spec, role: Role, secret: Secret) -> Object {
    let [_, certificates] = names::authority(&cluster.name, role);
    let is_templated = role == Role::Cluster && secret.name == certificates;
    let template = if is_templated { cluster.templates.cluster_ca_cert.clone() } else { Metadata::default() };
    let labels = of_operator("certificate-authority");
    render(cluster, secret, &labels, template, cluster.authority(role).is_owned)
}

/// Renders the copy of the CAs, without owners.
pub(crate) fn retained_authorities(cluster: &Spec, secret: Secret) -> Object {
    render(cluster, secret, &of_operator("certificate-authority"), Metadata::default(), false)
}

/// Renders one of a pool's Secrets.
pub(crate) fn pool_certificates(cluster: &Spec, pool: &Pool, secret: Secret) -> Object {
    render(cluster, secret, &names::keys([(names::POOL_NAME, &pool.name)]), Metadata::default(), true)
}

/// Renders the Secret with the operator's certificate.
pub(crate) fn operator_certificates(cluster: &Spec, secret: Secret) -> Object {
    render(cluster, secret, &of_operator("strimzi"), Metadata::default(), true)
}

/// Renders the Secret with the password of the console's user.
pub(crate) fn console_secret(cluster: &Spec, secret: Secret) -> Object {
    let mut object = render(cluster, secret, &of_operator("console"), Metadata::default(), true);
    crate::parts::mark(&mut object);
    object
}

/// Returns the labels of objects that belong to the whole cluster rather than to a component.
fn of_operator(component_type: &str) -> Keys {
    names::keys([
        (names::NAME, "strimzi"),
        (names::COMPONENT_TYPE, component_type),
        ("app.kubernetes.io/name", component_type),
    ])
}

fn render(cluster: &Spec, secret: Secret, labels: &Keys, mut template: Metadata, is_owned: bool) -> Object {
    template.annotations.extend(secret.annotations);
    let data = secret.data.into_iter().map(|(entry, value)| (entry, ByteString(value))).collect();
    let mut metadata = metadata(cluster, &secret.name, labels, &template);
    if !is_owned {
        metadata.owner_references = None;
        // GitOps tools delete objects that have their labels and no owner.
        metadata.labels.get_or_insert_default().retain(|key, _| !names::is_tracking(key));
    }
    Object::new(ObjectKind::Secret, &core::Secret { metadata, data: Some(data), ..core::Secret::default() })
}
