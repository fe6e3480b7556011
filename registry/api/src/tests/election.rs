//! The leader group's messages, among members of all three registries.

use crate::leader::{Assignment, Identity};

const CONFLUENT: &[u8] =
    br#"{"host":"b","port":8081,"master_eligibility":true,"scheme":"http","version":1,"leader":false}"#;
const KARAPACE: &[u8] =
    br#"{"version":2,"karapace_version":"5","host":"a","port":8081,"scheme":"http","master_eligibility":false}"#;

fn ours(host: &str) -> Identity {
    Identity { host: host.to_owned(), port: 8081, eligible: true, scheme: "http".to_owned() }
}

#[test]
fn the_eligible_member_with_the_lowest_url_leads() {
    let metadata = ours("c").encode();
    assert_eq!(metadata, br#"{"version":1,"host":"c","port":8081,"master_eligibility":true,"scheme":"http"}"#);
    let assignment = Assignment::decide([("1", &*metadata), ("2", CONFLUENT), ("3", KARAPACE), ("4", b"?")]);
    let expected = r#"{"version":1,"error":0,"master":"2","master_identity":{"version":1,"host":"b","port":8081,"master_eligibility":true,"scheme":"http"}}"#;
    assert_eq!(String::from_utf8(assignment.encode()).unwrap(), expected);
    assert_eq!(Assignment::decode(expected.as_bytes()), Some(assignment));
}

#[test]
fn a_group_may_have_no_leader_or_duplicate_urls() {
    assert_eq!(Assignment::decide([("1", KARAPACE)]), Assignment::default());
    assert_eq!(Assignment::decode(br#"{"version":1,"error":0}"#), Some(Assignment::default()));
    let assignment = Assignment::decide([("2", &*ours("b").encode()), ("1", CONFLUENT)]);
    assert_eq!(assignment, Assignment { leader: Some(("1".to_owned(), ours("b"))), has_duplicate_urls: true });
    assert_eq!(Assignment::decode(&assignment.encode()), Some(assignment));
    assert_eq!(ours("::1").url(), "http://[::1]:8081");
}
