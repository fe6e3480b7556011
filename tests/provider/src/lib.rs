//! An OAuth identity provider and policy server for tests, on a port of loopback.
//!
//! It serves `/keys` (JWKS), `/token` (client credentials) and `/introspect`. A test replaces these or adds its own endpoints with
//! [`Provider::serve`]. The crate also has the other surroundings of outgoing HTTP: a [`LockedBucket`] and a [proxy](start_proxy).

#![expect(clippy::unwrap_used, reason = "a test may fail by it")]

mod bucket;
mod environment;
mod folders;
mod proxy;
mod server;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use parking_lot::Mutex;
use serde_json::{Value, json};

pub use crate::bucket::LockedBucket;
pub use crate::environment::{is_rerun, rerun_with};
pub use crate::folders::start_azure_folders;
pub use crate::proxy::{PROXIED_HOST, start_proxy};
pub use crate::server::Request;
use crate::server::Server;

/// The issuer of all tokens.
pub const ISSUER: &str = "https://issuer.example.com";
/// The secret of every client.
pub const CLIENT_SECRET: &str = "the-client-secret";

/// A running provider.
pub struct Provider {
    server: Server,
    /// The signing key.
    pub key: Arc<Key>,
    opaque: Arc<Mutex<BTreeMap<String, Value>>>,
}

/// A signing key for ES256.
pub struct Key {
    id: String,
    pair: EcdsaKeyPair,
}

impl Provider {
    /// Starts a provider, with HTTPS if a PEM file with a key and a certificate is given.
    pub fn start(keystore: Option<&Path>) -> Provider {
        let provider =
            Provider { server: Server::start(keystore), key: Arc::new(Key::new("first")), opaque: Arc::default() };
        provider.publish(&provider.key);
        let key = Arc::clone(&provider.key);
        provider.serve("/token", move |request| match client(request) {
            Some(id) if request.field("grant_type") == "client_credentials" => {
                (200, json!({"access_token": key.sign(&claims(&id)), "token_type": "Bearer", "expires_in": 3600}))
            }
            // Repeats the credentials, as careless providers do.
            _ => (401, json!({"error": "invalid_client", "received": request.authorization})),
        });
        let opaque = Arc::clone(&provider.opaque);
        provider.serve("/introspect", move |request| match client(request) {
            Some(_) => (200, opaque.lock().get(&request.field("token")).cloned().unwrap_or(json!({"active": false}))),
            None => (401, json!({"error": "invalid_client", "received": request.authorization})),
        });
        provider
    }

    /// Returns the URL of an endpoint.
    pub fn url(&self, path: &str) -> String {
        format!("{}{path}", self.server.origin)
    }

    /// Answers an endpoint with the status and body that a function returns.
    pub fn serve(&self, path: &str, answer: impl Fn(&Request) -> (u16, Value) + Send + Sync + 'static) {
        self.server.endpoints.lock().insert(path.to_owned(), Arc::new(answer));
    }

    /// Makes a key the only one at `/keys`.
    pub fn publish(&self, key: &Key) {
        let keys = json!({"keys": [key.jwk()]});
        self.serve("/keys", move |_| (200, keys.clone()));
    }

    /// Returns a valid JWT for a user.
    pub fn token(&self, user: &str) -> String {
        self.key.sign(&claims(user))
    }

    /// Makes `/introspect` answer with these claims for a token.
    pub fn register(&self, token: &str, claims: &Value) {
        self.opaque.lock().insert(token.to_owned(), with(json!({"active": true}), claims));
    }
}

impl Key {
    /// Generates a key.
    pub fn new(id: &str) -> Key {
        Key { id: id.to_owned(), pair: EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).unwrap() }
    }

    /// Returns the public key as a JWK.
    pub fn jwk(&self) -> Value {
        let (x, y) = self.pair.public_key().as_ref()[1..].split_at(32);
        json!({"kty": "EC", "crv": "P-256", "use": "sig", "kid": self.id, "x": encode(x), "y": encode(y)})
    }

    /// Returns a JWT with these claims.
    pub fn sign(&self, claims: &Value) -> String {
        self.sign_with(&json!({}), claims)
    }

    /// Returns a JWT with changes to its header.
    pub fn sign_with(&self, header: &Value, claims: &Value) -> String {
        let header = with(json!({"alg": "ES256", "kid": self.id}), header);
        let signed = format!("{}.{}", encode(header.to_string()), encode(claims.to_string()));
        format!("{signed}.{}", encode(self.pair.sign(&SystemRandom::new(), signed.as_bytes()).unwrap()))
    }
}

/// Returns the claims of a token for the audience `kafka` that is valid for an hour.
pub fn claims(user: &str) -> Value {
    json!({"iss": ISSUER, "aud": ["account", "kafka"], "sub": user, "typ": "Bearer", "iat": now(), "exp": now() + 3600})
}

/// Returns an object with changed fields. A change to null removes its field.
pub fn with(mut object: Value, changes: &Value) -> Value {
    let fields = object.as_object_mut().unwrap();
    fields.extend(changes.as_object().unwrap().clone());
    fields.retain(|_, value| !value.is_null());
    object
}

/// Returns the seconds since 1970.
pub fn now() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() as i64
}

/// Encodes a part of a JWT.
pub fn encode(bytes: impl AsRef<[u8]>) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(bytes)
}

/// Returns the id of a client that has sent the right secret.
fn client(request: &Request) -> Option<String> {
    let credentials = BASE64_STANDARD.decode(request.authorization.strip_prefix("Basic ")?).ok()?;
    let (id, secret) = str::from_utf8(&credentials).ok()?.split_once(':')?;
    (secret == CLIENT_SECRET).then(|| id.to_owned())
}
