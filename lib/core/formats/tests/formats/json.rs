//! Tests of JSON Schema, through the crate's public interface.

mod hostile;
mod laws;
mod parsing;

use ottla_formats::{Budget, Dependency, Error, Format, Limits, Policy, Reason, Schema, Validation};

/// Expands a short notation to JSON: words need no quotes, and other strings have single ones.
fn json(short: &str) -> String {
    let token = regex_lite::Regex::new(r"'[^']*'|[-\w$.+]+").unwrap();
    let quote = |found: &regex_lite::Captures<'_>| match &found[0] {
        word if ["true", "false", "null"].contains(&word) || word.parse::<f64>().is_ok() => word.to_owned(),
        word => format!("{:?}", word.trim_matches('\'')),
    };
    let with_draft = short
        .replace("@4", "$schema:'http://json-schema.org/draft-04/schema#'")
        .replace("@2019", "$schema:'https://json-schema.org/draft/2019-09/schema'")
        .replace("@2020", "$schema:'https://json-schema.org/draft/2020-12/schema'");
    token.replace_all(&with_draft, quote).into_owned()
}

fn parse_with(text: &str, dependencies: &[Dependency<'_>], validation: Validation) -> Result<Schema, Error> {
    Schema::parse(Format::Json, text, dependencies, validation, &Limits::default())
}

fn parse(text: &str) -> Schema {
    parse_with(text, &[], Validation::New).unwrap_or_else(|error| panic!("{text}: {error}"))
}

fn reasons(old: &Schema, new: &Schema, policy: Policy) -> Result<Vec<Reason>, Error> {
    new.reads(old, policy, &mut Budget::new(&Limits::default()))
}

/// Returns "ok", or each rule with its path.
fn verdict(old: &Schema, new: &Schema, policy: Policy) -> String {
    let reasons = reasons(old, new, policy).unwrap();
    let listed: Vec<String> = reasons.iter().map(|reason| format!("{} {}", reason.rule, reason.path)).collect();
    if listed.is_empty() { "ok".to_owned() } else { listed.join(", ") }
}

#[test]
fn every_row_of_the_table_of_rules_holds() {
    let mut wrong = Vec::new();
    for row in include_str!("json/rules.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let [old, new, expected] = row.split(" | ").map(str::trim).collect::<Vec<_>>()[..] else { panic!("{row}") };
        let (old, new) = (parse(&json(old)), parse(&json(new)));
        let expected = expected.strip_suffix(" unless lenient").map_or((expected, expected), |strict| (strict, "ok"));
        let found = (verdict(&old, &new, Policy::Strict), verdict(&old, &new, Policy::Lenient));
        if (found.0.as_str(), found.1.as_str()) != expected {
            wrong.push(format!("{row}\n  got {found:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_refusal_that_surprises_names_its_remedy() {
    let (old, new) = (parse(&json("{type:object}")), parse(&json("{type:object,properties:{age:{type:integer}}}")));
    assert_eq!(
        reasons(&old, &new, Policy::Strict).unwrap()[0].message(true),
        "{errorType:'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL', description:'The property at path '#/properties/age' is \
         only in the new schema, but the old schema has an open content model, which allows any value there', \
         additionalInfo:'the compatibilityPolicy LENIENT allows this change'}"
    );
}
