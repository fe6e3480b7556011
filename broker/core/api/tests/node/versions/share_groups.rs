//! The APIs that coordinate share groups and their state, in every version.

use super::*;
use crate::share_groups::requests::*;

pub(super) fn share_groups(law: &mut Law) {
    let groups = ["resting", "sharing", ""];
    law.holds(is!(AlterShareGroupOffsetsResponse), |_, _| groups.map(|one| alter_offsets(one, &NAMES, 1)).into());
    law.holds(is!(ShareGroupHeartbeatResponse), |_, _| [0, 99, -9].map(|epoch| heartbeat("sharing", epoch)).into());
    law.holds(is!(ShareGroupDescribeResponse), |_, _| groups.map(describe).into());
    law.holds(is!(DescribeShareGroupOffsetsResponse), |_, _| {
        groups.into_iter().flat_map(|one| [describe_offsets(one, None), describe_offsets(one, Some(&NAMES))]).collect()
    });
    law.holds(is!(DeleteShareGroupOffsetsResponse), |_, _| groups.map(|one| delete_offsets(one, &NAMES)).into());
    law.holds(is!(InitializeShareGroupStateResponse), |law, _| law.ids.map(|id| initialize_state("any", id)).into());
    law.holds(is!(WriteShareGroupStateResponse), |law, _| law.ids.map(|id| write_state("any", id)).into());
    law.holds(is!(ReadShareGroupStateResponse), |law, _| law.ids.map(|id| read_state("any", id)).into());
    law.holds(is!(ReadShareGroupStateSummaryResponse), |law, _| law.ids.map(|id| summarize_state("any", id)).into());
    law.holds(is!(DeleteShareGroupStateResponse), |law, _| law.ids.map(|id| delete_state("any", id)).into());
}
