//! The cluster CA, for the plan of a server beside the cluster. Only the plan of the Kafka changes the CA itself.

use ottla_crds::raw::Kafka;
use ottla_model::document::Document;
use ottla_model::finding::Findings;
use ottla_model::{names, window};
use ottla_pki::{Authority, RenewalSettings, Role};
use ottla_vocabulary::Timestamp;

use super::stored;
use crate::question::Inquiry;
use crate::validate::authority;

/// The CA that issues the certificates of a cluster's nodes.
#[derive(Debug)]
pub struct ClusterCa {
    /// The content of its Secrets.
    pub authority: Authority,
    /// When the certificates that it has issued are renewed.
    pub renewal_settings: RenewalSettings,
}

impl ClusterCa {
    /// Reads the CA of a Kafka. Returns `None` until its certificate exists.
    ///
    /// # Errors
    /// If the operator does not have its key, or a Secret is unusable.
    pub fn read(kafka: &Kafka, inquiry: &Inquiry<'_>, now: Timestamp) -> Result<Option<ClusterCa>, String> {
        // The plan of the Kafka reports the mistakes in these fields.
        let (document, reported) = (Document::new("spec", kafka.spec.json()), &mut Findings::default());
        let wanted = authority::read(&document.place().field("clusterCa"), reported);
        if wanted.cert_manager.is_some() {
            return Err("cert-manager has its key".to_owned());
        }
        let secrets = names::authority(kafka.name(), Role::Cluster).map(|name| stored(inquiry, &name));
        let [Some(key), Some(certificate)] = secrets else { return Ok(None) };
        let (key, certificate) = (key?, certificate?);
        if certificate.data.is_empty() {
            return Ok(None);
        }
        let found =
            Authority::read(Role::Cluster, &certificate, &key, Vec::new()).map_err(|fault| fault.to_string())?;
        let windows = authority::maintenance(&document.place().field("maintenanceTimeWindows"), reported);
        let window_open = window::allows_maintenance(&windows, now);
        let renewal_settings = RenewalSettings { term: wanted.term, policy: wanted.policy, window_open };
        // Nobody ends a replacement in Secrets that the user has taken over.
        let authority = if wanted.is_kept { found.without_pods() } else { found };
        Ok(Some(ClusterCa { authority, renewal_settings }))
    }
}
