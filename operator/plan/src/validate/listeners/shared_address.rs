//! `sharedAddressPortTemplate`: all Services of a listener ask for one load balancer address, and the port selects the broker.

use std::collections::BTreeMap;

use ottla_model::finding::{Findings, Subject};

use super::{Asked, port_template};
use crate::model::Exposure;

/// Gives each broker its port and the address of the bootstrap Service, if the listener asks for that.
pub(super) fn read(asked: &Asked<'_>, exposure: &mut Exposure, findings: &mut Findings) {
    let place = asked.setting("sharedAddressPortTemplate");
    if let Some(template) = place.text()
        && let Err(why) = assign(template, asked.port, exposure)
    {
        findings.refuse(&Subject::Kafka, place.path(), why);
    }
}

fn assign(template: &str, bootstrap_port: u16, exposure: &mut Exposure) -> Result<(), String> {
    if exposure.traffic_policy.as_deref() == Some("Local") {
        return Err(
            "needs externalTrafficPolicy Cluster, because the address leads to one node for all brokers (got Local)"
                .to_owned(),
        );
    }
    let mut taken =
        BTreeMap::from_iter(exposure.has_bootstrap.then(|| (bootstrap_port, "the bootstrap Service".to_owned())));
    for (id, entrance) in &mut exposure.brokers {
        let port = port_template::port(template, *id)?;
        if let Some(other) = taken.insert(port, format!("broker {id}")) {
            return Err(format!(
                "must give each broker its own port (got {port} for broker {id} and {other}); use {{nodeId}} and a free range"
            ));
        }
        if let Some(own) = &entrance.load_balancer_ip {
            return Err(format!(
                "allows no loadBalancerIP for single brokers (got {own} for broker {id}); set bootstrap.loadBalancerIP"
            ));
        }
        entrance.shared_port = Some(port);
        entrance.load_balancer_ip.clone_from(&exposure.bootstrap.load_balancer_ip);
    }
    Ok(())
}
