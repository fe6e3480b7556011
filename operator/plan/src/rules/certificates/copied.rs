//! Reads the trusted certificates and client secrets that nodes need to call an identity provider or a policy engine.
//!
//! If a Secret cannot be used, nodes keep the last copy. Without one, the listeners that depend on it are not opened.

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_pki::Certificate;
use ottla_vocabulary::Secret;

use super::stored;
use crate::model::{Authentication, CopiedFile, FileKind, Listeners, Nodes, Spec};
use crate::question::Inquiry;

/// Fills in the content of all files.
pub(super) fn find(
    spec: &Spec,
    nodes: &Nodes,
    listeners: &mut Listeners,
    inquiry: &Inquiry<'_>,
    findings: &mut Findings,
) {
    let copies: Vec<String> = nodes.pools.iter().map(|pool| names::pool_certificates(&spec.name, &pool.name)).collect();
    let mut fill = |files: &mut [CopiedFile], closed: &str| {
        let mut is_complete = true;
        for file in files {
            let Err(fault) = read(file, inquiry).map(|content| file.content = content) else { continue };
            let copy = copies.iter().find_map(|name| stored(inquiry, name)?.ok()?.data.remove(&file.entry));
            file.content = copy.and_then(|bytes| String::from_utf8(bytes).ok()).map(Secret::new);
            is_complete &= file.content.is_some();
            let (reason, outcome) = match file.content {
                Some(_) => (Reason::ListenerIncomplete, "nodes keep their last copy"),
                None => (Reason::ListenerNotOpened, closed),
            };
            findings.warn(&Subject::Kafka, reason, format!("{outcome}: {} names {fault}", file.path));
        }
        is_complete
    };
    if let Some(authorization) = &mut listeners.authorization
        && !fill(&mut authorization.files, "no listener is opened")
    {
        // Nodes would not start with a trust store that is missing.
        authorization.settings.clear();
        listeners.keep_open(|_| false);
    }
    listeners.keep_open(|listener| match &mut listener.authentication {
        Authentication::OAuth { files, .. } => fill(files, &format!("listener {} is not opened", listener.name)),
        _ => true,
    });
}

/// Returns the entries for the Secret of a pool.
pub(super) fn entries(listeners: &Listeners, is_broker: bool) -> impl Iterator<Item = (String, Vec<u8>)> {
    let of_listeners = listeners.open.iter().flat_map(move |listener| match &listener.authentication {
        Authentication::OAuth { files, .. } if is_broker => files.as_slice(),
        _ => &[],
    });
    let files = listeners.authorization.iter().flat_map(|authorization| &authorization.files).chain(of_listeners);
    files.filter_map(|file| Some((file.entry.clone(), file.content.as_ref()?.reveal().into())))
}

/// Returns the content, or `None` while a Secret has not been read yet.
fn read(file: &CopiedFile, inquiry: &Inquiry<'_>) -> Result<Option<Secret>, String> {
    // Request all Secrets in one round.
    let secrets: Vec<_> = file.sources.iter().map(|(name, _)| stored(inquiry, name)).collect();
    let mut content = String::new();
    for ((name, pattern), secret) in file.sources.iter().zip(secrets) {
        let Some(secret) = secret.transpose()? else { return Ok(None) };
        let mut entries =
            secret.data.iter().filter(|(entry, bytes)| matches(pattern, entry) && !bytes.is_empty()).peekable();
        if entries.peek().is_none() {
            return Err(format!(
                "Secret {name}, which is missing or has no entry {pattern:?}: create it in the namespace of the cluster"
            ));
        }
        for (entry, bytes) in entries {
            let text = match file.kind {
                FileKind::Password => ottla_text::decode_secret(bytes).map(String::from).map_err(|_| "UTF-8 text"),
                // Only the certificates are copied: an entry may hold a private key too.
                FileKind::Certificates => {
                    let certificates = Certificate::read_all(bytes).ok().filter(|all| !all.is_empty());
                    certificates.map(|all| all.iter().map(Certificate::pem).collect()).ok_or("certificates in PEM form")
                }
            };
            content += &text.map_err(|expected| format!("Secret {name}, whose entry {entry} must hold {expected}"))?;
        }
    }
    Ok(Some(Secret::new(content)))
}

/// Matches the name of an entry against a pattern with `*` and `?`.
fn matches(pattern: &str, entry: &str) -> bool {
    let expression = regex_lite::escape(pattern).replace(r"\*", ".*").replace(r"\?", ".");
    regex_lite::Regex::new(&format!("^{expression}$")).is_ok_and(|expression| expression.is_match(entry))
}
