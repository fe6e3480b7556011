//! Checks a value against a JSON Schema.
//!
//! The graph was made for comparing schemas, and lacks `if`, `format`, `propertyNames` and the scope of
//! `unevaluatedProperties`. Those are not checked, and neither are patterns that need Java's engine. A value is never
//! refused because of a keyword that was not checked.

use std::collections::BTreeSet;

use super::Schema;
use super::decimal::Decimal;
use super::model::{Arrays, Bound, Combinator, Combined, Graph, Kind, NodeId, Numbers, Objects, ROOT};
use super::pattern::Patterns;
use crate::data::{Fit, Meter, Mismatch};
use crate::error::excerpt;
use crate::limits::{Budget, Limits};
use crate::value::{Number, Object, Value};

impl Schema {
    pub(crate) fn validate(&self, value: &Value, meter: &mut Meter) -> Fit<()> {
        let (patterns, budget) = (Patterns::default(), Budget::new(&Limits::default()));
        Checker { graph: &self.graph, meter, patterns, budget, unchecked: 0 }.check(ROOT, value, 0)
    }
}

struct Checker<'s, 'm> {
    graph: &'s Graph,
    meter: &'m mut Meter,
    patterns: Patterns<'s>,
    /// The work for patterns.
    budget: Budget,
    /// Counts the keywords that were passed without a check.
    unchecked: usize,
}

impl<'s> Checker<'s, '_> {
    fn check(&mut self, id: NodeId, value: &Value, depth: usize) -> Fit<()> {
        self.meter.enter(depth)?;
        let demand = |holds: bool, expected: &str| if holds { Ok(()) } else { Err(Mismatch::must_be(expected, value)) };
        match (self.graph.kind(id), value) {
            (Kind::Any | Kind::Reference(_), _) => Ok(()),
            (Kind::Foreign(_) | Kind::Conditional, _) => {
                self.unchecked += 1;
                Ok(())
            }
            (Kind::Never, _) => Err(Mismatch::new("is not allowed by the schema")),
            (Kind::Null, _) => demand(*value == Value::Null, "null"),
            (Kind::Boolean, _) => demand(matches!(value, Value::Bool(_)), "true or false"),
            (Kind::Const(only), _) => demand(*only == self.spell(value)?, "the constant of the schema"),
            (Kind::Enum(allowed), _) => {
                let named = allowed.iter().all(|one| one.starts_with('"'));
                let list = crate::data::listed(allowed.iter().map(String::as_str));
                let expected = format!("one of {}", if named { &list } else { "the values of the schema's enum" });
                demand(allowed.contains(&self.spell(value)?), &expected)
            }
            (Kind::Not(inner), _) => {
                demand(self.verdict(*inner, value, depth)? != Some(true), "anything but what the schema's `not` names")
            }
            (Kind::Combined(combined), _) => self.combined(combined, value, depth),
            (Kind::String(rules), Value::String(text)) => {
                check_bounds(&rules.bounds, &count(text.chars().count()), "its length")?;
                let Some(pattern) = &rules.pattern else { return Ok(()) };
                demand(self.matches(pattern, text) != Some(false), &format!("a match of {}", excerpt(pattern)))
            }
            (Kind::Number(rules), Value::Number(number)) => check_number(rules, number, value),
            (Kind::Array(rules), Value::Array(items)) => self.array(rules, items, depth),
            (Kind::Object(rules), Value::Object(members)) => self.object(rules, members, value, depth),
            _ if self.graph.0[self.graph.resolve(id)].is_untyped => Ok(()),
            (Kind::String(_), _) => demand(false, "a string"),
            (Kind::Number(_), _) => demand(false, "a number"),
            (Kind::Array(_), _) => demand(false, "an array"),
            (Kind::Object(_), _) => demand(false, "an object"),
        }
    }

    /// Returns whether a value fits, or `None` if that depends on a keyword that is not checked.
    fn verdict(&mut self, id: NodeId, value: &Value, depth: usize) -> Fit<Option<bool>> {
        let before = self.unchecked;
        match self.check(id, value, depth + 1) {
            Ok(()) => Ok((before == self.unchecked).then_some(true)),
            Err(limit) if self.meter.is_spent() => Err(limit),
            Err(_) => Ok(Some(false)),
        }
    }

    fn combined(&mut self, combined: &Combined, value: &Value, depth: usize) -> Fit<()> {
        if combined.combinator == Combinator::All {
            return combined.members.iter().try_for_each(|member| self.check(*member, value, depth + 1));
        }
        let (mut certain, mut possible, mut closest) = (0, 0, None);
        for member in &combined.members {
            let before = self.unchecked;
            match self.check(*member, value, depth + 1) {
                Ok(()) => (certain, possible) = (certain + usize::from(before == self.unchecked), possible + 1),
                Err(limit) if self.meter.is_spent() => return Err(limit),
                Err(why) => closest = closest.or(why.is_nested().then_some(why)),
            }
        }
        if possible == 0 {
            return Err(closest.unwrap_or_else(|| Mismatch::must_be("one of the schema's alternatives", value)));
        }
        if combined.combinator == Combinator::One && 1 < certain {
            return Err(Mismatch::new(format!("must fit exactly one alternative of oneOf, but fits {certain}")));
        }
        Ok(())
    }

    fn array(&mut self, rules: &Arrays, items: &[Value], depth: usize) -> Fit<()> {
        check_bounds(&rules.bounds, &count(items.len()), "its number of items")?;
        self.unchecked += usize::from(rules.rest.unevaluated.is_some());
        let (mut seen, mut certain, mut possible) = (BTreeSet::new(), 0, 0);
        for (index, item) in items.iter().enumerate() {
            if let Some(id) = rules.tuple.get(index).copied().or(rules.items).or(rules.rest.additional) {
                self.check(id, item, depth + 1).map_err(|why| why.in_item(index))?;
            }
            if rules.is_unique && !seen.insert(self.spell(item)?) {
                return Err(Mismatch::new("repeats an earlier item, but the items must be unique").in_item(index));
            }
            if let Some((contained, _)) = &rules.contains {
                let verdict = self.verdict(*contained, item, depth)?;
                certain += usize::from(verdict == Some(true));
                possible += usize::from(verdict != Some(false));
            }
        }
        match &rules.contains {
            Some((_, bounds)) if certain == possible => {
                check_bounds(bounds, &count(certain), "its number of items that fit `contains`")
            }
            _ => Ok(()),
        }
    }

    fn object(&mut self, rules: &'s Objects, members: &Object, whole: &Value, depth: usize) -> Fit<()> {
        check_bounds(&rules.bounds, &count(members.len()), "its number of properties")?;
        self.unchecked += usize::from(rules.rest.unevaluated.is_some());
        self.meter.spend((members.len() * (1 + rules.patterns.len()) + rules.required.len()) / 4)?;
        let dependent = members.keys().filter_map(|name| rules.dependent_names.get(name)).flatten();
        if let Some(missing) = rules.required.iter().chain(dependent).find(|name| !members.contains_key(*name)) {
            return Err(Mismatch::new("is required, and missing").in_field(missing));
        }
        for (name, member) in members {
            let mut schemas: Vec<NodeId> = rules.properties.get(name).copied().into_iter().collect();
            let mut may_be_listed = false;
            for (pattern, id) in &rules.patterns {
                let is_match = self.matches(pattern, name);
                may_be_listed |= is_match.is_none();
                schemas.extend((is_match == Some(true)).then_some(id));
            }
            if schemas.is_empty() && !may_be_listed {
                schemas.extend(rules.rest.additional);
            }
            for id in schemas {
                self.check(id, member, depth + 1).map_err(|why| why.in_field(name))?;
            }
            if let Some(id) = rules.dependent_schemas.get(name) {
                self.check(*id, whole, depth + 1)?;
            }
        }
        Ok(())
    }

    fn matches(&mut self, pattern: &'s str, text: &str) -> Option<bool> {
        let is_match = self.patterns.matches(pattern, text, &mut self.budget).ok();
        self.unchecked += usize::from(is_match.is_none());
        is_match
    }

    /// Returns a value in the spelling of the graph's constants.
    fn spell(&mut self, value: &Value) -> Fit<String> {
        let mut text = String::new();
        value.sorted().write(&mut text, Decimal::spell);
        self.meter.spend(text.len() / 32).map(|()| text)
    }
}

fn check_number(rules: &Numbers, number: &Number, value: &Value) -> Fit<()> {
    let number = Decimal::of(number);
    let is_multiple_of = |divisor: &Decimal| number.digits().is_empty() || number.is_multiple_of(divisor);
    if rules.is_integer && !is_multiple_of(&Decimal::one()) {
        return Err(Mismatch::must_be("a whole number", value));
    }
    let divisor = rules.multiple_of.as_ref().filter(|divisor| !divisor.digits().is_empty());
    if let Some(divisor) = divisor.filter(|divisor| !is_multiple_of(divisor)) {
        return Err(Mismatch::must_be(format_args!("a multiple of {divisor}"), value));
    }
    check_bounds(&rules.bounds, &number, "it")
}

fn check_bounds(bounds: &[Bound], found: &Decimal, subject: &str) -> Fit<()> {
    for Bound { keyword, limit, excludes_limit } in bounds {
        let (holds, rule) = match (keyword.is_upper, *excludes_limit || keyword.name.starts_with("exclusive")) {
            (true, true) => (found < limit, "below"),
            (true, false) => (found <= limit, "at most"),
            (false, true) => (limit < found, "above"),
            (false, false) => (limit <= found, "at least"),
        };
        if !holds {
            let subject = if subject == "it" { String::new() } else { format!("{subject} ") };
            return Err(Mismatch::new(format!("{subject}must be {rule} {limit}; got {found}")));
        }
    }
    Ok(())
}

fn count(number: usize) -> Decimal {
    Decimal::of(&Number::from_integer(number as u64))
}
