//! Limits on the length of files and functions. Generated code is exempt, and so is a function that is marked as a table.

use anyhow::Result;

const FILE_LINES_MAX: usize = 500;
const FUNCTION_LINES_MAX: usize = 70;

/// Starts a comment above a function that only lists cases, one after the other. Such a function may be of any length.
const TABLE: &str = "// A table";

/// A function in a source file.
#[derive(Debug, PartialEq, Eq)]
pub struct Function<'a> {
    /// Its name.
    pub name: &'a str,
    /// The number of its first line, from 1.
    pub line: usize,
    /// Its length, from the signature to the closing brace.
    pub lines: usize,
    is_table: bool,
}

/// Returns the path and text of every Rust file that is written by hand.
///
/// # Errors
/// When git cannot list the files or one cannot be read.
pub fn sources() -> Result<Vec<(String, String)>> {
    let mut sources = super::texts(&["*.rs"])?;
    sources.retain(|(file, _)| !file.contains("/generated/"));
    Ok(sources)
}

/// Returns the files and functions that are too long.
///
/// # Errors
/// When the sources cannot be read.
pub fn findings() -> Result<Vec<String>> {
    Ok(sources()?.iter().flat_map(|(file, text)| judge(file, text)).collect())
}

fn judge(file: &str, text: &str) -> Vec<String> {
    let mut findings = Vec::new();
    let lines = text.lines().count();
    if FILE_LINES_MAX < lines {
        findings.push(format!("{file}: a file has at most {FILE_LINES_MAX} lines (got {lines}); split it by subject"));
    }
    for Function { name, line, lines, is_table } in functions(text) {
        if FUNCTION_LINES_MAX < lines && !is_table {
            findings.push(format!(
                "{file}:{line}: a function has at most {FUNCTION_LINES_MAX} lines (`{name}` has {lines}); split it, or \
                 put `{TABLE} of …` above it if it only lists cases"
            ));
        }
    }
    findings
}

/// Finds the functions that have a body, by the indentation that rustfmt gives their first and last line.
pub fn functions(text: &str) -> Vec<Function<'_>> {
    let lines: Vec<&str> = text.lines().collect();
    let function_at = |start: usize| {
        let name = function_name(lines[start])?;
        let rest = &lines[start..];
        rest.iter().find(|line| line.ends_with(['{', ';', '}'])).filter(|line| line.ends_with('{'))?;
        let indent = &lines[start][..lines[start].len() - lines[start].trim_start().len()];
        let end = rest.iter().position(|line| line.strip_prefix(indent) == Some("}"))?;
        let above = lines[..start].iter().rev().map(|line| line.trim_start());
        let is_table = above.take_while(|line| line.starts_with(['/', '#'])).any(|line| line.starts_with(TABLE));
        Some(Function { name, line: start + 1, lines: end + 1, is_table })
    };
    (0..lines.len()).filter_map(function_at).collect()
}

fn function_name(line: &str) -> Option<&str> {
    let (qualifiers, rest) = line.split_once("fn ")?;
    let is_qualifier = |word: &str| ["pub", "const", "async"].contains(&word) || word.starts_with("pub(");
    qualifiers.split_whitespace().all(is_qualifier).then(|| rest.split(['(', '<']).next())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_is_measured_from_its_signature_to_its_brace() {
        let text = "fn one() {\n    two();\n}\n\ntrait X {\n    fn none();\n    pub(crate) async fn two<T>(\n        a: T,\n    \
                    ) {\n    }\n}\n";
        let found: Vec<_> = functions(text).iter().map(|found| (found.name, found.line, found.lines)).collect();
        assert_eq!(found, [("one", 1, 3), ("two", 7, 4)]);
    }

    #[test]
    fn long_files_and_long_functions_other_than_tables_are_found() {
        let function = |lines: usize| format!("fn f() {{\n{}}}\n", "    g();\n".repeat(lines - 2));
        let found = |text: &str| judge("a.rs", text).len();
        assert_eq!((found(&function(70)), found(&function(71))), (0, 1));
        assert_eq!(found(&format!("// A table of calls.\n#[test]\n{}", function(71))), 0);
        assert_eq!((found(&"\n".repeat(500)), found(&"\n".repeat(501))), (0, 1));
    }
}
