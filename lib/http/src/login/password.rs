//! Notices that a password was changed or deleted, for a server that acts with other credentials than that password.
//!
//! The login is repeated. For SCRAM the salted password is enough, so the server can forget the password itself. Comparing
//! salts would not do: Strimzi's user operator gives a new password the same salt.

use std::num::NonZeroU32;

use aws_lc_rs::{digest, hmac, pbkdf2, rand};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ottla_client::admin::check;
use ottla_client::connection::Connection;
use ottla_client::socket::Bounds;
use ottla_client::wire::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use ottla_client::{ClientError, ErrorCode, SaslMechanism, ScramMechanism, Secret};
use ottla_endpoint::Endpoint;

use super::verify::{refused, unavailable};
use super::{LoginFailure, SaslListener};

/// The most iterations that a broker may demand, as in the client's own logins.
const ITERATIONS_MAX: u32 = 1 << 18;

/// A password that the brokers have accepted, in a form that can be checked again.
#[derive(Clone, Debug)]
pub struct PasswordWatch {
    user: String,
    evidence: Evidence,
}

#[derive(Clone, Debug)]
enum Evidence {
    Salted(Box<hmac::Key>),
    Password(Secret),
}

/// A SCRAM login that waits for the client's proof.
struct Exchange {
    connection: Connection,
    bounds: Bounds,
    /// The client's first message, without its header.
    first: String,
    challenge: String,
}

impl SaslListener {
    /// Like [`SaslListener::by_password`], and also returns the argument for [`SaslListener::check_password`].
    ///
    /// # Errors
    /// See [`LoginFailure`].
    pub async fn by_watched_password(
        &self,
        own: &Endpoint,
        user: String,
        password: Secret,
    ) -> Result<(Endpoint, PasswordWatch), LoginFailure> {
        let endpoint = self.by_password(own, user.clone(), password.clone()).await?;
        let evidence = match self.mechanism {
            SaslMechanism::Scram(scram) => {
                let exchange = Box::pin(self.begin(own, &user)).await.map_err(|error| failure(&error))?;
                Evidence::Salted(Box::new(exchange.salt(scram, &password).ok_or_else(refused)?))
            }
            _ => Evidence::Password(password),
        };
        Ok((endpoint, PasswordWatch { user, evidence }))
    }

    /// Checks that a user still has the password with which it logged in.
    ///
    /// # Errors
    /// If the password was changed, deleted or stored with another salt, or the brokers do not answer.
    pub async fn check_password(&self, own: &Endpoint, watch: &PasswordWatch) -> Result<(), LoginFailure> {
        let PasswordWatch { user, evidence } = watch;
        match evidence {
            Evidence::Password(password) => self.by_password(own, user.clone(), password.clone()).await.map(drop),
            Evidence::Salted(salted) => {
                let login = async { self.begin(own, user).await?.prove(salted).await };
                Box::pin(login).await.map_err(|error| failure(&error))
            }
        }
    }

    async fn begin(&self, own: &Endpoint, user: &str) -> Result<Exchange, ClientError> {
        let endpoint = self.without_login(own);
        let bounds = Bounds { version_max: i16::MAX, timeout: endpoint.settings.timeout };
        let mut connection = Connection::new(endpoint.bootstrap, endpoint.settings);
        let handshake = SaslHandshakeRequest { mechanism: self.mechanism.name().into() };
        let answer = connection.call_idempotent(bounds, &handshake).await?;
        check("SaslHandshake", answer.read::<SaslHandshakeResponse<'_>>()?.error_code, None)?;
        drop(answer);
        let mut nonce = [0; 18];
        rand::fill(&mut nonce).expect("the system has random numbers");
        let first = format!("n={},r={}", user.replace('=', "=3D").replace(',', "=2C"), STANDARD.encode(nonce));
        let challenge = send(&mut connection, bounds, format!("n,,{first}")).await?;
        Ok(Exchange { connection, bounds, first, challenge })
    }
}

impl Exchange {
    fn attribute(&self, prefix: &str) -> Option<&str> {
        self.challenge.split(',').find_map(|field| field.strip_prefix(prefix))
    }

    /// Returns the salted password, or `None` if the challenge is malformed.
    fn salt(&self, mechanism: ScramMechanism, password: &Secret) -> Option<hmac::Key> {
        let (stretch, sign) = match mechanism {
            ScramMechanism::Sha256 => (pbkdf2::PBKDF2_HMAC_SHA256, hmac::HMAC_SHA256),
            ScramMechanism::Sha512 => (pbkdf2::PBKDF2_HMAC_SHA512, hmac::HMAC_SHA512),
        };
        let salt = STANDARD.decode(self.attribute("s=")?).ok()?;
        let iterations: NonZeroU32 = self.attribute("i=")?.parse().ok()?;
        if ITERATIONS_MAX < iterations.get() {
            return None;
        }
        let mut salted = vec![0; sign.digest_algorithm().output_len()];
        pbkdf2::derive(stretch, iterations, &salt, password.reveal().as_bytes(), &mut salted);
        Some(hmac::Key::new(sign, &salted))
    }

    /// Completes the login (RFC 5802). The connection is not used afterwards, so the server's own proof is not checked.
    async fn prove(mut self, salted: &hmac::Key) -> Result<(), ClientError> {
        let last = format!("c=biws,r={}", self.attribute("r=").unwrap_or_default());
        let transcript = format!("{},{},{last}", self.first, self.challenge);
        let client_key = hmac::sign(salted, b"Client Key");
        let stored_key = digest::digest(salted.algorithm().digest_algorithm(), client_key.as_ref());
        let signature = hmac::sign(&hmac::Key::new(salted.algorithm(), stored_key.as_ref()), transcript.as_bytes());
        let proof: Vec<u8> = client_key.as_ref().iter().zip(signature.as_ref()).map(|(key, sign)| key ^ sign).collect();
        send(&mut self.connection, self.bounds, format!("{last},p={}", STANDARD.encode(proof))).await.map(drop)
    }
}

async fn send(connection: &mut Connection, bounds: Bounds, message: String) -> Result<String, ClientError> {
    let request = SaslAuthenticateRequest { auth_bytes: message.into_bytes().into() };
    let answer = connection.call_idempotent(bounds, &request).await?;
    let response: SaslAuthenticateResponse<'_> = answer.read()?;
    check("SaslAuthenticate", response.error_code, response.error_message.as_deref())?;
    Ok(String::from_utf8_lossy(&response.auth_bytes).into_owned())
}

fn failure(error: &ClientError) -> LoginFailure {
    if error.code() == Some(ErrorCode::SaslAuthenticationFailed) { refused() } else { unavailable(error) }
}

#[cfg(test)]
mod tests {
    use ottla_client::admin::credentials::NewCredential;
    use ottla_client::{Admin, Login, Settings};
    use ottla_config::Properties;
    use ottla_harness::ottla_broker::OttlaBroker;

    use super::*;
    use crate::Keys;

    const PROPERTIES: &str = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username=\"admin\" password=\"secret\" user_admin=\"secret\";";

    #[tokio::test]
    async fn a_new_password_with_the_same_salt_is_noticed() {
        let folder = tempfile::tempdir().unwrap();
        let properties = Vec::from_iter(PROPERTIES.lines().map(str::to_owned));
        let broker = OttlaBroker::start_configured(folder.path(), &properties).unwrap();
        let login = Login { mechanism: SaslMechanism::Plain, user: "admin".into(), password: Secret::new("secret") };
        let settings = Settings { login: Some(login), ..Settings::default() };
        let mut admin = Box::pin(Admin::connect(std::slice::from_ref(&broker.bootstrap), settings)).await.unwrap();
        for mechanism in [ScramMechanism::Sha256, ScramMechanism::Sha512] {
            let address = &broker.bootstrap;
            let kafka =
                format!("bootstrap.servers={address}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}");
            let kafka = Properties::parse(&kafka).unwrap();
            let listener = SaslListener::read(&Keys::new(Properties::default()), "login.", &kafka).unwrap();
            let own = Endpoint::without_login(&kafka, "test").unwrap();
            let mut watches = Vec::new();
            for password in ["old", "new"].map(Secret::new) {
                let credential = NewCredential::new("alice", mechanism, &password, b"always the same salt".to_vec());
                assert!(admin.alter_scram_credentials(&[credential], &[]).await.unwrap().values().all(Result::is_ok));
                // The broker applies the controller's change a moment later.
                let accepted = async {
                    loop {
                        let login = listener.by_watched_password(&own, "alice".to_owned(), password.clone());
                        if let Ok((_, watch)) = Box::pin(login).await {
                            return watch;
                        }
                    }
                };
                watches.push(tokio::time::timeout(std::time::Duration::from_secs(60), accepted).await.unwrap());
            }
            assert!(matches!(listener.check_password(&own, &watches[0]).await, Err(LoginFailure::Refused(_))));
            listener.check_password(&own, &watches[1]).await.unwrap();
        }
    }
}
