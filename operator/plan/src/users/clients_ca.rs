//! The clients CA, read once for a batch of users.

use ottla_model::{Object, names};
use ottla_pki::{Authority, Identity, Role, Term};
use ottla_vocabulary::Timestamp;

use super::Fresh;
use crate::model::UserController;
use crate::rules::certificates;

/// The entry with the CA certificates.
const CERTIFICATES: &str = "ca.crt";

/// The CA that issues user certificates, or why it is unavailable.
#[derive(Debug)]
pub struct ClientsCa(Result<Readable, String>);

#[derive(Debug)]
struct Readable {
    authority: Authority,
    /// The CA certificates exactly as stored.
    certificates: Vec<u8>,
}

impl ClientsCa {
    /// Returns the names of its Secrets: the key, then the certificates.
    pub fn secrets(cluster: &str) -> [String; 2] {
        names::authority(cluster, Role::Clients)
    }

    /// Reads the CA from the Secrets that [`ClientsCa::secrets`] names, in the same order.
    pub fn read(cluster: &str, secrets: &[Option<Object>; 2], controller: &UserController) -> ClientsCa {
        let names = ClientsCa::secrets(cluster);
        let read = |place: usize| {
            let body = secrets[place].as_ref().map(|secret| &secret.body);
            certificates::secret(&names[place], body)
        };
        let authority = || {
            let mut certificate = read(1)?;
            let pods = Vec::from_iter(controller.trust.iter().copied());
            let authority = if controller.issuer.is_some() {
                Authority::read_copy(Role::Clients, &certificate, pods)
            } else {
                Authority::read(Role::Clients, &certificate, &read(0)?, pods)
            };
            let authority = authority.map_err(|fault| fault.to_string())?;
            Ok(Readable { authority, certificates: certificate.data.remove(CERTIFICATES).unwrap_or_default() })
        };
        ClientsCa(authority())
    }

    /// Returns a CA that is unavailable for the given reason.
    pub fn unreadable(why: String) -> ClientsCa {
        ClientsCa(Err(why))
    }

    pub(super) fn authority(&self) -> Option<&Authority> {
        self.0.as_ref().ok().map(|readable| &readable.authority)
    }

    /// Returns the entry of a user's Secret with the CA certificates, if they are known.
    pub(super) fn certificates(&self) -> Option<(String, Vec<u8>)> {
        let certificates = self.0.as_ref().ok().map(|readable| readable.certificates.clone());
        certificates.filter(|text| !text.is_empty()).map(|text| (CERTIFICATES.to_owned(), text))
    }

    /// Reads and verifies the certificate that cert-manager has issued to a user.
    pub(super) fn accept(&self, name: &str, issued: &Object, now: Timestamp) -> Result<Identity, String> {
        let readable = self.0.as_ref().map_err(Clone::clone)?;
        let secret = certificates::secret(&issued.key.name, Some(&issued.body))?;
        let identity = Identity::read_pair(&secret, "tls.crt", "tls.key").map_err(|fault| fault.to_string())?;
        let accepted = readable.authority.accept_user(identity, name, now);
        accepted.map_err(|unusable| format!("{}, entry tls.crt: {unusable}", issued.key))
    }

    /// Issues a certificate to a user.
    pub(super) fn issue(&self, name: &str, term: Term, fresh: Fresh, now: Timestamp) -> Result<Identity, String> {
        let readable = self.0.as_ref().map_err(Clone::clone)?;
        let signer = readable.authority.signer(now).map_err(|fault| fault.to_string())?;
        if readable.authority.awaits_trust(now) {
            return Err(
                "the clients CA has a new key; the certificate is issued once all brokers have loaded it".to_owned()
            );
        }
        let issued = (fresh.key)().and_then(|key| signer.issue_to_user(name, key, term, now));
        issued.map_err(|error| error.to_string())
    }
}
