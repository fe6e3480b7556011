//! The stored contexts: one properties file for each, in a folder that only its owner can read.

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use ottla_config::Properties;

const EXTENSION: &str = ".properties";
/// The file with the name of the current context.
const CURRENT: &str = "current";
/// A name must fit into a file name, with its extensions.
const NAME_BYTES_MAX: usize = 100;

/// The addresses and the credentials of one cluster. `Target::context` returns the context of a command.
pub(crate) struct Context {
    pub(crate) name: String,
    /// The properties of Java's clients, and those that the console's `Services::read` takes: `registry.url`,
    /// `registry.username`, `registry.password`, `connect=connect`, `connect.connect.url` and so on.
    pub(crate) properties: Properties,
}

impl Context {
    /// Returns the bootstrap addresses, separated by commas.
    pub(crate) fn brokers(&self) -> &str {
        self.properties.get("bootstrap.servers").unwrap_or_default().trim()
    }
}

/// The folder of a user's contexts. It is created by the first write.
pub(super) struct Store(PathBuf);

impl Store {
    /// Returns the store of the user who runs the program.
    pub(super) fn of_user() -> Result<Store> {
        let folder = |variable: &str| std::env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
        let base = folder("XDG_CONFIG_HOME").or_else(|| folder("HOME").map(|home| home.join(".config")));
        Ok(Store(base.context("contexts need HOME or XDG_CONFIG_HOME to be an absolute path")?.join("ottla/contexts")))
    }

    /// Returns the names of all contexts, in order.
    pub(super) fn names(&self) -> Result<Vec<String>> {
        let mut names = Vec::new();
        let entries = if_present(fs::read_dir(&self.0)).with_context(|| format!("read {}", self.0.display()))?;
        for entry in entries.into_iter().flatten() {
            let file = entry?.file_name();
            let name = file.to_str().and_then(|file| file.strip_suffix(EXTENSION));
            names.extend(name.filter(|name| is_valid(name)).map(str::to_owned));
        }
        names.sort();
        Ok(names)
    }

    /// Returns the file of a context, which need not exist.
    pub(super) fn path(&self, name: &str) -> Result<PathBuf> {
        ensure!(
            is_valid(name),
            "a context's name must begin with a letter or a digit, and have at most {NAME_BYTES_MAX} letters, digits, \
             '-', '_' and '.' (got {name:?})"
        );
        Ok(self.0.join(format!("{name}{EXTENSION}")))
    }

    /// Reads a context. Like ssh, it refuses a file to which other users have access.
    pub(super) fn read(&self, name: &str) -> Result<Context> {
        let path = self.path(name)?;
        let shown = path.display();
        let found = if_present(path.metadata()).with_context(|| format!("read {shown}"))?;
        let mode = found.with_context(|| missing(name))?.permissions().mode() & 0o777;
        ensure!(mode & 0o077 == 0, "{shown}: only its owner may have access (got mode {mode:o}); run chmod 600 on it");
        let context = Context { name: name.to_owned(), properties: crate::login::load(Some(&path), &[])? };
        let has_broker = context.brokers().split(',').any(|address| !address.trim().is_empty());
        ensure!(has_broker, "{shown}: bootstrap.servers must list at least one HOST:PORT");
        Ok(context)
    }

    /// Writes a context, and replaces any other of its name. Exported files are deleted unless the new one uses them.
    pub(super) fn write(&self, context: &Context) -> Result<()> {
        let path = self.path(&context.name)?;
        write_private(&path, &context.properties.to_string())?;
        let locations = context.properties.iter().filter(|(key, _)| key.ends_with(".location"));
        let used: Vec<PathBuf> = locations.filter_map(|(_, value)| fs::canonicalize(value).ok()).collect();
        let failed = || format!("delete the old files of context {}", context.name);
        for entry in if_present(fs::read_dir(path.with_extension("files"))).with_context(failed)?.into_iter().flatten()
        {
            let file = entry.with_context(failed)?.path();
            if !file.canonicalize().is_ok_and(|file| used.contains(&file)) {
                fs::remove_file(file).with_context(failed)?;
            }
        }
        Ok(())
    }

    /// Writes a file for a client that cannot read the context's own stores, and returns its path.
    pub(super) fn write_beside(&self, name: &str, file: &str, text: &str) -> Result<PathBuf> {
        let path = self.path(name)?.with_extension("files").join(file);
        write_private(&path, text)?;
        Ok(path)
    }

    /// Deletes a context with its files. No other context becomes current in its place.
    pub(super) fn delete(&self, name: &str) -> Result<()> {
        let path = self.path(name)?;
        if self.current().as_deref() == Some(name) {
            self.set_current(None)?;
        }
        let failed = || format!("delete the files of context {name}");
        if_present(fs::remove_dir_all(path.with_extension("files"))).with_context(failed)?;
        if_present(fs::remove_file(path)).with_context(failed)?.with_context(|| missing(name))
    }

    /// Returns the name of the current context. A home folder that cannot be read, as in many containers, has none.
    pub(super) fn current(&self) -> Option<String> {
        let text = ottla_text::read(self.0.join(CURRENT)).ok()?;
        Some(text.trim().to_owned()).filter(|name| !name.is_empty())
    }

    /// Sets or clears the current context.
    pub(super) fn set_current(&self, name: Option<&str>) -> Result<()> {
        write_private(&self.0.join(CURRENT), name.unwrap_or_default())
    }
}

fn is_valid(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX
        && name.starts_with(char::is_alphanumeric)
        && name.chars().all(|one| one.is_alphanumeric() || "-_.".contains(one))
}

fn missing(name: &str) -> String {
    format!("there is no context {name}; `ottla contexts` lists the contexts, which are not those of kubectl")
}

fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Replaces a file atomically. At no moment can another user read it.
fn write_private(path: &Path, text: &str) -> Result<()> {
    let folder = path.parent().expect("the file is in the store");
    let temporary = folder.join(format!(".{:x}", fastrand::u64(..)));
    let write = || -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
        let mut file = File::options().write(true).create_new(true).mode(0o600).open(&temporary)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&temporary, path)
    };
    let written = write();
    if written.is_err() {
        let _ = fs::remove_file(&temporary);
    }
    written.with_context(|| format!("write {}", path.display()))
}
