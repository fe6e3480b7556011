//! Sends the requests of `object_store` through hyper and rustls, which the broker has anyway.

use std::time::Duration;

use http_body_util::BodyExt;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse, HttpResponseBody,
    HttpService,
};
use ottla_http_client::{Client, Proxies};
use rustls::{ClientConfig, RootCertStore};

const CONNECT_MAX: Duration = Duration::from_secs(5);
/// S3 closes idle connections after about 20 seconds.
const IDLE_MAX: Duration = Duration::from_secs(15);

#[derive(Clone, Debug)]
pub(crate) struct Transport(Client<HttpRequestBody>);

impl Transport {
    pub(crate) fn new() -> Transport {
        let mut authorities = RootCertStore::empty();
        authorities.add_parsable_certificates(ottla_keystores::services::public_authorities());
        let tls = ClientConfig::builder().with_root_certificates(authorities).with_no_client_auth();
        Transport(Client::new(tls, Proxies::from_env(), CONNECT_MAX, IDLE_MAX))
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        // This kind is always retried, which is safe because all our requests are idempotent.
        let failed = |error: anyhow::Error| HttpError::new_boxed(HttpErrorKind::Request, format!("{error:#}").into());
        let response = self.0.send(request).await.map_err(failed)?;
        Ok(response
            .map(|body| HttpResponseBody::new(body.map_err(|error| HttpError::new(HttpErrorKind::Interrupted, error)))))
    }
}
