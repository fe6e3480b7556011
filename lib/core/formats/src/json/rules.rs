//! The compatibility rules for kinds, scalars and combinations. Objects and arrays are in `containers.rs`.
//!
//! The verdicts and the names of the rules are Confluent's; `docs/reference/schema-compatibility.md` lists the differences.

use std::collections::BTreeSet;
use std::mem::discriminant;

use super::compare::{Check, Step};
use super::matching::first_unmatched;
use super::model::{Bound, Combinator, Combined, Kind, NodeId, Numbers, Strings};
use crate::error::Error;

impl Check<'_, '_, '_> {
    /// Applies all rules to two nodes, neither of which is a reference.
    pub(super) fn nodes(&mut self, old: NodeId, new: NodeId) -> Result<(), Error> {
        let (old_graph, new_graph) = (self.old, self.new);
        match (old_graph.kind(old), new_graph.kind(new)) {
            (Kind::Never, _)
            | (_, Kind::Any)
            | (Kind::Null, Kind::Null)
            | (Kind::Boolean, Kind::Boolean)
            | (Kind::Conditional, Kind::Conditional) => {}
            (Kind::String(old), Kind::String(new)) => self.strings(old, new)?,
            (Kind::Number(old), Kind::Number(new)) => self.numbers(old, new)?,
            (Kind::Array(old), Kind::Array(new)) => self.arrays(old, new)?,
            (Kind::Object(old), Kind::Object(new)) => self.objects(old, new)?,
            (Kind::Enum(old), Kind::Enum(new)) => self.enums(old, new)?,
            (Kind::Const(old), Kind::Const(new)) => self.same("const", old, new, "ENUM_ARRAY_CHANGED")?,
            (Kind::Foreign(old), Kind::Foreign(new)) => self.same("$ref", old, new, "TYPE_CHANGED")?,
            (Kind::Not(old), Kind::Not(new)) => {
                if !self.fits_reversed(*old, *new)? {
                    self.refuse(Step::Keyword("not"), "NOT_TYPE_EXTENDED");
                }
            }
            (Kind::Combined(old), Kind::Combined(new)) => self.combinations(old, new)?,
            _ if old_graph.0[old].is_connect_bytes && new_graph.0[new].is_connect_bytes => {}
            (Kind::Combined(all), _) if all.members.len() == 1 || all.combinator == Combinator::All => {
                self.any_pair(all.members.iter().map(|member| (*member, new)))?;
            }
            (_, Kind::Combined(any)) if any.members.len() == 1 || any.combinator != Combinator::All => {
                self.any_pair(any.members.iter().map(|member| (old, *member)))?;
            }
            _ => self.refuse(Step::Here, "TYPE_CHANGED"),
        }
        Ok(())
    }

    /// Refuses bounds that were added or tightened.
    pub(super) fn bounds(&mut self, old: &[Bound], new: &[Bound]) -> Result<(), Error> {
        for new in new {
            self.budget().spend_on(new.limit.digits())?;
            let (keyword, step) = (new.keyword, Step::Keyword(new.keyword.name));
            let Some(old) = old.iter().find(|old| old.keyword.name == keyword.name) else {
                self.refuse(step, keyword.added);
                continue;
            };
            let tightness = if keyword.is_upper { old.limit.cmp(&new.limit) } else { new.limit.cmp(&old.limit) };
            if tightness.then(new.excludes_limit.cmp(&old.excludes_limit)).is_gt() {
                self.refuse(step, keyword.tightened);
            }
        }
        Ok(())
    }

    fn same(&mut self, keyword: &'static str, old: &str, new: &str, rule: &'static str) -> Result<(), Error> {
        self.budget().spend_on(old)?;
        if old != new {
            self.refuse(Step::Keyword(keyword), rule);
        }
        Ok(())
    }

    fn strings(&mut self, old: &Strings, new: &Strings) -> Result<(), Error> {
        match (&old.pattern, &new.pattern) {
            (_, None) => {}
            (None, Some(_)) => self.refuse(Step::Keyword("pattern"), "PATTERN_ADDED"),
            (Some(old), Some(new)) => self.same("pattern", old, new, "PATTERN_CHANGED")?,
        }
        self.bounds(&old.bounds, &new.bounds)
    }

    fn numbers(&mut self, old: &Numbers, new: &Numbers) -> Result<(), Error> {
        if new.is_integer && !old.is_integer {
            self.refuse(Step::Here, "TYPE_NARROWED");
        }
        let step = Step::Keyword("multipleOf");
        match (&old.multiple_of, &new.multiple_of) {
            (_, None) => {}
            (None, Some(_)) => self.refuse(step, "MULTIPLE_OF_ADDED"),
            (Some(old), Some(new)) => {
                self.budget().spend(old.digits().len() + new.digits().len())?;
                if !old.is_multiple_of(new) {
                    self.refuse(
                        step,
                        if new.is_multiple_of(old) { "MULTIPLE_OF_EXPANDED" } else { "MULTIPLE_OF_CHANGED" },
                    );
                }
            }
        }
        self.bounds(&old.bounds, &new.bounds)
    }

    fn enums(&mut self, old: &BTreeSet<String>, new: &BTreeSet<String>) -> Result<(), Error> {
        old.iter().chain(new).try_for_each(|value| self.budget().spend_on(value))?;
        if !old.is_subset(new) {
            let rule = if new.is_subset(old) { "ENUM_ARRAY_NARROWED" } else { "ENUM_ARRAY_CHANGED" };
            self.refuse(Step::Keyword("enum"), rule);
        }
        Ok(())
    }

    /// Requires that one of the pairs is compatible. If none is, explains the first whose nodes have the same kind.
    fn any_pair(&mut self, pairs: impl Iterator<Item = (NodeId, NodeId)>) -> Result<(), Error> {
        let mut similar = None;
        for (old, new) in pairs {
            if self.fits(old, new)? {
                return Ok(());
            }
            similar = similar.or(self.have_same_kind(old, new).then_some((old, new)));
        }
        self.refuse(Step::Here, "TYPE_CHANGED");
        similar.map_or(Ok(()), |(old, new)| self.require(Step::Here, old, new))
    }

    /// Compares two combinations. Each member of the shorter one needs its own compatible partner in the other.
    fn combinations(&mut self, old: &Combined, new: &Combined) -> Result<(), Error> {
        let (old_count, new_count) = (old.members.len(), new.members.len());
        let may_change = new.combinator == Combinator::Any
            || (old_count == 1 && (new_count == 1 || new.combinator == Combinator::One))
            || (new_count == 1 && old.combinator == Combinator::All);
        if old.combinator != new.combinator && !may_change {
            self.refuse(Step::Here, "COMBINED_TYPE_CHANGED");
            return Ok(());
        }
        if old_count < new_count && new.combinator == Combinator::All {
            self.refuse(Step::Here, "PRODUCT_TYPE_EXTENDED");
        }
        if new_count < old_count && old.combinator != Combinator::All {
            self.refuse(Step::Here, "SUM_TYPE_NARROWED");
        }
        let members = |short: usize, long: usize| match old_count <= new_count {
            true => (old.members[short], new.members[long]),
            false => (old.members[long], new.members[short]),
        };
        let fits = |short, long| {
            let (old, new) = members(short, long);
            self.fits(old, new)
        };
        if let Some(index) = first_unmatched(old_count.min(new_count), old_count.max(new_count), fits)? {
            self.refuse(Step::Here, "COMBINED_TYPE_SUBSCHEMAS_CHANGED");
            // The member at the same position is most likely the one that was meant.
            let step = if new.is_implied { Step::Here } else { Step::Index(new.combinator.keyword(), index) };
            let (old, new) = members(index, index);
            if self.have_same_kind(old, new) {
                self.require(step, old, new)?;
            }
        }
        Ok(())
    }

    fn have_same_kind(&self, old: NodeId, new: NodeId) -> bool {
        discriminant(self.old.kind(old)) == discriminant(self.new.kind(new))
    }
}
