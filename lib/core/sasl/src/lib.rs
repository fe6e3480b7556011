//! Both sides of SASL PLAIN (RFC 4616), SCRAM (RFC 5802) and OAUTHBEARER (RFC 7628): the messages of a login, and
//! stored credentials.
//!
//! Bytes in, bytes out; random numbers are arguments. As in Kafka, names and passwords are compared byte by byte,
//! without SASLprep. Deliberately not here: where credentials are stored, and the server's side of the Kafka requests
//! that carry the messages (`api`).
//!
//! Reading order: [`credential`] is the stored form of a password. [`scram`], [`plain`] and [`bearer`] are the
//! mechanisms, and [`login`] wraps them in a client's requests. [`argument`] parses users from the command line,
//! [`mod@random_text`] makes salts and nonces, and [`error`] lists the failures.
//!
//! ```
//! use ottla_sasl::{Credential, random_text, scram};
//! use ottla_vocabulary::{Login, SaslMechanism, ScramMechanism, Secret};
//!
//! let mechanism = ScramMechanism::Sha512;
//! let kept = Credential::of_password(mechanism, "pencil", random_text([1; 17]).into(), 4096);
//!
//! let login = Login { mechanism: SaslMechanism::Scram(mechanism), user: "user".into(), password: Secret::new("pencil") };
//! let (first, client) = scram::client::begin(mechanism, &login, &random_text([2; 17]));
//! let (challenge, server) = scram::server::First::read(&first)?.challenge(mechanism, &kept, &random_text([3; 17]));
//! let (proof, client) = client.prove(&challenge)?;
//! let signature = server.verify(&proof)?;
//! client.verify(&signature)?;
//! # Ok::<(), ottla_sasl::SaslError>(())
//! ```

pub mod argument;
pub mod bearer;
pub mod credential;
pub mod delegation;
mod digest;
pub mod error;
pub mod login;
pub mod plain;
pub mod random_text;
pub mod scram;

pub use argument::NewUser;
pub use credential::{Credential, ITERATIONS_MAX, ITERATIONS_MIN, salted_password};
pub use delegation::{TokenKey, token_password};
pub use error::SaslError;
pub use login::{LoginError, Next, PendingLogin};
pub use random_text::random_text;
