//! Schemas that are built to exhaust time, memory or the stack, and large ones that must still work.

use ottla_formats::{Error, Limit, Policy, Validation};

use super::{json, parse, parse_with, reasons, verdict};

fn joined(numbers: impl Iterator<Item = usize>, text: impl Fn(usize) -> String) -> String {
    numbers.map(text).collect::<Vec<_>>().join(",")
}

/// Returns definitions that each refer to the next where `body` has `NEXT`.
fn chain(length: usize, body: &str, last: &str) -> String {
    let body = json(body);
    let link =
        |index| format!(r#""{index}":{}"#, body.replace(r#""NEXT""#, &format!(r##"{{"$ref":"#/d/{}"}}"##, index + 1)));
    format!(r##"{{"$ref":"#/d/0","d":{{{},"{length}":{}}}}}"##, joined(0..length, link), json(last))
}

#[test]
fn long_chains_need_no_stack_and_shared_definitions_are_compared_once() {
    for (length, body) in
        [(10_000, "NEXT"), (5000, "{items:NEXT}"), (500, "{anyOf:[{items:NEXT},{items:NEXT,minItems:1}]}")]
    {
        let [narrow, wide] = ["{type:integer}", "{type:number}"].map(|last| parse(&chain(length, body, last)));
        assert_eq!(verdict(&narrow, &wide, Policy::Strict), "ok");
        let reasons = reasons(&wide, &narrow, Policy::Strict).unwrap();
        assert!(!reasons.is_empty() && reasons.iter().all(|reason| reason.path.len() < 1000), "{body}");
    }
}

#[test]
fn nesting_is_compared_up_to_the_limit_and_refused_beyond_it() {
    let nested = |depth| format!("{}{{}}{}", r#"{"not":"#.repeat(depth), "}".repeat(depth));
    let deepest = parse(&nested(ottla_formats::Limits::default().depth_max - 1));
    assert_eq!(verdict(&deepest, &deepest, Policy::Strict), "ok");
    assert!(matches!(
        parse_with(&nested(100_000), &[], Validation::New),
        Err(Error::Limit { limit: Limit::Depth, .. })
    ));
}

#[test]
fn a_large_union_may_grow_and_a_shuffled_one_ends_at_the_budget() {
    let union = |members: &mut dyn Iterator<Item = usize>| {
        parse(&format!(r#"{{"oneOf":[{}]}}"#, joined(members, |index| format!(r#"{{"const":{index}}}"#))))
    };
    let old = union(&mut (1..3000));
    assert_eq!(verdict(&old, &union(&mut (0..3001)), Policy::Strict), "ok");
    let shuffled = reasons(&old, &union(&mut (1..3000).rev()), Policy::Strict);
    assert!(matches!(shuffled, Err(Error::Limit { limit: Limit::Steps, .. })), "{shuffled:?}");
}

#[test]
fn no_pattern_can_hang_a_comparison() {
    let compare = |pattern: &str, name_length| {
        let old = parse(&json(&format!("{{patternProperties:{{'{pattern}':{{}}}},additionalProperties:false}}")));
        let new = parse(&format!(r#"{{"properties":{{"{}!":{{"type":"string"}}}}}}"#, "a".repeat(name_length)));
        reasons(&old, &new, Policy::Strict)
    };
    assert_eq!(compare("^(a+)+$", 5000), Ok(Vec::new()));
    assert!(matches!(compare("(a?){1000}b", 500_000), Err(Error::Limit { limit: Limit::Steps, .. })));
    for pattern in ["((a{1000}){1000}){1000}", "(?=a)", &"(".repeat(100_000)] {
        let error = compare(pattern, 1).unwrap_err().to_string();
        assert!(error.starts_with("patternProperties: a property was added or removed"), "{error}");
    }
}
