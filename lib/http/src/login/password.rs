//! Notices that a password was changed or deleted, for a server that acts with other credentials than that password.
//!
//! The login is repeated. For SCRAM the salted password is enough, so the server can forget the password itself. Comparing
//! salts would not do: Strimzi's user operator gives a new password the same salt.

use ottla_client::admin::check;
use ottla_client::connection::Connection;
use ottla_client::socket::Bounds;
use ottla_client::wire::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use ottla_client::{ClientError, ErrorCode, Login, SaslMechanism, Secret};
use ottla_endpoint::Endpoint;
use ottla_sasl::scram::client::{self as scram, Begun, SaltedPassword};

use super::verify::{refused, unavailable};
use super::{LoginFailure, SaslListener};

/// A password that the brokers have accepted, in a form that can be checked again.
#[derive(Clone, Debug)]
pub struct PasswordWatch {
    user: String,
    evidence: Evidence,
}

#[derive(Clone, Debug)]
enum Evidence {
    Salted(SaltedPassword),
    Password(Secret),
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
            SaslMechanism::Scram(mechanism) => {
                let login = Login { mechanism: self.mechanism, user: user.clone(), password };
                Evidence::Salted(Box::pin(self.log_in(own, scram::begin(mechanism, &login, &nonce()))).await?)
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
                Box::pin(self.log_in(own, scram::begin_again(user, salted, &nonce()))).await.map(drop)
            }
        }
    }

    /// Completes a SCRAM login on a connection of its own.
    async fn log_in(&self, own: &Endpoint, (first, begun): (Vec<u8>, Begun)) -> Result<SaltedPassword, LoginFailure> {
        let endpoint = self.without_login(own);
        let bounds = Bounds { version_max: i16::MAX, timeout: endpoint.settings.timeout };
        let mut connection = Connection::new(endpoint.bootstrap, endpoint.settings);
        let challenge = async {
            let handshake = SaslHandshakeRequest { mechanism: self.mechanism.name().into() };
            let answer = connection.call_idempotent(bounds, &handshake).await?;
            check("SaslHandshake", answer.read::<SaslHandshakeResponse<'_>>()?.error_code, None)?;
            drop(answer);
            send(&mut connection, bounds, first).await
        };
        let challenge = challenge.await.map_err(|error| failure(&error))?;
        let (proof, proven) = begun.prove(&challenge).map_err(|_| refused())?;
        let last = send(&mut connection, bounds, proof).await.map_err(|error| failure(&error))?;
        let salted = proven.salted().clone();
        proven.verify(&last).map_err(|_| refused())?;
        Ok(salted)
    }
}

async fn send(connection: &mut Connection, bounds: Bounds, message: Vec<u8>) -> Result<Vec<u8>, ClientError> {
    let request = SaslAuthenticateRequest { auth_bytes: message.into() };
    let answer = connection.call_idempotent(bounds, &request).await?;
    let response: SaslAuthenticateResponse<'_> = answer.read()?;
    check("SaslAuthenticate", response.error_code, response.error_message.as_deref())?;
    Ok(response.auth_bytes.to_vec())
}

fn nonce() -> String {
    let mut random = [0; 17];
    aws_lc_rs::rand::fill(&mut random).expect("the system has random numbers");
    ottla_sasl::random_text(random)
}

fn failure(error: &ClientError) -> LoginFailure {
    if error.code() == Some(ErrorCode::SaslAuthenticationFailed) { refused() } else { unavailable(error) }
}

#[cfg(test)]
mod tests {
    use ottla_client::admin::credentials::NewCredential;
    use ottla_client::{Admin, ScramMechanism, Settings};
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
