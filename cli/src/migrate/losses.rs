//! The features of a source that no copy preserves. They are obstacles for `plan`, and differences for `verify`.

use std::collections::BTreeSet;

use ottla_client::authorization::{Permission, Rule};
use ottla_mirror::schemas::Catalogue;

/// The finding about each of the [`roles`].
pub(super) const ROLE: &str = "is not a user, so its members lose its permissions on the new cluster; replace its ACLs on \
    the old cluster with ACLs for each member";

/// Returns the principals with a permission that no client of Ottla can be, such as `RedpandaRole:billing`.
/// [`ottla_mirror::rights::openness`] names those with a denial.
pub(super) fn roles<'r>(rules: impl IntoIterator<Item = &'r Rule>) -> BTreeSet<&'r str> {
    let permissions = rules.into_iter().filter(|rule| rule.permission == Permission::Allow);
    permissions.map(|rule| rule.principal.as_str()).filter(|principal| !principal.starts_with("User:")).collect()
}

/// Returns the finding about the old registry's rules that encrypt, if it has any.
pub(super) fn encryption(old: &Catalogue) -> Option<String> {
    let places = old.encrypting();
    (!places.is_empty()).then(|| {
        format!(
            "a rule encrypts records in {}, and its keys cannot move, because Ottla has no key registry; keep the old \
             registry, remove schema.registry.url from the file of --from, and leave _schemas out of the plan's --topics",
            ottla_advice::list(places)
        )
    })
}
