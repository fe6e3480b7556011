//! Clusters whose certificates cert-manager issues. Ottla overwrites Strimzi's Certificates, because its nodes need one
//! more host name. Strimzi's nodes do not notice: they use copies, which Strimzi does not update during its pause.

use ottla_crds::kafka::Entities;
use ottla_model::view::Meta;
use ottla_model::{ObjectKey, ObjectKind, names};
use ottla_pki::{Certificate, Role};

use super::{Adoption, STAGE};
use crate::model::Cluster;
use crate::rules::certificates;

impl Adoption<'_> {
    /// Checks that both kinds of nodes trust the same CAs, and that the operator can request users' certificates.
    pub(super) fn check_cert_manager(&self, cluster: &Cluster) -> Result<(), String> {
        let read = |secret: &str, entry: &str| {
            Certificate::read_all(certificates::stored(self.pass.inquiry, secret)?.ok()?.data.get(entry)?).ok()
        };
        for (role, field) in [(Role::Cluster, "clusterCa"), (Role::Clients, "clientsCa")] {
            let Some(manager) = &cluster.authority(role).cert_manager else { continue };
            let [_, copy] = names::authority(&cluster.name, role);
            if read(&manager.secret, &manager.entry) != read(&copy, names::TRUSTSTORE) {
                return Err(format!(
                    "spec.{field}.certManager.caCert must have the CAs that Strimzi's nodes trust (Secret {} differs from \
                     {copy}); restore it, or let Strimzi change the CA first",
                    manager.secret
                ));
            }
        }
        let kafka = self.pass.kafka;
        let serves_users = kafka.spec.watched_namespace(Entities::Users, kafka.namespace()).is_some();
        // Reading any name shows whether the operator has the permission.
        let key = ObjectKind::Certificate.named(names::operator_certificates(kafka.name()));
        if cluster.clients_ca.cert_manager.is_some()
            && serves_users
            && self.pass.inquiry.object(&key).is_none()
            && let Some(why) = self.pass.world.why_unreadable(&key)
        {
            return Err(format!(
                "spec.clientsCa.type is cert-manager, but its Certificates cannot be read: {why}; set certManager: true in \
                 the operator's chart"
            ));
        }
        Ok(())
    }

    /// Returns whether an object is one of Strimzi's Certificates, which may have neither labels nor an owner.
    pub(super) fn is_certificate_of_strimzi(&self, key: &ObjectKey) -> bool {
        let found = self.pass.world.get(key).filter(|_| key.kind == ObjectKind::Certificate);
        // The Certificate of a KafkaUser names its Secret in the same way.
        let found = found.filter(|body| !Meta::of(body).is_of_other_kind());
        found.is_some_and(|body| body["spec"]["secretName"] == names::issued_secret(&key.name))
    }

    /// Returns the Certificates that the adoption may have written. After a return, Strimzi creates its own again.
    pub(super) fn written_certificates(&self) -> Vec<ObjectKey> {
        let kafka = self.pass.kafka;
        let has_issuer = kafka.spec.cluster_ca.as_ref().is_some_and(|authority| authority.cert_manager.is_some());
        if !has_issuer || kafka.annotation(STAGE).is_none() {
            return Vec::new();
        }
        let operator = names::operator_certificates(kafka.name());
        let holders = self.members.iter().map(|member| member.name).chain([operator.as_str()]);
        holders.map(|holder| ObjectKind::Certificate.named(holder)).collect()
    }
}
