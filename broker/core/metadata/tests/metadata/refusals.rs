//! Refusals that are too costly or impossible to reach with a scenario.

use ottla_balance::{Candidate, Placer};
use ottla_metadata::decide::create_acls::{RULES_MAX, check_count};
use ottla_metadata::decide::place::place;
use ottla_vocabulary::NodeId;
use ottla_wire::ErrorCode;

#[test]
fn a_full_cluster_takes_no_new_acls() {
    assert_eq!(check_count(RULES_MAX - 2, 2), Ok(()));
    assert_eq!(check_count(RULES_MAX - 2, 3).unwrap_err().code, ErrorCode::PolicyViolation);
    assert_eq!(check_count(RULES_MAX + 1, 0), Ok(()), "repeating an existing rule is never an error");
}

#[test]
fn impossible_placements_are_refused_with_kafkas_messages() {
    let message = |fenced: &[bool], factor| {
        let broker = |(id, is_fenced)| Candidate {
            id: NodeId(id),
            rack: None,
            is_fenced,
            is_emptied: false,
            used_percent: None,
            replicas: 0,
            leaders: 0,
        };
        let mut placer = Placer::new((1..).zip(fenced.iter().copied()).map(broker));
        place(&mut placer, None, 1, factor, &mut || 0).unwrap_err().message.unwrap().into_owned()
    };
    assert!(message(&[false], 3).contains("of 3 cannot be reached because only 1 broker(s) are registered"));
    assert!(message(&[false], 0).contains("must be positive"));
    assert!(message(&[true], 1).starts_with("All brokers are currently fenced"));
    assert!(message(&[], 1).starts_with("All brokers are currently fenced"));
}
