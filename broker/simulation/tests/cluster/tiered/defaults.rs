//! A default of the brokers never makes a tiered topic a compacted one.

use ottla_simulation::cluster::Death;
use ottla_wire::ErrorCode;

use super::archive::{Archive, BROKERS, EARLIEST_LOCAL, TOPIC};
use crate::configs::{self, BROKER, set};

#[test]
fn a_default_of_compaction_is_refused_until_tiered_topics_have_their_own_policy() {
    let mut archive = Archive::start(1, "", "");
    let defaults =
        [(BROKER, "", "log.cleanup.policy", "compact"), (BROKER, "2", "log.cleanup.policy", "delete, compact")];
    assert_eq!(set(&mut archive.cluster, 1, &defaults), [ErrorCode::InvalidConfig; 2]);
    assert_eq!(set(&mut archive.cluster, 1, &[(configs::TOPIC, TOPIC, "cleanup.policy", "delete")]), [ErrorCode::None]);
    assert_eq!(set(&mut archive.cluster, 1, &defaults), [ErrorCode::None; 2]);
}

#[test]
fn a_topic_is_offloaded_although_the_files_of_its_brokers_default_to_compaction() {
    let mut archive = Archive::start(1, "", "");
    for place in BROKERS {
        archive.cluster.end(place, Death::Kill);
        archive.cluster.configure(place, "log.cleanup.policy=compact\n");
        archive.settle();
    }
    archive.write(60);
    assert_eq!(archive.offset(EARLIEST_LOCAL), 96);
    archive.check_from(0);
}
