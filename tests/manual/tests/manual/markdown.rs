//! The Markdown that the generated pages share.

/// Returns the start of a page: its title, a note for those who would edit it, and its introduction.
pub(crate) fn head(title: &str, test: &str, source: &str, introduction: &str) -> String {
    let command = format!("OTTLA_ACCEPT=1 cargo test -p ottla-test-manual {test}");
    format!("# {title}\n\n<!-- Written by `{command}`; edit {source}. -->\n\n{introduction}\n")
}

/// Returns a table after an empty line. Columns without content are left out, and so is a table without rows.
pub(crate) fn table(columns: &[&str], rows: &[Vec<String>]) -> String {
    if let Some(row) = rows.iter().find(|row| row.len() != columns.len()) {
        panic!("{row:?} must have the cells {columns:?}");
    }
    let used: Vec<usize> = (0..columns.len()).filter(|at| rows.iter().any(|row| !row[*at].is_empty())).collect();
    if used.is_empty() {
        return String::new();
    }
    let line = |cells: Vec<&str>| {
        let cells: Vec<String> = used.iter().map(|at| cells[*at].replace('|', "\\|")).collect();
        format!("| {} |\n", cells.join(" | "))
    };
    let body: String = rows.iter().map(|row| line(row.iter().map(String::as_str).collect())).collect();
    format!("\n{}{}|\n{body}", line(columns.to_vec()), "|---".repeat(used.len()))
}

/// Escapes text that was written for a terminal. Its backticks stay, and mark code.
pub(crate) fn escaped(text: &str) -> String {
    let escape = |(index, part): (usize, &str)| match index % 2 {
        0 => part.replace('\\', "\\\\").replace('*', "\\*").replace('<', "&lt;").replace("__", "\\_\\_"),
        _ => part.to_owned(),
    };
    text.split('`').enumerate().map(escape).collect::<Vec<_>>().join("`")
}

/// Returns words as code, separated by commas.
pub(crate) fn codes<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    words.into_iter().map(|word| format!("`{word}`")).collect::<Vec<_>>().join(", ")
}

/// Returns the anchor that GitHub and mdBook give a heading.
pub(crate) fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|letter| letter.is_alphanumeric() || " -_".contains(*letter));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}
