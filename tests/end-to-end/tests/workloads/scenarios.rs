//! Runs some of the scripts of `tests/scenarios` on a real Kubernetes. `tests/local` runs all of them with local
//! processes. Ending with the same statuses in both places shows that the local results carry over to Kubernetes.

use ottla_test_end_to_end::Namespace;
use ottla_test_scenarios::{play, scenarios};

scenarios! { plays:
    a_bridge_carries_records_and_a_registry_guards_their_schemas
    a_killed_broker_comes_back_with_every_record_and_every_offset
    a_wrong_field_is_named_and_the_running_cluster_stays_as_it_was
    topics_are_adopted_have_one_owner_and_can_be_left_alone
}

fn plays(name: &str) {
    let short: Vec<&str> = name.split('_').take(4).collect();
    let namespace = Namespace::new(&short.join("-"));
    play(&namespace, name).unwrap_or_else(|error| panic!("{error:#}"));
    namespace.discard().unwrap();
}
