//! The rights of the APIs that coordinate share groups and their state.

use ottla_wire::*;

use super::requests::codes_of;
use super::{CLUSTER, GROUP, Row, answer, codes, row};
use crate::share_groups::requests::*;
use crate::world::read;

const NAMES: &[&str] = &["flights", "nowhere"];
const TOPIC: &str = "TOPIC_AUTHORIZATION_FAILED";
const CHANGED: &str = "NONE NONE UNKNOWN_TOPIC_OR_PARTITION";
const UNCHANGED: &str = "NONE TOPIC_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED";
const DESCRIBE: &[&str] = &["Describe Group", "Describe Topic"];

macro_rules! between_brokers {
    ($request:expr, $response:ident, $version:expr) => {
        row(
            stringify!($response),
            |world| {
                let topic = world.node.image().topics.by_text("flights").unwrap().id.0;
                codes_of!(world, $request("any", topic), $response, $version)
            },
            &["ClusterAction Cluster"],
            "NONE",
            &[CLUSTER],
        )
    };
}

/// Later rows use the state of earlier ones.
#[rustfmt::skip] // one request a line or two
pub(super) const ROWS: &[Row] = &[
    row("AlterShareGroupOffsets", |world| codes_of!(world, alter_offsets("sharing", NAMES, 0), AlterShareGroupOffsetsResponse, 0),
        &["Read Group", "Read Topic"], CHANGED, &[GROUP, UNCHANGED]),
    row("DescribeShareGroupOffsets", |world| codes_of!(world, describe_offsets("sharing", Some(NAMES)), DescribeShareGroupOffsetsResponse, 1),
        DESCRIBE, "NONE NONE NONE", &[GROUP, "TOPIC_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED NONE"]),
    row("DescribeShareGroupOffsets of all", |world| codes_of!(world, describe_offsets("sharing", None), DescribeShareGroupOffsetsResponse, 1),
        DESCRIBE, "NONE NONE NONE", &[GROUP, "NONE"]),
    row("DeleteShareGroupOffsets", |world| codes_of!(world, delete_offsets("sharing", NAMES), DeleteShareGroupOffsetsResponse, 0),
        &["Delete Group", "Read Topic"], CHANGED, &[GROUP, UNCHANGED]),
    row("ShareGroupHeartbeat", join, &["Read Group", "Describe Topic"], "NONE", &[GROUP, TOPIC]),
    row("ShareGroupDescribe", |world| codes_of!(world, describe("sharing"), ShareGroupDescribeResponse, 1), DESCRIBE, "NONE", &[GROUP, TOPIC]),
    row("DescribeGroups for the last rebalance", last_rebalance, DESCRIBE, "NONE reason", &[GROUP, "NONE"]),
    row("FindCoordinator of a share partition", |world| codes_of!(world, find_state(Default::default()), FindCoordinatorResponse, 6),
        &["ClusterAction Cluster"], "NONE NONE", &["NONE CLUSTER_AUTHORIZATION_FAILED"]),
    between_brokers!(initialize_state, InitializeShareGroupStateResponse, 0),
    between_brokers!(read_state, ReadShareGroupStateResponse, 0),
    between_brokers!(write_state, WriteShareGroupStateResponse, 1),
    between_brokers!(summarize_state, ReadShareGroupStateSummaryResponse, 1),
    between_brokers!(delete_state, DeleteShareGroupStateResponse, 0),
];

/// Joins twice, because only the second heartbeat gets partitions.
fn join(world: &mut crate::world::World) -> String {
    answer(world, &heartbeat("sharing", 0), 1);
    codes_of!(world, heartbeat("sharing", 0), ShareGroupHeartbeatResponse, 1)
}

fn last_rebalance(world: &mut crate::world::World) -> String {
    let groups = vec!["sharing".into()].into();
    let bytes = answer(world, &DescribeGroupsRequest { groups, only_last_rebalance: true, ..Default::default() }, 6);
    let response: DescribeGroupsResponse<'_> = read(&bytes, 6);
    let has_reason = response.groups.iter().any(|group| !group.rebalance_reason.is_empty());
    codes(&response) + if has_reason { " reason" } else { "" }
}
