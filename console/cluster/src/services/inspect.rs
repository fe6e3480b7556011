//! Asks all workers and the registry how they are doing, for Connectors, Today and `ottla status`.

use futures::future::{OptionFuture, join, join_all};
use ottla_advice::connectors::{ConnectorFacts, Outage, Workers};
use ottla_advice::{Finding, connectors, schemas};
use serde_json::{Map, Value};

use super::{Connect, RestError, Services, instances};

impl Services {
    /// Returns the findings about all connectors, their workers and the registry. A visitor needs `Describe` on the cluster.
    pub async fn inspect(&self) -> Vec<Finding> {
        let groups = join_all(self.connects.iter().map(Connect::survey));
        let subjects = OptionFuture::from(self.registry.as_ref().map(|one| one.get::<Value>("/subjects?limit=1")));
        let (groups, subjects) = Box::pin(join(groups, subjects)).await;
        let mut findings = connectors::inspect(&Vec::from_iter(groups.into_iter().map(|one| one.0)), crate::now());
        findings.extend(subjects.and_then(Result::err).map(|error| schemas::inspect(&outage(&error), crate::now())));
        findings
    }
}

impl Connect {
    /// Reads all its connectors. Returns the facts, and the answer that they come from.
    pub async fn survey(&self) -> (Workers, Result<Map<String, Value>, RestError>) {
        let answer = Box::pin(self.api.survey()).await;
        let read = |all: &Map<_, Value>| all.iter().map(|(name, one)| connector_facts(name, &one["status"])).collect();
        ((self.name.clone(), answer.as_ref().map(read).map_err(outage)), answer)
    }
}

/// Reads the status of a connector.
pub fn connector_facts(name: &str, status: &Value) -> ConnectorFacts {
    let mut states = instances(status).map(|one| one["state"].as_str().unwrap_or_default().to_owned());
    ConnectorFacts { name: name.to_owned(), state: states.next().unwrap_or_default(), tasks: states.collect() }
}

fn outage(error: &RestError) -> Outage {
    Outage { error: error.to_string(), is_silent: matches!(error, RestError::Unanswered(_)) }
}
