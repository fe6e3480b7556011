//! Generates docs/reference/resources from `crds/src`: an index, a page for each kind, and a page for the
//! shapes that several kinds use.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::schema::{Bounds, Field, Object};
use ottla_crds::{Kind, Schema};
use ottla_harness::pages;

use crate::markdown::{self, anchor, codes, escaped};
use crate::tables::Table;
use crate::{annotations, conditions};

const FOLDER: &str = "docs/reference/resources";
const SHARED: &str = "shared.md";
/// An object with more fields gets a table of its own. Smaller ones are easier to read within that of their parent.
const NESTED_ROWS_MAX: usize = 6;

const INTRODUCTION: &str = "\
These pages list the fields of each kind, and what Ottla does with them. `kubectl explain` shows the same descriptions.

- Every API version of a kind accepts the fields of all versions, so an older manifest applies unchanged.
- A field with *no effect* is accepted, and what it contains is not listed. [`ottla check`](../../run/manifests.md) names those that a manifest sets.
- A field without a description, or *as in Kubernetes*, has the meaning that Kubernetes gives it.
- A description that starts with a type, such as *oauth:*, applies only to that type.
- Structures that several kinds use are [described once](shared.md).";

/// Returns what a resource of this kind is, and its guide.
const fn about(kind: Kind) -> (&'static str, &'static str) {
    match kind {
        Kind::Kafka => ("A cluster of brokers and controllers", "start/tutorial.md"),
        Kind::KafkaNodePool => ("Similar nodes of one cluster", "run/nodes.md"),
        Kind::KafkaTopic => ("A topic", "run/topics.md"),
        Kind::KafkaUser => ("A user, with credentials, rights and quotas", "run/users.md"),
        Kind::KafkaAccess => ("A Secret with all that an application needs to connect", "run/users.md"),
        Kind::KafkaConnect => ("A cluster of Kafka Connect workers", "integrate/connect.md"),
        Kind::KafkaConnector => ("A connector on such workers", "integrate/connect.md"),
        Kind::KafkaMirrorMaker2 => ("Workers that copy topics from other clusters", "integrate/mirror.md"),
        Kind::KafkaMirrorMaker => ("The predecessor of KafkaMirrorMaker2", "integrate/mirror.md"),
        Kind::KafkaConnectS2I => ("A former variant of KafkaConnect for OpenShift", "integrate/connect.md"),
        Kind::KafkaRebalance => ("A request to move replicas and leaders", "run/balancing.md"),
        Kind::KafkaBridge => ("Servers that produce and consume over HTTP", "integrate/bridge.md"),
        Kind::SchemaRegistry => ("Servers that store schemas", "integrate/registry.md"),
        Kind::Schema => ("A schema in such a registry", "integrate/registry.md"),
    }
}

fn file(kind: Kind) -> String {
    format!("{}.md", kind.name().to_lowercase())
}

/// Returns the structs that a value consists of.
fn objects(schema: &Schema) -> Vec<&Object> {
    match schema {
        Schema::Object(object) => vec![object],
        Schema::List(item) => objects(item),
        Schema::Loose(shapes) => shapes.iter().flat_map(objects).collect(),
        _ => Vec::new(),
    }
}

fn fields(schema: &Schema) -> Vec<&Field> {
    objects(schema).into_iter().flat_map(|object| &object.fields).collect()
}

fn description(field: &Field) -> &str {
    field.description.as_deref().unwrap_or_default()
}

fn has_effect(field: &Field) -> bool {
    !description(field).starts_with("no effect")
}

/// Returns the type of a field in words. `link` gives the text for a struct.
fn type_of(schema: &Schema, link: &dyn Fn(&Object) -> String) -> String {
    let bounded = |name: &str, bounds: &Bounds| match (bounds.least, bounds.greatest) {
        (Some(least), Some(greatest)) => format!("{name}, {least} to {greatest}"),
        (Some(least), None) => format!("{name}, at least {least}"),
        (None, _) => format!("{name}{bounds}"),
    };
    match schema {
        Schema::Text => "string".to_owned(),
        Schema::Pattern(pattern) => format!("string that matches `{pattern}`"),
        Schema::Word(words) => codes(words.iter().map(String::as_str)),
        Schema::Whole(bounds) => bounded("integer", bounds),
        Schema::Number(bounds) => bounded("number", bounds),
        Schema::Flag => "boolean".to_owned(),
        Schema::PlainMap => "map".to_owned(),
        Schema::Free => "any object".to_owned(),
        Schema::Any => "any".to_owned(),
        Schema::Loose(shapes) => Vec::from_iter(shapes.iter().map(|shape| type_of(shape, link))).join(", or "),
        Schema::List(item) => format!("list of {}", type_of(item, link)),
        Schema::Object(object) => link(object),
    }
}

/// A struct, and where it is used.
struct Shape {
    object: &'static Object,
    /// The page that describes it.
    home: String,
    /// The fields that have this type.
    users: BTreeSet<String>,
    is_loose: bool,
}

/// The shapes that have a section of their own, by name. Other structs are described where they are used.
#[derive(Default)]
struct Reference {
    shapes: BTreeMap<&'static str, Shape>,
}

impl Reference {
    fn new() -> Reference {
        let mut reference = Reference::default();
        for kind in Kind::ALL {
            reference.visit(&file(kind), kind.name(), objects(kind.schema())[0]);
        }
        reference.shapes.retain(|_, shape| shape.is_loose || 1 < shape.users.len());
        reference
    }

    fn visit(&mut self, page: &str, path: &str, parent: &'static Object) {
        for field in parent.fields.iter().filter(|field| has_effect(field)) {
            let user = format!("{path}.{}", field.name);
            let is_loose = matches!(field.schema, Schema::Loose(_));
            for object in objects(&field.schema) {
                self.visit(page, object.name.as_deref().unwrap_or(&user), object);
                let Some(name) = &object.name else { continue };
                let new = || Shape { object, home: page.to_owned(), users: BTreeSet::new(), is_loose };
                let shape = self.shapes.entry(name).or_insert_with(new);
                shape.users.insert(user.clone());
                if shape.home != page {
                    shape.home = SHARED.to_owned();
                }
            }
        }
    }

    fn link(&self, object: &Object) -> Option<String> {
        let name = object.name.as_deref()?;
        Some(format!("[{name}]({}#{})", self.shapes.get(name)?.home, anchor(name)))
    }

    /// Returns the rows for the fields of the object at `path`, whose names get `prefix`, and the sections of large objects.
    fn rows(&self, path: &str, prefix: &str, all: &[&Field]) -> (Vec<Vec<String>>, String) {
        let (mut rows, mut sections) = (Vec::new(), String::new());
        for field in all {
            let name = format!("{prefix}{}", field.name);
            let full = format!("{path}.{name}");
            let is_linked = objects(&field.schema).iter().any(|object| self.link(object).is_some());
            let inner = if has_effect(field) && !is_linked { fields(&field.schema) } else { Vec::new() };
            let (nested, below) = self.rows(path, &format!("{name}."), &inner);
            let is_large = NESTED_ROWS_MAX < nested.len() || !below.is_empty();
            let link = |object: &Object| match self.link(object) {
                _ if is_large => format!("[object](#{})", anchor(&full)),
                Some(link) if has_effect(field) => link,
                _ => "object".to_owned(),
            };
            let label = format!("`{name}`{}", if field.required { " (required)" } else { "" });
            rows.push(vec![label, type_of(&field.schema, &link), escaped(description(field))]);
            if is_large {
                sections += &self.section("###", &full, &inner);
            } else {
                rows.extend(nested);
            }
        }
        (rows, sections)
    }

    fn section(&self, level: &str, path: &str, fields: &[&Field]) -> String {
        let (rows, sections) = self.rows(path, "", fields);
        format!("\n{level} {path}\n{}{sections}", markdown::table(&["field", "type", "description"], &rows))
    }

    /// Returns the sections of the shapes that are described on a page.
    fn shapes_on(&self, page: &str) -> String {
        let shapes = self.shapes.iter().filter(|(_, shape)| shape.home == page);
        shapes.map(|(name, shape)| self.section("##", name, &Vec::from_iter(&shape.object.fields))).collect()
    }

    fn page(&self, kind: Kind) -> String {
        let (about, guide) = about(kind);
        let (keys, types) = (Table::read(annotations::TABLE), Table::read(conditions::TABLE));
        let facts = [
            ("`apiVersion`", codes([kind.api_version()])),
            ("older versions", codes(kind.versions()[1..].iter().copied())),
            ("short name", codes([kind.short_name()])),
            ("[annotations](../annotations.md)", codes(keys.names_of(annotations::OF_USERS, kind))),
            ("[conditions](../conditions.md)", codes(types.names_of(conditions::TYPES, kind))),
        ];
        let facts = facts.iter().filter(|(_, value)| !value.is_empty());
        let facts: Vec<String> = facts.map(|(name, value)| format!("- {name}: {value}")).collect();
        let links = format!("See its [guide](../../{guide}), and [how to read this page](README.md)");
        let mut page = head(kind.name(), &format!("{about}. {links}.\n\n{}", facts.join("\n")));
        for part in fields(kind.schema()) {
            page += &self.section("##", &part.name, &fields(&part.schema));
        }
        page + &self.shapes_on(&file(kind))
    }
}

fn head(title: &str, introduction: &str) -> String {
    markdown::head(title, "resources", "crds/src", introduction)
}

#[test]
fn the_pages_are_fresh() {
    let reference = Reference::new();

    let row = |kind: Kind| vec![format!("[{}]({})", kind.name(), file(kind)), about(kind).0.to_owned()];
    let index = head("Resources", INTRODUCTION) + &markdown::table(&["kind", "what it is"], &Kind::ALL.map(row));
    let shared = head("Shared structures", "Several [kinds](README.md) use these.") + &reference.shapes_on(SHARED);
    let mut all = BTreeMap::from(Kind::ALL.map(|kind| (file(kind), reference.page(kind))));
    all.extend([("README.md".to_owned(), index), (SHARED.to_owned(), shared)]);

    for (name, text) in &all {
        pages::check_generated(&format!("{FOLDER}/{name}"), text).unwrap();
    }
    assert_eq!(pages::files(&[FOLDER]).unwrap().len(), all.len(), "{FOLDER} has a page that no kind has");
}
