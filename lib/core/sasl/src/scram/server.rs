//! The server's side: [`First`] is the client's first message, [`Challenged`] waits for the proof.

use ottla_vocabulary::ScramMechanism;

use super::message::{Attributes, decode, encode, text, unescape};
use crate::credential::Credential;
use crate::digest::{equal, hash, keyed_hash, xor};
use crate::error::SaslError;

/// A client's first message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct First {
    /// The GS2 header: the channel binding flag and an optional authorization id.
    header: String,
    /// The rest of the message, which the proofs cover.
    bare: String,
    nonce: String,
    user: String,
    uses_token: bool,
}

impl First {
    /// Reads the message.
    ///
    /// # Errors
    /// If it is malformed, asks for channel binding, or for another user's identity.
    pub fn read(message: &[u8]) -> Result<First, SaslError> {
        let message = text(message)?;
        let mut header = message.splitn(3, ',');
        let (binding, identity, bare) = (header.next(), header.next(), header.next());
        let (Some(binding), Some(identity), Some(bare)) = (binding, identity, bare) else {
            return Err(SaslError::Malformed("the first SCRAM message is too short"));
        };
        // "y" is a client that could bind to the channel and saw that the server does not offer it.
        if !matches!(binding, "n" | "y") {
            return Err(SaslError::Malformed("the client asks for channel binding, which is not supported"));
        }
        // A mandatory extension would precede the name. None is supported, so it fails here.
        let mut attributes = Attributes::of(bare);
        let name = attributes.expect("n", "the first SCRAM message has no user name where it should be")?;
        let nonce = attributes.expect("r", "the first SCRAM message has no nonce")?;
        if !nonce.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(SaslError::Malformed("the client's nonce has characters that are not allowed"));
        }
        let user = unescape(name)?;
        match identity.strip_prefix("a=") {
            Some(identity) if unescape(identity)? != user => return Err(SaslError::OtherIdentity),
            None if !identity.is_empty() => return Err(SaslError::Malformed("the SCRAM header is malformed")),
            _ => {}
        }
        // Kafka's only extension: the name is the id of a delegation token.
        let uses_token = attributes.any(|(name, value)| name == "tokenauth" && value.eq_ignore_ascii_case("true"));
        let header = message[..message.len() - bare.len()].to_owned();
        Ok(First { header, bare: bare.to_owned(), nonce: nonce.to_owned(), user, uses_token })
    }

    /// Returns the user name, or the id of a delegation token.
    pub fn user(&self) -> &str {
        &self.user
    }

    /// Returns whether the client logs in with a delegation token.
    pub fn uses_token(&self) -> bool {
        self.uses_token
    }

    /// Challenges the client to prove that it knows the password of a credential. The nonce must be random.
    pub fn challenge(self, mechanism: ScramMechanism, credential: &Credential, nonce: &str) -> (Vec<u8>, Challenged) {
        let Credential { salt, stored_key, server_key, iterations } = credential;
        let nonce = format!("{}{nonce}", self.nonce);
        let challenge = format!("r={nonce},s={},i={iterations}", encode(salt));
        let challenged = Challenged {
            mechanism,
            uses_token: self.uses_token,
            stored_key: stored_key.clone(),
            server_key: server_key.clone(),
            binding: encode(self.header.as_bytes()),
            transcript: format!("{},{challenge}", self.bare),
            nonce,
            client_nonce: self.nonce,
        };
        (challenge.into_bytes(), challenged)
    }
}

/// A server that waits for a client's proof.
pub struct Challenged {
    mechanism: ScramMechanism,
    uses_token: bool,
    stored_key: Vec<u8>,
    server_key: Vec<u8>,
    binding: String,
    nonce: String,
    client_nonce: String,
    /// The messages so far, as the proofs cover them.
    transcript: String,
}

impl core::fmt::Debug for Challenged {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Challenged").field("mechanism", &self.mechanism).finish_non_exhaustive()
    }
}

impl Challenged {
    /// Returns whether the client logs in with a delegation token.
    pub fn uses_token(&self) -> bool {
        self.uses_token
    }

    /// Checks the proof, and returns the last message, which proves to the client that the server knows the user.
    ///
    /// # Errors
    /// If the message is malformed or belongs to another login, or the proof is wrong.
    pub fn verify(self, message: &[u8]) -> Result<Vec<u8>, SaslError> {
        let message = text(message)?;
        let (proven, proof) =
            message.rsplit_once(",p=").ok_or(SaslError::Malformed("the last SCRAM message has no proof"))?;
        let mut attributes = Attributes::of(proven);
        let binding = attributes.expect("c", "the last SCRAM message has no channel binding")?;
        let nonce = attributes.expect("r", "the last SCRAM message has no nonce")?;
        if binding != self.binding {
            return Err(SaslError::Malformed("the client's messages disagree about channel binding"));
        }
        // librdkafka before 2.6.1 sends its own nonce again before the combined one. That allows no replay, because the
        // server's nonce must still follow, and the proof covers the challenge.
        if nonce != self.nonce && nonce.strip_prefix(&self.client_nonce) != Some(&self.nonce) {
            return Err(SaslError::Malformed("the nonce is not that of this login"));
        }
        let proof = decode(proof, "the client's proof is not valid base64")?;
        let transcript = format!("{},{proven}", self.transcript);
        let sign = |key: &[u8]| keyed_hash(self.mechanism, key, transcript.as_bytes());
        let client_key = xor(&sign(&self.stored_key), &proof);
        let client_key = client_key.ok_or(SaslError::Malformed("the client's proof has a wrong length"))?;
        if !equal(&hash(self.mechanism, &client_key), &self.stored_key) {
            return Err(SaslError::WrongCredentials);
        }
        Ok(format!("v={}", encode(&sign(&self.server_key))).into_bytes())
    }
}
