//! The patterns that select trusted certificates.

use ottla_connect_plan::credentials::glob;

#[test]
fn globs_match_whole_keys() {
    for (pattern, key, is_match) in [
        ("*.crt", "ca.crt", true),
        ("*.crt", "ca.crt.old", false),
        ("*.crt", "cacrt", false),
        ("ca-?.{crt,pem}", "ca-1.pem", true),
        ("ca[0-9].crt", "ca7.crt", true),
        ("ca[!0-9].crt", "ca7.crt", false),
    ] {
        assert_eq!(glob(pattern).unwrap().is_match(key), is_match, "{pattern} {key}");
    }
    assert!(glob("ca[.crt").is_none());
}
