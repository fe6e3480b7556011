//! Finds unit tests that would never run. A library or program without any has `test = false`, which saves compiling it a second time.

use anyhow::Result;

/// Returns a finding for each file with tests in such a target.
///
/// # Errors
/// When git cannot list the files or one cannot be read.
pub fn findings() -> Result<Vec<String>> {
    Ok(judge(&super::texts(&["*Cargo.toml", "*/src/*.rs"])?))
}

fn judge(files: &[(String, String)]) -> Vec<String> {
    let mut findings = Vec::new();
    for (manifest, settings) in files.iter().filter(|(file, _)| file.ends_with("Cargo.toml")) {
        let folder = manifest.replace("Cargo.toml", "src/");
        let has_library = files.iter().any(|(file, _)| file.strip_prefix(&folder) == Some("lib.rs"));
        for (file, text) in files {
            let Some(path) = file.strip_prefix(&folder) else { continue };
            let is_of_program = !has_library || path == "main.rs" || path.starts_with("bin/");
            let header = if is_of_program { "[bin]]" } else { "lib]" };
            let is_untested = |table: &str| table.starts_with(header) && table.contains("\ntest = false");
            let has_tests = ["#[test]", "#[tokio::test"].iter().any(|mark| text.contains(mark));
            if has_tests && settings.split("\n[").any(is_untested) {
                findings.push(format!(
                    "{file}: its tests never run, because {manifest} has `test = false`; move them to the folder `tests`"
                ));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_in_a_target_that_is_not_tested_is_found() {
        let library = "\n[lib]\ntest = false\n[[bin]]\n";
        let program = "\n[lib]\ndoctest = false\n[[bin]]\ntest = false\n";
        for (manifest, root, tested, count) in [
            (library, "lib.rs", "b.rs", 1),
            (library, "lib.rs", "main.rs", 0),
            (program, "lib.rs", "b.rs", 0),
            (program, "lib.rs", "main.rs", 1),
            (program, "main.rs", "b.rs", 1),
        ] {
            let files = [
                ("a/Cargo.toml".into(), manifest.into()),
                (format!("a/src/{root}"), String::new()),
                (format!("a/src/{tested}"), "#[test]".into()),
            ];
            assert_eq!(judge(&files).len(), count, "{tested} beside {root} with {manifest}");
        }
    }
}
