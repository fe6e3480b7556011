//! PLAIN: the client sends name and password in one message (RFC 4616).

use aws_lc_rs::digest::{SHA256, digest};
use ottla_vocabulary::{Login, Secret};

use crate::digest::equal;
use crate::error::SaslError;

/// Returns the client's only message.
pub fn message(login: &Login) -> Vec<u8> {
    format!("\0{}\0{}", login.user, login.password.reveal()).into_bytes()
}

/// The content of a client's message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The user's name.
    pub user: String,
    /// The password.
    pub password: Secret,
}

impl Claim {
    /// Reads a client's message.
    ///
    /// # Errors
    /// If it is malformed, lacks the name or password, or asks for another user's identity.
    pub fn read(message: &[u8]) -> Result<Claim, SaslError> {
        let text = str::from_utf8(message).map_err(|_| SaslError::Malformed("the PLAIN message is not UTF-8"))?;
        let parts: Vec<&str> = text.splitn(4, '\0').collect();
        let [identity, user, password] = *parts else {
            return Err(SaslError::Malformed("the PLAIN message does not have three parts"));
        };
        if user.is_empty() {
            return Err(SaslError::Malformed("the PLAIN message has no user name"));
        }
        if password.is_empty() {
            return Err(SaslError::Malformed("the PLAIN message has no password"));
        }
        if !identity.is_empty() && identity != user {
            return Err(SaslError::OtherIdentity);
        }
        Ok(Claim { user: user.to_owned(), password: Secret::new(password) })
    }

    /// Checks the password against the user's real one, or `None` for an unknown user, with the same work in both cases.
    ///
    /// # Errors
    /// If the user is unknown or the password wrong.
    pub fn verify(&self, expected: Option<&Secret>) -> Result<(), SaslError> {
        // Compare hashes, which have a fixed length, so that timing does not reveal the length of the password.
        let hash = |text: &str| digest(&SHA256, text.as_bytes());
        let is_equal = equal(hash(self.password.reveal()).as_ref(), hash(expected.map_or("", Secret::reveal)).as_ref());
        if is_equal && expected.is_some() { Ok(()) } else { Err(SaslError::WrongCredentials) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_name_and_password_of_one_user_are_accepted() {
        let secret = Secret::new("pencil");
        let malformed = |why: &'static str| Err(SaslError::Malformed(why));
        for (message, expected) in [
            (&b"\0alice\0pencil"[..], Ok("alice")),
            (b"alice\0alice\0pencil", Ok("alice")),
            (b"bob\0alice\0pencil", Err(SaslError::OtherIdentity)),
            (b"\0alice\0pencils", Err(SaslError::WrongCredentials)),
            (b"\0alice\0Pencil", Err(SaslError::WrongCredentials)),
            (b"\0alice\0", malformed("the PLAIN message has no password")),
            (b"\0\0pencil", malformed("the PLAIN message has no user name")),
            (b"alice\0pencil", malformed("the PLAIN message does not have three parts")),
            (b"\0alice\0pencil\0", malformed("the PLAIN message does not have three parts")),
            (b"", malformed("the PLAIN message does not have three parts")),
            (b"\0alice\0\xff", malformed("the PLAIN message is not UTF-8")),
        ] {
            let claim = Claim::read(message);
            let found = claim.and_then(|claim| claim.verify(Some(&secret)).map(|()| claim.user));
            assert_eq!(found, expected.map(str::to_owned), "{}", message.escape_ascii());
        }
        let claim = Claim::read(b"\0nobody\0guess").unwrap();
        assert_eq!(claim.verify(None), Err(SaslError::WrongCredentials));
        assert!(!format!("{claim:?}").contains("guess"), "{claim:?}");
    }
}
