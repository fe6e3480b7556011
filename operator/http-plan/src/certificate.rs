//! Issues the certificate of a registry from the CA of its cluster, which applications already trust, and renews it.
//!
//! It is stored among the credentials of the servers, which load a new one without a restart.

use ottla_connect_plan::names::REGISTRY_CA_FILE as CA_FILE;
use ottla_connect_plan::references::Entries;
use ottla_crds::raw::Kafka;
use ottla_pki::{Certificate, Identity, Secret, Wanted};
use ottla_plan::ClusterCa;
use ottla_plan::platform::LOOPBACK;
use ottla_plan::question::Inquiry;

use crate::configuration::{CERTIFICATE_FILE, KEY_FILE};
use crate::model::Servers;
use crate::plan::Inputs;
use crate::slot;

/// The credential with the generation of the CA certificate that has issued the registry's.
const GENERATION_FILE: &str = "_server.generation";

/// Returns the credentials with the certificate that was issued earlier, if the servers have one.
pub(crate) fn held(servers: &Servers, inquiry: &Inquiry<'_>) -> Option<Entries> {
    let mut stored = slot::credentials(servers.names(), inquiry).next()?;
    stored.retain(|name, _| [CERTIFICATE_FILE, KEY_FILE, CA_FILE, GENERATION_FILE].contains(&name.as_str()));
    stored.contains_key(CA_FILE).then_some(stored)
}

/// Returns the credentials with a certificate that is not due, or `None` until the cluster has a CA. The error says why
/// the CA cannot issue one.
pub(crate) fn decide(
    servers: &Servers,
    held: Option<Entries>,
    kafka: &Kafka,
    inputs: &Inputs<'_>,
    inquiry: &Inquiry<'_>,
) -> Result<Option<Entries>, String> {
    let now = inputs.now;
    let Some(ClusterCa { authority, renewal_settings }) = ClusterCa::read(kafka, inquiry, now)? else {
        return Ok(held);
    };
    let signer = authority.signer(now).map_err(|fault| fault.to_string())?;
    let wanted = wanted(servers, inputs);
    let is_current = |held: &Identity| authority.decide_reissue(held, &wanted, &renewal_settings, now).is_none();
    let identity = match held.and_then(identity_in).filter(is_current) {
        Some(identity) => identity,
        None => {
            let issued =
                (inputs.key)().and_then(|key| signer.issue_to_server(&wanted, key, renewal_settings.term, now));
            issued.map_err(|error| error.to_string())?
        }
    };
    let files = [
        (CERTIFICATE_FILE, identity.chain.iter().map(Certificate::pem).collect()),
        (KEY_FILE, identity.key.pem().to_owned()),
        (CA_FILE, authority.trusted().map(Certificate::pem).collect()),
    ];
    let generation = identity.generation.map(|number| (GENERATION_FILE, number.to_string()));
    Ok(Some(files.into_iter().chain(generation).map(|(name, text)| (name.to_owned(), text.into_bytes())).collect()))
}

fn identity_in(data: Entries) -> Option<Identity> {
    let generation = data.get(GENERATION_FILE).and_then(|bytes| str::from_utf8(bytes).ok()?.parse().ok());
    let identity = Identity::read_pair(&Secret { data, ..Secret::default() }, CERTIFICATE_FILE, KEY_FILE).ok()?;
    Some(Identity { generation, ..identity })
}

/// Returns the names by which callers reach the servers. Loopback is for `kubectl port-forward`.
fn wanted(servers: &Servers, inputs: &Inputs<'_>) -> Wanted {
    let service = servers.service();
    let near = format!("{service}.{}", servers.namespace);
    let mut all = vec![format!("{near}.svc.{}", inputs.settings.service_domain), format!("{near}.svc"), near];
    all.extend([service.clone(), "localhost".to_owned(), LOOPBACK.to_string()]);
    all.extend(inputs.world.platform.machine().map(|machine| machine.host.to_string()));
    // The service domain is free text from the administrator. A name that it makes invalid is left out.
    Wanted { common_name: service, names: all.iter().filter_map(|name| name.parse().ok()).collect() }
}
