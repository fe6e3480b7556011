//! The compatibility rules for objects and arrays.
//!
//! A content model is open if it allows any unlisted property or item, closed if it allows none, and otherwise partially
//! open. A property or item that only one side lists is compared with the schema that covers it on the other side.

use super::compare::{Check, Step};
use super::model::{Arrays, Kind, NodeId, Objects};
use crate::error::Error;

/// A keyword for unlisted properties or items, with the rules for closing and for narrowing it.
type RestRules = [&'static str; 3];

const ADDITIONAL_PROPERTIES: RestRules =
    ["additionalProperties", "ADDITIONAL_PROPERTIES_REMOVED", "ADDITIONAL_PROPERTIES_NARROWED"];
const UNEVALUATED_PROPERTIES: RestRules =
    ["unevaluatedProperties", "UNEVALUATED_PROPERTIES_REMOVED", "UNEVALUATED_PROPERTIES_NARROWED"];
const ADDITIONAL_ITEMS: RestRules = ["additionalItems", "ADDITIONAL_ITEMS_REMOVED", "ADDITIONAL_ITEMS_NARROWED"];
const UNEVALUATED_ITEMS: RestRules = ["unevaluatedItems", "UNEVALUATED_ITEMS_REMOVED", "UNEVALUATED_ITEMS_NARROWED"];

impl<'s> Check<'_, 's, '_> {
    pub(super) fn objects(&mut self, old: &'s Objects, new: &'s Objects) -> Result<(), Error> {
        for (name, &schema) in &new.properties {
            self.budget().spend_on(name)?;
            let is_mandatory = new.required.contains(name) && !self.new.0[schema].has_default;
            let Some(&before) = old.properties.get(name) else {
                self.added_property(name, old, new, is_mandatory)?;
                continue;
            };
            if is_mandatory && !old.required.contains(name) {
                self.refuse(Step::Name("required", name), "REQUIRED_ATTRIBUTE_ADDED");
            }
            self.require(Step::Name("properties", name), before, schema)?;
        }
        for (name, &schema) in &old.properties {
            self.budget().spend_on(name)?;
            if !new.properties.contains_key(name) {
                self.removed_property(name, schema, new)?;
            }
        }
        self.dependencies(old, new)?;
        let may_narrow = self.is_lenient();
        self.rest(ADDITIONAL_PROPERTIES, old.rest.additional, new.rest.additional, may_narrow)?;
        self.rest(UNEVALUATED_PROPERTIES, old.rest.unevaluated, new.rest.unevaluated, may_narrow)?;
        self.bounds(&old.bounds, &new.bounds)
    }

    pub(super) fn arrays(&mut self, old: &Arrays, new: &Arrays) -> Result<(), Error> {
        match (old.items, self.new.restriction(new.items)) {
            (_, None) => {}
            (None, Some(_)) => self.refuse(Step::Keyword("items"), "SCHEMA_ADDED"),
            (Some(old), Some(new)) => self.require(Step::Keyword("items"), old, new)?,
        }
        self.tuples(old, new)?;
        self.rest(ADDITIONAL_ITEMS, old.rest.additional, new.rest.additional, false)?;
        self.rest(UNEVALUATED_ITEMS, old.rest.unevaluated, new.rest.unevaluated, false)?;
        if new.is_unique && !old.is_unique {
            self.refuse(Step::Keyword("uniqueItems"), "UNIQUE_ITEMS_ADDED");
        }
        let step = Step::Keyword("contains");
        match (&old.contains, &new.contains) {
            (_, None) => {}
            (None, Some(_)) => self.refuse(step, "SCHEMA_ADDED"),
            (Some((old, old_counts)), Some((new, new_counts))) => {
                self.require(step, *old, *new)?;
                self.bounds(old_counts, new_counts)?;
                // A wider schema matches more items, perhaps more than `maxContains`.
                if new_counts.iter().any(|count| count.keyword.is_upper) && !self.fits_reversed(*old, *new)? {
                    self.refuse(step, "TYPE_CHANGED");
                }
            }
        }
        self.bounds(&old.bounds, &new.bounds)
    }

    /// `is_mandatory`: the property is required and has no default.
    fn added_property(
        &mut self,
        name: &'s str,
        old: &'s Objects,
        new: &Objects,
        is_mandatory: bool,
    ) -> Result<(), Error> {
        let (step, schema, rest) = (Step::Name("properties", name), new.properties[name], self.old.rest(old.rest));
        if rest.is_none() && old.patterns.is_empty() {
            match (is_mandatory, new.required.contains(name)) {
                _ if matches!(self.new.kind(schema), Kind::Any) => {}
                (true, _) => self.refuse(step, "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"),
                _ if self.is_lenient() => {}
                (false, true) => self.refuse(step, "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL"),
                (false, false) => self.refuse(step, "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"),
            }
            return Ok(());
        }
        if is_mandatory {
            self.refuse(step, "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL");
        }
        // Old values satisfied all covering schemas, so one that fits is enough.
        let covering = self.covering(name, old, rest)?;
        for &before in &covering {
            if self.fits(before, schema)? {
                return Ok(());
            }
        }
        if let Some(&before) = covering.first() {
            self.covered(step, before, schema, "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")?;
        }
        Ok(())
    }

    fn removed_property(&mut self, name: &'s str, before: NodeId, new: &'s Objects) -> Result<(), Error> {
        let step = Step::Name("properties", name);
        for schema in self.covering(name, new, self.new.rest(new.rest))? {
            if !self.new.is_never(schema) {
                self.covered(step, before, schema, "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")?;
            } else if !self.old.is_never(before) && !self.is_lenient() {
                self.refuse(step, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL");
            }
        }
        Ok(())
    }

    /// Returns the schemas that judge an unlisted property: those of the matching patterns, or else `rest`.
    fn covering(&mut self, name: &str, objects: &'s Objects, rest: Option<NodeId>) -> Result<Vec<NodeId>, Error> {
        let mut covering = Vec::new();
        for (pattern, schema) in &objects.patterns {
            covering.extend(self.matches(pattern, name)?.then_some(*schema));
        }
        Ok(if covering.is_empty() { rest.into_iter().collect() } else { covering })
    }

    fn covered(&mut self, step: Step<'s>, old: NodeId, new: NodeId, rule: &'static str) -> Result<(), Error> {
        if !self.fits(old, new)? {
            self.refuse(step, rule);
            self.require(step, old, new)?;
        }
        Ok(())
    }

    fn dependencies(&mut self, old: &'s Objects, new: &'s Objects) -> Result<(), Error> {
        for (name, needed) in &new.dependent_names {
            needed.iter().chain([name]).try_for_each(|name| self.budget().spend_on(name))?;
            let step = Step::Name("dependencies", name);
            match old.dependent_names.get(name) {
                None if needed.is_empty() => {}
                None => self.refuse(step, "DEPENDENCY_ARRAY_ADDED"),
                Some(before) if needed.is_subset(before) => {}
                Some(before) if needed.iter().filter(|name| before.contains(*name)).count() == before.len() => {
                    self.refuse(step, "DEPENDENCY_ARRAY_EXTENDED");
                }
                Some(_) => self.refuse(step, "DEPENDENCY_ARRAY_CHANGED"),
            }
        }
        for (name, &schema) in &new.dependent_schemas {
            self.budget().spend_on(name)?;
            let step = Step::Name("dependencies", name);
            match old.dependent_schemas.get(name) {
                None => self.refuse(step, "DEPENDENCY_SCHEMA_ADDED"),
                Some(&before) => self.require(step, before, schema)?,
            }
        }
        Ok(())
    }

    fn tuples(&mut self, old: &Arrays, new: &Arrays) -> Result<(), Error> {
        let (old_rest, new_rest) = (self.old.rest(old.rest), self.new.rest(new.rest));
        for index in 0..old.tuple.len().max(new.tuple.len()) {
            self.budget().spend(1)?;
            let step = Step::Index("items", index);
            match (old.tuple.get(index).copied(), new.tuple.get(index).copied()) {
                (Some(old), Some(new)) => self.require(step, old, new)?,
                (Some(old), None) => match new_rest {
                    None => {}
                    Some(rest) if self.new.is_never(rest) && !self.old.is_never(old) => {
                        self.refuse(step, "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL");
                    }
                    Some(rest) => {
                        self.covered(step, old, rest, "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")?;
                    }
                },
                (None, new) => match (old_rest, self.new.restriction(new)) {
                    (_, None) => {}
                    (None, Some(_)) => self.refuse(step, "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"),
                    (Some(rest), Some(new)) => {
                        self.covered(step, rest, new, "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")?;
                    }
                },
            }
        }
        Ok(())
    }

    /// Compares one of the keywords for unlisted properties or items. `may_narrow` allows restricting an open model,
    /// and closing any.
    fn rest(
        &mut self,
        rules: RestRules,
        old: Option<NodeId>,
        new: Option<NodeId>,
        may_narrow: bool,
    ) -> Result<(), Error> {
        let [keyword, closed, narrowed] = rules;
        let Some(new) = self.new.restriction(new) else { return Ok(()) };
        let (step, is_closed) = (Step::Keyword(keyword), self.new.is_never(new));
        match self.old.restriction(old) {
            Some(old) if !is_closed || self.old.is_never(old) => self.require(step, old, new)?,
            _ if may_narrow => {}
            _ => self.refuse(step, if is_closed { closed } else { narrowed }),
        }
        Ok(())
    }
}
