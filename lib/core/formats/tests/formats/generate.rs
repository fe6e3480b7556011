//! Random Avro and Protobuf schemas. Two versions from one seed differ in a few decisions, as real versions do.

use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::{Value, json};

/// The decisions for one version of a schema. Each has a name, so that changing one does not shift the others.
#[derive(Clone, Copy, Hash)]
pub(crate) struct Draw {
    pub seed: u64,
    pub version: u64,
}

impl Draw {
    pub(crate) fn avro(self) -> String {
        self.record("T", &[]).0.to_string()
    }

    pub(crate) fn protobuf(self) -> String {
        let syntax = 2 + self.seed % 2;
        let (nested, enumeration) = (self.message("N"), "enum E { ZERO = 0; ONE = 1; }");
        let second = if self.below("B", "exists", 8) == 0 {
            String::new()
        } else {
            format!("message B {{ {} }}", self.message("B"))
        };
        format!(
            "syntax = 'proto{syntax}'; package p; {enumeration} message A {{ {} message N {{ {nested} }} }} {second}",
            self.message("A")
        )
    }

    /// Returns an Avro type and a valid default. `outer` has the full names of the enclosing records.
    fn avro_type(self, at: &str, outer: &[String]) -> (Value, Value) {
        let inner = |suffix: &str| self.avro_type(&format!("{at}{suffix}"), outer);
        match self.below(at, "kind", if at.len() < 5 { 12 } else { 7 }) {
            0..=3 => self.primitive(at),
            4 => self.enumeration(at),
            5 => (self.named(at, json!({"size": 1 + self.below(at, "size", 2), "type": "fixed"})), json!("ab")),
            6 => (json!(["null", self.pick(at, "recursion", outer)]), Value::Null),
            7 => (json!({"items": inner("i").0, "type": "array", "a": [1.5, {"b": null}]}), json!([inner("i").1])),
            8 => (json!({"values": inner("v").0, "type": "map"}), json!({})),
            9 => self.record(at, outer),
            _ => {
                let others = [
                    self.primitive(at).0,
                    self.record(&format!("{at}r"), outer).0,
                    self.enumeration(&format!("{at}e")).0,
                ];
                let others = others.into_iter().zip(["p", "r", "e"]).filter(|(_, key)| self.below(at, key, 3) != 0);
                (Value::from_iter([json!("null")].into_iter().chain(others.map(|(branch, _)| branch))), Value::Null)
            }
        }
    }

    fn primitive(self, at: &str) -> (Value, Value) {
        let primitives = [
            (json!("int"), json!(-1)),
            (json!({"type": "long"}), json!(1_u64 << 40)),
            (json!({"type": "long", "logicalType": "timestamp-millis", "doc": "dropped"}), json!(0)),
            (json!("float"), json!(0.1)),
            (
                json!("double"),
                self.pick(at, "double", &[json!(1), json!(1e7), json!(0.000_25), json!(-123.5), json!(1e-3)]),
            ),
            (json!("bytes"), json!("\u{0}\u{ff}")),
            (json!({"type": "string", "avro.java.string": "String"}), json!("\"é\t\u{1f600}/")),
        ];
        self.pick(at, "primitive", &primitives)
    }

    fn enumeration(self, at: &str) -> (Value, Value) {
        let mut json = json!({"symbols": &["A", "B", "C"][..=self.below(at, "symbols", 3)], "type": "enum"});
        if self.below(at, "fallback", 2) == 0 {
            json["default"] = json!("A");
        }
        (self.named(at, json), json!("A"))
    }

    fn record(self, at: &str, outer: &[String]) -> (Value, Value) {
        let (mut record, mut default) = (self.named(at, json!({"type": "record"})), json!({}));
        let full_name = format!("{}.{}", record["namespace"].as_str().unwrap(), record["name"].as_str().unwrap());
        let outer = [outer, &[full_name]].concat();
        let mut fields = Vec::new();
        for at in (0..3).map(|index| format!("{at}{index}")).filter(|at| self.below(at, "exists", 4) != 0) {
            let (field_type, value) = self.avro_type(&at, &outer);
            let names = self.pick(&at, "field name", &[["a", "b"], ["b", "a"]]).map(|name| format!("{name}{at}"));
            let mut field = json!({"name": names[0], "type": field_type, "order": self.pick(&at, "order", &["ascending", "descending"])});
            if self.below(&at, "field alias", 2) == 0 {
                field["aliases"] = json!([names[1]]);
            }
            if self.below(&at, "default", 3) != 0 {
                field["default"] = value.clone();
            }
            default[&names[0]] = value;
            fields.push(field);
        }
        record["fields"] = fields.into();
        (record, default)
    }

    fn named(self, at: &str, mut json: Value) -> Value {
        json["name"] = format!("{at}{}", self.pick(at, "name", &["", "", "", "X"])).into();
        json["namespace"] = self.pick(at, "namespace", &["a", "a", "a", "a.b"]).into();
        match self.below(at, "extras", 4) {
            0 => json["aliases"] = json!([format!("a.{at}"), format!("{at}X"), "z.Old", ".Older"]),
            1 => json["doc"] = json!("Two\nlines"),
            _ => json["connect.version"] = json!(1),
        }
        json
    }

    /// Returns the body of a Protobuf message.
    fn message(self, name: &str) -> String {
        const TYPES: [&str; 18] = [
            "int32", "int64", "uint64", "bool", "E", "sint32", "sint64", "fixed32", "sfixed32", "fixed64", "float",
            "double", "string", "bytes", "string", "A", "A.N", ".p.A.N",
        ];
        let mut homes = [String::new(), String::new(), String::new()];
        for number in 1..=4 {
            let at = &format!("{name}{number}");
            let (field_type, home) = (self.pick(at, "type", &TYPES), self.pick(at, "home", &[0, 0, 0, 1, 1, 2]));
            let singular = if self.seed % 2 == 1 {
                ""
            } else if field_type.contains('A') {
                "optional"
            } else {
                "required"
            };
            let head = match self.pick(at, "label", &["optional", "optional", singular, "repeated", "map"]) {
                _ if home != 0 => field_type.to_owned(),
                "map" => format!("map<{}, {field_type}>", self.pick(at, "key", &["int32", "int64", "string"])),
                label => format!("{label} {field_type}"),
            };
            if self.below(at, "exists", 5) != 0 {
                homes[home] += &format!("{head} field_{number} = {number}; ");
            }
        }
        let oneofs = homes.iter().enumerate().skip(1).filter(|(_, fields)| !fields.is_empty());
        homes[0].clone() + &String::from_iter(oneofs.map(|(index, fields)| format!("oneof o{index} {{ {fields}}} ")))
    }

    fn pick<T: Clone>(self, at: &str, decision: &str, choices: &[T]) -> T {
        choices[self.below(at, decision, choices.len())].clone()
    }

    fn below(self, at: &str, decision: &str, count: usize) -> usize {
        let is_changed = hash((self, at, decision, "changed")).is_multiple_of(25);
        hash((self.seed, at, decision, is_changed.then_some(self.version))) % count
    }
}

fn hash(value: impl Hash) -> usize {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish() as usize
}
