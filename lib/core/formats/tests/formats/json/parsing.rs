//! Canonical text, the checks on register, and references.

use ottla_formats::{Dependency, Policy, Validation};

use super::{json, parse, parse_with, verdict};

#[test]
fn canonical_text_keeps_the_order_of_keys_and_normalizing_sorts_them() {
    let schema = parse(r#"{ "title": "Caf\u00e9", "properties": {"b": {"maximum": 1.50}, "a": {"enum": [2, 1]}} }"#);
    assert_eq!(schema.canonical(), r#"{"title":"Café","properties":{"b":{"maximum":1.50},"a":{"enum":[2,1]}}}"#);
    let normalized = r#"{"properties":{"a":{"enum":[2,1]},"b":{"maximum":1.50}},"title":"Café"}"#;
    assert_eq!(schema.normalized().unwrap(), normalized);
    assert_eq!(schema.field_names(), ["b", "a"]);
}

#[test]
fn a_mistake_is_named_in_a_new_schema_and_tolerated_in_a_stored_one() {
    for (short, expected) in [
        ("[]", "#: a schema must be an object or a boolean; got []"),
        (
            "{type:[string,text]}",
            "#/type/1: must be null, boolean, string, number, integer, array or object; got \"text\"",
        ),
        ("{properties:{a:{type:string,required:true}}}", "#/properties/a/required: must be an array; got true"),
        ("{properties:{a:string}}", "#/properties/a: a schema must be an object or a boolean; got \"string\""),
        ("{properties:[]}", "#/properties: must be an object"),
        ("{required:[1]}", "#/required/0: must be a string"),
        ("{title:1}", "#/title: must be a string"),
        ("{maxLength:'3'}", "#/maxLength: must be a number"),
        ("{exclusiveMinimum:true}", "#/exclusiveMinimum: must be a number"),
        ("{@4,minimum:1,exclusiveMinimum:1}", "#/exclusiveMinimum: must be true or false"),
        ("{@2020,items:[{}]}", "#/items: a schema must be"),
        ("{@2020,$defs:{unused:{enum:1}}}", "#/$defs/unused/enum: must be an array"),
        ("{if:{},else:{anyOf:{}}}", "#/else/anyOf: must be an array"),
        ("{pattern:'(a'}", "#/pattern: must be a regular expression (unclosed group)"),
        ("{patternProperties:{'[z-a]':{}}}", "#/patternProperties: must be a regular expression"),
        (
            "{$ref:'#/definitions/missing'}",
            "#/$ref: must point to a schema in this document or in one of its references",
        ),
        ("{items:{$ref:'http://192.0.2.1/a.json'}}", "#/items/$ref: must point to a schema"),
    ] {
        let error = parse_with(&json(short), &[], Validation::New).unwrap_err().to_string();
        assert!(error.starts_with(expected), "{short}: {error}");
        let stored = parse_with(&json(short), &[], Validation::Stored).unwrap();
        assert_eq!(verdict(&stored, &stored, Policy::Strict), "ok", "{short}");
    }
    for short in
        [r"{pattern:'^(?!x)(a)\1$'}", r"{pattern:'[\w-.]+\Q(\E'}", "{$ref:'http://json-schema.org/draft-07/schema#'}"]
    {
        parse(&json(short));
    }
}

#[test]
fn every_kind_of_address_finds_its_target() {
    let target = "{const:found}";
    for (root, dependencies) in [
        ("{$ref:'#/x/a~1b%20c~0/1',x:{'a/b c~':[{},T]}}", &[][..]),
        ("{$ref:'#/$defs/a',definitions:{a:T}}", &[]),
        ("{$ref:'#a',definitions:{enum:{$id:'#a',allOf:[T]}},default:{$id:'#a'}}", &[]),
        (
            "{@4,$ref:'b.json',definitions:{b:{id:'b.json',$ref:'#/x',x:{$ref:'t.json'}}}}",
            &[("t.json", "{@2020,allOf:[T]}")],
        ),
        ("{@2020,$dynamicRef:'#a',$defs:{x:{$dynamicAnchor:a,allOf:[T]}}}", &[]),
        ("{@2019,$ref:'#a',$defs:{x:{$anchor:a,allOf:[T]}}}", &[]),
        ("{allOf:[{$id:'/generated',allOf:[{$ref:'#/definitions/a'}]}],definitions:{a:T}}", &[]),
        ("{$ref:'./a.json#/definitions/t'}", &[("a.json", "{definitions:{t:{$ref:'#/x'}},x:T}")]),
        ("{$id:'https://example.com/x/root.json',$ref:'https://example.com/y/a.json'}", &[("../y/a.json", "T")]),
        (
            "{$id:'https://example.com/x/root.json',$ref:'/a.json'}",
            &[("a", "{$id:'https://example.com/a.json',allOf:[T]}")],
        ),
        ("{$ref:'x/a.json'}", &[("x/b.json", "T"), ("b.json", "{}"), ("x/a.json", "{$ref:'b.json'}")]),
        ("{$ref:'x/a.json'}", &[("b.json", "T"), ("x/a.json", "{$ref:'b.json'}")]),
        ("{$id:'urn:same',$ref:a,x:{}}", &[("a", "{$id:'urn:same',$ref:'#/x',x:T}")]),
    ] {
        let expand = |short: &str| json(&short.replace('T', target));
        let texts: Vec<String> = dependencies.iter().map(|(_, text)| expand(text)).collect();
        let dependencies = dependencies.iter().zip(&texts).map(|((name, _), text)| Dependency { name, text });
        let schema = parse_with(&expand(root), &dependencies.collect::<Vec<_>>(), Validation::New).unwrap();
        let reads = |old| verdict(&parse(&json(old)), &schema, Policy::Strict) == "ok";
        assert!(reads(target) && !reads("{const:other}"), "{root}");
    }
}
