//! Connects the client's logins by OAUTHBEARER to an identity provider.

use std::sync::Arc;

use ottla_client::{AccessToken, PendingToken, Secret, TokenSource};
use ottla_config::Properties;
use ottla_config::broker::oauth_client::OAuthClientConfig;
use ottla_config::jaas::LoginModule;
use ottla_oauth::client::Tokens;

use crate::{PropertyError, invalid};

#[derive(Debug)]
struct Provider(Arc<Tokens>);

/// Returns the source of tokens that a client's properties describe.
pub(crate) fn source(properties: &Properties, module: &LoginModule) -> Result<Arc<dyn TokenSource>, PropertyError> {
    let config = OAuthClientConfig::read(properties, module).map_err(|(key, why)| invalid(key, why))?;
    config.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    let tokens = Tokens::new(config).map_err(|error| invalid("sasl.jaas.config", format!("{error:#}")))?;
    Ok(Arc::new(Provider(Arc::new(tokens))))
}

impl TokenSource for Provider {
    fn token(&self) -> PendingToken<'_> {
        Box::pin(async {
            let token = self.0.token().await?;
            Ok(AccessToken { token, extensions: self.0.extensions().to_vec() })
        })
    }

    fn on_refused(&self, token: &Secret) {
        self.0.on_refused(token);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;
    use std::time::Duration;

    use ottla_test_provider::Provider;
    use serde_json::json;

    use super::*;

    const STRIMZI: &str = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler";
    const KAFKA: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler";
    const FIELDS: [&str; 7] =
        ["grant_type", "client_id", "refresh_token", "username", "password", "client_assertion", "scope"];

    fn read(handler: &str, url: &str, options: &str) -> Result<Arc<dyn TokenSource>, PropertyError> {
        let properties = [("sasl.login.callback.handler.class", handler), ("sasl.oauthbearer.token.endpoint.url", url)];
        let uri = if handler == STRIMZI { format!("oauth.token.endpoint.uri=\"{url}\"") } else { String::new() };
        source(&properties.into_iter().collect(), &LoginModule::parse(&format!("M required {uri} {options};")).unwrap())
    }

    async fn token(source: &Arc<dyn TokenSource>) -> Result<String, String> {
        Ok(source.token().await?.token.reveal().to_owned())
    }

    /// Moves the clock. It runs otherwise, or a paused one would jump to the timeout of every request.
    async fn after(seconds: u64) {
        tokio::time::pause();
        tokio::time::advance(Duration::from_secs(seconds)).await;
        tokio::time::resume();
    }

    #[tokio::test]
    async fn each_grant_sends_the_request_of_javas_handler() {
        let provider = Provider::start(None);
        provider.serve("/echo", |request| {
            let authorization = request.authorization.replace(' ', "");
            let fields = FIELDS.map(|name| request.field(name)).join(",");
            (200, json!({"access_token": format!("{authorization},{fields}"), "expires_in": "60"}))
        });
        for (handler, options, expected) in [
            (STRIMZI, "oauth.client.secret=s oauth.scope=k", "BasicYzpz,client_credentials,,,,,,k"),
            (STRIMZI, "oauth.refresh.token=r", ",refresh_token,c,r,,,,"),
            (STRIMZI, "oauth.password.grant.username=u oauth.password.grant.password=p", ",password,c,,u,p,,"),
            (STRIMZI, "oauth.client.assertion=a", ",client_credentials,c,,,,a,"),
            (STRIMZI, "oauth.access.token=t", "t"),
            (KAFKA, "clientSecret=s scope=k", "BasicYzpz,client_credentials,,,,,,k"),
        ] {
            let own = if handler == KAFKA {
                "clientId=c extension_a=b"
            } else {
                "oauth.client.id=c oauth.sasl.extension.a=b"
            };
            let source = read(handler, &provider.url("/echo"), &format!("{own} {options}")).unwrap();
            assert_eq!(token(&source).await.unwrap(), expected, "{options}");
            assert_eq!(source.token().await.unwrap().extensions, [("a".to_owned(), "b".to_owned())]);
        }
    }

    #[tokio::test]
    async fn a_token_is_shared_renewed_in_time_and_outlives_a_failing_provider() {
        let (provider, issued) = (Provider::start(None), Mutex::new(0));
        provider.serve("/count", move |_| {
            let mut issued = issued.lock().unwrap();
            *issued += 1;
            (200, json!({"access_token": issued.to_string(), "expires_in": 10_000}))
        });
        let source = read(STRIMZI, &provider.url("/count"), "oauth.client.id=c oauth.client.secret=hush").unwrap();
        assert_eq!(tokio::join!(token(&source), token(&source)), (Ok("1".to_owned()), Ok("1".to_owned())));
        after(7000).await;
        assert_eq!(token(&source).await.unwrap(), "1");
        after(1000).await;
        assert_eq!(token(&source).await.unwrap(), "2");
        source.on_refused(&Secret::new("2"));
        after(1).await;
        assert_eq!(token(&source).await.unwrap(), "3");

        provider.serve("/count", |_| (500, json!("hush")));
        after(9000).await;
        assert_eq!(token(&source).await.unwrap(), "3");
        after(1000).await;
        let error = token(&source).await.unwrap_err();
        assert!(
            error.contains("oauth.token.endpoint.uri") && error.contains("500") && !error.contains("hush"),
            "{error}"
        );
    }

    #[tokio::test]
    async fn a_request_outlives_the_login_that_started_it() {
        let (provider, (arrived, mut arrivals)) = (Provider::start(None), tokio::sync::mpsc::unbounded_channel());
        provider.serve("/once", move |_| {
            arrived.send(()).unwrap();
            (200, json!({"access_token": "kept", "expires_in": 10_000}))
        });
        let source = read(STRIMZI, &provider.url("/once"), "oauth.client.id=c oauth.client.secret=s").unwrap();
        let mut idle = std::task::Context::from_waker(std::task::Waker::noop());
        assert!(source.token().as_mut().poll(&mut idle).is_pending());
        tokio::time::timeout(Duration::from_secs(60), arrivals.recv()).await.expect("the request arrives");
        assert_eq!(token(&source).await.unwrap(), "kept");
        assert!(arrivals.is_empty());
    }

    #[tokio::test]
    async fn a_slow_renewal_goes_on_while_logins_use_the_previous_token() {
        let (provider, (release, released)) = (Provider::start(None), std::sync::mpsc::channel());
        let state = Mutex::new((0, released));
        provider.serve("/slow", move |_| {
            let mut state = state.lock().unwrap();
            state.0 += 1;
            if state.0 == 2 {
                state.1.recv().unwrap();
            }
            (200, json!({"access_token": state.0.to_string(), "expires_in": 10_000}))
        });
        let source = read(STRIMZI, &provider.url("/slow"), "oauth.client.id=c oauth.client.secret=s").unwrap();
        assert_eq!(token(&source).await.unwrap(), "1");
        after(8000).await;
        assert_eq!(token(&source).await.unwrap(), "1");
        release.send(()).unwrap();
        let renewed = async {
            while token(&source).await.unwrap() == "1" {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), renewed).await.expect("the token is replaced");
        assert_eq!(token(&source).await.unwrap(), "2");
    }

    #[tokio::test]
    async fn a_token_file_is_read_again() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let source = read(KAFKA, &format!("file:{}", file.path().display()), "").unwrap();
        for content in ["first", "second"] {
            std::fs::write(&file, format!("{content}\n")).unwrap();
            assert_eq!(token(&source).await.unwrap(), content);
            after(1).await;
        }
    }

    #[test]
    fn an_unusable_option_is_named() {
        for (handler, options, expected) in [
            ("my.Handler", "", "sasl.login.callback.handler.class: must be"),
            (STRIMZI, "oauth.client.id=c", "option oauth.client.secret must be set"),
            (STRIMZI, "oauth.access.token=t oauth.scoop=k", "option oauth.scoop is not supported"),
            (STRIMZI, "oauth.access.token=t oauth.sasl.extension.auth=x", "must have a name of letters"),
            (KAFKA, "clientId=c", "client.secret: must be set"),
        ] {
            let error = read(handler, "https://example.com", options).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
