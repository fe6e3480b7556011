//! Decides who may read metrics. They need no login and name topics, groups and users, so NetworkPolicies keep tenants
//! from them. The operator's own metrics cover all clusters, so its policy belongs to no resource.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::networking::v1::{NetworkPolicyIngressRule, NetworkPolicyPeer};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{
    LabelSelector, LabelSelectorRequirement, ObjectMeta, OwnerReference,
};
use ottla_model::tenancy::EXCLUDED_TENANTS;
use ottla_model::view::Meta;
use ottla_model::{Object, names};
use serde_json::json;

use crate::{Action, Settings, is_up_to_date, parts};

/// The name of the NetworkPolicy that the operator writes for its own pods.
pub const OPERATOR_POLICY: &str = "ottla-operator-metrics";

/// The namespaces with a grant, by the [qualified](ottla_model::tenancy::qualify) name of their cluster.
pub type TenantsByCluster = BTreeMap<String, Vec<String>>;

/// The facts from which the operator's own NetworkPolicy is planned.
#[derive(Debug, Default)]
pub struct OperatorPolicy {
    /// The policy, if it exists.
    pub present: Option<Object>,
    /// The tenants of all clusters that have any.
    pub tenants: TenantsByCluster,
    /// Another policy that selects the operator's pod for ingress. Policies add up, so ours could only admit more.
    pub other: Option<String>,
    /// The operator's ServiceAccount. It owns the policy, so that both are deleted together.
    pub account: Option<Object>,
}

/// Returns the peers that a metrics port admits, or `None` for everyone.
pub fn peers<'a>(settings: &Settings, tenants: impl IntoIterator<Item = &'a str>) -> Option<Vec<NetworkPolicyPeer>> {
    let tenants = Vec::from_iter(BTreeSet::from_iter(tenants).into_iter().map(str::to_owned));
    let lists = [("In", settings.metrics_namespaces.clone()), ("NotIn", tenants)];
    let require = |(operator, namespaces): (&str, _)| LabelSelectorRequirement {
        key: "kubernetes.io/metadata.name".to_owned(),
        operator: operator.to_owned(),
        values: Some(namespaces),
    };
    let requirements = Vec::from_iter(lists.into_iter().filter(|(_, namespaces)| !namespaces.is_empty()).map(require));
    (!requirements.is_empty()).then(|| {
        let namespaces = LabelSelector { match_expressions: Some(requirements), match_labels: None };
        vec![NetworkPolicyPeer { namespace_selector: Some(namespaces), ..NetworkPolicyPeer::default() }]
    })
}

impl OperatorPolicy {
    /// Returns the tenants that the present policy excludes. A restarted operator learns the grants cluster by cluster,
    /// and must not admit the tenants of the others meanwhile.
    pub fn recorded_tenants(&self) -> TenantsByCluster {
        let text = self.present.as_ref().and_then(|policy| Meta::of(&policy.body).annotation(EXCLUDED_TENANTS));
        text.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
    }

    /// Keeps only the tenants that have used their grant, because the author of any Kafka could name Prometheus's
    /// namespace. `used` has pairs of a namespace and a qualified cluster name. A recorded tenant stays too, so that it
    /// gains nothing by deleting its resources.
    pub fn retain_used_grants(&mut self, used: &BTreeSet<(String, String)>) {
        let recorded = self.recorded_tenants();
        self.tenants.retain(|cluster, tenants| {
            let is_recorded = |tenant: &String| recorded.get(cluster).is_some_and(|all| all.contains(tenant));
            tenants.retain(|tenant| is_recorded(tenant) || used.contains(&(tenant.clone(), cluster.clone())));
            !tenants.is_empty()
        });
    }

    /// Returns whether anybody must be kept from the operator, by this policy or another.
    pub fn is_needed(&self, settings: &Settings) -> bool {
        self.scrapers(settings).is_some()
    }

    /// Returns the action that brings the policy up to date, if it needs one.
    pub fn plan(&self, settings: &Settings) -> Option<Action> {
        match (self.render(settings), &self.present) {
            (Some(wanted), Some(present)) if is_up_to_date(&wanted, &present.body) => None,
            (Some(wanted), _) => Some(Action::Apply(wanted)),
            (None, Some(Object { key, body })) => {
                Some(Action::Delete { key: key.clone(), uid: Meta::of(body).uid().to_owned() })
            }
            (None, None) => None,
        }
    }

    fn scrapers(&self, settings: &Settings) -> Option<Vec<NetworkPolicyPeer>> {
        peers(settings, self.tenants.values().flatten().map(String::as_str)).filter(|_| settings.network_policies)
    }

    fn render(&self, settings: &Settings) -> Option<Object> {
        let scrapers = self.scrapers(settings).filter(|_| self.other.is_none())?;
        let owner = |Object { key, body }: &Object| OwnerReference {
            api_version: key.kind.api_version().to_owned(),
            kind: key.kind.name().to_owned(),
            name: key.name.clone(),
            uid: Meta::of(body).uid().to_owned(),
            ..OwnerReference::default()
        };
        let metadata = ObjectMeta {
            name: Some(OPERATOR_POLICY.to_owned()),
            labels: Some(names::keys([(names::MANAGED_BY, names::OPERATOR)])),
            annotations: Some(names::keys([(EXCLUDED_TENANTS, &json!(self.tenants).to_string())])),
            owner_references: self.account.as_ref().map(|account| vec![owner(account)]),
            ..ObjectMeta::default()
        };
        // It covers all ports, because listing only ours would close those of sidecars.
        let rule = NetworkPolicyIngressRule { from: Some(scrapers), ports: None };
        let mut policy = parts::network_policy(metadata, settings.operator_labels.clone(), vec![rule]);
        parts::mark(&mut policy);
        Some(policy)
    }
}
