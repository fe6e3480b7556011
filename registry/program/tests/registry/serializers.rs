//! Real serializers exchange records while their schemas evolve. The records pass a broker that checks their schema ids.

use std::fmt::Write as _;

use ottla_client::{Admin, Consumer, Edge, Header, NewRecord, NewTopic, Producer};
use ottla_test_clients::serializer::{Language, Serializer};
use serde_json::{Map, Value, json};

use crate::rig::{Client, Rig};

/// The topics have the names of the formats.
const FORMATS: [&str; 3] = ["AVRO", "JSON", "PROTOBUF"];

#[tokio::test]
#[ignore = "needs go, java, node, python"]
async fn serializers_exchange_records_while_schemas_evolve() {
    exchange(&[Language::Python, Language::Java, Language::JavaScript, Language::Go]).await;
}

#[tokio::test]
#[ignore = "compiles a Rust client; run it with `cargo xtask long http`"]
async fn in_five_languages() {
    exchange(&[Language::Rust, Language::Python, Language::Java, Language::JavaScript, Language::Go]).await;
}

async fn exchange(languages: &[Language]) {
    let rig = Rig::start("");
    let registry = rig.registry("").await;
    let url = registry.client.origin.to_string();
    let mut all: Vec<_> = languages.iter().map(|&language| Serializer::start(language, &url).unwrap()).collect();
    let mut admin = Admin::connect(&rig.bootstrap(), Default::default()).await.unwrap();
    for name in FORMATS.into_iter().chain(["imports"]) {
        let config = [("confluent.value.schema.validation".to_owned(), "true".to_owned())].into();
        let topic = NewTopic { name: name.to_owned(), partitions: Some(1), config, ..NewTopic::default() };
        admin.create_topic(&topic).await.unwrap();
    }
    for format in FORMATS {
        let mut serializers: Vec<_> = all.iter_mut().filter(|serializer| serializer.supports(format)).collect();
        evolve(&rig, &registry.client, format, &mut serializers).await;
        let languages: Vec<_> = serializers.iter().map(|serializer| serializer.language).collect();
        println!("result: {format} between {languages:?}");
    }
    let python = all.iter_mut().find(|serializer| serializer.language == Language::Python).unwrap();
    guids_in_headers(&rig, &registry.client, python).await;
    imports(&rig, &registry.client, python).await;
}

/// Each serializer adds a field, and also writes with the first version. Then each reads all records.
async fn evolve(rig: &Rig, client: &Client, format: &str, serializers: &mut [&mut Serializer]) {
    let (versions, mut expected) = (serializers.len(), Vec::new());
    for (index, serializer) in serializers.iter_mut().enumerate() {
        for version in [index + 1, 1] {
            let request = request(format, version);
            let record = write(serializer, &request);
            let stored = client.get(&format!("/subjects/{format}-value/versions/{version}")).await.1;
            let id = u32::from_be_bytes(record.value.as_ref().unwrap()[1..5].try_into().unwrap());
            assert_eq!(stored["id"], id, "{:?} with {request}", serializer.language);
            assert!(is_accepted(rig, format, &record).await && !is_accepted(rig, "imports", &record).await);
            expected.push(request["value"].clone());
        }
        let mut changed = request(format, 1);
        changed["schema"] = schema(format, 1, true).into();
        changed["value"]["f1"] = 1.into();
        let refused = serializer.call(&changed).unwrap();
        assert!(refused["error"].to_string().contains("incompatible"), "{:?}: {refused}", serializer.language);
    }
    let listed = client.get(&format!("/subjects/{format}-value/versions")).await.1;
    assert_eq!(listed, (1..=versions).collect::<Value>());

    let mut consumer =
        Consumer::read_topic(&rig.bootstrap(), Default::default(), format, Edge::Beginning).await.unwrap();
    let (ends, mut records) = (consumer.end_offsets().await.unwrap(), Vec::new());
    while !consumer.has_reached(&ends) {
        records.extend(consumer.next().await.unwrap());
    }
    for serializer in serializers {
        let mut request = request(format, versions);
        let values = records.iter().map(|record| {
            request["bytes"] = json!(record.value);
            read(serializer, &request)
        });
        assert_eq!(values.collect::<Vec<_>>(), expected, "{format} in {:?}", serializer.language);
    }
}

/// Python finds a registered schema, and names it by its GUID in a header.
async fn guids_in_headers(rig: &Rig, client: &Client, python: &mut Serializer) {
    for format in FORMATS {
        let mut request = request(format, 2);
        request["in_header"] = true.into();
        request["settings"] = json!({ "auto.register.schemas": false });
        let record = write(python, &request);
        let header = record.headers[0].value.clone().unwrap();
        let guid = client.get(&format!("/subjects/{format}-value/versions/2")).await.1["guid"].take();
        let guid = u128::from_str_radix(&guid.as_str().unwrap().replace('-', ""), 16).unwrap();
        assert_eq!((header[0], &header[1..17]), (1, &guid.to_be_bytes()[..]));
        assert!(is_accepted(rig, format, &record).await && !is_accepted(rig, "imports", &record).await);
        (request["bytes"], request["header"]) = (json!(record.value), json!(header));
        assert_eq!(read(python, &request), request["value"]);
        assert!(!is_accepted(rig, format, &NewRecord { headers: Vec::new(), ..record }).await);
    }
}

/// Python registers an imported file too, and sends both as descriptors.
async fn imports(rig: &Rig, client: &Client, python: &mut Serializer) {
    let mut request = json!({
        "format": "PROTOBUF",
        "topic": "imports",
        "schema": r#"package shop; import "money.proto"; message Order { .bank.Money price = 1; }"#,
        "imports": { "money.proto": "package bank; message Money { int32 cents = 1; }" },
        "value": { "price": { "cents": 250 } },
    });
    let record = write(python, &request);
    assert!(is_accepted(rig, "imports", &record).await);
    let stored = client.get("/subjects/imports-value/versions/1").await.1;
    assert_eq!(stored["references"], json!([{ "name": "money.proto", "subject": "money.proto", "version": 1 }]));
    request["bytes"] = json!(record.value);
    assert_eq!(read(python, &request), request["value"]);
}

/// Returns the request to write a value of this version.
fn request(format: &str, version: usize) -> Value {
    let value: Map<_, _> =
        (1..=version).map(|field| (format!("f{field}"), json!(format!("{field} of {version}")))).collect();
    json!({ "format": format, "topic": format, "schema": schema(format, version, false), "value": value })
}

/// Returns a schema with the optional fields `f1` to `f<version>`, which are strings or numbers.
fn schema(format: &str, version: usize, has_numbers: bool) -> String {
    let names = (1..=version).map(|field| format!("f{field}"));
    let kind = |number| if has_numbers { number } else { "string" };
    match format {
        "AVRO" => {
            let default = if has_numbers { json!(0) } else { json!("") };
            let fields: Value =
                names.map(|name| json!({ "name": name, "type": kind("int"), "default": default })).collect();
            json!({ "type": "record", "name": "Order", "namespace": "shop", "fields": fields }).to_string()
        }
        "JSON" => {
            let fields: Map<_, _> = names.map(|name| (name, json!({ "type": kind("integer") }))).collect();
            json!({ "title": "Order", "type": "object", "properties": fields, "additionalProperties": false })
                .to_string()
        }
        _ => {
            let mut text = r#"syntax = "proto3"; package shop; message Order {"#.to_owned();
            (1..=version).for_each(|field| write!(text, " {} f{field} = {field};", kind("int32")).unwrap());
            text + " }"
        }
    }
}

fn write(serializer: &mut Serializer, request: &Value) -> NewRecord {
    let response = serializer.call(request).unwrap();
    assert!(response["bytes"].is_array(), "{:?} answered {request} with {response}", serializer.language);
    let bytes = |field: &str| serde_json::from_value::<Vec<u8>>(response[field].clone()).ok();
    let header = bytes("header").filter(|header| !header.is_empty());
    let header = header.map(|value| Header { name: b"__value_schema_id".to_vec(), value: Some(value) });
    NewRecord { value: bytes("bytes"), headers: header.into_iter().collect(), ..NewRecord::default() }
}

/// Returns a value without its defaults, which only some libraries fill in.
fn read(serializer: &mut Serializer, request: &Value) -> Value {
    let mut response = serializer.call(request).unwrap();
    assert!(response["value"].is_object(), "{:?} answered {request} with {response}", serializer.language);
    response["value"].as_object_mut().unwrap().retain(|_, value| *value != "");
    response["value"].take()
}

async fn is_accepted(rig: &Rig, topic: &str, record: &NewRecord) -> bool {
    let mut producer = Producer::connect(&rig.bootstrap(), Default::default()).await.unwrap();
    let sent = producer.send(topic, std::slice::from_ref(record)).await;
    sent.inspect_err(|error| assert!(error.to_string().contains("Schema validation failed"), "{error}")).is_ok()
}
