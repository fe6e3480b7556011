//! Parses an expression, checks its names, and rewrites it so that its cost is bounded.
//!
//! No expression may build a value that is larger than the message: `+` adds only numbers, lists and maps hold only
//! constants, and `map` is refused. Each loop and each pattern is charged before it runs.

use cel::IdedExpr;
use cel::common::ast::{CallExpr, ComprehensionExpr, EntryExpr, Expr, LiteralValue, operators};
// The default parser keeps a cache that grows with every hostile input, and needs a much larger stack.
use cel::parser::PrattParser;
use regex_lite::{Regex, RegexBuilder};

use super::Expression;

const SOURCE_BYTES_MAX: usize = 2048;
/// The depth of the tree after rewriting. Unoptimized, evaluating takes about 40 KiB of a stack of 2 MiB for each level.
const DEPTH_MAX: usize = 24;
/// The size of a compiled pattern, which bounds the cost of each character.
const PATTERN_BYTES_MAX: usize = 16 << 10;

// The functions that rewriting inserts. No source can name them.
pub(super) const WALK: &str = "@walk";
pub(super) const MATCHES: &str = "@matches";
pub(super) const NUMBER: &str = "@number";
pub(super) const FIELDS: &str = "@fields";

pub(super) const NUMBERS: [&str; 4] = ["partition", "offset", "timestamp", "size"];
const PARTS: [&str; 4] = ["key", "value", "text", "headers"];
const TYPES: [&str; 9] = ["bool", "bytes", "double", "int", "list", "map", "null_type", "string", "uint"];
const FUNCTIONS: [&str; 10] =
    ["contains", "startsWith", "endsWith", "size", "int", "uint", "double", "string", "bytes", "type"];

pub(super) fn compile(source: &str) -> Result<Expression, String> {
    if source.is_empty() || SOURCE_BYTES_MAX < source.len() {
        let example = "such as value.amount > 100";
        return Err(format!("must be 1 to {SOURCE_BYTES_MAX} bytes of CEL, {example}; got {} bytes", source.len()));
    }
    // The crate's default parser has a cache that hostile input can fill.
    let parser = PrattParser::new().max_recursion_depth(DEPTH_MAX as u16).error_recovery_limit(1);
    let mut tree = parser.parse(source).map_err(|errors| match errors.errors.first() {
        Some(error) => format!("is not valid CEL at column {}: {:.200}", error.pos.1, error.msg),
        None => "is not valid CEL".to_owned(),
    })?;
    let mut fence = Fence::default();
    fence.rewrite(&mut tree, 0)?;
    Ok(Expression { tree, variables: fence.variables, patterns: fence.patterns.into() })
}

#[derive(Default)]
struct Fence {
    variables: Vec<&'static str>,
    patterns: Vec<Regex>,
    /// The variables of the macros around the current node.
    locals: Vec<String>,
    nodes: i64,
}

impl Fence {
    fn rewrite(&mut self, node: &mut IdedExpr, depth: usize) -> Result<(), String> {
        if DEPTH_MAX < depth {
            return Err(format!("may be nested {DEPTH_MAX} levels deep; simplify it"));
        }
        self.nodes += 1;
        match &mut node.expr {
            Expr::Literal(_) => Ok(()),
            Expr::Ident(name) => self.name(name),
            Expr::Select(select) if select.test => {
                self.rewrite(&mut select.operand, depth + 2)?;
                *select.operand = function(FIELDS, vec![std::mem::take(&mut select.operand)]);
                Ok(())
            }
            Expr::Select(select) => self.rewrite(&mut select.operand, depth + 1),
            Expr::Call(call) => self.call(call, depth),
            Expr::Comprehension(walk) => self.comprehension(walk, depth),
            Expr::List(list) => self.constants(list.elements.iter()),
            Expr::Map(map) => map.entries.iter().try_for_each(|entry| match &entry.expr {
                EntryExpr::MapEntry(entry) => self.constants([&entry.key, &entry.value].into_iter()),
                EntryExpr::StructField(_) => Err("cannot build messages".to_owned()),
            }),
            Expr::Struct(_) | Expr::Unspecified => Err("cannot build messages".to_owned()),
        }
    }

    fn name(&mut self, name: &str) -> Result<(), String> {
        if self.locals.iter().any(|local| local == name) || TYPES.contains(&name) {
            return Ok(());
        }
        let mut known = PARTS.into_iter().chain(NUMBERS);
        let variable = known.find(|known| *known == name).ok_or_else(|| {
            let known = [PARTS, NUMBERS].concat().join(", ");
            format!("knows only the variables {known}; got {name}. A field is written as value.{name}")
        })?;
        if !self.variables.contains(&variable) {
            self.variables.push(variable);
        }
        Ok(())
    }

    fn constants<'n>(&mut self, nodes: impl Iterator<Item = &'n IdedExpr>) -> Result<(), String> {
        for node in nodes {
            self.nodes += 1;
            if !matches!(node.expr, Expr::Literal(_)) {
                return Err(
                    "lists and maps may hold only constants, and map() is not supported; use exists()".to_owned()
                );
            }
        }
        Ok(())
    }

    fn call(&mut self, call: &mut CallExpr, depth: usize) -> Result<(), String> {
        let is_operator = !call.func_name.starts_with(|first: char| first.is_ascii_alphabetic())
            && (call.func_name.starts_with('@') || !call.func_name.contains(|one: char| one.is_ascii_alphanumeric()));
        if !is_operator && call.func_name != "matches" && !FUNCTIONS.contains(&call.func_name.as_str()) {
            let known = FUNCTIONS.join(", ");
            return Err(format!(
                "knows only has, exists, exists_one, all, filter, matches, {known}; got {}",
                call.func_name
            ));
        }
        let is_add = call.func_name == operators::ADD;
        // A macro appends to its own result. Only `filter` appends the item itself, and so builds nothing larger.
        if let ([IdedExpr { expr: Expr::Ident(result), .. }, appended], true) = (call.args.as_slice(), is_add)
            && result.starts_with('@')
        {
            let is_item = |item: &IdedExpr| matches!(&item.expr, Expr::Ident(name) if self.locals.last() == Some(name));
            return match &appended.expr {
                Expr::List(list) if !list.elements.iter().all(is_item) => {
                    Err("map() is not supported; use exists()".to_owned())
                }
                _ => Ok(()),
            };
        }
        for operand in call.target.iter_mut().map(Box::as_mut).chain(&mut call.args) {
            self.rewrite(operand, depth + 1 + usize::from(is_add))?;
        }
        if let Some(left) = call.args.first_mut().filter(|_| is_add) {
            *left = function(NUMBER, vec![std::mem::take(left)]);
        } else if call.func_name == "matches" {
            let mut operands = call.target.take().map(|target| *target).into_iter().chain(call.args.drain(..));
            let (Some(text), Some(Expr::Literal(LiteralValue::String(pattern))), None) =
                (operands.next(), operands.next().map(|pattern| pattern.expr), operands.next())
            else {
                return Err("matches needs a constant pattern, as in text.matches('(?i)error')".to_owned());
            };
            drop(operands);
            let built = RegexBuilder::new(pattern.inner()).size_limit(PATTERN_BYTES_MAX).nest_limit(16).build();
            self.patterns.push(built.map_err(|error| format!("the pattern of matches is refused: {error}"))?);
            (call.func_name, call.args) = (MATCHES.to_owned(), vec![text, integer(self.patterns.len() as i64 - 1)]);
        }
        Ok(())
    }

    fn comprehension(&mut self, walk: &mut ComprehensionExpr, depth: usize) -> Result<(), String> {
        self.rewrite(&mut walk.iter_range, depth + 2)?;
        let (nodes_before, locals_before) = (self.nodes, self.locals.len());
        self.locals.extend([walk.accu_var.clone(), walk.iter_var.clone()]);
        for part in [&mut walk.accu_init, &mut walk.loop_cond, &mut walk.loop_step, &mut walk.result] {
            self.rewrite(part, depth + 1)?;
        }
        self.locals.truncate(locals_before);
        walk.iter_range =
            function(WALK, vec![std::mem::take(&mut walk.iter_range), integer(self.nodes - nodes_before)]);
        Ok(())
    }
}

fn function(name: &str, args: Vec<IdedExpr>) -> IdedExpr {
    IdedExpr { id: 0, expr: Expr::Call(CallExpr { func_name: name.to_owned(), target: None, args }) }
}

fn integer(value: i64) -> IdedExpr {
    IdedExpr { id: 0, expr: Expr::Literal(LiteralValue::Int(value.into())) }
}
