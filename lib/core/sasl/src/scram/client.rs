//! The client's side: [`begin`] makes the first message, [`Begun`] waits for the challenge, [`Proven`] for the server's own proof.

use ottla_vocabulary::{Login, ScramMechanism, Secret};

use super::message::{Attributes, decode, encode, escape, text};
use crate::credential::{ITERATIONS_MIN, salted_password};
use crate::digest::{equal, hash, keyed_hash, xor};
use crate::error::SaslError;

/// The highest iteration count that a server may demand: a quarter of a second of work. Kafka allows 16,384 for new
/// credentials, and older clusters may have more.
const ITERATIONS_ACCEPTED_MAX: u32 = 1 << 18;
/// The GS2 header for no channel binding.
const HEADER: &str = "n,,";

/// Makes the first message. The nonce must be random.
pub fn begin(mechanism: ScramMechanism, login: &Login, nonce: &str) -> (Vec<u8>, Begun) {
    begin_with(mechanism, &login.user, Key::Password(login.password.clone()), nonce, "")
}

/// Makes the first message of a login whose user name is the id of a delegation token.
pub fn begin_with_token(mechanism: ScramMechanism, login: &Login, nonce: &str) -> (Vec<u8>, Begun) {
    begin_with(mechanism, &login.user, Key::Password(login.password.clone()), nonce, ",tokenauth=true")
}

/// Makes the first message of a login that repeats an earlier one. It fails if the password or its salt has changed.
pub fn begin_again(user: &str, salted: &SaltedPassword, nonce: &str) -> (Vec<u8>, Begun) {
    begin_with(salted.mechanism, user, Key::Salted(Box::new(salted.clone())), nonce, "")
}

fn begin_with(mechanism: ScramMechanism, user: &str, key: Key, nonce: &str, extensions: &str) -> (Vec<u8>, Begun) {
    let bare = format!("n={},r={nonce}{extensions}", escape(user));
    let message = format!("{HEADER}{bare}").into_bytes();
    (message, Begun { mechanism, key, nonce: nonce.to_owned(), bare })
}

/// What a client needs to [log in again](begin_again) after it has forgotten the password.
#[derive(Clone)]
pub struct SaltedPassword {
    mechanism: ScramMechanism,
    bytes: Vec<u8>,
}

impl core::fmt::Debug for SaltedPassword {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str("SaltedPassword")
    }
}

#[derive(Debug)]
enum Key {
    Password(Secret),
    Salted(Box<SaltedPassword>),
}

/// A client that waits for the server's challenge.
#[derive(Debug)]
pub struct Begun {
    mechanism: ScramMechanism,
    key: Key,
    nonce: String,
    bare: String,
}

impl Begun {
    /// Proves that the client knows the password. Takes milliseconds by design.
    ///
    /// # Errors
    /// If the challenge is malformed, belongs to another login, or asks for too little or too much work.
    pub fn prove(self, challenge: &[u8]) -> Result<(Vec<u8>, Proven), SaslError> {
        let challenge = text(challenge)?;
        let mut attributes = Attributes::of(challenge);
        let nonce = attributes.expect("r", "the server's challenge has no nonce")?;
        let salt = attributes.expect("s", "the server's challenge has no salt")?;
        let iterations = attributes.expect("i", "the server's challenge has no number of iterations")?;
        if nonce.len() <= self.nonce.len() || !nonce.starts_with(&self.nonce) {
            return Err(SaslError::Malformed("the server's nonce does not continue ours"));
        }
        let salt = decode(salt, "the server's salt is not valid base64")?;
        let iterations =
            iterations.parse().map_err(|_| SaslError::Malformed("the number of iterations is not a number"))?;
        if !(ITERATIONS_MIN..=ITERATIONS_ACCEPTED_MAX).contains(&iterations) {
            return Err(SaslError::Iterations(iterations));
        }
        let salted = match self.key {
            Key::Password(password) => salted_password(self.mechanism, password.reveal(), &salt, iterations),
            Key::Salted(salted) => salted.bytes,
        };
        let proven = format!("c={},r={nonce}", encode(HEADER.as_bytes()));
        let transcript = format!("{},{challenge},{proven}", self.bare);
        let sign = |key: &[u8]| keyed_hash(self.mechanism, key, transcript.as_bytes());
        let client_key = keyed_hash(self.mechanism, &salted, b"Client Key");
        let signature = sign(&hash(self.mechanism, &client_key));
        let proof = xor(&client_key, &signature).expect("both are hashes of one function");
        let server_signature = sign(&keyed_hash(self.mechanism, &salted, b"Server Key"));
        let salted = SaltedPassword { mechanism: self.mechanism, bytes: salted };
        Ok((format!("{proven},p={}", encode(&proof)).into_bytes(), Proven { server_signature, salted }))
    }
}

/// A client that waits for the server to prove that it knows the user.
pub struct Proven {
    server_signature: Vec<u8>,
    salted: SaltedPassword,
}

impl core::fmt::Debug for Proven {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str("Proven")
    }
}

impl Proven {
    /// Returns the salted password of this login.
    #[must_use]
    pub fn salted(&self) -> &SaltedPassword {
        &self.salted
    }

    /// Checks the server's last message.
    ///
    /// # Errors
    /// If the server refuses the login, or does not know the user itself.
    pub fn verify(self, message: &[u8]) -> Result<(), SaslError> {
        match Attributes::of(text(message)?).next() {
            Some(("v", signature)) => {
                let signature = decode(signature, "the server's signature is not valid base64")?;
                if equal(&signature, &self.server_signature) { Ok(()) } else { Err(SaslError::Impostor) }
            }
            Some(("e", why)) => Err(SaslError::Refused(why.to_owned())),
            _ => Err(SaslError::Malformed("the server's last message has neither a signature nor an error")),
        }
    }
}
