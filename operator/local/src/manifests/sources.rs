//! The files and folders from which manifests are read, and the changes that `ottla apply` and `ottla delete` make to
//! them. The files themselves are never written.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use ottla_crds::raw::DEFAULT_NAMESPACE;
use ottla_model::names;
use serde::{Deserialize, Serialize};

use super::{ManifestError, paths};

/// The longest name of a namespace on Kubernetes.
const NAMESPACE_LENGTH_MAX: usize = 63;

/// The places from which manifests are read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sources {
    /// The files, and folders of them.
    pub paths: Vec<PathBuf>,
    /// The rules for reading them.
    pub scope: Scope,
}

/// The default namespaces of files, and the files that are left out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Scope {
    /// The namespace of resources that name none.
    namespace: Option<String>,
    /// The files and folders that were applied with a namespace of their own.
    namespaces: BTreeMap<String, String>,
    /// The files that were deleted while their folder is still followed.
    excluded: BTreeSet<String>,
}

/// Parses the value of `--namespace`.
///
/// # Errors
/// When Kubernetes would refuse the name.
pub fn parse_namespace(text: &str) -> Result<String, String> {
    if names::is_valid(text) && !text.contains('.') && text.len() <= NAMESPACE_LENGTH_MAX {
        return Ok(text.to_owned());
    }
    Err(format!(
        "a namespace has at most {NAMESPACE_LENGTH_MAX} lowercase letters, digits and `-`, with a letter or digit at both ends"
    ))
}

impl Sources {
    /// Returns the sources with these paths, and a namespace for the resources that name none.
    pub fn new(paths: &[PathBuf], namespace: Option<&str>) -> Sources {
        Sources { paths: paths.to_vec(), scope: Scope { namespace: namespace.map(str::to_owned), ..Scope::default() } }
    }

    /// Returns sources with exactly these paths, which keep the namespaces that they have here.
    pub fn with_paths(self, paths: &[PathBuf]) -> Sources {
        Sources { paths: paths.to_vec(), scope: Scope { excluded: BTreeSet::new(), ..self.scope } }
    }

    /// Returns a value that changes whenever the sources or their files do.
    pub fn fingerprint(&self) -> String {
        paths::fingerprint(&self.paths, &self.scope)
    }

    /// Follows further files and folders.
    ///
    /// # Errors
    /// When one of the files is followed with another namespace.
    pub fn add(&mut self, given: &[PathBuf], namespace: Option<&str>) -> Result<(), ManifestError> {
        self.check_namespace(given, namespace)?;
        for file in keys_of_files(given) {
            self.scope.excluded.remove(&file);
            if namespace.is_some() {
                // The namespace of its folder applies from now on.
                self.scope.namespaces.remove(&file);
            }
        }
        for path in paths::absolute(given) {
            self.scope.namespaces.extend(namespace.map(|name| (key(&path), name.to_owned())));
            if !self.paths.contains(&path) {
                self.paths.push(path);
            }
        }
        Ok(())
    }

    /// Stops following files and folders, which need not exist any more.
    ///
    /// # Errors
    /// When one of them is not followed, or is followed with another namespace.
    pub fn remove(&mut self, given: &[PathBuf], namespace: Option<&str>) -> Result<(), ManifestError> {
        self.check_namespace(given, namespace)?;
        let mut followed = self.followed_files();
        followed.extend(self.paths.iter().map(|path| key(path)));
        let mut removed = BTreeSet::new();
        for path in given {
            let mut keys = keys_of_files(std::slice::from_ref(path));
            keys.insert(key(path));
            if keys.is_disjoint(&followed) {
                return Err(ManifestError::NotFollowed(path.display().to_string()));
            }
            removed.append(&mut keys);
        }
        self.paths.retain(|path| !removed.contains(&key(path)));
        self.scope.namespaces.retain(|path, _| !removed.contains(path));
        self.scope.excluded.extend(keys_of_files(&self.paths).intersection(&removed).cloned());
        Ok(())
    }

    /// Checks that the followed files among `given` have this namespace. In another one, their resources would be new,
    /// and the running ones would count as removed.
    ///
    /// # Errors
    /// When one of them has another namespace.
    pub fn check_namespace(&self, given: &[PathBuf], namespace: Option<&str>) -> Result<(), ManifestError> {
        let Some(asked) = namespace else { return Ok(()) };
        let followed = self.followed_files();
        for file in paths::files(given, &mut Vec::new()) {
            let present = self.scope.namespace_of(&file);
            if present != asked && followed.contains(&key(&file)) {
                let file = file.display().to_string();
                return Err(ManifestError::OtherNamespace {
                    file,
                    present: present.to_owned(),
                    asked: asked.to_owned(),
                });
            }
        }
        Ok(())
    }

    fn followed_files(&self) -> BTreeSet<String> {
        &keys_of_files(&self.paths) - &self.scope.excluded
    }
}

impl Scope {
    /// Returns the namespace of a file's resources that name none.
    pub(super) fn namespace_of(&self, file: &Path) -> &str {
        let own = self.namespaces.get(&key(file)).or_else(|| self.namespaces.get(&key(file.parent()?)));
        own.or(self.namespace.as_ref()).map_or(DEFAULT_NAMESPACE, String::as_str)
    }

    pub(super) fn excludes(&self, file: &Path) -> bool {
        self.excluded.contains(&key(file))
    }
}

fn keys_of_files(given: &[PathBuf]) -> BTreeSet<String> {
    paths::files(given, &mut Vec::new()).iter().map(|file| key(file)).collect()
}

/// Returns one name for the spellings of a path. Links stay, because a file must keep its namespace when their targets
/// change.
fn key(path: &Path) -> String {
    let mut plain = PathBuf::new();
    let absolute = std::path::absolute(Path::new(".").join(path)).unwrap_or_else(|_| path.to_owned());
    for part in absolute.components() {
        if part == Component::ParentDir {
            plain.pop();
        } else {
            plain.push(part);
        }
    }
    plain.display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manifests::read;

    fn folder(names: &[&str]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        for name in names {
            let text = format!("apiVersion: kafka.strimzi.io/v1\nkind: Kafka\nmetadata: {{name: {name}}}\n");
            std::fs::write(folder.path().join(format!("{name}.yaml")), text).unwrap();
        }
        folder
    }

    fn clusters(sources: &Sources) -> Vec<String> {
        read(sources).unwrap().kafkas.iter().map(|kafka| format!("{}/{}", kafka.namespace(), kafka.name())).collect()
    }

    #[test]
    fn files_keep_the_namespace_with_which_they_were_added() {
        let folder = folder(&["a", "b", "c"]);
        let file = |name: &str| [folder.path().join(name)];
        let mut sources = Sources::new(&file("a.yaml"), Some("shop"));
        sources.add(&file("b.yaml"), Some("bank")).unwrap();
        sources.add(&file(""), None).unwrap();
        assert!(matches!(sources.add(&file(""), Some("bank")), Err(ManifestError::OtherNamespace { .. })));
        assert!(matches!(sources.remove(&file("a.yaml"), Some("bank")), Err(ManifestError::OtherNamespace { .. })));
        assert_eq!(clusters(&sources), ["shop/a", "bank/b", "shop/c"]);
        assert_eq!(clusters(&sources.with_paths(&file("b.yaml"))), ["bank/b"]);
    }

    #[test]
    fn a_file_leaves_its_followed_folder_until_it_is_added_again() {
        let folder = folder(&["a", "b"]);
        let file = |name: &str| [folder.path().join(name)];
        let mut sources = Sources::new(&file(""), None);
        let fingerprint = sources.fingerprint();
        sources.remove(&file("below/../b.yaml"), None).unwrap();
        assert_eq!(clusters(&sources), ["default/a"]);
        assert_ne!(sources.fingerprint(), fingerprint);
        assert!(matches!(sources.remove(&file("b.yaml"), None), Err(ManifestError::NotFollowed(_))));
        sources.add(&file("b.yaml"), None).unwrap();
        assert_eq!(clusters(&sources), ["default/a", "default/b"]);

        std::fs::remove_file(folder.path().join("b.yaml")).unwrap();
        sources.remove(&file("b.yaml"), None).unwrap();
        assert_eq!(clusters(&sources), ["default/a"]);
    }
}
