//! `sasl.kerberos.principal.to.local.rules` gives the same names as Kafka's `KerberosShortNamer`.

use std::path::Path;

use ottla_config::kerberos_rules::KerberosRules;
use ottla_harness::java::{self, Jars};

const NAMES: [&str; 6] =
    ["alice@A.COM", "Anna.a@B.ORG", "kafka/host.a@A.COM", "App/admin@B.ORG", "a/b/c@A.COM", "bob@a.com"];

/// Returns every combination of the parts of a rule, and some invalid rules.
fn rules() -> Vec<String> {
    let parts: [&[&str]; 4] = [
        &["RULE:[1:$1]", "RULE:[1:$1@$0]", "RULE:[2:$1@$0]", "RULE:[2:x$2-$1]", "RULE:[3:$1]"],
        &["", r"(.*@B\.ORG)", "(a|k.*)"],
        &["", "s/@.*//", "s/a/_/", "s/a/_/g", "s/.*/x/g", r"s/(\w)(\w+).*/$2\$$12/"],
        &["", "/L", "U", ",DEFAULT"],
    ];
    let extend = |rules: Vec<String>, ends: &[&str]| {
        rules.iter().flat_map(|rule| ends.iter().map(move |end| format!("{rule}{end}"))).collect()
    };
    let mut rules = parts.into_iter().fold(vec![String::new()], extend);
    let odd = "DEFAULT default DEFAULT/L RULE:[1:$2] RULE:[1:$] RULE:[:$1] RULE:[1:$1]s/a/b RULE:[1:$1]((a)) RULE:[1:$1]s/(.)/$2/";
    rules.extend(odd.split(' ').map(str::to_owned));
    rules
}

#[test]
#[ignore = "needs java"]
fn kerberos_names_are_shortened_as_by_kafka() {
    let rules = rules();
    let cases: Vec<[&str; 2]> = rules.iter().flat_map(|rules| NAMES.map(|name| [rules.as_str(), name])).collect();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/java/ShortNames.java");
    let output = java::compiled(Jars::Kafka, &[source], "ShortNames").unwrap().args(cases.concat()).output().unwrap();
    let expected = String::from_utf8(output.stdout).unwrap();
    assert_eq!(expected.lines().count(), cases.len());
    assert!(200 < expected.split_whitespace().count(), "many rules match");
    for ([rules, name], expected) in cases.into_iter().zip(expected.lines()) {
        let (components, realm) = name.split_once('@').unwrap();
        let components: Vec<String> = components.split('/').map(str::to_owned).collect();
        let parsed = KerberosRules::parse(rules.split(',').map(str::to_owned).collect());
        let found = parsed.ok().and_then(|rules| rules.apply(&components, realm, "A.COM"));
        assert_eq!(found.unwrap_or_default(), expected, "{rules} of {name}");
    }
}
