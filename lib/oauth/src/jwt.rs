//! Signed JSON Web Tokens (RFC 7515) and the keys that verify them (RFC 7517).
//!
//! The algorithm that a token names only selects among those that fit a published key. Keys and URLs in a token's own header are
//! never used. Claims are not parsed before the signature is verified.

use aws_lc_rs::signature::{self, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ottla_config::broker::oauth::ScopeRule;
use serde_json::Value;

use crate::Rejection;

/// A token whose signature has not been verified.
pub struct Jwt<'a> {
    algorithm: &'static str,
    key_id: Option<String>,
    signed: &'a str,
    payload: &'a str,
    signature: Vec<u8>,
}

/// A provider's public keys.
#[derive(Debug)]
pub struct KeySet(Vec<Key>);

#[derive(Debug)]
struct Key {
    id: Option<String>,
    algorithm: Option<String>,
    material: Material,
}

#[derive(Debug)]
enum Material {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    /// A key on a curve, with the one algorithm that uses the curve.
    Curve(&'static str, UnparsedPublicKey<Vec<u8>>),
}

impl<'a> Jwt<'a> {
    /// Splits a token and reads its header.
    ///
    /// # Errors
    /// If it is malformed, or its algorithm is not among the allowed ones.
    pub fn parse(token: &'a str, allowed: &[&'static str]) -> Result<Jwt<'a>, Rejection> {
        let malformed = || Rejection::invalid("the token is not a signed JWT");
        let (signed, signature) = token.rsplit_once('.').ok_or_else(malformed)?;
        let (header, payload) = signed.split_once('.').ok_or_else(malformed)?;
        let header = object(header).ok_or_else(malformed)?;
        let Some(algorithm) = allowed.iter().copied().find(|name| header["alg"] == *name) else {
            let found = header["alg"].as_str().unwrap_or_default();
            return Err(Rejection::invalid(format!("the token's algorithm \"{found:.8}\" is not allowed")));
        };
        if header.get("crit").is_some() {
            return Err(Rejection::invalid("the token has critical header parameters"));
        }
        let signature = BASE64_URL_SAFE_NO_PAD.decode(signature).map_err(|_| malformed())?;
        Ok(Jwt { algorithm, key_id: header["kid"].as_str().map(str::to_owned), signed, payload, signature })
    }
}

impl KeySet {
    /// Reads a JWKS document, skipping keys of unknown types. Returns `None` for any other document.
    pub fn read(document: &Value, ignores_use: bool) -> Option<KeySet> {
        let keys = document["keys"].as_array()?.iter();
        let keys = keys.filter(|key| ignores_use || key.get("use").is_none_or(|purpose| purpose == "sig"));
        Some(KeySet(keys.filter_map(Key::read).collect()))
    }

    /// Returns whether the set has the key that a token names.
    pub fn has_key_of(&self, token: &Jwt<'_>) -> bool {
        self.0.iter().any(|key| key.is_named_by(token))
    }

    /// Verifies a token's signature, and returns its claims.
    ///
    /// # Errors
    /// If no key has signed the token.
    pub fn verify(&self, token: &Jwt<'_>) -> Result<Value, Rejection> {
        if !self.has_key_of(token) {
            return Err(Rejection::invalid("the identity provider does not publish the token's signing key"));
        }
        if !self.0.iter().any(|key| key.is_named_by(token) && key.has_signed(token)) {
            return Err(Rejection::invalid("the token's signature is not valid"));
        }
        object(token.payload).ok_or_else(|| Rejection::invalid("the token's claims are not a JSON object"))
    }
}

impl Key {
    fn read(key: &Value) -> Option<Key> {
        let bytes = |name: &str| BASE64_URL_SAFE_NO_PAD.decode(key[name].as_str()?.trim_end_matches('=')).ok();
        // Providers written in Java add a sign byte.
        let integer = |name: &str| Some(bytes(name)?.into_iter().skip_while(|byte| *byte == 0).collect::<Vec<u8>>());
        let curve = |name, algorithm: &'static dyn VerificationAlgorithm, size: usize| {
            let padded = |digits: Vec<u8>| Some([vec![0; size.checked_sub(digits.len())?], digits].concat());
            let point = [vec![4], padded(integer("x")?)?, padded(integer("y")?)?].concat();
            Some(Material::Curve(name, UnparsedPublicKey::new(algorithm, point)))
        };
        let material = match (key["kty"].as_str()?, key["crv"].as_str()) {
            ("RSA", _) => Material::Rsa(RsaPublicKeyComponents { n: integer("n")?, e: integer("e")? }),
            ("EC", Some("P-256")) => curve("ES256", &signature::ECDSA_P256_SHA256_FIXED, 32)?,
            ("EC", Some("P-384")) => curve("ES384", &signature::ECDSA_P384_SHA384_FIXED, 48)?,
            ("EC", Some("P-521")) => curve("ES512", &signature::ECDSA_P521_SHA512_FIXED, 66)?,
            ("OKP", Some("Ed25519")) => {
                Material::Curve("EdDSA", UnparsedPublicKey::new(&signature::ED25519, bytes("x")?))
            }
            _ => return None,
        };
        let text = |name: &str| key[name].as_str().map(str::to_owned);
        Some(Key { id: text("kid"), algorithm: text("alg"), material })
    }

    /// Returns whether a token refers to this key. A token without a key id may be signed by any key.
    fn is_named_by(&self, token: &Jwt<'_>) -> bool {
        token.key_id.is_none() || token.key_id == self.id
    }

    fn has_signed(&self, token: &Jwt<'_>) -> bool {
        if self.algorithm.as_ref().is_some_and(|only| only != token.algorithm) {
            return false;
        }
        let (message, signature) = (token.signed.as_bytes(), &token.signature);
        match &self.material {
            Material::Curve(name, key) => *name == token.algorithm && key.verify(message, signature).is_ok(),
            Material::Rsa(key) => {
                let parameters = match token.algorithm {
                    "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
                    "RS384" => &signature::RSA_PKCS1_2048_8192_SHA384,
                    "RS512" => &signature::RSA_PKCS1_2048_8192_SHA512,
                    "PS256" => &signature::RSA_PSS_2048_8192_SHA256,
                    "PS384" => &signature::RSA_PSS_2048_8192_SHA384,
                    "PS512" => &signature::RSA_PSS_2048_8192_SHA512,
                    _ => return false,
                };
                key.verify(parameters, message, signature).is_ok()
            }
        }
    }
}

/// Returns the claims of a token with the algorithm `none`, which prove nothing. Like Kafka, refuses a signed token.
pub(crate) fn unsigned_claims(token: &str, scopes: &ScopeRule) -> Result<Value, Rejection> {
    // Kafka also takes the standard alphabet of Base64, with padding.
    let token = token.replace('+', "-").replace('/', "_").replace('=', "");
    let parts = token.strip_suffix('.').and_then(|parts| parts.split_once('.'));
    let parts = parts.filter(|(header, _)| object(header).is_some_and(|header| header["alg"] == "none"));
    let claims = parts.and_then(|(_, claims)| object(claims));
    let claims = claims.ok_or_else(|| Rejection::invalid("the token is not an unsigned JWT"))?;
    let given = &claims[&scopes.claim];
    let given = given.as_array().map_or(std::slice::from_ref(given), Vec::as_slice);
    match scopes.required.iter().find(|scope| !given.iter().any(|one| one == *scope)) {
        Some(scope) => Err(Rejection::invalid(format!("the token lacks the scope {scope}"))),
        None => Ok(claims),
    }
}

fn object(part: &str) -> Option<Value> {
    serde_json::from_slice(&BASE64_URL_SAFE_NO_PAD.decode(part).ok()?).ok().filter(Value::is_object)
}
