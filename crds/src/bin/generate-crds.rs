//! Writes the CustomResourceDefinitions to `yaml/` and the JSON Schemas to `json-schema/` in the crate's folder.
//! With `--check` it only compares them.

use std::fs;
use std::path::Path;
use std::process::ExitCode;

use ottla_crds::Kind;

fn main() -> ExitCode {
    let mut arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let only_check = arguments.first().is_some_and(|argument| argument == "--check");
    if only_check {
        arguments.remove(0);
    }
    let [folder] = arguments.as_slice() else {
        eprintln!("usage: generate-crds [--check] CRATE_FOLDER");
        return ExitCode::from(2);
    };
    let mut failures = Vec::new();
    for (file, wanted) in Kind::ALL.into_iter().flat_map(files) {
        failures.extend(treat(&Path::new(folder).join(file), &wanted, only_check).err());
    }
    for failure in &failures {
        eprintln!("{failure}");
    }
    if failures.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Returns the path and the text of each file of a kind.
fn files(kind: Kind) -> [(String, String); 2] {
    [
        (format!("yaml/{}.yaml", kind.plural()), kind.to_yaml()),
        (format!("json-schema/{}", kind.json_schema_path()), format!("{:#}\n", kind.json_schema())),
    ]
}

fn treat(file: &Path, wanted: &str, only_check: bool) -> Result<(), String> {
    if !only_check {
        let folder = file.parent().expect("each file is in a folder");
        return fs::create_dir_all(folder)
            .and_then(|()| fs::write(file, wanted))
            .map_err(|error| format!("write {}: {error}", file.display()));
    }
    match fs::read_to_string(file) {
        Ok(committed) if committed == wanted => Ok(()),
        Ok(_) => Err(format!("{} is stale: run `cargo xtask crds`", file.display())),
        Err(error) => Err(format!("read {}: {error}", file.display())),
    }
}
