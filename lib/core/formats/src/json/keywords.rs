//! Compiles `type`, and the keywords that apply to one type each.

use indexmap::IndexSet;

use super::compile::Compiler;
use super::decimal::Decimal;
use super::model::{
    Arrays, Bound, BoundKeyword, CONTAINS, Combinator, EXCLUSIVE, INCLUSIVE, ITEMS, Kind, LENGTH, NodeId, Numbers,
    Objects, PROPERTIES, Strings,
};
use super::pattern;
use super::resources::Draft;
use crate::error::Error;
use crate::value::Value;

const TYPES: [&str; 7] = ["null", "boolean", "string", "number", "integer", "array", "object"];

/// The keywords that stand for a type in a schema without `type`, each with its first draft.
const IMPLYING: [(&str, Draft, &[&str]); 8] = [
    ("string", Draft::V4, &["minLength", "maxLength", "pattern"]),
    ("number", Draft::V4, &["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"]),
    ("array", Draft::V4, &["items", "additionalItems", "minItems", "maxItems", "uniqueItems"]),
    ("array", Draft::V6, &["contains"]),
    ("array", Draft::V2019, &["prefixItems", "unevaluatedItems"]),
    (
        "object",
        Draft::V4,
        &[
            "properties",
            "patternProperties",
            "additionalProperties",
            "required",
            "minProperties",
            "maxProperties",
            "dependencies",
        ],
    ),
    ("object", Draft::V6, &["propertyNames"]),
    ("object", Draft::V2019, &["dependentRequired", "dependentSchemas", "unevaluatedProperties"]),
];

impl<'v> Compiler<'v, '_> {
    /// Returns the demands of `type` and of the keywords of each type.
    pub(super) fn types(&mut self) -> Result<Vec<Kind>, Error> {
        let is_used = |draft: Draft, keywords: &[&str]| keywords.iter().any(|name| self.since(draft, name).is_some());
        let implied = IMPLYING.iter().filter(|(_, draft, keywords)| is_used(*draft, keywords));
        let implied: IndexSet<&str> = implied.map(|(name, ..)| *name).collect();
        let Some(stated) = self.get("type") else {
            return implied.into_iter().map(|name| self.of_type(name)).collect();
        };
        let mut names = IndexSet::new();
        for name in stated.as_array().unwrap_or(std::slice::from_ref(stated)) {
            let rule = "must be null, boolean, string, number, integer, array or object";
            names.extend(self.typed(Some(name), rule, |name| name.as_str().filter(|name| TYPES.contains(name)))?);
        }
        // The keywords of other types have no effect, and are only checked.
        for name in implied.difference(&names) {
            self.of_type(name)?;
        }
        let kinds = names.into_iter().map(|name| self.of_type(name)).collect::<Result<Vec<_>, _>>()?;
        Ok(if stated.as_array().is_some() { vec![self.implied(Combinator::Any, kinds)] } else { kinds })
    }

    fn of_type(&mut self, name: &str) -> Result<Kind, Error> {
        Ok(match name {
            "null" => Kind::Null,
            "boolean" => Kind::Boolean,
            "string" => Kind::String(self.strings()?.into()),
            "array" => Kind::Array(self.arrays()?.into()),
            "object" => Kind::Object(self.objects()?.into()),
            _ => Kind::Number(self.numbers(name == "integer")?.into()),
        })
    }

    fn strings(&mut self) -> Result<Strings, Error> {
        let pattern = self.text(self.get("pattern"))?;
        if let Some((pattern, value)) = pattern.zip(self.get("pattern")) {
            self.check_pattern(pattern, value)?;
        }
        Ok(Strings { bounds: self.bounds(&LENGTH)?, pattern: pattern.map(str::to_owned) })
    }

    fn numbers(&self, is_integer: bool) -> Result<Numbers, Error> {
        let mut bounds = self.bounds(&INCLUSIVE)?;
        if self.draft() == Draft::V4 {
            for bound in &mut bounds {
                bound.excludes_limit = self.flag(EXCLUSIVE[usize::from(bound.keyword.is_upper)].name)?;
            }
        } else {
            bounds.extend(self.bounds(&EXCLUSIVE)?);
        }
        Ok(Numbers { bounds, multiple_of: self.number("multipleOf")?, is_integer })
    }

    fn arrays(&mut self) -> Result<Arrays, Error> {
        let mut arrays =
            Arrays { bounds: self.bounds(&ITEMS)?, is_unique: self.flag("uniqueItems")?, ..Arrays::default() };
        let is_modern = Draft::V2019 <= self.draft();
        let (tuple, items, additional) = match (self.list(self.since(Draft::V2019, "prefixItems"))?, self.get("items"))
        {
            (Some(tuple), additional) => (tuple, None, additional),
            (None, Some(Value::Array(tuple))) if self.draft() < Draft::V2020 => {
                (tuple.as_slice(), None, self.get("additionalItems"))
            }
            // An empty tuple, to which items may be added.
            (None, never @ Some(Value::Bool(false))) => (&[][..], None, never),
            (None, items @ Some(_)) => (&[][..], items, None),
            (None, None) => (&[][..], None, self.get("additionalItems").filter(|_| !is_modern)),
        };
        arrays.tuple = tuple.iter().map(|item| self.subschema(item)).collect::<Result<_, _>>()?;
        arrays.items = self.optional(items)?;
        arrays.rest.additional = self.optional(additional)?;
        arrays.rest.unevaluated = self.optional(self.since(Draft::V2019, "unevaluatedItems"))?;
        if let Some(contained) = self.optional(self.since(Draft::V6, "contains"))? {
            let mut counts = if is_modern { self.bounds(&CONTAINS)? } else { Vec::new() };
            if counts.iter().all(|bound| bound.keyword.is_upper) {
                counts.push(Bound { keyword: &CONTAINS[0], limit: Decimal::one(), excludes_limit: false });
            }
            arrays.contains = Some((contained, counts));
        }
        Ok(arrays)
    }

    fn objects(&mut self) -> Result<Objects, Error> {
        let (bounds, required) = (self.bounds(&PROPERTIES)?, self.names(self.get("required"))?);
        let mut objects = Objects { bounds, required, ..Objects::default() };
        objects.properties.extend(self.schemas(self.get("properties"))?);
        objects.patterns.extend(self.schemas(self.get("patternProperties"))?);
        if let Some(patterns) = self.get("patternProperties") {
            objects.patterns.keys().try_for_each(|pattern| self.check_pattern(pattern, patterns))?;
        }
        objects.rest.additional = self.optional(self.get("additionalProperties"))?;
        objects.rest.unevaluated = self.optional(self.since(Draft::V2019, "unevaluatedProperties"))?;
        self.optional(self.since(Draft::V6, "propertyNames"))?;

        objects.dependent_schemas.extend(self.schemas(self.since(Draft::V2019, "dependentSchemas"))?);
        for (name, names) in self.members(self.since(Draft::V2019, "dependentRequired"))? {
            objects.dependent_names.insert(name.clone(), self.names(Some(names))?);
        }
        for (name, dependency) in self.members(self.get("dependencies").filter(|_| self.draft() < Draft::V2019))? {
            if dependency.as_array().is_some() {
                objects.dependent_names.insert(name.clone(), self.names(Some(dependency))?);
            } else {
                objects.dependent_schemas.insert(name.clone(), self.subschema(dependency)?);
            }
        }
        Ok(objects)
    }

    fn check_pattern(&mut self, pattern: &str, value: &Value) -> Result<(), Error> {
        if self.is_strict()
            && let Some(mistake) = pattern::mistake(pattern, self.budget)?
        {
            self.refuse(value, &format!("must be a regular expression ({mistake})"))?;
        }
        Ok(())
    }

    fn schemas(&mut self, map: Option<&'v Value>) -> Result<Vec<(String, NodeId)>, Error> {
        self.members(map)?.into_iter().map(|(name, value)| Ok((name.clone(), self.subschema(value)?))).collect()
    }

    fn names(&self, list: Option<&'v Value>) -> Result<IndexSet<String>, Error> {
        let mut names = IndexSet::new();
        for name in self.list(list)?.unwrap_or_default() {
            names.extend(self.text(Some(name))?.map(str::to_owned));
        }
        Ok(names)
    }

    fn bounds(&self, keywords: &'static [BoundKeyword]) -> Result<Vec<Bound>, Error> {
        let mut bounds = Vec::new();
        for keyword in keywords {
            bounds.extend(self.number(keyword.name)?.map(|limit| Bound { keyword, limit, excludes_limit: false }));
        }
        Ok(bounds)
    }

    fn number(&self, keyword: &str) -> Result<Option<Decimal>, Error> {
        Ok(self.typed(self.get(keyword), "must be a number", Value::as_number)?.map(Decimal::of))
    }

    fn flag(&self, keyword: &str) -> Result<bool, Error> {
        let flag = |value: &Value| if let Value::Bool(flag) = value { Some(*flag) } else { None };
        Ok(self.typed(self.get(keyword), "must be true or false", flag)?.unwrap_or(false))
    }
}
