//! The settings that kcat finds without an option, and the `-X` that stand for an option of ours.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Once;

use anyhow::{Result, ensure};
use ottla_endpoint::spellings::usual_name;

use super::{PROPERTY, command_place, option_length, options_end};
use crate::print::print_error;
use crate::{address, login};

/// Rows of a command, a client's key, and the option that takes the same values.
const OPTIONS: [[&str; 3]; 6] = [
    ["produce", "partitioner", "--partitioner"],
    ["produce", "compression.codec", "--compression-type"],
    ["produce", "compression.type", "--compression-type"],
    ["produce", "transactional.id", "--transactional-id"],
    ["consume", "isolation.level", "--isolation-level"],
    ["consume", "auto.offset.reset", "--auto-offset-reset"],
];

/// Returns the file that kcat reads without `-F`. If neither the line nor the file has brokers, there is none, because
/// its login was not written for a local cluster or a context.
pub(crate) fn default_file(has_brokers: bool) -> Option<PathBuf> {
    let variable = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let found = variable("KCAT_CONFIG").or_else(|| variable("KAFKACAT_CONFIG")).or_else(|| {
        let folder = variable("HOME")?.join(".config");
        ["kcat.conf", "kafkacat.conf"].into_iter().map(|name| folder.join(name)).find(|file| file.exists())
    });
    found.filter(|path| has_brokers || !brokers(path).is_ok_and(|named| named.is_empty()))
}

/// Checks that a command uses only brokers that the [`default_file`] names, if it names any, and tells the user. kcat
/// itself sends the file's login to any broker in `-b`.
///
/// # Errors
/// If the command would reach another broker.
pub(crate) fn check_default_file(path: &Path, used: &[String]) -> Result<()> {
    static NOTE: Once = Once::new();
    let (named, shown) = (brokers(path)?, path.display());
    if named.is_empty() {
        return Ok(());
    }
    ensure!(
        used.iter().all(|host| named.contains(host)),
        "{shown} is for the brokers {}, but this line names {}; add `-F none` to leave its settings out, or `-F {shown}` \
         to use them",
        named.join(","),
        used.join(",")
    );
    NOTE.call_once(|| print_error(&format!("using {shown} ({})", used.join(","))));
    Ok(())
}

/// Rewrites each `-X` that has an option of its own.
pub(super) fn rename_properties(words: &mut Vec<OsString>) {
    let mut place = command_place(words);
    let Some(command) = words.get(place).cloned() else { return };
    // Without a group, Java's consumer also starts where this key says, and kcat does not.
    let is_kcat = words.iter().any(|word| word == "--as-kcat");
    while place < options_end(words) {
        if let Some(length) = option_length(words, place, &PROPERTY) {
            let word = words[place + length - 1].to_str().unwrap_or_default();
            let attached = PROPERTY.iter().find_map(|name| word.strip_prefix(name)).filter(|_| length == 1);
            let setting = attached.map_or(word, |rest| rest.trim_start_matches('='));
            let option = setting.split_once('=').and_then(|(key, value)| {
                let [.., option] =
                    OPTIONS.iter().find(|[name, known, _]| command == *name && *known == usual_name(key))?;
                Some(OsString::from(format!("{option}={value}")))
            });
            if option.is_some() && (is_kcat || !setting.contains("auto.offset.reset=")) {
                words.splice(place..place + length, option);
            }
        }
        place += 1;
    }
}

fn brokers(path: &Path) -> Result<Vec<String>> {
    let properties = login::as_written(path)?;
    let lists = properties.iter().filter(|(key, _)| usual_name(key) == "bootstrap.servers");
    Ok(lists.flat_map(|(_, text)| address::hosts(&address::list(text))).collect())
}
