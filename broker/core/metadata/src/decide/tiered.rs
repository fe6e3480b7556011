//! Refuses a default of the brokers that would compact tiered topics, whose segments in the store cannot be rewritten.

use ottla_config::Properties;
use ottla_wire::ErrorCode;

use super::{Context, Refusal};
use crate::image::{ResourceType, Settings};

const POLICY_KEY: &str = "log.cleanup.policy";

/// Validates the change of the dynamic configuration of one or all brokers from `before` to `after`.
pub(super) fn check_default_policy(
    context: Context<'_>,
    before: &Properties,
    after: &Properties,
) -> Result<(), Refusal> {
    let compacts = |policies: &str| policies.split(',').any(|policy| policy.trim() == "compact");
    let Some(policies) = after.get(POLICY_KEY) else { return Ok(()) };
    if !compacts(policies) || before.get(POLICY_KEY).is_some_and(compacts) {
        return Ok(());
    }
    let topics = context.image.configs.iter().filter(|(resource, _)| resource.kind == ResourceType::TOPIC);
    let mut affected = topics.filter(|(_, settings)| is_tiered(settings) && !settings.contains_key("cleanup.policy"));
    let Some((first, _)) = affected.next() else { return Ok(()) };
    let message = format!(
        "{POLICY_KEY}: cannot include compact while tiered topics use this default (got {policies}; found {} of them, such \
         as {}); set cleanup.policy=delete on those topics first",
        1 + affected.count(),
        first.name
    );
    Err(Refusal::new(ErrorCode::InvalidConfig, message))
}

fn is_tiered(settings: &Settings) -> bool {
    settings.get("remote.storage.enable").is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
}
