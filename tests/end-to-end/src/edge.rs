//! Fake load balancers and routers for a namespace, on loopback addresses. Like real ones, they are configured only by
//! the Services, Ingresses and Routes that the operator created, and report addresses in their statuses. Unlike real
//! ones, they read these objects only once.
//!
//! They forward to a Service's cluster IP. On the slow variant of Kubernetes they forward to its pods, which they adopt late.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU8, Ordering};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::Namespace;
use crate::backend::Backend;
use crate::kubernetes::is_slow;
use crate::proxy::{Backends, Proxy};

/// The domain of the hosts that the router generates.
pub const DOMAIN: &str = "apps.test";

/// A router at port 443, which needs root.
#[derive(Debug)]
pub struct Router {
    /// A hosts file that resolves all of the router's names to it.
    pub hosts: String,
    _proxy: Proxy,
}

/// Returns a loopback address that is unique within this process.
pub fn new_address() -> Ipv4Addr {
    static NEXT: AtomicU8 = AtomicU8::new(1);
    Ipv4Addr::new(127, 0, 244, NEXT.fetch_add(1, Ordering::Relaxed))
}

/// Waits for `count` Services of type LoadBalancer, and gives each its requested address or a new one.
///
/// # Errors
/// When they do not appear, or two need the same address and port.
pub fn balance(namespace: &Namespace, count: usize) -> Result<Vec<Proxy>> {
    let mut proxies = Vec::new();
    for (name, spec) in await_objects(namespace, "services", count, |spec| spec["type"] == "LoadBalancer")? {
        let address = spec["loadBalancerIP"].as_str().map_or_else(|| Ok(new_address()), str::parse)?;
        let port = &spec["ports"][0]["port"];
        let backend = resolve(namespace, &json!(name), port)?;
        proxies.push(Proxy::start((address, port_number(port)?).into(), Backends::One(backend))?);
        // Without this mode kube-proxy would intercept packets for the address.
        let status = json!({"loadBalancer": {"ingress": [{"ip": address, "ipMode": "Proxy"}]}});
        let patch = json!({"status": status}).to_string();
        namespace.ask(&["patch", "service", &name, "--subresource=status", "--type=merge", "--patch", &patch])?;
    }
    Ok(proxies)
}

impl Router {
    /// Waits for `count` Ingresses, and serves them.
    ///
    /// # Errors
    /// When they do not appear, or have no backend.
    pub fn for_ingresses(namespace: &Namespace, count: usize) -> Result<Router> {
        let mut routes = BTreeMap::new();
        for (_, spec) in await_objects(namespace, "ingresses", count, |_| true)? {
            let rule = &spec["rules"][0];
            let service = &rule["http"]["paths"][0]["backend"]["service"];
            routes.insert(text(&rule["host"])?, resolve(namespace, &service["name"], &service["port"]["number"])?);
        }
        Router::start(routes)
    }

    /// Waits for `count` Routes of OpenShift, gives each a host in [`DOMAIN`], and serves them.
    ///
    /// # Errors
    /// When they do not appear, or have no backend.
    pub fn for_routes(namespace: &Namespace, count: usize) -> Result<Router> {
        let mut routes = BTreeMap::new();
        for (name, spec) in await_objects(namespace, "routes", count, |_| true)? {
            ensure!(spec["tls"]["termination"] == "passthrough", "Route {name} would terminate TLS");
            let host = format!("{name}.{DOMAIN}");
            namespace.patch(&format!("routes/{name}"), &json!({"status": {"ingress": [{"host": host}]}}))?;
            routes.insert(host, resolve(namespace, &spec["to"]["name"], &spec["port"]["targetPort"])?);
        }
        Router::start(routes)
    }

    fn start(routes: BTreeMap<String, Backend>) -> Result<Router> {
        let address = new_address();
        let hosts = routes.keys().map(|host| format!("{address} {host}\n")).collect::<Vec<_>>().concat();
        Ok(Router { hosts, _proxy: Proxy::start((address, 443).into(), Backends::ByName(routes))? })
    }
}

/// Waits for objects, and returns their names and specs. Bootstrap objects come first: brokers start once they have
/// their own addresses, and the kubelet is slow to deliver a certificate to which a name was added later.
fn await_objects(
    namespace: &Namespace,
    kind: &str,
    count: usize,
    is_meant: fn(&Value) -> bool,
) -> Result<Vec<(String, Value)>> {
    let select = |list: &Value| -> Vec<(String, Value)> {
        let items = list["items"].as_array().into_iter().flatten().filter(|item| is_meant(&item["spec"]));
        items.filter_map(|item| Some((text(&item["metadata"]["name"]).ok()?, item["spec"].clone()))).collect()
    };
    let mut objects = select(&namespace.wait(kind, "complete", |list| select(list).len() == count)?);
    objects.sort_by_key(|(name, _)| !name.ends_with("-bootstrap"));
    Ok(objects)
}

fn resolve(namespace: &Namespace, service: &Value, port: &Value) -> Result<Backend> {
    let name = text(service)?;
    if is_slow() {
        return Ok(Backend::following(namespace.name(), &name));
    }
    let service = namespace.wait(&format!("service/{name}"), "there", Value::is_object)?;
    Ok(Backend::fixed(SocketAddr::new(text(&service["spec"]["clusterIP"])?.parse()?, port_number(port)?)))
}

fn port_number(value: &Value) -> Result<u16> {
    value.to_string().parse().with_context(|| format!("expected a port, got {value}"))
}

fn text(value: &Value) -> Result<String> {
    value.as_str().map(str::to_owned).with_context(|| format!("expected a string, got {value}"))
}
