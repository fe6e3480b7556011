//! Generates docs/reference/resources from `crds/schema`: an index, a page for each kind, and a page for the
//! shapes that several kinds use.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::Kind;
use ottla_crds::notation::{Definitions, Entry};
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

/// The schema, with the page on which each shape is described.
struct Reference<'a> {
    definitions: &'a Definitions,
    homes: BTreeMap<&'a str, String>,
}

impl<'a> Reference<'a> {
    fn new(definitions: &'a Definitions) -> Reference<'a> {
        let mut reference = Reference { definitions, homes: BTreeMap::new() };
        for kind in Kind::ALL {
            let mut linked = BTreeSet::new();
            for part in &definitions.kinds[kind.name()] {
                reference.find_linked(&reference.fields(part), &mut linked);
            }
            for shape in linked {
                reference.homes.entry(shape).and_modify(|home| *home = SHARED.to_owned()).or_insert_with(|| file(kind));
            }
        }
        reference
    }

    /// Collects the shapes that these fields link to, and those that the shapes link to.
    fn find_linked(&self, fields: &[&'a Entry], linked: &mut BTreeSet<&'a str>) {
        for field in fields.iter().copied().filter(|field| self.has_effect(field)) {
            if field.below.is_empty() {
                linked.extend(self.shapes(field));
            }
            self.find_linked(&self.fields(field), linked);
        }
    }

    /// Returns the shapes that a field's type names.
    fn shapes(&self, field: &'a Entry) -> Vec<&'a str> {
        let is_shape = |word: &&str| !field.form.contains(" | ") && self.definitions.shapes.contains_key(*word);
        field.form.split([' ', '[', ']']).filter(is_shape).collect()
    }

    /// Returns the fields of a field's shapes, and those below it.
    fn fields(&self, field: &'a Entry) -> Vec<&'a Entry> {
        let definitions = self.definitions;
        self.shapes(field).into_iter().flat_map(|shape| &definitions.shapes[shape].1).chain(&field.below).collect()
    }

    fn description(&self, field: &'a Entry) -> String {
        let of_shape = || self.definitions.shapes[*self.shapes(field).first()?].0.clone();
        field.description.clone().or_else(of_shape).unwrap_or_default()
    }

    fn has_effect(&self, field: &'a Entry) -> bool {
        !self.description(field).starts_with("no effect")
    }

    /// Returns the type of a field in words. `object` gives the text for a shape, or for an object without one.
    fn type_of(form: &str, object: &dyn Fn(&str) -> String) -> String {
        if let Some(item) = form.strip_prefix('[').and_then(|form| form.strip_suffix(']')) {
            return format!("list of {}", Self::type_of(item, object));
        }
        if let Some(pattern) = form.strip_prefix('/').and_then(|form| form.strip_suffix('/')) {
            return format!("string that matches `{}`", pattern.replace("\\/", "/"));
        }
        let (name, rest) = form.split_once(' ').unwrap_or((form, ""));
        let bounds = match rest.split_once("..") {
            Some((least, "")) => format!(", at least {least}"),
            Some((least, greatest)) => format!(", {least} to {greatest}"),
            None => String::new(),
        };
        match name {
            _ if form.contains(" | ") => codes(form.split(" | ")),
            "shallow" => Self::type_of(rest, object),
            "loose" => rest.split(' ').map(|form| Self::type_of(form, object)).collect::<Vec<_>>().join(", or "),
            "int" => format!("integer{bounds}"),
            "number" | "string" | "map" | "any" => format!("{name}{bounds}"),
            "bool" => "boolean".to_owned(),
            "free" => "any object".to_owned(),
            _ if name == "object" || name.starts_with(char::is_uppercase) => object(name),
            word => codes([word]),
        }
    }

    /// Returns the rows for the fields of the object at `path`, whose names get `prefix`, and the sections of large objects.
    fn rows(&self, path: &str, prefix: &str, fields: &[&'a Entry]) -> (Vec<Vec<String>>, String) {
        let (mut rows, mut sections) = (Vec::new(), String::new());
        for field in fields.iter().copied() {
            let (name, has_effect) = (format!("{prefix}{}", field.name), self.has_effect(field));
            let full = format!("{path}.{name}");
            let inner = if has_effect && !field.below.is_empty() { self.fields(field) } else { Vec::new() };
            let (nested, below) = self.rows(path, &format!("{name}."), &inner);
            let is_large = NESTED_ROWS_MAX < nested.len() || !below.is_empty();
            let object = |shape: &str| match self.homes.get(shape) {
                _ if is_large => format!("[object](#{})", anchor(&full)),
                Some(home) if has_effect && inner.is_empty() => format!("[{shape}]({home}#{})", anchor(shape)),
                _ => "object".to_owned(),
            };
            let label = format!("`{name}`{}", if field.required { " (required)" } else { "" });
            rows.push(vec![label, Self::type_of(&field.form, &object), escaped(&self.description(field))]);
            if is_large {
                sections += &self.section("###", &full, &inner);
            } else {
                rows.extend(nested);
            }
        }
        (rows, sections)
    }

    fn section(&self, level: &str, path: &str, fields: &[&'a Entry]) -> String {
        let (rows, sections) = self.rows(path, "", fields);
        format!("\n{level} {path}\n{}{sections}", markdown::table(&["field", "type", "description"], &rows))
    }

    /// Returns the sections of the shapes that are described on a page.
    fn shapes_on(&self, page: &str) -> String {
        let definitions = self.definitions;
        let shapes = self.homes.iter().filter(|(_, home)| *home == page).map(|(shape, _)| *shape);
        shapes.map(|shape| self.section("##", shape, &Vec::from_iter(&definitions.shapes[shape].1))).collect()
    }

    fn page(&self, kind: Kind) -> String {
        let ((about, guide), definitions) = (about(kind), self.definitions);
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
        for part in &definitions.kinds[kind.name()] {
            page += &self.section("##", &part.name, &self.fields(part));
        }
        page + &self.shapes_on(&file(kind))
    }
}

fn head(title: &str, introduction: &str) -> String {
    markdown::head(title, "resources", "crds/schema", introduction)
}

#[test]
fn the_pages_are_fresh() {
    let schemas = pages::files(&["crds/schema/*.schema"]).unwrap();
    let definitions = Definitions::parse(&Vec::from_iter(schemas.iter().map(|(_, text)| text.as_str()))).unwrap();
    let reference = Reference::new(&definitions);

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
