//! Google's workload identity federation (AIP-4117): credentials of the type `external_account`, which `object_store` lacks.
//!
//! A token of another provider is read from a file or a URL, and exchanged for one of Google (RFC 8693). That may in turn be
//! exchanged for the token of a service account.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use http_body_util::{BodyExt, Limited};
use hyper::Request;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use object_store::CredentialProvider;
use object_store::client::{HttpRequest, HttpRequestBody, HttpService};
use object_store::gcp::GcpCredential;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use crate::transport::Transport;

const SCOPE: &str = "https://www.googleapis.com/auth/cloud-platform";
/// The time limit for all steps of a renewal. Requests to the store wait meanwhile.
const RENEWAL_MAX: Duration = Duration::from_secs(15);
/// The pause after a failed renewal, while the previous token is still valid.
const RETRY_PAUSE: Duration = Duration::from_secs(60);
/// Google issues no token for longer.
const LIFETIME_MAX: Duration = Duration::from_secs(12 * 3600);
/// The largest response. Even a SAML assertion is far smaller.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

/// A source of access tokens.
pub(crate) struct Federation {
    file: Value,
    transport: Transport,
    token: Mutex<Option<Token>>,
}

struct Token {
    credential: Arc<GcpCredential>,
    renew_at: Instant,
    expires_at: Instant,
}

impl Federation {
    /// Checks the content of a file with credentials, without contacting anything.
    pub(crate) fn new(file: Value, transport: Transport) -> Result<Federation> {
        for field in ["audience", "subject_token_type", "token_url"] {
            text(&file, field)?;
        }
        let source = &file["credential_source"];
        // The source for AWS has a URL too, which returns no token.
        if let Some(field) = ["environment_id", "executable", "certificate"].into_iter().find(|f| !source[f].is_null())
        {
            bail!("credential_source: only a token from a file or a URL is supported (got {field})");
        }
        ensure!(
            source["file"].is_string() || source["url"].is_string(),
            "credential_source: must have a file or a url"
        );
        ensure!(file["client_id"].is_null(), "client_id: is not supported; use a workload identity pool");
        Ok(Federation { file, transport, token: Mutex::default() })
    }

    async fn renew(&self) -> Result<Token> {
        let began = Instant::now();
        let subject = self.subject_token().await.context("read the token of credential_source")?;
        let (mut bearer, mut seconds) = self.exchange(&subject).await.context("exchange the token at token_url")?;
        if let Some(url) = self.file["service_account_impersonation_url"].as_str() {
            seconds = self.file["service_account_impersonation"]["token_lifetime_seconds"].as_u64().unwrap_or(3600);
            bearer = self.impersonate(url, &bearer, seconds).await.context("impersonate the service account")?;
        }
        let lifetime = Duration::from_secs(seconds).min(LIFETIME_MAX);
        let credential = Arc::new(GcpCredential { bearer });
        Ok(Token { credential, renew_at: began + lifetime / 2, expires_at: began + lifetime })
    }

    /// Reads the other provider's token. Kubernetes replaces such a file regularly.
    async fn subject_token(&self) -> Result<String> {
        let source = &self.file["credential_source"];
        let content = if let Some(path) = source["file"].as_str().map(str::to_owned) {
            tokio::task::spawn_blocking(move || ottla_text::read(&path).context(path)).await??
        } else {
            let mut request = Request::get(text(source, "url")?);
            for (name, value) in source["headers"].as_object().into_iter().flatten() {
                request = request.header(name, value.as_str().unwrap_or_default());
            }
            self.send(request.body(HttpRequestBody::empty())?, None).await?
        };
        if source["format"]["type"] != "json" {
            return Ok(content.trim().to_owned());
        }
        Ok(text(&parse(&content)?, text(&source["format"], "subject_token_field_name")?)?.to_owned())
    }

    /// Returns a token of Google, and its lifetime in seconds.
    async fn exchange(&self, subject: &str) -> Result<(String, u64)> {
        let options =
            self.file["workforce_pool_user_project"].as_str().map(|id| json!({"userProject": id}).to_string());
        let fields = [
            ("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"),
            ("requested_token_type", "urn:ietf:params:oauth:token-type:access_token"),
            ("scope", SCOPE),
            ("audience", text(&self.file, "audience")?),
            ("subject_token_type", text(&self.file, "subject_token_type")?),
            ("subject_token", subject),
        ];
        let fields = fields.into_iter().chain(options.as_deref().map(|options| ("options", options)));
        let form = form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        let request = Request::post(text(&self.file, "token_url")?);
        let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(form.into())?;
        let response = parse(&self.send(request, Some(subject)).await?)?;
        Ok((text(&response, "access_token")?.to_owned(), response["expires_in"].as_u64().unwrap_or(3600)))
    }

    async fn impersonate(&self, url: &str, bearer: &str, seconds: u64) -> Result<String> {
        let body = json!({"scope": [SCOPE], "lifetime": format!("{seconds}s")}).to_string();
        let request = Request::post(url).header(AUTHORIZATION, format!("Bearer {bearer}"));
        let request = request.header(CONTENT_TYPE, "application/json").body(body.into())?;
        Ok(text(&parse(&self.send(request, Some(bearer)).await?)?, "accessToken")?.to_owned())
    }

    /// Returns the body of a successful response. An error has the server's explanation, without the `token` that was sent.
    async fn send(&self, request: HttpRequest, token: Option<&str>) -> Result<String> {
        let (head, body) = self.transport.call(request).await.map_err(|error| anyhow!("{error}"))?.into_parts();
        let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
        let body = body.map_err(|error| anyhow!("read the response: {error}"))?.to_bytes();
        let body = String::from_utf8_lossy(&body).into_owned();
        if head.status.is_success() {
            return Ok(body);
        }
        let refusal = parse(&body).unwrap_or_default();
        let why = refusal["error_description"].as_str().or(refusal["error"]["message"].as_str());
        let why = why.zip(token.filter(|token| !token.is_empty())).map(|(why, token)| why.replace(token, "[token]"));
        bail!("HTTP status {}{}", head.status, why.map(|why| format!(": {why}")).unwrap_or_default())
    }
}

/// Leaves out the tokens.
impl std::fmt::Debug for Federation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Federation").finish_non_exhaustive()
    }
}

#[async_trait::async_trait]
impl CredentialProvider for Federation {
    type Credential = GcpCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<GcpCredential>> {
        let mut token = self.token.lock().await;
        if let Some(token) = token.as_ref().filter(|token| Instant::now() < token.renew_at) {
            return Ok(Arc::clone(&token.credential));
        }
        let renewed = timeout(RENEWAL_MAX, self.renew()).await;
        let error = match renewed.unwrap_or_else(|_| Err(anyhow!("no token arrived within {RENEWAL_MAX:?}"))) {
            Ok(renewed) => return Ok(Arc::clone(&token.insert(renewed).credential)),
            Err(error) => format!("workload identity federation: {error:#}"),
        };
        let Some(previous) = token.as_mut().filter(|token| Instant::now() < token.expires_at) else {
            return Err(object_store::Error::Generic { store: "GCS", source: error.into() });
        };
        previous.renew_at = previous.expires_at.min(Instant::now() + RETRY_PAUSE);
        Ok(Arc::clone(&previous.credential))
    }
}

/// Parses an object. Errors do not quote the text, which holds secrets.
pub(crate) fn parse(content: &str) -> Result<Value> {
    serde_json::from_str(content).ok().filter(Value::is_object).context("the content must be a JSON object")
}

fn text<'v>(object: &'v Value, field: &str) -> Result<&'v str> {
    object[field].as_str().with_context(|| format!("{field}: must be a string"))
}
