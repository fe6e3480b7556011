//! The reasons why a login fails, for the log. The peer gets less detail, because it must not learn whether a user
//! exists.

/// Why a login fails.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SaslError {
    /// A message does not have the format that its mechanism requires.
    #[error("{0}")]
    Malformed(&'static str),
    /// The client's authorization id differs from its user name.
    #[error("the client asks to act as another user than the one it logs in as")]
    OtherIdentity,
    /// The user does not exist, or the password is wrong.
    #[error("unknown user or wrong password")]
    WrongCredentials,
    /// A Kerberos ticket is not accepted.
    #[error("{0}")]
    Kerberos(String),
    /// An OAuth access token is not accepted.
    #[error("{0}")]
    Token(String),
    /// The server ends the login with an error.
    #[error("the server refuses the login: {0}")]
    Refused(String),
    /// The server demands an unreasonable iteration count: too few weaken the proof, too many keep the client busy.
    #[error("the server asks for {0} iterations of the hash function")]
    Iterations(u32),
    /// The server does not know the password's keys.
    #[error("the server cannot prove that it knows the user")]
    Impostor,
}
