//! ListGroups and DescribeGroups.

use ottla_vocabulary::{GroupId, MemberId};
use ottla_wire::ErrorCode;

use crate::consumer::PROTOCOL_TYPE;
use crate::group::State;
use crate::shard::Shard;
use crate::streams::GROUP_TYPE;

/// The description of a classic group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    /// `GroupIdNotFound` for an unknown group. Before version 6, the API reports a "Dead" group instead.
    pub error: ErrorCode,
    /// Whether the group was not found because it is not a classic group.
    pub is_other_type: bool,
    /// Kafka's name of the state.
    pub state: &'static str,
    /// The protocol type, such as `consumer` or `connect`.
    pub protocol_type: String,
    /// The chosen protocol, while the group is stable.
    pub protocol: String,
    /// The members.
    pub members: Vec<DescribedMember>,
}

/// The description of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribedMember {
    /// Its id.
    pub member: MemberId,
    /// The instance id of a static member.
    pub instance: Option<String>,
    /// The client id of its requests.
    pub client_id: String,
    /// The address of its requests.
    pub client_host: String,
    /// Its metadata for the chosen protocol, while the group is stable.
    pub metadata: Vec<u8>,
    /// Its assignment.
    pub assignment: Vec<u8>,
}

/// One group in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// Its id.
    pub group: GroupId,
    /// The protocol type, such as `consumer` or `connect`. Empty for a group that only has offsets.
    pub protocol_type: String,
    /// Kafka's name of the state.
    pub state: &'static str,
    /// `classic`, `consumer`, `share` or `streams`.
    pub group_type: &'static str,
}

impl<To> Shard<To> {
    pub(crate) fn describe(&self, id: &GroupId) -> Description {
        let Some(group) = self.groups.get(id) else {
            // A group that only has committed or pending offsets is an empty group without a protocol type.
            let is_other_type = self.has_typed_group(id);
            let is_simple = self.has_group(id) && !is_other_type;
            return Description {
                error: if is_simple { ErrorCode::None } else { ErrorCode::GroupIdNotFound },
                is_other_type,
                state: if is_simple { State::Empty.as_str() } else { "Dead" },
                protocol_type: String::new(),
                protocol: String::new(),
                members: Vec::new(),
            };
        };
        let is_stable = group.state == State::Stable;
        let protocol = group.protocol.clone().filter(|_| is_stable).unwrap_or_default();
        let members = group.members.values().map(|member| DescribedMember {
            member: member.id.clone(),
            instance: member.instance.clone(),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            metadata: if is_stable { member.metadata(&protocol).to_vec() } else { Vec::new() },
            assignment: member.assignment.clone(),
        });
        Description {
            error: ErrorCode::None,
            is_other_type: false,
            state: group.state.as_str(),
            protocol_type: group.protocol_type.clone().unwrap_or_default(),
            members: members.collect(),
            protocol,
        }
    }

    /// Lists the groups of this shard.
    pub fn list(&self) -> Vec<Listed> {
        let listed = |id: &GroupId, protocol_type: &str, state, group_type| Listed {
            group: id.clone(),
            protocol_type: protocol_type.to_owned(),
            state,
            group_type,
        };
        let classic = self.groups.iter().map(|(id, group)| {
            listed(id, group.protocol_type.as_deref().unwrap_or_default(), group.state.as_str(), "classic")
        });
        let simple = self.simple_groups().map(|id| listed(id, "", State::Empty.as_str(), "classic"));
        let consumers =
            self.consumers.iter().map(|(id, group)| listed(id, PROTOCOL_TYPE, group.state().as_str(), "consumer"));
        let shares = self.shares.iter().map(|(id, group)| listed(id, "share", group.stored.state(), "share"));
        let streams = self.streams.iter().map(|(id, group)| listed(id, GROUP_TYPE, group.state().as_str(), GROUP_TYPE));
        classic.chain(simple).chain(consumers).chain(shares).chain(streams).collect()
    }
}
