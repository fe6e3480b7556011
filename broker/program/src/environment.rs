//! The variables of the process, and the folders in which the images of Kafka expect their files.
//!
//! `container` and `jaas_file` interpret them. Tests supply their own.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::settings::read_text;

/// The surroundings of the process. It is not `Debug`, because variables hold passwords.
pub(crate) struct Environment {
    /// The variables by name.
    pub(crate) variables: BTreeMap<String, String>,
    /// The root of the file system.
    pub(crate) root: PathBuf,
}

impl Environment {
    /// Returns the environment of this process. Bytes that are not UTF-8 are replaced, so that no setting is dropped.
    pub(crate) fn of_process() -> Environment {
        let text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
        let variables = std::env::vars_os().map(|(name, value)| (text(name), text(value))).collect();
        Environment { variables, root: PathBuf::from("/") }
    }

    /// Returns the trimmed value of a variable. An empty one counts as unset, as in the images' scripts.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Returns the content of the file that `<name>_FILE` names, or else the value of the variable.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub(crate) fn secret(&self, name: &str) -> Result<Option<String>> {
        let variable = format!("{name}_FILE");
        match self.get(&variable) {
            Some(file) => Ok(Some(read_text(&self.path(file)).context(variable)?.trim().to_owned())),
            None => Ok(self.get(name).map(str::to_owned)),
        }
    }

    /// Places an absolute path below the root. A relative path stays as it is.
    pub(crate) fn path(&self, path: impl AsRef<Path>) -> PathBuf {
        let path = path.as_ref();
        path.strip_prefix("/").map_or_else(|_| path.to_owned(), |relative| self.root.join(relative))
    }

    /// Looks for a file in the folders into which bitnami/kafka has its configuration mounted.
    pub(crate) fn bitnami_file(&self, name: &str) -> Option<PathBuf> {
        let own = self.get("KAFKA_MOUNTED_CONF_DIR").unwrap_or("/bitnami/kafka/config");
        let folders = [own, "/opt/bitnami/kafka/config", "/opt/bitnami/kafka/conf"];
        folders.into_iter().map(|folder| self.path(folder).join(name)).find(|file| file.is_file())
    }
}
