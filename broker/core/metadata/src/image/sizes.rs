//! Estimates the memory of the metadata whose size clients choose: settings, quotas, credentials, tokens and the names in ACLs.

use ottla_authorization::Rule;
use ottla_vocabulary::TopicId;
use ottla_wire::{ClientQuotaRecord, ConfigRecord, MetadataRecord};

use super::{Account, Image, Resource, ResourceType, Token, access_rules, quotas};

/// An entry of a map with its allocations, apart from its text.
const ENTRY_BYTES: usize = 160;
/// An entry that holds a further map, or several keys.
const NESTED_BYTES: usize = 640;
/// A quota has an entity, a map of values, and a place in the index.
const QUOTA_BYTES: usize = 2 * NESTED_BYTES;
/// Text is also in snapshots while they are written or loaded.
const TEXT_COPIES: usize = 2;

/// Returns by how much a record will change [`Image::setting_bytes`].
pub(crate) fn growth(image: &Image, record: &MetadataRecord<'_>) -> isize {
    let credential = |user: &str, mechanism| {
        let known = image.credentials.get(&Account { user: user.to_owned(), mechanism });
        known.map_or(0, |credential| credential_bytes(user, &credential.salt))
    };
    let token = |id: &str| image.tokens.get(&id.to_owned()).map_or(0, |token| token_bytes(token));
    let rule = |id| image.access_rules.get(id).map_or(0, |rule| rule_bytes(rule));
    let [before, after] = match record {
        MetadataRecord::Config(record) => config_change(image, record),
        MetadataRecord::ClientQuota(record) => quota_change(image, record),
        MetadataRecord::UserScramCredential(new) => {
            [credential(&new.name, new.mechanism), credential_bytes(&new.name, &new.salt)]
        }
        MetadataRecord::RemoveUserScramCredential(old) => [credential(&old.name, old.mechanism), 0],
        MetadataRecord::DelegationToken(new) => [token(&new.token_id), token_bytes(&Token::from_record(new))],
        MetadataRecord::RemoveDelegationToken(old) => [token(&old.token_id), 0],
        MetadataRecord::AccessControlEntry(new) => [rule(new.id), rule_bytes(&access_rules::from_record(new))],
        MetadataRecord::RemoveAccessControlEntry(old) => [rule(old.id), 0],
        MetadataRecord::RemoveTopic(old) => {
            let topic = image.topics.get(TopicId(old.topic_id));
            [topic.map_or(0, |topic| all_settings_bytes(image, &Resource::topic(topic.name.as_str()))), 0]
        }
        _ => [0, 0],
    };
    after.cast_signed() - before.cast_signed()
}

/// A resource itself counts with its only setting.
fn config_change(image: &Image, record: &ConfigRecord<'_>) -> [usize; 2] {
    let resource = Resource::new(ResourceType(record.resource_type), record.resource_name.as_ref());
    let has_others = image.configs.get(&resource).is_some_and(|all| all.keys().any(|key| *key != record.name));
    let bytes = |value| setting_bytes(&resource, &record.name, value) + if has_others { 0 } else { NESTED_BYTES };
    [image.configs.value(&resource, &record.name), record.value.as_deref()].map(|value| value.map_or(0, bytes))
}

fn all_settings_bytes(image: &Image, resource: &Resource) -> usize {
    let Some(settings) = image.configs.get(resource) else { return 0 };
    NESTED_BYTES + settings.iter().map(|(key, value)| setting_bytes(resource, key, value)).sum::<usize>()
}

fn setting_bytes(resource: &Resource, key: &str, value: &str) -> usize {
    ENTRY_BYTES + TEXT_COPIES * (resource.name.len() + key.len() + value.len())
}

fn quota_change(image: &Image, record: &ClientQuotaRecord<'_>) -> [usize; 2] {
    let entity = quotas::entity_of(record);
    let names: usize = entity.parts().filter_map(|(_, name)| name).map(str::len).sum();
    let bytes = QUOTA_BYTES + 2 * TEXT_COPIES * names;
    [image.quotas.get(&entity, &record.key).is_some(), !record.remove].map(|is_set| if is_set { bytes } else { 0 })
}

fn credential_bytes(user: &str, salt: &[u8]) -> usize {
    NESTED_BYTES + TEXT_COPIES * (user.len() + salt.len())
}

fn token_bytes(token: &Token) -> usize {
    let parties = token.parties().map(|party| ENTRY_BYTES + TEXT_COPIES * (party.kind().len() + party.name().len()));
    NESTED_BYTES + parties.sum::<usize>()
}

fn rule_bytes(rule: &Rule) -> usize {
    TEXT_COPIES * (rule.pattern.name.len() + rule.principal.len() + rule.host.len())
}
