//! The network of the nodes: one bridge each, routing between them, kube-proxy for Services, CoreDNS for names.
//!
//! Everything listens on these bridges or on loopback, so other machines cannot reach it. Names outside the cluster do
//! not resolve inside it. Changes to the machine are recorded, and [`remove`] reverts them.
//!
//! In the slow variant, packets to a pod that is gone vanish, as in a cloud. On a bridge, the sender would notice within
//! three seconds that nobody has the address. So each pod gets a link and a route of its own, and the bridge, which
//! asks for no neighbors, swallows the packets for the rest of the subnet.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::json;

use super::layout::{Layout, bridge, cgroup};
use super::processes::{Process, Processes};
use super::programs::COREDNS;
use crate::program;

/// Creates the nodes' bridges. This must precede the kubelet, which looks up its address only once.
pub fn prepare(layout: &Layout, nodes: u8) -> Result<()> {
    if layout.variant.ipv6 {
        check_ipv6()?;
    }
    remember_settings(layout)?;
    for setting in settings(layout) {
        if fs::read_to_string(setting).is_ok_and(|now| now.trim() != "1") {
            fs::write(setting, "1").with_context(|| format!("set {setting} to 1"))?;
        }
    }
    for node in 1..=nodes {
        let bridge = bridge(node);
        if !PathBuf::from("/sys/class/net").join(&bridge).exists() {
            // A bridge without a hardware address takes the lowest of its ports. Whenever that changed, pods on IPv6 would
            // keep sending to the former one.
            let address = format!("02:00:0a:f4:00:{node:02x}");
            program::run(ip().args(["link", "add", &bridge, "address", &address, "type", "bridge"]))?;
        }
        // Without `nodad`, nothing can listen on an IPv6 address until the kernel has searched for duplicates.
        let (bits, options) = if layout.variant.ipv6 { (64, Some("nodad")) } else { (24, None) };
        let address = format!("{}/{bits}", layout.node_address(node));
        program::run(ip().args(["address", "replace", &address, "dev", &bridge]).args(options))?;
        program::run(ip().args(["link", "set", &bridge, "up", "arp", if layout.variant.slow { "off" } else { "on" }]))?;
    }
    if layout.variant.ipv6 {
        // A packet needs a route before kube-proxy's rules see it, and many machines have no default route for IPv6.
        program::run(ip().args(["route", "replace", layout.services(), "dev", &bridge(1)]))?;
    }
    Ok(())
}

/// Checks that this machine has IPv6, and keeps its own routes when it starts to forward.
fn check_ipv6() -> Result<()> {
    let is_enabled =
        fs::read_to_string("/proc/sys/net/ipv6/conf/default/disable_ipv6").is_ok_and(|it| it.trim() == "0");
    ensure!(is_enabled, "the variant ipv6 needs a kernel with IPv6, and net.ipv6.conf.default.disable_ipv6=0");
    let learned = program::output(ip().args(["-6", "route", "show", "default", "proto", "ra"]))?;
    ensure!(
        learned.trim().is_empty(),
        "the variant ipv6 switches on forwarding, under which Linux would drop this machine's route `{}`; use another machine",
        learned.trim()
    );
    Ok(())
}

/// Returns the configuration of a node's network plugin.
pub fn of_pods(layout: &Layout, node: u8) -> String {
    let mut plugin = if layout.variant.slow {
        json!({"type": "ptp"})
    } else {
        json!({"type": "bridge", "bridge": bridge(node), "isGateway": true, "hairpinMode": true})
    };
    plugin["ipam"] = json!({
        "type": "host-local",
        "dataDir": layout.node(node).join("addresses"),
        "ranges": [[{"subnet": layout.subnet(node)}]],
        "routes": [{"dst": if layout.variant.ipv6 { "::/0" } else { "0.0.0.0/0" }}],
    });
    json!({"cniVersion": "1.0.0", "name": cgroup(node), "plugins": [plugin]}).to_string()
}

/// Starts kube-proxy and CoreDNS. Both serve all nodes, as these share the machine's network.
pub fn start(layout: &Layout, processes: &Processes) -> Result<()> {
    // nftables, since every Debian kernel has it; conntrack limits belong to the machine and are left alone.
    // By default node ports would be open only at the address of the first node.
    let proxy = format!(
        "apiVersion: kubeproxy.config.k8s.io/v1alpha1\n\
         kind: KubeProxyConfiguration\n\
         mode: nftables\n\
         featureGates: {{{gates}}}\n\
         clusterCIDR: \"{pods}\"\n\
         nodePortAddresses: [\"{pods}\"]\n\
         bindAddress: \"{address}\"\n\
         hostnameOverride: node1\n\
         metricsBindAddress: 127.0.0.1:10249\n\
         healthzBindAddress: 127.0.0.1:10256\n\
         conntrack: {{maxPerCore: 0}}\n\
         clientConnection: {{kubeconfig: \"{kubeconfig}\"}}\n",
        gates = if layout.variant.oldest { "NFTablesProxyMode: true" } else { "" },
        pods = layout.pods(),
        address = layout.node_address(1),
        kubeconfig = layout.kubeconfig("proxy").display()
    );
    let proxy_file = layout.run.join("kube-proxy.yaml");
    let arguments = vec![format!("--config={}", proxy_file.display())];
    let mut process = Process::new("kube-proxy", layout.variant.kubernetes().program("kube-proxy")?, arguments);
    process.settings.push((proxy_file, proxy));
    processes.ensure(&process)?;

    // Names outside the cluster get NXDOMAIN. No answer at all would make programs wait.
    // The slow variant keeps answers, also negative ones, for as long as kubeadm's configuration has done.
    let names = format!(
        "cluster.local in-addr.arpa ip6.arpa {{\n bind {address}\n errors\n ready {readiness}\n \
         kubernetes {{\n  kubeconfig {kubeconfig} ottla\n  pods insecure\n  ttl {seconds}\n }}\n cache {seconds}\n}}\n\
         . {{\n bind {address}\n template ANY ANY {{\n  rcode NXDOMAIN\n }}\n}}\n",
        address = layout.dns_address(),
        readiness = dns_readiness(layout),
        seconds = if layout.variant.slow { 30 } else { 5 },
        kubeconfig = layout.kubeconfig("admin").display()
    );
    let names_file = layout.run.join("Corefile");
    let arguments = vec!["-conf".to_owned(), names_file.display().to_string()];
    let mut process = Process::new("coredns", COREDNS.program("coredns")?, arguments);
    process.settings.push((names_file, names));
    processes.ensure(&process)
}

/// Returns the address at which the cluster's DNS reports its readiness.
pub fn dns_readiness(layout: &Layout) -> SocketAddr {
    (layout.dns_address(), 8181).into()
}

/// Removes the bridges of this module, kube-proxy's rules, and puts the kernel's settings back.
pub fn remove(layout: &Layout) -> Result<()> {
    let links = program::output(ip().args(["-oneline", "link", "show", "type", "bridge"])).unwrap_or_default();
    let prefix = bridge(0);
    let prefix = prefix.trim_end_matches('0');
    for name in links.lines().filter_map(|line| line.split(':').nth(1)).map(str::trim) {
        if name.strip_prefix(prefix).is_some_and(|node| node.parse::<u8>().is_ok()) {
            program::run(ip().args(["link", "delete", name])).with_context(|| format!("remove the bridge {name}"))?;
        }
    }
    if layout.run.join("kube-proxy.yaml").exists() {
        for family in ["ip", "ip6"] {
            // Not there when kube-proxy never came up, or without IPv6.
            let _ = program::run(Command::new("nft").args(["delete", "table", family, "kube-proxy"]));
        }
    }
    for (setting, value) in remembered_settings(layout) {
        // A setting can vanish with its kernel module; then there is nothing to put back.
        if fs::read_to_string(&setting).is_ok_and(|now| now.trim() != value) {
            let _ = fs::write(setting, value);
        }
    }
    Ok(())
}

/// Returns the kernel settings that routing between bridges needs switched on. The second is present only where the
/// kernel filters bridges; where it does, Services must see bridged packets.
fn settings(layout: &Layout) -> [&'static str; 2] {
    if layout.variant.ipv6 {
        ["/proc/sys/net/ipv6/conf/all/forwarding", "/proc/sys/net/bridge/bridge-nf-call-ip6tables"]
    } else {
        ["/proc/sys/net/ipv4/ip_forward", "/proc/sys/net/bridge/bridge-nf-call-iptables"]
    }
}

/// Records the settings as they were before the first `up`.
fn remember_settings(layout: &Layout) -> Result<()> {
    let file = layout.run.join("settings.json");
    if file.exists() {
        return Ok(());
    }
    let settings: BTreeMap<&str, String> = settings(layout)
        .into_iter()
        .filter_map(|setting| Some((setting, fs::read_to_string(setting).ok()?.trim().to_owned())))
        .collect();
    fs::write(&file, serde_json::to_vec_pretty(&settings)?).with_context(|| format!("write {}", file.display()))
}

fn remembered_settings(layout: &Layout) -> BTreeMap<String, String> {
    fs::read(layout.run.join("settings.json"))
        .ok()
        .and_then(|bytes| serde_json::from_slice(&bytes).ok())
        .unwrap_or_default()
}

fn ip() -> Command {
    Command::new("ip")
}
