//! The SCRAM credential that a server stores for a password: enough to check a proof, but not to log in.

use core::fmt;
use core::num::NonZeroU32;

use ottla_vocabulary::ScramMechanism;

use crate::digest::{hash, keyed_hash, stretched};

/// The lowest number of iterations that Kafka accepts, and the default of its tools.
pub const ITERATIONS_MIN: u32 = 4096;
/// The highest number of iterations that Kafka accepts for a new credential.
pub const ITERATIONS_MAX: u32 = 16_384;

/// The stored form of a user's password.
#[derive(Clone, PartialEq, Eq)]
pub struct Credential {
    /// Random bytes that make equal passwords look different.
    pub salt: Vec<u8>,
    /// Checks the client's proof.
    pub stored_key: Vec<u8>,
    /// Proves to the client that the server knows the user.
    pub server_key: Vec<u8>,
    /// The number of PBKDF2 iterations.
    pub iterations: u32,
}

/// Derives the salted password, which administrators send to a cluster instead of the password. Takes milliseconds by
/// design.
///
/// # Panics
/// If `iterations` is zero.
pub fn salted_password(mechanism: ScramMechanism, password: &str, salt: &[u8], iterations: u32) -> Vec<u8> {
    let iterations = NonZeroU32::new(iterations).expect("callers check the number of iterations");
    stretched(mechanism, password.as_bytes(), salt, iterations)
}

impl Credential {
    /// Derives the credential of a password.
    ///
    /// # Panics
    /// If `iterations` is zero.
    pub fn of_password(mechanism: ScramMechanism, password: &str, salt: Vec<u8>, iterations: u32) -> Credential {
        let salted = salted_password(mechanism, password, &salt, iterations);
        Credential::of_salted_password(mechanism, &salted, salt, iterations)
    }

    /// Derives the credential of a password that was salted elsewhere.
    pub fn of_salted_password(mechanism: ScramMechanism, salted: &[u8], salt: Vec<u8>, iterations: u32) -> Credential {
        let client_key = keyed_hash(mechanism, salted, b"Client Key");
        let server_key = keyed_hash(mechanism, salted, b"Server Key");
        Credential { salt, stored_key: hash(mechanism, &client_key), server_key, iterations }
    }

    /// Derives a credential for a user that does not exist. It looks like any other and accepts no password. The salt
    /// depends only on the name and a secret, because a salt that changed between logins would reveal that the user is
    /// unknown.
    pub fn decoy(mechanism: ScramMechanism, secret: &[u8], user: &str) -> Credential {
        let derive = |what: &str| keyed_hash(mechanism, secret, format!("{what} {user}").as_bytes());
        let salt = *derive("salt").first_chunk().expect("a hash is longer");
        let salt = crate::random_text(salt).into_bytes();
        Credential { salt, stored_key: derive("stored"), server_key: derive("server"), iterations: ITERATIONS_MIN }
    }
}

/// Omits everything that could help to guess the password.
impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credential").field("iterations", &self.iterations).finish_non_exhaustive()
    }
}
