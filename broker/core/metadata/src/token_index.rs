//! Finds a delegation token by its HMAC. The active controller keeps this index outside the image, because HMACs depend
//! on `delegation.token.secret.key` and replay must not.

use std::collections::BTreeMap;

use ottla_sasl::TokenKey;

use crate::image::Tokens;

/// The ids of tokens by the fingerprints of their HMACs.
#[derive(Debug, Default)]
pub struct TokenIndex {
    /// The tokens as of the last lookup.
    indexed: Tokens,
    ids: BTreeMap<Vec<u8>, String>,
}

impl TokenIndex {
    /// Returns the id of the token with this HMAC. Calls `hmac_of` only for the ids that were added or removed since the last lookup.
    pub fn find(&mut self, tokens: &Tokens, hmac: &[u8], mut hmac_of: impl FnMut(&str) -> Vec<u8>) -> Option<String> {
        for (id, before, after) in tokens.differing(&self.indexed) {
            if before.is_none() {
                self.ids.insert(TokenKey::fingerprint(&hmac_of(id)), id.clone());
            } else if after.is_none() {
                self.ids.remove(&TokenKey::fingerprint(&hmac_of(id)));
            }
        }
        self.indexed = tokens.clone();
        self.ids.get(&TokenKey::fingerprint(hmac)).cloned()
    }
}
