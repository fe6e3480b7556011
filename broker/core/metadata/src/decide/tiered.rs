//! Keeps tiered topics from inheriting a dynamic default of compaction, whichever of the two is set first.
//!
//! The controller's own configuration, with which topics are validated, cannot tell. It lacks the defaults of single brokers,
//! and those that are not committed yet.

use ottla_config::Properties;
use ottla_wire::ErrorCode;

use super::Refusal;
use super::configs::is_on;
use crate::image::{Image, Resource, ResourceType};

const POLICY_KEY: &str = "log.cleanup.policy";
const TIERED_KEY: &str = "remote.storage.enable";

/// The accepted changes of one request, which the image does not have yet.
#[derive(Default)]
pub(super) struct DefaultPolicy {
    /// A new default that compacts.
    compacting: Option<String>,
    /// The tiered topics that begin to use the default.
    topics: Vec<String>,
}

impl DefaultPolicy {
    /// Validates and notes the change of a resource from `before` to `after`.
    pub(super) fn admit(
        &mut self,
        image: &Image,
        resource: &Resource,
        before: &Properties,
        after: &Properties,
    ) -> Result<(), Refusal> {
        if resource.kind == ResourceType::TOPIC && uses_default(after) && !uses_default(before) {
            self.check_topic(image)?;
            self.topics.push(resource.name.clone());
        } else if resource.kind == ResourceType::BROKER
            && let Some(policies) = after.get(POLICY_KEY).filter(|policies| compacts(policies))
            && !before.get(POLICY_KEY).is_some_and(compacts)
        {
            self.check_default(image, policies)?;
            self.compacting = Some(policies.to_owned());
        }
        Ok(())
    }

    fn check_topic(&self, image: &Image) -> Result<(), Refusal> {
        let brokers = image.cluster.brokers.keys().map(|id| Resource::broker(*id)).chain([Resource::all_brokers()]);
        let stored = brokers.filter_map(|one| image.configs.value(&one, POLICY_KEY)).find(|one| compacts(one));
        let Some(policies) = stored.or(self.compacting.as_deref()) else { return Ok(()) };
        let message = format!(
            "cleanup.policy: cannot include compact for a tiered topic (got {policies} from a broker's {POLICY_KEY}); set \
             cleanup.policy=delete on the topic"
        );
        Err(Refusal::new(ErrorCode::InvalidConfig, message))
    }

    fn check_default(&self, image: &Image, policies: &str) -> Result<(), Refusal> {
        let topics = image.configs.iter().map(|(resource, _)| resource).filter(|one| one.kind == ResourceType::TOPIC);
        let stored = topics.filter(|topic| uses_default(&image.configs.properties(topic)));
        let mut affected = stored.map(|topic| &topic.name).chain(&self.topics);
        let Some(first) = affected.next() else { return Ok(()) };
        let message = format!(
            "{POLICY_KEY}: cannot include compact while tiered topics use this default (got {policies}; found {} of them, \
             such as {first}); set cleanup.policy=delete on those topics first",
            1 + affected.count()
        );
        Err(Refusal::new(ErrorCode::InvalidConfig, message))
    }
}

/// Returns whether a topic is tiered, and has no policy of its own.
fn uses_default(overrides: &Properties) -> bool {
    is_on(overrides, TIERED_KEY) && overrides.get("cleanup.policy").is_none()
}

fn compacts(policies: &str) -> bool {
    policies.split(',').any(|policy| policy.trim() == "compact")
}
