//! Programs read their users' files through `ottla_text`, which knows byte order marks and UTF-16.

use anyhow::Result;

/// The calls that read a whole file as it is.
const CALLS: [&str; 4] = ["read_to_string(", "fs::read(", "from_pem_file(", "pem_file_iter("];

/// The sources that read no text of users: only binary files, and those of the kernel, of Maven or of our own programs.
const EXEMPT: &[&str] = &[
    "broker/disk/src/disk.rs",
    "lib/objects/src/directory.rs",
    "broker/program/src/metrics/process.rs",
    "broker/program/src/volume.rs",
    "cli/src/down.rs",
    "cli/src/dump_log",
    "cli/src/logs.rs",
    "cli/src/up.rs",
    "connect/plugins/src/discovery.rs",
    "connect/plugins/src/fetch.rs",
    "connect/plugins/src/maven.rs",
    "connect/plugins/src/unpack.rs",
    "connect/program/src/backup.rs",
    "connect/program/src/distribution.rs",
    "connect/program/src/launch/host.rs",
    "connect/program/src/training.rs",
    "connect/worker/src/start_list.rs",
    "console/program/src/page.rs",
    "crds/src/bin/",
    "lib/cgroup/src/lib.rs",
    "lib/core/metrics/src/process.rs",
    "operator/local/src/files.rs",
    "operator/local/src/folder.rs",
    "operator/local/src/process/worker.rs",
];

/// Returns the places in the programs' sources that read a file by themselves.
///
/// # Errors
/// When git cannot list the files or one cannot be read.
pub fn findings() -> Result<Vec<String>> {
    let sources =
        super::texts(&["*/src/*.rs", ":!tests", ":!xtask", ":!fuzz", ":!lib/core/text", ":!*/tests/*", ":!*tests.rs"])?;
    Ok(sources.iter().flat_map(|(file, text)| judge(file, text)).collect())
}

fn judge(file: &str, text: &str) -> Vec<String> {
    let product = text.split("\n#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    // A source that reads bytes and then asks for their mark has thought of it.
    if EXEMPT.iter().any(|exempt| file.starts_with(exempt)) || product.contains("ottla_text::unmarked(") {
        return Vec::new();
    }
    let lines = (1..).zip(product.lines()).filter(|(_, line)| CALLS.iter().any(|call| line.contains(call)));
    let remedy = "read a user's text with ottla_text; if it is none, list this source in xtask/src/tidy/readers.rs";
    lines.map(|(number, _)| format!("{file}:{number}: {remedy}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_direct_read_is_found_outside_of_tests_and_exempt_sources() {
        let call = "let text = fs::read_to_string(path)?;";
        assert_eq!(judge("lib/http/src/a.rs", call).len(), 1);
        assert_eq!(judge("cli/src/logs.rs", call).len(), 0);
        assert_eq!(judge("lib/http/src/a.rs", &format!("\n#[cfg(test)]\nmod tests {{\n{call}")).len(), 0);
    }
}
