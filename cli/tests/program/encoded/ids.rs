//! The broker's validation, the command line and the console find the same schema for a record.

use ottla_test_clients::serializer::{Language, Serializer};
use serde_json::{Value, json};

use super::rig::Rig;

const HEADER: &str = "__value_schema_id";
const CUSTOMER: &str = r#"{"name":"Ada","home":{"country":{"code":"NO"}}}"#;
const TRANSFER: &str = r#"{"from":"Ada","to":"NO"}"#;

/// Returns the request to register an Avro record. Each field with a type other than `string` refers to a subject.
fn avro(name: &str, fields: &[(&str, &str)]) -> Value {
    let referred = fields.iter().filter(|(_, kind)| *kind != "string");
    let references: Value = referred.map(|(_, kind)| json!({"name": kind, "subject": kind, "version": 1})).collect();
    let fields: Value = fields.iter().map(|(name, kind)| json!({"name": name, "type": kind})).collect();
    json!({"schema": json!({"type": "record", "name": name, "fields": fields}).to_string(), "references": references})
}

/// Gives the id 3 to transfers, and in two other contexts to the values and the keys of a topic. Transfers and customers
/// fit the same bytes. Returns the header for a customer.
fn register_contexts(rig: &Rig, topic: &str) -> Vec<u8> {
    for (context, field) in [("", "name"), (":.eu:", "code"), (":.keys:", "other")] {
        rig.register(&format!("{context}Country"), &avro("Country", &[(field, "string")]));
        rig.register(&format!("{context}Address"), &avro("Address", &[("country", "Country")]));
    }
    rig.register("transfers-value", &avro("Transfer", &[("from", "string"), ("to", "string")]));
    rig.register(&format!(":.keys:{topic}-key"), &json!({"schema": r#""string""#}));
    rig.register(&format!(":.eu:{topic}-value"), &avro("Customer", &[("name", "string"), ("home", "Address")]))
}

/// Returns the preview of copying a topic's first message.
fn preview_copy(rig: &Rig, topic: &str, to: &str) -> Value {
    let input = json!({"topic": topic, "places": ["0:0"], "to": to});
    rig.post("copy", &json!({"step": "preview", "input": input}), 1).remove(0)
}

#[test]
fn an_id_and_its_references_belong_to_the_context_of_the_topics_subject() {
    let rig = Rig::start();
    let guid = register_contexts(&rig, "customers");
    rig.create_validated("transfers");
    let produce = format!("ottla produce --registry {}", rig.url);
    rig.shell.run(&format!("{produce} transfers --value-schema 3 --value '{TRANSFER}'"));
    for schema in ["3", "latest", ":.eu:customers-value:1"] {
        rig.shell
            .run(&format!("{produce} customers --value-schema {schema} --value '{CUSTOMER}' --key-schema 3 --key k"));
    }
    rig.shell.run(&Rig::write("customers", Some(b"\0\0\0\0\x03\x02k"), b"\x06Ada\x04NO", &[(HEADER, &guid)]));
    for like in [None, Some(0), Some(3)] {
        rig.send("customers", like, [Some(r#""k""#), Some(CUSTOMER)], &json!([]));
    }
    rig.check_values("customers", &[CUSTOMER; 7]);
    rig.check_values("transfers", &[TRANSFER]);
    assert_eq!(rig.search("customers", "key"), [r#""k""#; 7]);

    let both = rig.shell.run(&format!("{} | sort -u", rig.consume("customers transfers --decode -K =")));
    assert!(
        both.lines().count() == 2 && both.contains(&format!("\"k\"={CUSTOMER}")) && both.contains(TRANSFER),
        "{both}"
    );
    let followed = rig.post("live", &json!({"line": "transfers, customers"}), 1).remove(0);
    for (topic, value) in [("customers", CUSTOMER), ("transfers", TRANSFER)] {
        let mut hits = followed["hits"].as_array().unwrap().iter().filter(|hit| hit["topic"] == topic).peekable();
        assert!(hits.peek().is_some() && hits.all(|hit| hit["value"] == value), "{followed}");
    }

    rig.shell.fails(
        &format!("{produce} transfers --value-schema :.eu:customers-value --value '{CUSTOMER}'"),
        r#"its id 3 belongs to the context ".eu", but readers of topic transfers would use"#,
    );
    let preview = preview_copy(&rig, "customers", "transfers").to_string();
    assert!(preview.contains("The id 3 stands for another schema in topic transfers"), "{preview}");
}

#[test]
fn a_copy_does_not_take_masked_messages_to_another_schema() {
    let rig = Rig::start();
    rig.register("cities-value", &avro("Event", &[("city", "string")]));
    for topic in ["masked", "masked-too"] {
        rig.register(&format!(":.eu:{topic}-value"), &avro("Event", &[("card_number", "string")]));
    }
    rig.shell.run("ottla topics create masked-too && ottla topics create masked-other");
    rig.shell.run(&Rig::write("masked", None, b"\0\0\0\0\x01\x084111", &[]));
    assert_eq!(rig.search("masked", "value"), [r#"{"card_number":"••••"}"#]);
    let is_refused = |to| preview_copy(&rig, "masked", to).to_string().contains("The masks could miss their fields");
    assert_eq!(["masked-too", "masked-other"].map(is_refused), [false, true]);
}

#[test]
fn the_readers_use_the_id_that_the_broker_has_checked() {
    let rig = Rig::start();
    let city = rig.register("cities-value", &avro("Event", &[("city", "string")]));
    let card = rig.register("cards-value", &avro("Event", &[("card", "string")]));
    rig.create_validated("cards");
    let (data, prefixed, apicurio) = (&b"\x084111"[..], &b"\0\0\0\0\x02\x084111"[..], 1_i64.to_be_bytes());
    let write = |topic, value, headers: &[(&str, &[u8])]| Rig::write(topic, None, value, headers);
    let after_guid = [&card, data].concat();
    for accepted in [
        write("cards", prefixed, &[("__key_schema_id", &city)]),
        write("cards", &after_guid, &[]),
        write("cards", data, &[(HEADER, &city), (HEADER, &card)]),
        write("cards", data, &[(HEADER, &prefixed[..5]), ("apicurio.value.globalId", &apicurio)]),
    ] {
        rig.shell.run(&accepted);
    }
    rig.check_values("cards", &[r#"{"card":"4111"}"#; 4]);
    for (value, headers, reason) in [
        (data, &[(HEADER, &card[..]), (HEADER, &city[..])][..], "is not registered under the subject cards-value"),
        (prefixed, &[("apicurio.value.globalId", &apicurio[..])], "has the header apicurio.value.globalId"),
        (prefixed, &[(HEADER, &b"none"[..])], "holds no schema id"),
    ] {
        rig.shell.fails(&write("cards", value, headers), reason);
    }
    rig.shell.run(&write("broken", prefixed, &[(HEADER, b"none")]));
    rig.shell.fails(&rig.consume("broken --decode"), "Its header __value_schema_id holds no schema id");

    // The headers of the originals must not overrule the id of what is encoded anew.
    let copy = format!("ottla produce copies --json --registry {} --value-schema cards-value", rig.url);
    rig.shell.run(&format!("{} | {copy}", rig.consume("cards --decode -o json")));
    rig.check_values("copies", &[r#"{"card":"4111"}"#; 4]);
    let stale = json!([[HEADER, {"format": "hex", "text": ottla_search::hex(&city)}]]);
    for like in [None, Some(1), Some(2)] {
        rig.send("cards", like, [None, Some(r#"{"card":"4111"}"#)], &stale);
    }
    rig.check_values("cards", &[r#"{"card":"4111"}"#; 7]);
}

#[test]
fn windowed_keys_stay_apart_and_a_value_has_no_further_bytes() {
    let rig = Rig::start();
    rig.register("hourly-key", &avro("Page", &[("path", "string")]));
    let key = |suffix: &[u8]| [b"\0\0\0\0\x01\x08home", suffix].concat();
    for length in [0, 8, 12, 16] {
        rig.shell.run(&Rig::write("hourly", Some(&key(&vec![0xab; length])), b"v", &[]));
    }
    let shown = |length| format!(r#"{{"@key":{{"path":"home"}},"@suffix":"{}"}}"#, "ab".repeat(length));
    let expected = [r#"{"path":"home"}"#.to_owned(), shown(8), shown(12), shown(16)];
    assert_eq!(Vec::from_iter(rig.shell.run(&rig.consume(r"hourly --decode -f '%k\n'")).lines()), expected);
    assert_eq!(rig.search("hourly where key.path == 'home'", "key"), expected);
    assert_eq!(rig.shell.run(&rig.consume(r#"hourly --key '{"path":"home"}' -f %o"#)), "0123");

    let bytes = |topic: &str| rig.shell.run(&format!("ottla consume {topic} --end -f %k | od -An -v -tx1"));
    for (topic, print, read) in [("lines", "-K =", "-K ="), ("documents", "-o json", "--json")] {
        let produce = format!("ottla produce {topic} {read} --registry {} --key-schema hourly-key", rig.url);
        rig.shell.run(&format!("{} | {produce}", rig.consume(&format!("hourly --decode {print}"))));
        assert_eq!(bytes(topic), bytes("hourly"), "{topic}");
    }
    rig.send("hourly", Some(1), [Some(&shown(8)), None], &json!([]));
    assert_eq!(rig.search("hourly", "key")[4], shown(8));

    rig.shell.run(&Rig::write("values", None, &key(&[0xab; 8]), &[]));
    rig.shell.fails(&rig.consume("values --decode"), "8 bytes follow the end of the data");
}

#[test]
#[ignore = "needs python"]
fn confluents_protobuf_messages_are_filtered_and_masked_by_their_names_wherever_the_id_is() {
    let rig = Rig::start();
    let mut python = Serializer::start(Language::Python, &rig.url).unwrap();
    let message = |name: &str, field: &str| json!({"name": name, "field": [{"name": field, "number": 1, "type": "TYPE_STRING", "label": "LABEL_OPTIONAL"}]});
    let mut payment = message("Payment", "card_number");
    payment["nestedType"] = json!([message("Note", "text"), message("Refund", "card_number")]);
    let file = json!({"name": "shop.proto", "package": "shop", "syntax": "proto3", "messageType": [message("Visit", "city"), payment]});
    rig.create_validated("masked");
    let (card, city) = (r#"{"card_number":"4111"}"#, r#"{"city":"4111"}"#);
    for in_header in [false, true] {
        for (name, value) in [("shop.Visit", city), ("shop.Payment", card), ("shop.Payment.Refund", card)] {
            let value: Value = serde_json::from_str(value).unwrap();
            let request = json!({
                "format": "PROTOBUF", "topic": "masked", "descriptor": file, "message": name, "value": value, "in_header": in_header,
            });
            let response = python.call(&request).unwrap();
            assert!(response["bytes"].is_array(), "{response}");
            let [bytes, header] =
                ["bytes", "header"].map(|field| serde_json::from_value::<Vec<u8>>(response[field].clone()).unwrap());
            let headers = Vec::from_iter(in_header.then_some((HEADER, &header[..])));
            rig.shell.run(&Rig::write("masked", None, &bytes, &headers));
        }
    }
    rig.send("masked", Some(5), [None, Some(card)], &json!([]));

    let printed = rig.shell.run(&rig.consume("masked --decode"));
    assert_eq!(Vec::from_iter(printed.lines()), [city, card, card, city, card, card, card]);
    let filter = r#"has(value.card_number) && value.card_number == "4111""#;
    assert_eq!(rig.shell.run(&rig.consume(&format!("masked --where '{filter}' -f %o"))), "12456");
    let hidden = r#"{"card_number":"••••"}"#;
    assert_eq!(rig.search("masked", "value"), [city, hidden, hidden, city, hidden, hidden, hidden]);
    assert_eq!(rig.search(&format!("masked where {filter}"), "offset"), [""; 0]);
    let stored = |offset| {
        rig.shell.run(&format!("ottla consume masked --offset {offset} --count 1 --end -f '%h %s' | od -An -tx1"))
    };
    assert_eq!(stored(6), stored(5), "the console writes what Confluent's serializer writes");
}

#[test]
#[ignore = "needs python"]
fn a_record_of_another_context_is_read_as_by_confluents_deserializer() {
    let rig = Rig::start();
    rig.register("transfers-value", &avro("Transfer", &[("from", "string"), ("to", "string")]));
    let (schema, expected) =
        (avro("Customer", &[("name", "string"), ("city", "string")]), r#"{"name":"Ada","city":"Oslo"}"#);
    let value: Value = serde_json::from_str(expected).unwrap();
    let mut request = json!({"format": "AVRO", "topic": "customers", "schema": schema["schema"], "value": value});
    let mut writer = Serializer::start(Language::Python, &format!("{}/contexts/.eu", rig.url)).unwrap();
    let bytes: Vec<u8> = serde_json::from_value(writer.call(&request).unwrap()["bytes"].take()).unwrap();
    assert!(bytes.starts_with(&[0, 0, 0, 0, 1]), "both contexts have the id 1");
    request["bytes"] = json!(bytes);
    assert_eq!(Serializer::start(Language::Python, &rig.url).unwrap().call(&request).unwrap()["value"], value);
    rig.shell.run(&Rig::write("customers", None, &bytes, &[]));
    rig.check_values("customers", &[expected]);
}
