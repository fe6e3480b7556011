//! The three floors of the broker's `api` crate: each uses only those below it, and no modules use each other in a circle.
//!
//! Sources are read as text. A module uses another if it names it by a path, or calls a method that the other adds to
//! `Apis`. Declaring a module is no use of it, and tests may use anything.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};

const FOLDER: &str = "broker/core/api/src/";
/// The floors from the lowest up. The crate's root, which exports from all of them, lies on top.
const FLOORS: [&str; 4] = ["call", "handlers", "dispatch", "lib"];

/// The path of a module's file below [`FOLDER`], without `.rs` or `/mod.rs`.
type Module<'a> = &'a str;

/// Returns the uses that lead up, and the modules that are part of a circle.
///
/// # Errors
/// When git cannot list the sources or one cannot be read.
pub fn findings() -> Result<Vec<String>> {
    let sources = super::texts(&[FOLDER])?;
    ensure!(!sources.is_empty(), "{FOLDER} has no sources");
    Ok(judge(&sources))
}

fn judge(sources: &[(String, String)]) -> Vec<String> {
    let modules: BTreeMap<Module<'_>, String> = sources
        .iter()
        .filter_map(|(file, text)| Some((file.strip_prefix(FOLDER)?.strip_suffix(".rs")?, code(text))))
        .map(|(file, code)| (file.trim_end_matches("/mod"), code))
        .filter(|(module, _)| !module.ends_with("/tests"))
        .collect();
    let floor = |module: &str| FLOORS.iter().position(|floor| module.split('/').next() == Some(floor));
    let mut uses: BTreeSet<(Module<'_>, Module<'_>)> = BTreeSet::new();
    let mut findings = Vec::new();
    for (module, code) in &modules {
        if floor(module).is_none() {
            findings.push(format!("{FOLDER}{module}: is on no floor; move it to call, handlers or dispatch"));
        }
        for used in used_by(module, code, &modules).into_iter().filter(|used| used != module) {
            if floor(module) < floor(used) {
                findings
                    .push(format!("{FOLDER}{module}: uses {used} on a higher floor; move that down, or pass it in"));
            } else {
                uses.insert((module, used));
            }
        }
    }
    let circles = in_circles(uses).into_iter();
    findings.extend(circles.map(|(module, used)| format!("{FOLDER}{module}: uses {used}, which leads back to it")));
    findings
}

/// Returns a source without its comment lines and its module of tests.
fn code(text: &str) -> String {
    let text = text.split("\n#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    text.lines().filter(|line| !line.trim_start().starts_with("//")).flat_map(|line| [line, "\n"]).collect()
}

fn used_by<'a>(module: &str, code: &str, modules: &BTreeMap<Module<'a>, String>) -> BTreeSet<Module<'a>> {
    let (parent, _) = module.rsplit_once('/').unwrap_or_default();
    let mut paths = Vec::new();
    for (at, _) in code.match_indices("::") {
        let before = code[..at].trim_end_matches(is_in_name);
        let start = match &code[before.len()..at] {
            _ if before.ends_with("::") => continue,
            "crate" => String::new(),
            "super" => parent.to_owned(),
            "self" => module.to_owned(),
            child if modules.contains_key(&*format!("{module}/{child}")) => format!("{module}/{child}"),
            _ => continue,
        };
        expand(&start, &code[at + 2..], &mut paths);
    }
    let owner = |path: &String| {
        let holds = |module: &&Module<'a>| format!("{path}/").starts_with(&format!("{module}/"));
        modules.keys().rfind(holds).copied().unwrap_or("lib")
    };
    let dense: String = code.split_whitespace().collect();
    let is_called = |method: &str| {
        [format!("apis.{method}("), format!("this.{method}("), format!("Apis::{method}")]
            .iter()
            .any(|call| dense.contains(call))
    };
    let called = modules.iter().filter(|(_, code)| methods(code).any(is_called)).map(|(module, _)| *module);
    paths.iter().map(owner).chain(called).collect()
}

/// Adds each path of the tree at the start of `text`, such as `a::{b, c::D}`, to `paths`. Returns the text after it.
fn expand<'t>(start: &str, text: &'t str, paths: &mut Vec<String>) -> &'t str {
    let text = text.trim_start();
    if let Some(mut rest) = text.strip_prefix('{') {
        while !rest.trim_start().starts_with('}') && !rest.is_empty() {
            rest = expand(start, rest, paths).trim_start_matches(|letter| !",}".contains(letter));
            rest = rest.strip_prefix(',').unwrap_or(rest);
        }
        return rest.trim_start().strip_prefix('}').unwrap_or_default();
    }
    let rest = text.trim_start_matches(is_in_name);
    let path = match &text[..text.len() - rest.len()] {
        "super" => start.rsplit_once('/').unwrap_or_default().0.to_owned(),
        name => format!("{start}/{name}").trim_start_matches('/').to_owned(),
    };
    if let Some(rest) = rest.strip_prefix("::") {
        return expand(&path, rest, paths);
    }
    paths.push(path);
    rest
}

/// Returns the names of the methods that a module adds to `Apis`.
fn methods(code: &str) -> impl Iterator<Item = &str> {
    let blocks = code.split("impl Apis {").skip(1).filter_map(|rest| rest.split("\n}").next());
    blocks.flat_map(|block| block.split(" fn ").skip(1)).filter_map(|rest| rest.split(['(', '<']).next())
}

/// Returns the uses that remain when modules that use none or that none uses are taken away, again and again.
fn in_circles<'a>(mut uses: BTreeSet<(Module<'a>, Module<'a>)>) -> BTreeSet<(Module<'a>, Module<'a>)> {
    loop {
        let ((users, used), count): ((BTreeSet<_>, BTreeSet<_>), _) = (uses.iter().copied().unzip(), uses.len());
        uses.retain(|(from, to)| used.contains(from) && users.contains(to));
        if uses.len() == count {
            return uses;
        }
    }
}

fn is_in_name(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the findings for a sound crate with a line added to one file.
    fn check(changed: &str, line: &str) -> Vec<String> {
        let files = [
            ("lib.rs", "mod call;\npub use call::Apis;"),
            ("call.rs", "mod apis;\npub use self::apis::Apis;"),
            ("call/apis.rs", "//! See [`crate::dispatch`]."),
            ("handlers/fetch.rs", "use crate::call::{\n    Apis,\n};\nuse crate::handlers::group::may as allows;"),
            ("handlers/group/mod.rs", "mod join;"),
            ("handlers/group/join.rs", "use super::may;\n#[cfg(test)]\nmod tests {\n    use crate::Apis;\n}"),
            ("dispatch/request.rs", "use crate::handlers::fetch;\nimpl Apis {\n    pub fn handle() {}\n}"),
            ("loose.rs", ""),
        ];
        let files = files.into_iter().filter(|(file, _)| *file != "loose.rs" || *file == changed);
        let source =
            |(file, text)| (format!("{FOLDER}{file}"), format!("{}\n{text}", if file == changed { line } else { "" }));
        let findings = judge(&files.map(source).collect::<Vec<_>>());
        findings.iter().map(|finding| finding[FOLDER.len()..].split([';', ',']).next().unwrap().to_owned()).collect()
    }

    #[test]
    fn a_use_of_a_higher_floor_is_found_in_every_notation() {
        assert_eq!(check("lib.rs", ""), [""; 0]);
        assert_eq!(check("loose.rs", ""), ["loose: is on no floor"]);
        for (line, used) in [
            ("use crate::{call::Apis, dispatch::{request::answer}};", "dispatch/request"),
            ("fn f() { super::super::dispatch::request::answer() }", "dispatch/request"),
            ("fn f() { apis\n    .handle(now) }", "dispatch/request"),
            ("use crate::Apis;", "lib"),
        ] {
            assert_eq!(check("handlers/fetch.rs", line), [format!("handlers/fetch: uses {used} on a higher floor")]);
        }
        let found = check("call/apis.rs", "use crate::handlers::group::Failures;");
        assert_eq!(found, ["call/apis: uses handlers/group on a higher floor"]);
    }

    #[test]
    fn a_circle_within_a_floor_is_found() {
        let found = check("handlers/group/mod.rs", "use crate::handlers::fetch::Limits;");
        assert_eq!(found, ["handlers/fetch: uses handlers/group", "handlers/group: uses handlers/fetch"]);
        let found = check("handlers/group/mod.rs", "fn f() { join::handle() }");
        assert_eq!(found, ["handlers/group: uses handlers/group/join", "handlers/group/join: uses handlers/group"]);
    }
}
