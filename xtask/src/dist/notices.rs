//! Collects the license texts and copyright notices that must be distributed with a program.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::Value;

use crate::{console, place};

/// The upper-case prefixes of the files in which crates keep licenses and notices.
const NAMES: [&str; 5] = ["LICENSE", "LICENCE", "COPYING", "COPYRIGHT", "NOTICE"];

/// Renders the licenses of the `system` libraries and of the third-party `crates`, given by their ids in `metadata`. A
/// line for each comes first, then each distinct text with the crates that use it. A program with the console also gets
/// the licenses of the page's libraries and fonts.
pub fn render(metadata: &Value, crates: &BTreeSet<String>, system: &[Value]) -> Result<String> {
    let mut rendered = "The program contains these works of others, under these licenses:\n\n".to_owned();
    for library in system {
        let field = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        // Jars and Debian's packages have a license name instead of an SPDX expression.
        let license = &library["licenses"][0];
        let license = license.get("expression").unwrap_or(&license["license"]["name"]);
        writeln!(rendered, "{}: {}", field(&library["name"]), field(license))?;
    }
    let mut texts: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    let mut has_page = false;
    for package in metadata["packages"].as_array().into_iter().flatten() {
        let field = |name: &str| package[name].as_str().unwrap_or_default();
        has_page |= field("name") == "ottla-console" && crates.contains(field("id"));
        if package["source"].is_null() || !crates.contains(field("id")) {
            continue;
        }
        let name = format!("{} {}", field("name"), field("version"));
        writeln!(rendered, "{name}: {} {}", field("license"), field("repository"))?;
        let folder = Path::new(field("manifest_path")).parent().context("a manifest lies in a folder")?;
        for text in licenses(folder, 1)? {
            texts.entry(text).or_default().insert(name.clone());
        }
    }
    for (text, names) in texts {
        let names: Vec<String> = names.into_iter().collect();
        write!(rendered, "\n{}\n{}\n\n{text}\n", "-".repeat(80), names.join(", "))?;
    }
    if has_page {
        let path = place::checkout().join(console::PAGE).join("licenses.txt");
        let page = fs::read_to_string(&path).with_context(|| format!("read {}", path.display()))?;
        write!(rendered, "\n{}\n{page}", "=".repeat(80))?;
    }
    Ok(rendered)
}

/// Returns the license texts in `folder` and its subfolders down to `depth`. Bundled C sources have their own licenses.
fn licenses(folder: &Path, depth: usize) -> Result<Vec<String>> {
    let mut texts = Vec::new();
    for entry in fs::read_dir(folder).with_context(|| format!("list {}", folder.display()))? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
        if path.is_dir() && 0 < depth {
            texts.extend(licenses(&path, depth - 1)?);
        } else if path.is_file() && NAMES.iter().any(|begin| name.starts_with(begin)) {
            let text = fs::read(&path).with_context(|| format!("read {}", path.display()))?;
            // Copies of the same license differ in their line endings.
            let text = String::from_utf8_lossy(&text).replace("\r\n", "\n");
            texts.push(text.trim_matches('\n').trim_end().to_owned());
        }
    }
    Ok(texts)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_text_stands_once_with_all_crates_that_have_it() {
        let folder = place::target().join("tmp/dist-notices");
        let package = |name: &str, file: &str, text: &str| {
            let folder = folder.join(name);
            fs::create_dir_all(&folder).unwrap();
            fs::write(folder.join(file), text).unwrap();
            json!({
                "id": name, "name": name, "version": "1.0.0", "license": "MIT", "repository": "https://example.com",
                "source": "registry", "manifest_path": folder.join("Cargo.toml"),
            })
        };
        let metadata = json!({"packages": [
            package("one", "LICENSE-MIT", "Free for all.\n"),
            package("two", "license.md", "Free for all.\r\n"),
            package("three", "LICENSE", "Of a crate that is in no program."),
        ]});
        let crates = ["one", "two"].map(str::to_owned).into();
        let system = [json!({"name": "glibc", "licenses": [{"expression": "LGPL-2.1-or-later"}]})];
        assert_eq!(
            render(&metadata, &crates, &system).unwrap(),
            format!(
                "The program contains these works of others, under these licenses:\n\n\
                 glibc: LGPL-2.1-or-later\n\
                 one 1.0.0: MIT https://example.com\n\
                 two 1.0.0: MIT https://example.com\n\n{}\none 1.0.0, two 1.0.0\n\nFree for all.\n",
                "-".repeat(80)
            )
        );
    }

    #[test]
    fn a_program_with_the_console_names_the_fonts_of_its_page() {
        let metadata = json!({"packages": [{"id": "console", "name": "ottla-console"}]});
        let rendered = render(&metadata, &["console".to_owned()].into(), &[]).unwrap();
        assert!(rendered.contains("literata") && rendered.contains("SIL OPEN FONT LICENSE"), "{rendered}");
    }
}
