//! Our reader and writer of YAML agree with kubectl, on generated manifests and on the corners of the syntax.
//!
//! kubectl only converts them, and asks no server. `OTTLA_KUBECTL` names another kubectl than that of the tests'
//! Kubernetes, and `OTTLA_FUZZ_FACTOR=100` tries more manifests.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::process::Command;

use fastrand::Rng;
use serde_json::{Value, json};

const HEAD: &str = "apiVersion: example.io/v1\nkind: Sample\nmetadata: {name: a}\n";

/// Words that YAML 1.1, YAML 1.2 and Go read differently, and their neighbors.
const WORDS: &str = "y Y n N yes Yes YES yEs no No NO on On ON oN off Off OFF true True TRUE tRUE false False null Null \
    NULL nULL ~ = inf -inf nan NaN Infinity 2024-05-01 2024-5-1T1:2:3Z 12:30 1:2:3.5 3.9.0 4.1-IV1 10Gi 500m é a#b a:b \
    9223372036854775807 9223372036854775808 -9223372036854775808 -9223372036854775809 18446744073709551616 \
    +9223372036854775808 0x7fffffffffffffff 0xffffffffffffffffff 1e999 1e21 1e18 123456789.123456789 0.00001";

/// Returns kubectl's reading of a manifest, or its error.
fn by_kubectl(text: &str) -> Result<Vec<Value>, String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("manifest.yaml");
    std::fs::write(&file, text).unwrap();
    let mut kubectl = std::env::var_os("OTTLA_KUBECTL")
        .map_or_else(|| ottla_test_kubernetes::api_server().program("kubectl"), Command::new);
    // Removing a label that is not there changes nothing but the labels.
    let output =
        kubectl.args(["label", "--local", "--output=json", "absent-", "--filename"]).arg(file).output().unwrap();
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    // kubectl prints JSON objects, and remarks between them.
    let printed = String::from_utf8(output.stdout).unwrap();
    let json: Vec<&str> = printed.lines().filter(|line| line.starts_with(['{', '}', ' '])).collect();
    Ok(serde_json::Deserializer::from_str(&json.join("\n")).into_iter().map(Result::unwrap).collect())
}

fn by_us(text: &str) -> Result<Vec<Value>, String> {
    let documents = ottla_yaml::resources(text).into_iter();
    documents.map(|document| document.map(|document| document.value).map_err(|error| error.to_string())).collect()
}

/// Returns whether two values are equal. The JSON parser may be off in the last digit of a decimal.
fn is_same(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Array(one), Value::Array(other)) => {
            one.len() == other.len() && one.iter().zip(other).all(|(one, other)| is_same(one, other))
        }
        (Value::Object(one), Value::Object(other)) => {
            one.keys().eq(other.keys()) && one.values().zip(other.values()).all(|(one, other)| is_same(one, other))
        }
        (Value::Number(one), Value::Number(other)) if !one.is_i64() && !other.is_i64() => {
            let (one, other) = (one.as_f64().unwrap(), other.as_f64().unwrap());
            (one - other).abs() <= one.abs() * 1e-14
        }
        _ => one == other,
    }
}

/// Returns the first difference between the two readings of a manifest. Two refusals are no difference.
fn difference(text: &str) -> Option<String> {
    let contents = |documents: Vec<Value>| -> Vec<Value> {
        documents.iter().map(|one| json!([one["apiVersion"], one["kind"], one["spec"]])).collect()
    };
    match (by_kubectl(text).map(contents), by_us(text).map(contents)) {
        (Err(_), Err(_)) => None,
        (Ok(theirs), Ok(ours)) if theirs.len() == ours.len() => {
            let (theirs, ours) = theirs.iter().zip(&ours).find(|(theirs, ours)| !is_same(theirs, ours))?;
            Some(format!("kubectl reads {theirs}\nand we read   {ours}"))
        }
        (theirs, ours) => {
            Some(format!("kubectl: {:?}\nwe: {:?}", theirs.map(|all| all.len()), ours.map(|all| all.len())))
        }
    }
}

/// Writes random documents that kubectl accepts.
struct Generator {
    random: Rng,
    /// The anchors of the current document, each with whether it names a map.
    anchors: Vec<(String, bool)>,
    anchor_count: usize,
}

impl Generator {
    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.random.usize(..choices.len())]
    }

    fn word(&mut self) -> String {
        if self.random.u8(..3) == 0 {
            return self.pick(&WORDS.split(' ').collect::<Vec<_>>()).to_owned();
        }
        let start =
            [self.pick(&["", "", "", "-", "+"]), self.pick(&["0", "00", "1", "7", "9", "0x", "0o", "0b1", "0X", "."])];
        let pieces = ["0", "1", "4", "8", "00", "_", ".", ".5", "e", "e3", "E-2", "e+1", "f"];
        start.concat() + &(0..self.random.u8(..4)).map(|_| self.pick(&pieces)).collect::<String>()
    }

    fn scalar(&mut self) -> String {
        let word = self.word();
        match self.random.u8(..14) {
            0 => format!("'{word}'"),
            1 => format!("\"{word}{}\"", self.pick(&["", "\\n", "\\t\\\\", "\\u00e9", "\\x41", "\\e", " # \\\""])),
            2 => format!("{} {word}", self.pick(&["!!str", "!own"])),
            3 => format!("{word} {}", self.word()),
            4 => self.pick(&["!!int '010'", "!!float 2", "!!bool \"on\"", "!!binary aGk=", "!!null ~"]).to_owned(),
            _ => word,
        }
    }

    /// Returns a key. Keys of different types never have the same text, because kubectl would pick one at random.
    fn key(&mut self) -> &'static str {
        self.pick(&["a", "b", "c", "'a'", "a.b/c", "on", "yes", "N", "010", "8", "1.50", "2e6", "0.00001", "\"<<\""])
    }

    fn alias(&mut self, needs_map: bool) -> Option<String> {
        let fitting: Vec<_> = self.anchors.iter().filter(|(_, is_map)| *is_map || !needs_map).collect();
        self.random.choice(fitting).map(|(name, _)| format!("*{name}"))
    }

    /// Returns the value after a colon or a dash. `indent` is `None` inside of brackets.
    fn value(&mut self, depth: u8, indent: Option<usize>) -> String {
        let choice = self.random.u8(..if depth == 0 { 6 } else { 12 });
        if let Some(alias) = self.alias(false).filter(|_| choice == 0) {
            return format!(" {alias}");
        }
        let margin = indent.map(|indent| " ".repeat(indent + 1));
        let inner = indent.filter(|_| self.random.u8(..3) != 0).map(|indent| indent + self.random.usize(1..4));
        let text = match (choice, margin) {
            (1, Some(margin)) => {
                let (style, end) = (self.pick(&["|", ">", "|-", ">-", "|+", ">+"]), self.pick(&["", "\n", "\n\n"]));
                format!(" {style}\n{margin}{}\n{margin} # deeper\n\n{margin}a: b \n{margin}c{end}", self.word())
            }
            (2, Some(_)) => format!(" {}{}", self.scalar(), self.pick(&[" # note", "  ", "\n", "\n# note"])),
            (6..=7, _) => self.collection(depth, inner, false),
            (8.., _) => self.collection(depth, inner, true),
            _ => format!(" {}", self.scalar()),
        };
        if self.random.u8(..4) != 0 {
            return text;
        }
        self.anchor_count += 1;
        let name = format!("x{}", self.anchor_count);
        self.anchors.push((name.clone(), 8 <= choice));
        format!(" &{name}{text}")
    }

    fn collection(&mut self, depth: u8, indent: Option<usize>, is_map: bool) -> String {
        let mut entries = Vec::new();
        for _ in 0..self.random.u8(1..5) {
            let merged = self.alias(true).zip(self.alias(true)).filter(|_| is_map && self.random.u8(..4) == 0);
            entries.push(match merged {
                Some((first, second)) if first == second => format!("<<: {first}"),
                Some((first, second)) => format!("<<: [{first}, {second}]"),
                None if is_map => format!("{}:{}", self.key(), self.value(depth - 1, indent)),
                None => format!("{}{}", if indent.is_some() { "-" } else { "" }, self.value(depth - 1, indent)),
            });
        }
        match indent {
            Some(indent) => {
                entries.iter().flat_map(|entry| ["\n".to_owned(), " ".repeat(indent), entry.clone()]).collect()
            }
            None if is_map => format!(" {{{}}}", entries.join(", ")),
            None => format!(" [{}]", entries.join(",")),
        }
    }

    fn manifest(&mut self, count: usize) -> String {
        let mut text = String::new();
        for _ in 0..count {
            self.anchors.clear();
            let separator = self.pick(&["---\n", "--- # next\n", "---\n# empty\n---  \n", "---#\n"]);
            let document = format!("{HEAD}spec:{}\n{separator}", self.collection(3, Some(1), true));
            text += &if self.random.u8(..5) == 0 { document.replace('\n', "\r\n") } else { document };
        }
        text
    }
}

#[test]
fn generated_manifests_mean_the_same_to_kubectl() {
    let factor: u64 = std::env::var("OTTLA_FUZZ_FACTOR").map_or(1, |factor| factor.parse().unwrap());
    for seed in 0..2 * factor {
        let text = Generator { random: Rng::with_seed(seed), anchors: Vec::new(), anchor_count: 0 }.manifest(500);
        let ours = by_us(&text).unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        assert_eq!(ours.len(), 500);
        assert_eq!(difference(&text), None, "seed {seed}");

        let written: String = ours.iter().flat_map(|one| ["---\n".to_owned(), ottla_yaml::write(one)]).collect();
        assert!(by_us(&written).unwrap() == ours, "seed {seed}: the written manifest has another meaning");
        assert_eq!(difference(&written), None, "seed {seed}, written");
    }
}

#[test]
fn the_corners_of_the_syntax_mean_the_same_to_kubectl() {
    let specs = [
        "|\n  no line break at the end",
        "\n  a:\tb\t\n  c:\t[1,\t2]\n",
        "\n  a: \"b\"#c\n  d: [1]#e\n",
        "\n  a: [\n1,\n  2,\n]\n  b: {\n  c: 1\n  }\n",
        "\n  a: \"one\n  two\nthree\"\n  b: 'one\n\n  two'\n",
        "\n  a: one\n    two\n\n    three\n",
        "\n  a: {b:1, \"c\":2, d, e: }\n",
        "\n  a: [b: 1, http://c:2/d, -, -e]\n",
        "\n  ? a\n  : 1\n  ? b\n",
        "\n  a: &b c\n  *b : 1\n  &d e: 2\n  f: *d\n",
        "\n  a: &b 1\n  c: &b 2\n  d: *b\n",
        "\n  a: |2\n      deeper\n    level\n  b: >\n  c: |\n\n\n    late\n",
        "\n  a: |\n    b\n    \tc\n  \n   # d\n  e: 1\n",
        "\n  a: \"\\0\\a\\ \\_\\N\\U0001F600\\\n    b\"\n",
        "\n  a: !!str\n  b: ! 1\n  c: !!map {d: 1}\n  e: !!timestamp 2024-05-01\n",
        "\n  a: ${B}\n  c: $(D)\n  e: <f>\n  g: ?h\n  i: :j\n  k: l,m]\n",
        "\n  a:\n  - - 1\n    - 2\n  -\n  - b: 1\n    c: 2\n",
        "\n  a: 1\n...\n",
        "\n  a:\n  - b: \"c \\\nd\n\n\te\"\n",
        "\n  a: [b\nc, {d: -}]\n",
        "\n  a: 'b'#c\n  d: |#e\n    f\n",
        "\n  a: 1\n  b: 2 \t# c\n",
        "\n  a: |\n    b\n# c\n  d: >\n    e\n   # f\n  g: 1\n",
        "\n  a: |\n    b\n      \n    c\n        \n",
        "\n  a: {\"b\":[1],'c':{d: 2}}\n",
        "\n  a:\n    b\n    - c\n",
        "\n  a: [\n    1, # b\n# c\n    2\n  ]\n",
        "\n  a: &b\n  - 1\n  c: [*b,*b]\n",
        "\n  a  : 1\n  \"b\"  : 2\n",
        "\n  a: &b c\n  *b: 1\n",
        "\n  a: b\u{a0}\n  c: \"\u{feff}\"\n",
        "\n  a: \"it\\'s\"\n",
        // kubectl refuses the rest.
        "\n  a: \"b\n  c: \"d\"\n",
        "\n\ta: 1\n",
        "\n  a: b: c\n",
        "\n  a: *\n",
        "\n  a: @b\n",
        "\n  a: {{ b }}\n",
        "\n  a: .inf\n",
        "\n  ~: 1\n",
        "\n  a: \"\\d\"\n",
        "\n  a: &b [*b]\n",
        "\n  <<: 1\n",
        "&a 1\n---\nspec: *a\n",
    ];
    let item = r#"{"apiVersion":"example.io/v1","kind":"Sample","metadata":{"name":"a"},"spec":[1.0,1E2,-0,"\/\ud83d\ude00"]}"#;
    let others = [
        format!("{item}{item}\n{}", item.replace(',', ",\n\t")),
        format!("\u{feff}{HEAD}---\n\u{feff}{HEAD}"),
        format!("apiVersion: v1\nkind: List\nitems:\n- &a\n  {}\n- *a\n", HEAD.replace('\n', "\n  ")),
        "apiVersion: example.io/v1\nkind: SampleList\nitems: [{metadata: {name: a}, spec: 1}]\n".to_owned(),
    ];
    let texts = specs.iter().map(|spec| format!("{HEAD}spec: {spec}")).chain(others);
    let differences: Vec<String> = texts.filter_map(|text| Some(format!("{text:?}\n{}", difference(&text)?))).collect();
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
}
