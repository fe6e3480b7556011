//! The four layer rules of ARCHITECTURE.md, and the rule for names. They follow from a crate's path alone.

/// The top folders from the lowest up. Those on one floor do not use each other.
const FOLDERS: &[&[&str]] =
    &[&["crds", "lib"], &["broker", "bridge", "connect", "registry"], &["operator"], &["console"], &["cli"]];

/// The components of the broker's core from the lowest up. Its state machines and storage lie below all of them.
const COMPONENTS: &[&str] = &["peers", "controller", "replicas", "coordinators", "queues", "stand-ins", "node", "api"];

/// A crate of the product.
#[derive(Debug)]
pub(super) struct Crate<'m> {
    /// The folder, relative to the checkout.
    pub(super) path: &'m str,
    /// True if the bans of `lib/core/clippy.toml` apply to it.
    pub(super) is_core: bool,
}

impl Crate<'_> {
    fn top(&self) -> &str {
        self.path.split('/').next().unwrap_or_default()
    }

    fn floor(&self) -> Option<usize> {
        FOLDERS.iter().position(|floor| floor.contains(&self.top()))
    }

    fn component(&self) -> Option<usize> {
        let name = self.path.strip_prefix("broker/core/")?;
        COMPONENTS.iter().position(|component| *component == name)
    }

    /// Returns the rule that the crate's place or its package's name breaks.
    pub(super) fn misplaced(&self, package: &str) -> Option<&'static str> {
        if self.floor().is_none() {
            return Some("a crate belongs in lib/ or in the folder of its program");
        }
        let path = format!("/{}", self.path.trim_end_matches("/program"));
        let ends = path.rmatch_indices('/').take(2).map(|(at, _)| format!("ottla{}", path[at..].replace('/', "-")));
        let is_named = ends.into_iter().any(|name| name == package);
        (!is_named).then_some("a package is named ottla- and the last one or two folders of its path, without program")
    }

    /// Returns the rule that this crate would break by depending on another.
    pub(super) fn may_not_use(&self, used: &Crate<'_>) -> Option<&'static str> {
        let (is_cli, is_apart) = (self.top() == "cli", self.top() != used.top());
        let is_server = FOLDERS[1].contains(&used.top());
        let rules = [
            (self.top() == "lib" && is_apart, "lib/ uses only lib/"),
            (is_apart && self.floor() <= used.floor(), "a folder uses only those on lower floors"),
            (is_apart && used.top() == "broker" && !is_cli, "only cli uses the broker's crates"),
            (used.path.ends_with("/program") && !is_cli, "only cli uses a program's crate"),
            (is_apart && is_server && !used.is_core && !is_cli, "the operator and the console take only cores from it"),
            (self.is_core && !used.is_core, "a core uses only cores"),
            (
                self.path.starts_with("broker/core/") && self.component() < used.component(),
                "a component of the broker's core uses only those below it",
            ),
        ];
        rules.into_iter().find(|(is_broken, _)| *is_broken).map(|(_, rule)| rule)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(path: &str) -> Crate<'_> {
        Crate { path, is_core: path.contains("/core/") || path.ends_with("/api") || path.ends_with("/plan") }
    }

    #[test]
    fn each_rule_finds_its_violation() {
        for (user, used, rule) in [
            ("lib/client", "broker/core/metadata", "lib/ uses only"),
            ("bridge/program", "registry/api", "lower floors"),
            ("operator/local", "console/cluster", "lower floors"),
            ("console/cluster", "broker/core/lag", "the broker's crates"),
            ("console/cluster", "operator/program", "a program's crate"),
            ("connect/worker", "connect/program", "a program's crate"),
            ("operator/local", "connect/worker", "take only cores"),
            ("operator/plan", "lib/client", "a core uses only cores"),
            ("broker/core/controller", "broker/core/replicas", "below it"),
            ("broker/core/groups", "broker/core/peers", "below it"),
        ] {
            let broken = at(user).may_not_use(&at(used));
            assert!(broken.is_some_and(|broken| broken.contains(rule)), "{user} uses {used}: {broken:?}");
        }
    }

    #[test]
    fn dependencies_downwards_are_allowed() {
        for (user, used) in [
            ("lib/http", "lib/core/config"),
            ("broker/core/api", "broker/core/node"),
            ("broker/core/groups", "broker/core/metadata"),
            ("broker/program", "broker/core/api"),
            ("operator/plan", "bridge/api"),
            ("console/kubernetes", "operator/local"),
            ("cli", "broker/program"),
        ] {
            assert_eq!(at(user).may_not_use(&at(used)), None, "{user} uses {used}");
        }
    }

    #[test]
    fn a_package_is_named_after_its_path() {
        for (path, package) in [
            ("cli", "ottla-cli"),
            ("broker/program", "ottla-broker"),
            ("bridge/api", "ottla-bridge-api"),
            ("lib/core/wire", "ottla-wire"),
        ] {
            assert_eq!(at(path).misplaced(package), None, "{path}");
        }
        assert!(at("broker/program").misplaced("ottla-server").is_some());
        assert!(at("surprise").misplaced("ottla-surprise").is_some());
    }
}
