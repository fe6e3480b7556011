//! Reads key stores and trust stores in the formats that Kafka accepts: PEM, PKCS#12 and JKS.
//!
//! Deliberately not here: noticing that a file has changed, and the TLS configuration of listeners. The tests
//! with stores written by OpenSSL and keytool are in `ottla-broker`, where they also check a listener's messages.
//!
//! Reading order: `properties` finds a store in a client's settings. [`store`] reads it in the format of `pem`, `pkcs12`
//! or `jks`, using `der` and `encryption`. `name` formats a distinguished name as Kafka does. [`services`]
//! turns a trust store into the TLS settings for calling a service. `trust` has the exceptions to the usual check of a
//! server's certificate, and `clients` checks that of a client.

mod clients;
mod der;
mod encryption;
mod jks;
mod name;
mod pem;
mod pkcs12;
mod properties;
pub mod services;
pub mod store;
mod trust;

pub use clients::TrustedClients;
pub use name::{distinguished_name, subject};
pub use properties::{STORE_KEYS, StoreSettings};
pub use trust::TrustRule;
