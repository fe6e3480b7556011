//! Finds unit tests that would never run. A library without any has `test = false`, which saves compiling it a second time.

use anyhow::Result;

/// Returns a finding for each file with tests in such a library.
///
/// # Errors
/// When git cannot list the files or one cannot be read.
pub fn findings() -> Result<Vec<String>> {
    Ok(judge(&super::texts(&["*Cargo.toml", "*/src/*.rs"])?))
}

fn judge(files: &[(String, String)]) -> Vec<String> {
    let is_untested = |table: &str| table.starts_with("lib]") && table.contains("\ntest = false");
    let mut findings = Vec::new();
    for (manifest, _) in files.iter().filter(|(_, text)| text.split("\n[").any(is_untested)) {
        let sources = manifest.replace("Cargo.toml", "src/");
        for (file, text) in files.iter().filter(|(file, _)| file.starts_with(&sources)) {
            if ["#[test]", "#[tokio::test"].iter().any(|mark| text.contains(mark)) {
                findings.push(format!("{file}: its tests never run; remove `test = false` from {manifest}"));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_in_a_library_that_is_not_tested_is_found() {
        let count = |manifest: &str| {
            judge(&[("a/Cargo.toml".into(), manifest.into()), ("a/src/b.rs".into(), "#[test]".into())]).len()
        };
        assert_eq!(count("\n[lib]\ntest = false\n"), 1);
        assert_eq!(count("\n[lib]\ndoctest = false\n[[bin]]\ntest = false\n"), 0);
    }
}
