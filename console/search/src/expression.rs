//! The CEL after `where`. The library has no limit on cost, so `fence` refuses what could grow, and meters what could loop.

mod fence;

use std::sync::atomic::AtomicI64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, LazyLock};

use cel::common::types::{
    CelBool, CelBytes, CelDouble, CelInt, CelList, CelMap, CelMapKey, CelNull, CelString, CelUInt,
};
use cel::common::value::{CowVal, Val};
use cel::{Context, Env, ExecutionError, FunctionContext, IdedExpr};
use ottla_formats::Value;
use regex_lite::Regex;

use crate::decode::{Content, HeaderPart, Part};
use crate::line::LineError;

/// The items of a list that a macro such as `exists` walks.
const ITEMS_MAX: i64 = 1000;
/// The work for one message. A unit is one node of the expression on one KiB of the message, about a microsecond at worst.
const WORK_MAX: i64 = 1_000_000;
/// The parser copies trees recursively before the fence sees them, and an expression of 2 KiB can have 2,000 levels.
const PARSER_STACK_BYTES: usize = 32 << 20;
/// About as many states fit into the fence's size limit for a pattern.
const STATES_MAX: usize = 512;

static ENVIRONMENT: LazyLock<Arc<Env>> = LazyLock::new(|| Arc::new(Env::stdlib()));

/// A checked expression.
#[derive(Debug)]
pub(crate) struct Expression {
    tree: IdedExpr,
    /// The variables that it reads.
    variables: Vec<&'static str>,
    patterns: Arc<[Regex]>,
}

/// Evaluates one expression for many messages.
pub(crate) struct Evaluator<'e> {
    expression: &'e Expression,
    root: Context<'static, 'static>,
    meter: Arc<Meter>,
}

/// The variables of one message. A part that the expression does not read is absent.
pub(crate) struct Variables<'m> {
    pub(crate) key: Option<&'m Part<'m>>,
    pub(crate) value: Option<&'m Part<'m>>,
    pub(crate) headers: &'m [HeaderPart<'m>],
    /// The partition, the offset, the timestamp and the size.
    pub(crate) numbers: [i64; 4],
}

#[derive(Default)]
struct Meter {
    work_left: AtomicI64,
    /// The KiB of the current message.
    weight: AtomicI64,
}

type Outcome<'c, 'v> = Result<CowVal<'c, 'v>, ExecutionError>;
type Function = Box<dyn for<'c, 'v> Fn(&mut FunctionContext<'c, 'v>) -> Outcome<'c, 'v> + Send + Sync>;

impl Expression {
    pub(crate) fn compile(source: &str) -> Result<Expression, LineError> {
        let compiled = std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().stack_size(PARSER_STACK_BYTES);
            let parser = thread.spawn_scoped(scope, || fence::compile(source));
            let parser = parser.map_err(|error| format!("cannot be read now: {error}; try again"))?;
            parser.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        });
        compiled.map_err(|rule| LineError { term: "where", rule })
    }

    pub(crate) fn reads(&self, variable: &str) -> bool {
        self.variables.contains(&variable)
    }

    pub(crate) fn evaluator(&self) -> Evaluator<'_> {
        let (mut root, meter) = (Context::with_env(Arc::clone(&ENVIRONMENT)), Arc::<Meter>::default());
        let (walking, matching, patterns) = (Arc::clone(&meter), Arc::clone(&meter), Arc::clone(&self.patterns));
        let functions: [(&str, Function); 4] = [
            (fence::WALK, Box::new(move |call| walk(call, &walking))),
            (fence::MATCHES, Box::new(move |call| matches(call, &patterns, &matching))),
            (fence::NUMBER, Box::new(number)),
            (fence::FIELDS, Box::new(fields)),
        ];
        for (name, function) in functions {
            root.add_function(name, function).expect("the standard library has no function with an @");
        }
        Evaluator { expression: self, root, meter }
    }
}

impl Evaluator<'_> {
    /// Returns whether a message matches, or why that cannot be said.
    pub(crate) fn evaluate(&self, variables: &Variables<'_>) -> Result<bool, String> {
        let text = variables.value.filter(|_| self.expression.reads("text")).map(Part::text).unwrap_or_default();
        let mut scope = self.root.new_inner_scope();
        for name in &self.expression.variables {
            let value: Box<dyn Val + '_> = match *name {
                "key" => from_part(variables.key.expect("the filter decodes what the expression reads")),
                "value" => from_part(variables.value.expect("the filter decodes what the expression reads")),
                "text" => Box::new(CelString::from(text.as_ref())),
                "headers" => map(variables.headers.iter().map(|one| (one.name.as_ref(), from_part(&one.value)))),
                number => {
                    let position = fence::NUMBERS.iter().position(|name| *name == number);
                    Box::new(CelInt::from(variables.numbers[position.expect("the fence knows no other variable")]))
                }
            };
            scope.add_variable_as_val(*name, value);
        }
        self.meter.work_left.store(WORK_MAX, Relaxed);
        self.meter.weight.store(1 + variables.numbers[3] / 1024, Relaxed);
        match scope.resolve(&self.expression.tree) {
            Ok(cel::Value::Bool(is_match)) => Ok(is_match),
            Ok(_) => Err("the result must be true or false".to_owned()),
            Err(ExecutionError::NoSuchKey(key)) => Err(format!("there is no field {key:.100}; test for it with has()")),
            Err(ExecutionError::NoSuchOverload(error)) => match (error.function(), error.argument_types()) {
                // A tombstone, a missing key and a null field have nothing that could match.
                (_, types) if types.iter().any(|name| name == "null_type") => Ok(false),
                ("_._" | "_[_]", [name, _]) if name == "string" => {
                    Err("a text has no fields; use contains()".to_owned())
                }
                ("_._", [name, _]) => Err(format!("a value of the type {name} has no fields")),
                (function, types) => {
                    Err(format!("{} does not work on {}", function.replace('_', ""), types.join(" and ")))
                }
            },
            Err(ExecutionError::FunctionError { message, .. }) => Err(format!("{message:.200}")),
            Err(error) => Err(format!("{:.200}", error.to_string())),
        }
    }
}

impl Meter {
    fn spend(&self, work: i64) -> Result<(), ExecutionError> {
        let left = self.work_left.load(Relaxed).saturating_sub(work);
        self.work_left.store(left, Relaxed);
        if 0 <= left { Ok(()) } else { Err(failure("the expression needs too much work for one message")) }
    }
}

/// Returns the list that a macro walks, after charging for each item the nodes of the macro's body.
fn walk<'c, 'v>(call: &mut FunctionContext<'c, 'v>, meter: &Meter) -> Outcome<'c, 'v> {
    let (nodes, list) = (integer_argument(call), call.args.swap_remove(0));
    let count = list.as_sizer().map_or(0, |sizer| sizer.size().into_inner());
    if ITEMS_MAX < count {
        return Err(failure("lists of more than 1000 items are not walked"));
    }
    meter.spend(count * nodes * meter.weight.load(Relaxed)).map(|()| list)
}

fn matches<'c, 'v>(call: &mut FunctionContext<'c, 'v>, patterns: &[Regex], meter: &Meter) -> Outcome<'c, 'v> {
    let pattern = &patterns[integer_argument(call) as usize];
    let unfit = || ExecutionError::no_such_overload("matches", vec![call.args[0].get_type().name().to_owned()]);
    let text = call.args[0].downcast_ref::<CelString<'_>>().ok_or_else(unfit)?.inner();
    meter.spend((text.len() * (4 + states(pattern.as_str())) / 32) as i64)?;
    Ok(CowVal::owned(CelBool::from(pattern.is_match(text))))
}

/// Estimates the states of a pattern from above. A counted repeat copies its operand.
fn states(pattern: &str) -> usize {
    let counts = pattern.split('{').skip(1).filter_map(|rest| {
        rest.split('}').next()?.split(',').filter_map(|count| count.trim().parse::<usize>().ok()).max()
    });
    counts.fold(pattern.len(), |states, count| states.saturating_mul(count.max(1))).min(pattern.len().max(STATES_MAX))
}

/// Returns the left operand of `+`, unless it is something that would grow.
fn number<'c, 'v>(call: &mut FunctionContext<'c, 'v>) -> Outcome<'c, 'v> {
    let operand = call.args.swap_remove(0);
    if operand.as_sizer().is_none() { Ok(operand) } else { Err(failure("+ adds only numbers here")) }
}

/// Returns the operand of `has`. Null has no fields, so `!has(value.id)` finds a tombstone.
fn fields<'c, 'v>(call: &mut FunctionContext<'c, 'v>) -> Outcome<'c, 'v> {
    let operand = call.args.swap_remove(0);
    Ok(if operand.downcast_ref::<CelNull>().is_some() { CowVal::Owned(map(std::iter::empty())) } else { operand })
}

fn integer_argument(call: &FunctionContext<'_, '_>) -> i64 {
    *call.args[1].downcast_ref::<CelInt>().expect("the fence passes an integer").inner()
}

fn failure(message: &str) -> ExecutionError {
    ExecutionError::function_error("where", message)
}

fn from_part<'m>(part: &'m Part<'_>) -> Box<dyn Val + 'm> {
    match &part.content {
        Content::Null => Box::new(CelNull),
        Content::Text(text) => Box::new(CelString::from(text.as_ref())),
        Content::Bytes(bytes) => Box::new(CelBytes::from(*bytes)),
        Content::Tree(value, _) => from_value(value),
    }
}

fn from_value(value: &Value) -> Box<dyn Val + '_> {
    match value {
        Value::Null => Box::new(CelNull),
        Value::Bool(flag) => Box::new(CelBool::from(*flag)),
        Value::String(text) => Box::new(CelString::from(text.as_str())),
        Value::Array(items) => Box::new(CelList::from(Vec::from_iter(items.iter().map(from_value)))),
        Value::Object(members) => map(members.iter().map(|(name, member)| (name.as_str(), from_value(member)))),
        Value::Number(number) => match (number.as_str().parse::<i64>(), number.as_str().parse::<u64>()) {
            (Ok(signed), _) => Box::new(CelInt::from(signed)),
            (_, Ok(unsigned)) => Box::new(CelUInt::from(unsigned)),
            _ => Box::new(CelDouble::from(number.as_f64())),
        },
    }
}

#[allow(clippy::disallowed_types, reason = "the library's maps are hash maps, and CEL leaves their order open")]
fn map<'m>(members: impl Iterator<Item = (&'m str, Box<dyn Val + 'm>)>) -> Box<dyn Val + 'm> {
    let members: std::collections::HashMap<_, _> = members.map(|(name, one)| (CelMapKey::from(name), one)).collect();
    Box::new(CelMap::from(members))
}
