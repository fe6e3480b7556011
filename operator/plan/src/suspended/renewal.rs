//! Renews the certificates of a refused or hibernating cluster by its [last accepted](crate::accepted) spec.

use ottla_crds::Status;
use ottla_crds::kafka::{Authority, KafkaStatus};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::time::text_of;
use ottla_model::{ObjectKind, names};
use ottla_pki::Certificate;
use ottla_vocabulary::Timestamp;

use super::is_deployed;
use crate::model::Cluster;
use crate::plan::{Action, Plan};
use crate::rules::certificates::{self, Certificates};
use crate::rules::{Pass, Steps, addresses, console, founding, ownership, removal};
use crate::{accepted, difference, parts, status};

/// The time before expiry at which a refused cluster reports its certificates: the default of `renewalDays`.
const NOTICE_MS: i64 = 30 * 24 * 60 * 60 * 1000;

/// The certificates of a cluster, as its last accepted spec asks for them.
pub(crate) struct Renewal {
    cluster: Cluster,
    certificates: Certificates,
    /// When the next certificate is due.
    again_at: Option<Timestamp>,
}

/// Plans the certificates. Returns `None` if no accepted spec is known, or if that is refused too.
pub(crate) fn decide(pass: &Pass<'_>, findings: &mut Findings) -> Option<Renewal> {
    let Pass { kafka, inquiry, .. } = *pass;
    is_deployed(pass).then_some(())?;
    let (accepted, mut spec, mut found) = accepted::revalidate(pass)?;
    let type_of = |section: &Option<Authority>| section.as_ref()?.type_;
    for (authority, present, before) in [
        (&mut spec.cluster_ca, &kafka.spec.cluster_ca, &accepted.spec.cluster_ca),
        (&mut spec.clients_ca, &kafka.spec.clients_ca, &accepted.spec.clients_ca),
    ] {
        // The user may have stored a CA of their own already, which must not be overwritten.
        authority.is_kept &= present.as_ref().and_then(|present| present.generate_certificate_authority) != Some(false);
        if authority.cert_manager.is_some() && type_of(present) != type_of(before) {
            return None;
        }
    }
    let nodes = removal::present(&spec, pass.world);
    // Certificates list the addresses of listeners.
    let (listeners, exposing) = addresses::decide(pass, &spec, &nodes, &mut found);
    let nodes = founding::hold_back(pass, nodes, &exposing);
    let (listeners, mut certificates, issuing) = certificates::decide(pass, &spec, &nodes, listeners, None, &mut found);
    let nodes = founding::hold_back(pass, nodes, &issuing);
    if !found.refusals.is_empty() || !ownership::foreign(&spec, &nodes, &certificates.secrets, inquiry).is_empty() {
        inquiry.withdraw_key_requests();
        return None;
    }
    let reasons = [Reason::CertificateAuthority, Reason::CaLost, Reason::CaChanging];
    found.warnings.retain(|warning| reasons.contains(&warning.reason));
    findings.warnings.extend(found.warnings);
    certificates.secrets.iter_mut().for_each(parts::mark);
    let config = spec.draft.config.clone();
    let cluster = Cluster {
        config,
        metrics_rules: None,
        address_zones: None,
        inherited_retention: [].into(),
        spec,
        nodes,
        listeners,
    };
    Some(Renewal { cluster, certificates, again_at: issuing.again_at })
}

impl Renewal {
    /// Adds the steps that write Secrets, record the certificates that pods have loaded, and tell the console. No pod
    /// is restarted.
    pub(crate) fn add_to(self, plan: &mut Plan, pass: &Pass<'_>) {
        let Renewal { cluster, certificates, again_at } = self;
        let writes = difference::changes(&certificates.secrets, pass.world).actions;
        let pending = writes.iter().map(Action::target).collect();
        let loading = certificates::loaded::decide(pass, &cluster, &certificates, &pending);
        if !writes.is_empty() {
            // `Progress` needs them to hold a certificate back when its key could not be written.
            plan.objects = certificates.secrets;
        }
        plan.append(Steps { again_at, ..Steps::of(writes) });
        plan.append(loading);
        plan.issued = certificates.issued;
        plan.events.extend(certificates.events);
        KafkaStatus::edit(&mut plan.status, |planned| status::update_certificates(planned, &cluster));
        plan.console = console::republish(&cluster, pass.inquiry);
    }
}

/// Adds a refusal if the cluster's certificates expire soon. It is for a cluster that has no [`Renewal`].
pub(super) fn report_expiry(pass: &Pass<'_>, findings: &mut Findings) {
    let Pass { kafka, inquiry, now, .. } = *pass;
    if inquiry.world.named(ObjectKind::Service, &names::bootstrap_service(kafka.name())).is_none() {
        return;
    }
    let [_, name] = names::authority(kafka.name(), ottla_pki::Role::Cluster);
    let secret = certificates::stored(inquiry, &name).and_then(Result::ok);
    let chain = secret.and_then(|secret| Certificate::read_all(secret.data.get(names::TRUSTSTORE)?).ok());
    if let Some(first) = chain.unwrap_or_default().first().filter(|first| first.expires.0 - NOTICE_MS <= now.0) {
        let message = format!(
            "no certificate is renewed until the resource is corrected, and the one in Secret {name} expires at {}",
            text_of(first.expires)
        );
        findings.refuse_as(&Subject::Kafka, Reason::CertificateAuthority, message);
    }
}
