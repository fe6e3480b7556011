//! OAUTHBEARER: the client sends an access token in one message (RFC 7628). Validating the token is not done here.

use ottla_vocabulary::Secret;

use crate::error::SaslError;

/// Returns the client's only message.
pub fn message(token: &Secret) -> Vec<u8> {
    message_with(token, &[])
}

/// Returns the client's only message, with extensions (KIP-342).
pub fn message_with(token: &Secret, extensions: &[(String, String)]) -> Vec<u8> {
    let extensions: Vec<String> = extensions.iter().map(|(name, value)| format!("{name}={value}\x01")).collect();
    format!("n,,\x01auth=Bearer {}\x01{}\x01", token.reveal(), extensions.concat()).into_bytes()
}

/// The content of a client's message. Extensions (KIP-342) are skipped, as Kafka's own validator skips them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bearer {
    /// The user that the client asks to act as, which must be the token's own.
    pub identity: Option<String>,
    /// The access token.
    pub token: Secret,
}

impl Bearer {
    /// Reads a client's message.
    ///
    /// # Errors
    /// If it is malformed or has no bearer token.
    pub fn read(message: &[u8]) -> Result<Bearer, SaslError> {
        let malformed = || SaslError::Malformed("the OAUTHBEARER message does not have the form of RFC 7628");
        let inner = str::from_utf8(message).ok().and_then(|text| text.strip_prefix("n,")?.strip_suffix("\x01\x01"));
        let (identity, pairs) = inner.and_then(|text| text.split_once(",\x01")).ok_or_else(malformed)?;
        let identity = match identity {
            "" => None,
            named => Some(named.strip_prefix("a=").ok_or_else(malformed)?.replace("=2C", ",").replace("=3D", "=")),
        };
        let mut credentials = pairs.split('\x01').filter_map(|pair| pair.strip_prefix("auth="));
        match (credentials.next().and_then(|text| text.split_once(' ')), credentials.next()) {
            (Some((scheme, token)), None) if scheme.eq_ignore_ascii_case("bearer") && !token.trim().is_empty() => {
                Ok(Bearer { identity, token: Secret::new(token.trim()) })
            }
            _ => Err(SaslError::Malformed("the OAUTHBEARER message does not have exactly one bearer token")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_has_one_token_and_may_have_an_identity_and_extensions() {
        let token = Secret::new("a.b.c");
        assert_eq!(Bearer::read(&message(&token)), Ok(Bearer { identity: None, token: token.clone() }));
        assert_eq!(message_with(&token, &[("a".into(), "1".into())]), b"n,,\x01auth=Bearer a.b.c\x01a=1\x01\x01");
        let full = Bearer::read(b"n,a=x=2Cy,\x01host=h\x01auth=bearer  a.b.c\x01trace=1\x01\x01");
        assert_eq!(full, Ok(Bearer { identity: Some("x,y".to_owned()), token }));
        for wrong in ["", "\x01", "n,,\x01\x01", "n,,\x01auth=Bearer a\x01auth=Bearer b\x01\x01"] {
            assert!(Bearer::read(wrong.as_bytes()).is_err(), "{wrong:?}");
        }
    }
}
