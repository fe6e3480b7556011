//! The rules that map distinguished names to principals.

use ottla_config::PrincipalRules;

const NAME: &str = "CN=Duke,OU=ServiceUsers,O=Org,C=US";

#[test]
fn the_first_rule_that_matches_gives_the_name() {
    // The expected names are the results of Kafka's SslPrincipalMapper.
    for (rules, name, expected) in [
        ("DEFAULT", NAME, Some(NAME)),
        ("RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/", NAME, Some("Duke")),
        ("RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L, DEFAULT", NAME, Some("duke")),
        ("RULE:^CN=(.*?),OU=Admins.*$/$1/, RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U", NAME, Some("DUKE")),
        ("RULE:^CN=(.*?),OU=(.*?),O=(.*?),C=(.*?)$/$1@$2/", NAME, Some("Duke@ServiceUsers")),
        ("RULE:^CN=(.*?),OU=Admins.*$/$1/", NAME, None),
        ("RULE:^CN=(.*?),OU=(.*?),.*$/$1@$4/", NAME, Some("Duke@$4")),
        ("RULE:^CN=(.*?),OU=(.*?),.*$/$12/", NAME, Some("Duke2")),
        ("RULE:.*/user/", NAME, Some("useruser")),
        ("RULE:^CN=([^,]+).*$/a\\/$1\\$/", NAME, Some("a/Duke$")),
        ("RULE:CN=Duke/x/,DEFAULT", NAME, Some(NAME)),
        (" RULE:^CN=(.*),C=US$/$1/ ,", "CN=a\\,b,C=US", Some("a\\,b")),
    ] {
        let found = PrincipalRules::parse(rules).expect(rules).apply(name);
        assert_eq!(found.as_deref(), expected, "{rules}");
    }
}

#[test]
fn rules_that_cannot_be_followed_are_refused() {
    for (rules, why) in [
        ("", "no rule"),
        ("default", "neither"),
        ("DEFAULTS", "neither"),
        ("RULE:^CN=(.*)$/$1", "neither"),
        ("RULE:^CN=(.*)$/$1/X", "neither"),
        ("RULE:CN=(?=a)/x/", "not supported"),
        ("RULE:CN=(/x/", "not supported"),
        ("RULE:CN=.*/$1/", "has none"),
        ("RULE:CN=(.*)/$/", "a $ without a group number"),
    ] {
        let refusal = PrincipalRules::parse(rules).expect_err(rules);
        assert!(refusal.contains(why), "{rules}: {refusal}");
    }
}
