//! Finds the target of a `$ref` among a schema and the schemas that it refers to.
//!
//! A resource is a document, or a subschema with an `$id`. A document is found by its reference's name or by its `$id`.

use std::collections::BTreeMap;

use crate::error::Error;
use crate::limits::Budget;
use crate::value::Value;

/// The keywords whose values map names to schemas.
pub(super) const SCHEMA_MAPS: [&str; 6] =
    ["properties", "patternProperties", "definitions", "$defs", "dependencies", "dependentSchemas"];
/// The keywords whose values are data, in which an `$id` means nothing.
pub(super) const DATA: [&str; 4] = ["const", "enum", "default", "examples"];

/// A version of the specification.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Draft {
    V4,
    V6,
    V7,
    V2019,
    V2020,
}

/// A value within a document, and the resource that contains it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Place<'v> {
    pub(super) value: &'v Value,
    pub(super) resource: usize,
}

/// All resources. The first is the schema itself.
#[derive(Default)]
pub(super) struct Resources<'v> {
    all: Vec<Resource<'v>>,
    by_name: BTreeMap<String, usize>,
    by_id: BTreeMap<String, usize>,
    by_root: BTreeMap<*const Value, usize>,
}

struct Resource<'v> {
    root: &'v Value,
    uri: String,
    draft: Draft,
    /// The resource of the enclosing document.
    document: usize,
    anchors: BTreeMap<&'v str, &'v Value>,
}

impl Draft {
    /// Returns the address of the meta-schema.
    pub(super) fn address(self) -> &'static str {
        match self {
            Self::V4 => "http://json-schema.org/draft-04/schema#",
            Self::V6 => "http://json-schema.org/draft-06/schema#",
            Self::V7 => "http://json-schema.org/draft-07/schema#",
            Self::V2019 => "https://json-schema.org/draft/2019-09/schema",
            Self::V2020 => "https://json-schema.org/draft/2020-12/schema",
        }
    }

    /// Returns the draft whose meta-schema has this address.
    pub(super) fn at(address: &str) -> Option<Self> {
        let address = address.strip_prefix("https://").or_else(|| address.strip_prefix("http://"))?;
        match address.strip_prefix("json-schema.org/")?.split('#').next()? {
            "schema" | "draft-04/schema" => Some(Self::V4),
            "draft-06/schema" => Some(Self::V6),
            "draft-07/schema" => Some(Self::V7),
            "draft/2019-09/schema" => Some(Self::V2019),
            "draft/2020-12/schema" => Some(Self::V2020),
            _ => None,
        }
    }
}

impl<'v> Resources<'v> {
    /// Indexes the documents. As in Confluent, a schema that names no known draft has draft 7.
    pub(super) fn index(
        root: &'v Value,
        referenced: &'v [(String, Value)],
        budget: &mut Budget,
    ) -> Result<Self, Error> {
        let mut resources = Self::default();
        resources.add_document(root, "", Draft::V7, budget)?;
        let (base, draft) = (resources.all[0].uri.clone(), resources.all[0].draft);
        for (name, document) in referenced {
            let uri = resolve(&base, split_fragment(name).0);
            resources.by_name.insert(resolve("", split_fragment(name).0), resources.all.len());
            resources.by_name.entry(uri.clone()).or_insert(resources.all.len());
            resources.add_document(document, &uri, draft, budget)?;
        }
        Ok(resources)
    }

    pub(super) fn root(&self) -> Place<'v> {
        Place { value: self.all[0].root, resource: 0 }
    }

    /// Returns the schema itself, and then the referenced documents.
    pub(super) fn documents(&self) -> impl Iterator<Item = Place<'v>> {
        let documents = self.all.iter().enumerate().filter(|(index, resource)| resource.document == *index);
        documents.map(|(resource, found)| Place { value: found.root, resource })
    }

    /// Returns whether a place is a whole resource.
    pub(super) fn is_root(&self, place: Place<'v>) -> bool {
        std::ptr::eq(self.all[place.resource].root, place.value)
    }

    pub(super) fn draft(&self, place: Place<'v>) -> Draft {
        self.all[place.resource].draft
    }

    /// Returns whether a place is in the schema itself rather than in a referenced one.
    pub(super) fn is_own(&self, place: Place<'v>) -> bool {
        self.all[place.resource].document == 0
    }

    /// Returns the place of a value that lies within `parent`.
    pub(super) fn within(&self, parent: Place<'v>, value: &'v Value) -> Place<'v> {
        Place { value, resource: self.by_root.get(&std::ptr::from_ref(value)).copied().unwrap_or(parent.resource) }
    }

    /// Returns the target of a `$ref` that stands at `from`.
    pub(super) fn find(
        &self,
        from: Place<'v>,
        reference: &str,
        budget: &mut Budget,
    ) -> Result<Option<Place<'v>>, Error> {
        let (address, fragment) = split_fragment(reference);
        let (current, fragment) = (&self.all[from.resource], percent_decode(fragment));
        if address.is_empty() {
            // Generators give every subschema an `$id` and still point from the document's root. Confluent allows it.
            return Ok(self.fragment(from.resource, &fragment).or_else(|| self.fragment(current.document, &fragment)));
        }
        budget.spend_on(&current.uri)?;
        let (uri, name) = (resolve(&current.uri, address), resolve("", address));
        let resource = self.by_name.get(&uri).or_else(|| self.by_name.get(&name)).or_else(|| self.by_id.get(&uri));
        Ok(resource.and_then(|resource| self.fragment(*resource, &fragment)))
    }

    /// Returns the places that a dynamic reference to an anchor may mean, depending on how it is reached.
    pub(super) fn dynamic(&self, anchor: &str, budget: &mut Budget) -> Result<Vec<Place<'v>>, Error> {
        budget.spend(self.all.len())?;
        let keyword = if anchor.is_empty() { "$recursiveAnchor" } else { "$dynamicAnchor" };
        let places = (0..self.all.len()).filter_map(|resource| self.fragment(resource, anchor));
        Ok(places.filter(|place| place.value.get(keyword).is_some()).collect())
    }

    fn add_document(&mut self, root: &'v Value, uri: &str, draft: Draft, budget: &mut Budget) -> Result<(), Error> {
        let draft = root.get("$schema").and_then(Value::as_str).and_then(Draft::at).unwrap_or(draft);
        let document = self.all.len();
        budget.spend_on(uri)?;
        self.all.push(Resource { root, uri: uri.to_owned(), draft, document, anchors: BTreeMap::new() });
        self.scan(root, document, budget)
    }

    /// Records the ids and anchors in a schema.
    fn scan(&mut self, schema: &'v Value, mut resource: usize, budget: &mut Budget) -> Result<(), Error> {
        let Some(keywords) = schema.as_object() else {
            let items = schema.as_array().unwrap_or_default();
            return items.iter().try_for_each(|item| self.scan(item, resource, budget));
        };
        let text = |keyword| schema.get(keyword).and_then(Value::as_str);
        let id = text(if self.all[resource].draft == Draft::V4 { "id" } else { "$id" });
        let (address, fragment) = split_fragment(id.unwrap_or_default());
        if !address.is_empty() {
            resource = self.identify(schema, address, resource, budget)?;
        }
        for anchor in [Some(fragment), text("$anchor"), text("$dynamicAnchor")].into_iter().flatten() {
            self.all[resource].anchors.entry(anchor).or_insert(schema);
        }
        for (keyword, value) in keywords.iter().filter(|(keyword, _)| !DATA.contains(&keyword.as_str())) {
            match value.as_object().filter(|_| SCHEMA_MAPS.contains(&keyword.as_str())) {
                Some(schemas) => schemas.values().try_for_each(|schema| self.scan(schema, resource, budget))?,
                None => self.scan(value, resource, budget)?,
            }
        }
        Ok(())
    }

    /// Returns the resource of a schema that has an `$id`.
    fn identify(&mut self, root: &'v Value, id: &str, parent: usize, budget: &mut Budget) -> Result<usize, Error> {
        let Resource { draft, document, ref uri, root: parent_root, .. } = self.all[parent];
        budget.spend_on(uri)?;
        let uri = resolve(uri, id);
        let resource = if std::ptr::eq(root, parent_root) { parent } else { self.all.len() };
        self.by_id.entry(uri.clone()).or_insert(resource);
        if resource == parent {
            self.all[parent].uri = uri;
        } else {
            self.by_root.insert(root, resource);
            self.all.push(Resource { root, uri, draft, document, anchors: BTreeMap::new() });
        }
        Ok(resource)
    }

    /// Returns the place that a JSON pointer or an anchor names in a resource.
    fn fragment(&self, resource: usize, fragment: &str) -> Option<Place<'v>> {
        let root = Place { value: self.all[resource].root, resource };
        if !fragment.is_empty() && !fragment.starts_with('/') {
            return self.all[resource].anchors.get(fragment).map(|value| Place { value, resource });
        }
        // Confluent also looks for `#/$defs/x` among the `definitions`.
        let in_definitions = || self.point(root, &format!("/definitions/{}", fragment.strip_prefix("/$defs/")?));
        self.point(root, fragment).or_else(in_definitions)
    }

    fn point(&self, root: Place<'v>, pointer: &str) -> Option<Place<'v>> {
        pointer.split('/').skip(1).try_fold(root, |place, step| {
            let value = match place.value {
                Value::Array(items) => items.get(step.parse::<usize>().ok()?),
                other => other.get(&step.replace("~1", "/").replace("~0", "~")),
            };
            Some(self.within(place, value?))
        })
    }
}

fn split_fragment(reference: &str) -> (&str, &str) {
    reference.split_once('#').unwrap_or((reference, ""))
}

fn percent_decode(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// Resolves an address against a base, as RFC 3986 does. The base may itself be relative or empty.
fn resolve(base: &str, address: &str) -> String {
    if address.split('/').next().is_some_and(|first| first.contains(':')) {
        return address.to_owned();
    }
    let scheme_end = base.find("://").map(|at| at + 1);
    if address.starts_with("//") {
        return format!("{}{address}", &base[..scheme_end.unwrap_or(0)]);
    }
    let path_start = scheme_end.map_or(0, |end| base[end + 2..].find('/').map_or(base.len(), |at| end + 2 + at));
    let (origin, path) = base.split_at(path_start);
    let folder = if address.starts_with('/') { "" } else { path.rsplit_once('/').map_or("", |(folder, _)| folder) };
    let mut segments = Vec::new();
    for segment in folder.split('/').chain(address.split('/')) {
        match segment {
            "" | "." => {}
            ".." if segments.last().is_some_and(|last| *last != "..") => _ = segments.pop(),
            _ => segments.push(segment),
        }
    }
    let (start, end) = (if origin.is_empty() { "" } else { "/" }, if address.ends_with('/') { "/" } else { "" });
    format!("{origin}{start}{}{end}", segments.join("/"))
}
