//! The secrets of delegation tokens (KIP-48). A token's HMAC is derived from its id and the cluster's secret key, so it is never
//! stored. Clients log in by SCRAM, with the id as user name and the HMAC in base64 as password.

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ottla_vocabulary::{ScramMechanism, Secret};

use crate::credential::{Credential, ITERATIONS_MIN};
use crate::digest::hash;
use crate::random_text;

/// The key from which all nodes derive the secrets of tokens.
#[derive(Debug)]
pub struct TokenKey(hmac::Key);

impl TokenKey {
    /// Prepares the value of `delegation.token.secret.key` for use.
    pub fn new(secret: &Secret) -> TokenKey {
        TokenKey(hmac::Key::new(hmac::HMAC_SHA512, secret.reveal().as_bytes()))
    }

    /// Returns the HMAC of a token.
    pub fn hmac(&self, id: &str) -> Vec<u8> {
        hmac::sign(&self.0, id.as_bytes()).as_ref().to_vec()
    }

    /// Returns a hash of an HMAC. Unlike the HMAC, it can be stored and compared in variable time.
    pub fn fingerprint(hmac: &[u8]) -> Vec<u8> {
        hash(ScramMechanism::Sha256, hmac)
    }

    /// Returns the SCRAM password of a token.
    pub fn password(&self, id: &str) -> Secret {
        token_password(&self.hmac(id))
    }

    /// Derives the credential that a login with a token is checked against. Costs about as much as a TLS handshake.
    pub fn credential(&self, mechanism: ScramMechanism, id: &str) -> Credential {
        Credential::of_password(mechanism, self.password(id).reveal(), salt(mechanism, id), ITERATIONS_MIN)
    }

    /// Returns a credential that gives the same challenge as [`TokenKey::credential`], is cheap to make, and accepts no password.
    pub fn decoy(&self, mechanism: ScramMechanism, id: &str) -> Credential {
        Credential { salt: salt(mechanism, id), ..Credential::decoy(mechanism, &self.hmac(id), id) }
    }
}

/// Returns the SCRAM password of the token with this HMAC.
pub fn token_password(hmac: &[u8]) -> Secret {
    Secret::new(STANDARD.encode(hmac))
}

/// Returns a token's salt. Anybody can request it, so it must not depend on the key: that would allow offline guessing
/// of the key.
fn salt(mechanism: ScramMechanism, id: &str) -> Vec<u8> {
    random_text(*hash(mechanism, id.as_bytes()).first_chunk().expect("a hash is longer")).into_bytes()
}
