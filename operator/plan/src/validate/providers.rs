//! The configuration providers that Strimzi declares on every node. Without its provider, the text of a placeholder would
//! be the value, even of a password.

use std::collections::BTreeMap;

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::PROVIDERS;

use crate::model::{Authentication, Draft};

const ENVIRONMENT: &str = "strimzienv";
/// These read Strimzi's image or the API server, and Ottla's nodes have neither.
const UNAVAILABLE: [&str; 3] = ["strimzifile", "strimzidir", "strimzisecrets"];

/// Declares `strimzienv` if a setting uses it, and refuses Strimzi's other providers unless the user has declared them.
pub(super) fn declare(draft: &mut Draft, findings: &mut Findings) {
    let mut places = vec![("spec.kafka.config".to_owned(), &draft.config)];
    for listener in &draft.listeners {
        if let Authentication::Custom { settings, .. } = &listener.authentication {
            places.push((format!("{}.authentication.listenerConfig", listener.path), settings));
        }
    }
    let declared = draft.config.get(PROVIDERS).map_or("", String::as_str).split(',');
    let mut declared: Vec<&str> = declared.map(str::trim).filter(|name| !name.is_empty()).collect();
    let find = |provider: &str| {
        let found = places.iter().find_map(|(path, settings)| Some((path, first_use(settings, provider)?)));
        found.filter(|_| !declared.contains(&provider))
    };
    for provider in UNAVAILABLE {
        let Some((path, key)) = find(provider) else { continue };
        let message = format!(
            "{path}[{key:?}] uses the provider {provider}, which brokers do not have; set a variable in \
             template.kafkaContainer.env, and write ${{{ENVIRONMENT}:NAME}}"
        );
        findings.refuse_as(&Subject::Kafka, Reason::NotSupported, message);
    }
    if find(ENVIRONMENT).is_some() {
        declared.push(ENVIRONMENT);
        let class = "org.apache.kafka.common.config.provider.EnvVarConfigProvider".to_owned();
        let settings =
            [(PROVIDERS.to_owned(), declared.join(",")), (format!("{PROVIDERS}.{ENVIRONMENT}.class"), class)];
        draft.config.extend(settings);
    }
}

/// Returns the first key whose value needs a provider. Brokers resolve the options of OAuth without one.
fn first_use<'a>(settings: &'a BTreeMap<String, String>, provider: &str) -> Option<&'a String> {
    let start = format!("${{{provider}:");
    let needs_provider = |(_, value): &(&String, &String)| {
        value.split_whitespace().any(|option| option.contains(&start) && !option.starts_with("oauth."))
    };
    settings.iter().find(needs_provider).map(|(key, _)| key)
}
