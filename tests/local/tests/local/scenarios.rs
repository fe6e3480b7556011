//! Runs all scripts of `tests/scenarios` with local processes. `tests/end-to-end` also runs some on a real Kubernetes.
//!
//! `OTTLA_ACCEPT=1 cargo test -p ottla-test-local scenarios::` accepts the final statuses. Review the diff.

use std::collections::BTreeSet;

use ottla_test_scenarios::{scenarios, scripts};

scenarios! { ottla_test_local::play:
    a_bridge_carries_records_and_a_registry_guards_their_schemas
    a_hibernated_cluster_has_no_nodes_and_wakes_with_everything
    a_killed_broker_comes_back_with_every_record_and_every_offset
    a_paused_cluster_is_left_alone_until_it_is_not
    a_rebalance_empties_a_broker_and_fills_it_again_under_load
    a_setting_restarts_brokers_only_if_they_read_it_at_their_start
    a_topic_grows_changes_its_configuration_and_never_shrinks
    a_user_gets_a_certificate_and_is_told_what_its_cluster_lacks
    a_wrong_field_is_named_and_the_running_cluster_stays_as_it_was
    groups_depend_on_no_single_broker_once_there_are_three
    nodes_leave_and_pools_replace_each_other_under_load
    scaling_fills_new_brokers_and_empties_leaving_ones
    three_brokers_from_the_age_of_zookeeper_can_lose_any_one
    topics_are_adopted_have_one_owner_and_can_be_left_alone
    what_cannot_be_served_safely_is_not_opened
}

#[test]
fn every_script_is_played() {
    let files = std::fs::read_dir(scripts()).expect("the scripts are there").flatten().map(|file| file.path());
    let files = files.filter(|file| file.extension().is_some_and(|end| end == "txt"));
    let names: BTreeSet<String> =
        files.map(|file| file.file_stem().unwrap_or_default().to_string_lossy().into_owned()).collect();
    assert_eq!(names, SCENARIOS.iter().map(|name| (*name).to_owned()).collect());
}
