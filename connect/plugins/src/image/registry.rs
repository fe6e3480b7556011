//! One repository of a registry, through the OCI distribution API: manifests, blobs and logins.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail, ensure};
use aws_lc_rs::digest::SHA256;
use hyper::header::{ACCEPT, CONTENT_TYPE, LOCATION, WWW_AUTHENTICATE};
use hyper::{Method, StatusCode};
use serde_json::Value;

use super::reference::Reference;
use super::{DOCKER_INDEX, DOCKER_MANIFEST, OCI_INDEX, OCI_MANIFEST};
use crate::credentials::{Credentials, Login};
use crate::digest::{Hashing, sha256};
use crate::http::{self, Call, Http, Payload, Response, Url};

/// The largest manifest, configuration or token. Registries accept manifests of up to 4 MiB.
const DOCUMENT_BYTES_MAX: u64 = 4 << 20;

/// A repository, and the authorization that its registry granted.
pub(super) struct Repository<'a> {
    http: &'a Http,
    /// The URL of the API's root.
    root: Url,
    name: String,
    login: Option<Login>,
    is_insecure: bool,
    /// The permissions to ask a token server for.
    scopes: Vec<String>,
    authorization: Option<String>,
}

impl<'a> Repository<'a> {
    /// Prepares to use the repository of `image`. With `is_insecure`, a registry without TLS is reached by plain HTTP.
    pub(super) fn open(
        http: &'a Http,
        image: &Reference,
        credentials: &Credentials,
        is_insecure: bool,
        scopes: Vec<String>,
    ) -> Result<Self> {
        let Reference { registry, host, repository, .. } = image;
        let mut root = Url::parse(&format!("https://{host}/v2/"))?;
        if is_insecure {
            let plain = Url::parse(&format!("http://{host}/v2/"))?;
            let responds =
                |url: &Url| http.send(Call { is_insecure, ..Call::new(Method::GET, url.clone()) }).map(|_| url.clone());
            root = http::retry(|| responds(&root).or_else(|_| responds(&plain)))?;
        }
        let login = credentials.find(&format!("{registry}/{repository}")).cloned();
        Ok(Self { http, root, name: repository.clone(), login, is_insecure, scopes, authorization: None })
    }

    /// Returns the media type and the content of a manifest or an index. `version` is a tag or a digest.
    pub(super) fn manifest(&mut self, version: &str) -> Result<(String, Value)> {
        let accepted = [OCI_INDEX, OCI_MANIFEST, DOCKER_INDEX, DOCKER_MANIFEST].join(", ");
        let call = Call { header: Some((ACCEPT, &accepted)), ..self.call(Method::GET, "manifests", version)? };
        let (media_type, bytes) = http::retry(|| {
            let response = self.expect(&call, StatusCode::OK)?;
            let media_type = response.header(&CONTENT_TYPE).and_then(|it| it.split(';').next()).map(str::to_owned);
            Ok((media_type.unwrap_or_default(), response.bytes(DOCUMENT_BYTES_MAX)?))
        })?;
        if version.contains(':') {
            verify(version, &sha256(&bytes))?;
        }
        Ok((media_type, serde_json::from_slice(&bytes).context("the registry sent a manifest that is not JSON")?))
    }

    pub(super) fn put_manifest(&mut self, version: &str, media_type: &str, content: &[u8]) -> Result<()> {
        let call = Call {
            header: Some((CONTENT_TYPE, media_type)),
            payload: Payload::Bytes(content),
            ..self.call(Method::PUT, "manifests", version)?
        };
        http::retry(|| self.expect(&call, StatusCode::CREATED).map(drop))
    }

    /// Returns a blob that holds JSON.
    pub(super) fn document(&mut self, digest: &str) -> Result<Value> {
        let bytes = http::retry(|| self.copy_blob(digest, Vec::new(), DOCUMENT_BYTES_MAX))?;
        serde_json::from_slice(&bytes).with_context(|| format!("the blob {digest} is not JSON"))
    }

    pub(super) fn download(&mut self, digest: &str, bytes: u64, file: &Path) -> Result<()> {
        http::retry(|| self.copy_blob(digest, File::create(file)?, bytes).map(drop))
    }

    pub(super) fn has_blob(&mut self, digest: &str) -> Result<bool> {
        let call = self.call(Method::HEAD, "blobs", digest)?;
        // A refusal is reported by the upload that follows, whose response has a body with the reason.
        http::retry(|| Ok(self.send(&call)?.status() == StatusCode::OK))
    }

    /// Asks the registry to share a blob of its repository `from`, and returns whether it did.
    pub(super) fn mount(&mut self, digest: &str, from: &str) -> Result<bool> {
        let mut call = self.call(Method::POST, "blobs", "uploads/")?;
        call.url = call.url.with_query(&[("mount", digest), ("from", from)]);
        http::retry(|| Ok(self.send(&call)?.status() == StatusCode::CREATED))
    }

    pub(super) fn upload(&mut self, digest: &str, payload: Payload<'_>) -> Result<()> {
        let begin = self.call(Method::POST, "blobs", "uploads/")?;
        http::retry(|| {
            let begun = self.expect(&begin, StatusCode::ACCEPTED)?;
            let mut url = begun.url.join(begun.header(&LOCATION).context("the registry sent no upload location")?)?;
            // A registry behind a proxy that ends TLS often believes that it speaks plain HTTP.
            if url.has_authority_of(&self.root) {
                url = Url::parse(&format!("{}{}", self.root.origin(), url.target()))?;
            }
            ensure!(
                url.is_tls() || self.is_insecure,
                "the registry asks for an upload to {url}, which is not encrypted"
            );
            let call = Call {
                header: Some((CONTENT_TYPE, "application/octet-stream")),
                payload,
                is_insecure: self.is_insecure,
                ..Call::new(Method::PUT, url.with_query(&[("digest", digest)]))
            };
            self.expect(&call, StatusCode::CREATED).map(drop)
        })
    }

    fn copy_blob<W: Write>(&mut self, digest: &str, sink: W, bytes_max: u64) -> Result<W> {
        let call = self.call(Method::GET, "blobs", digest)?;
        let mut sink = Hashing::new(&SHA256, sink);
        self.expect(&call, StatusCode::OK)?.copy_to(&mut sink, bytes_max)?;
        let (sink, sum) = sink.finish();
        verify(digest, &sum).map(|()| sink)
    }

    fn call(&self, method: Method, collection: &str, item: &str) -> Result<Call<'static>> {
        let url = self.root.join(&format!("/v2/{}/{collection}/{item}", self.name))?;
        Ok(Call { is_insecure: self.is_insecure, ..Call::new(method, url) })
    }

    fn expect(&mut self, call: &Call<'_>, status: StatusCode) -> Result<Response<'a>> {
        let response = self.send(call)?;
        if response.status() == status { Ok(response) } else { Err(self.refusal(response)) }
    }

    /// Sends a request, and logs in if the registry asks for it. That also replaces an expired token.
    fn send(&mut self, call: &Call<'_>) -> Result<Response<'a>> {
        let (http, root) = (self.http, self.root.clone());
        let send = |authorization: &Option<String>| {
            let authorization = authorization.clone().filter(|_| call.url.has_origin_of(&root));
            http.send(Call { authorization, ..call.clone() })
        };
        let response = send(&self.authorization)?;
        // A server that a redirect led to must not obtain the login by sending a challenge of its own.
        let is_challenge = response.status() == StatusCode::UNAUTHORIZED && response.url.has_origin_of(&root);
        let Some(challenge) = response.header(&WWW_AUTHENTICATE).filter(|_| is_challenge) else { return Ok(response) };
        let (scheme, parameters) = parse_challenge(challenge);
        self.authorization = match scheme.as_str() {
            "bearer" => Some(format!("Bearer {}", self.token(&parameters)?)),
            _ => self.login.as_ref().map(Login::basic),
        };
        send(&self.authorization)
    }

    fn token(&self, challenge: &BTreeMap<String, String>) -> Result<String> {
        let realm =
            Url::parse(challenge.get("realm").map_or("", String::as_str)).context("the registry's token server")?;
        ensure!(
            realm.is_tls() || self.is_insecure,
            "the registry's token server {realm} is not encrypted. Set insecure"
        );
        let service = challenge.get("service").map(|service| ("service", service.as_str()));
        let query: Vec<_> =
            service.into_iter().chain(self.scopes.iter().map(|scope| ("scope", scope.as_str()))).collect();
        let response = self.http.send(Call {
            authorization: self.login.as_ref().map(Login::basic),
            is_insecure: self.is_insecure,
            ..Call::new(Method::GET, realm.with_query(&query))
        })?;
        if response.status() != StatusCode::OK {
            return Err(self.refusal(response));
        }
        let granted: Value = serde_json::from_slice(&response.bytes(DOCUMENT_BYTES_MAX)?).unwrap_or_default();
        let token = granted["token"].as_str().or(granted["access_token"].as_str());
        token.map(str::to_owned).with_context(|| format!("the token server {realm} sent no token"))
    }

    fn refusal(&self, response: Response<'_>) -> anyhow::Error {
        let status = response.status();
        let server = response.url.authority().to_owned();
        let body: Option<Value> =
            response.bytes(DOCUMENT_BYTES_MAX).ok().and_then(|it| serde_json::from_slice(&it).ok());
        let reason = body.as_ref().and_then(|body| body["errors"][0]["message"].as_str());
        let reason = reason.map(|reason| format!(" ({reason:.300})")).unwrap_or_default();
        let remedy = match (status.as_u16(), &self.login) {
            (401 | 403, Some(login)) => {
                format!("Check the password of {:?} and its rights to {}", login.user, self.name)
            }
            (401 | 403, None) => format!("Add a login for {} to the push or pull Secret", self.root.authority()),
            (404, _) => "Check the image's name, and that its repository exists".to_owned(),
            _ => "Check the registry's log".to_owned(),
        };
        anyhow!("{server} responded with {status}{reason}. {remedy}")
    }
}

fn verify(digest: &str, sum: &str) -> Result<()> {
    if digest.strip_prefix("sha256:") != Some(sum) {
        bail!("the registry sent content with the digest sha256:{sum} for {digest}. Check the registry");
    }
    Ok(())
}

/// Splits a `WWW-Authenticate` header into its scheme and its parameters, both with lower-case names.
fn parse_challenge(header: &str) -> (String, BTreeMap<String, String>) {
    let (scheme, mut rest) = header.split_once(' ').unwrap_or((header, ""));
    let mut parameters = BTreeMap::new();
    while let Some((name, after)) = rest.split_once('=') {
        let (after, end) = after.strip_prefix('"').map_or((after, ','), |quoted| (quoted, '"'));
        let (value, after) = after.split_once(end).unwrap_or((after, ""));
        parameters.insert(name.trim_matches([',', ' ']).to_lowercase(), value.to_owned());
        rest = after;
    }
    (scheme.to_lowercase(), parameters)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comma_inside_quotes_does_not_end_a_parameter() {
        let (scheme, parameters) = parse_challenge(r#"Bearer scope="a:pull,push", Realm="https://a/?b=c",service=d"#);
        let expected = [("realm", "https://a/?b=c"), ("scope", "a:pull,push"), ("service", "d")];
        assert_eq!(scheme, "bearer");
        assert_eq!(parameters, expected.map(|(name, value)| (name.to_owned(), value.to_owned())).into());
    }
}
