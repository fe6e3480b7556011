//! The parts of a Kubernetes watch that the operator and the console share: its scope, the type of its objects, and
//! the delay before it starts again after a failure.

use std::time::Duration;

use kube::core::DynamicResourceScope;
use kube::runtime::utils::Backoff;
use kube::runtime::watcher::DefaultBackoff;
use kube::{Api, Client, Resource};
use tokio::time::Instant;

/// A watch that has run this long without an error counts as healthy, and its next delay is the shortest again.
const HEALTHY: Duration = Duration::from_secs(30);

/// Returns the API of a kind that is known only at run time, in one namespace or in all.
pub fn api<K>(client: &Client, namespace: Option<&str>, kind: &K::DynamicType) -> Api<K>
where
    K: Resource<Scope = DynamicResourceScope>,
{
    match namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, kind),
        None => Api::all_with(client.clone(), kind),
    }
}

/// Implements [`Resource`] for a type that has a field `metadata`, and holds objects of any kind.
#[macro_export]
macro_rules! resource_of_any_kind {
    ($name:ty) => {
        impl kube::Resource for $name {
            type DynamicType = kube::api::ApiResource;
            type Scope = kube::core::DynamicResourceScope;

            fn kind(resource: &Self::DynamicType) -> std::borrow::Cow<'_, str> {
                resource.kind.as_str().into()
            }

            fn group(resource: &Self::DynamicType) -> std::borrow::Cow<'_, str> {
                resource.group.as_str().into()
            }

            fn version(resource: &Self::DynamicType) -> std::borrow::Cow<'_, str> {
                resource.version.as_str().into()
            }

            fn plural(resource: &Self::DynamicType) -> std::borrow::Cow<'_, str> {
                resource.plural.as_str().into()
            }

            fn meta(&self) -> &kube::api::ObjectMeta {
                &self.metadata
            }

            fn meta_mut(&mut self) -> &mut kube::api::ObjectMeta {
                &mut self.metadata
            }
        }
    };
}

/// kube's default backoff, reset by time instead of by events. A watch emits an event before every list, even one that
/// fails, so the default never grows.
#[derive(Default)]
pub struct Growing {
    delays: DefaultBackoff,
    resumed_at: Option<Instant>,
}

impl Iterator for Growing {
    type Item = Duration;

    fn next(&mut self) -> Option<Duration> {
        if self.resumed_at.is_some_and(|at| HEALTHY <= at.elapsed()) {
            self.delays.reset();
        }
        let delay = self.delays.next()?;
        self.resumed_at = Some(Instant::now() + delay);
        Some(delay)
    }
}

impl Backoff for Growing {
    fn reset(&mut self) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_between_two_failures_does_not_shorten_the_delay() {
        let mut backoff = Growing::default();
        let delays = (0..5).map(|_| {
            backoff.reset();
            backoff.next().unwrap()
        });
        assert!(Duration::from_secs(20) < delays.sum::<Duration>());
    }
}
