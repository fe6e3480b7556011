//! Sends the requests of `object_store` through hyper and rustls, which the broker has anyway.

use std::time::Duration;

use http_body_util::BodyExt;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::{Client, connect};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse, HttpResponseBody,
    HttpService,
};
use rustls::{ClientConfig, RootCertStore};

const CONNECT_MAX: Duration = Duration::from_secs(5);
/// S3 closes idle connections after about 20 seconds.
const IDLE_MAX: Duration = Duration::from_secs(15);

#[derive(Clone, Debug)]
pub(crate) struct Transport(Client<HttpsConnector<connect::HttpConnector>, HttpRequestBody>);

impl Transport {
    pub(crate) fn new() -> Transport {
        let mut authorities = RootCertStore::empty();
        authorities.add_parsable_certificates(ottla_keystores::services::public_authorities());
        let tls = ClientConfig::builder().with_root_certificates(authorities).with_no_client_auth();
        let mut tcp = connect::HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_MAX));
        let connector =
            HttpsConnectorBuilder::new().with_tls_config(tls).https_or_http().enable_http1().wrap_connector(tcp);
        Transport(
            Client::builder(TokioExecutor::new())
                .pool_timer(TokioTimer::new())
                .pool_idle_timeout(IDLE_MAX)
                .build(connector),
        )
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
        let response = self.0.request(request).await.map_err(|error| {
            // Both kinds are retried, which is safe because all our requests are idempotent.
            let kind = if error.is_connect() { HttpErrorKind::Connect } else { HttpErrorKind::Request };
            HttpError::new_boxed(kind, format!("{:#}", anyhow::Error::new(error)).into())
        })?;
        Ok(response
            .map(|body| HttpResponseBody::new(body.map_err(|error| HttpError::new(HttpErrorKind::Interrupted, error)))))
    }
}
