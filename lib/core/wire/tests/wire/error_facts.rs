//! Error codes and what is known about them.

use ottla_wire::ErrorCode;

#[test]
fn codes_and_errors_are_each_other() {
    for error in ErrorCode::ALL {
        assert_eq!(ErrorCode::from(error.code()), error);
    }
    assert_eq!(ErrorCode::from(9999), ErrorCode::UnknownServerError);
    assert_eq!(ErrorCode::default(), ErrorCode::None);
}

#[test]
fn a_wrong_leader_is_worth_another_try_and_a_large_message_is_not() {
    assert!(ErrorCode::NotLeaderOrFollower.is_retriable());
    assert!(!ErrorCode::MessageTooLarge.is_retriable());
    assert_eq!(ErrorCode::MessageTooLarge.to_string(), "MESSAGE_TOO_LARGE");
}
