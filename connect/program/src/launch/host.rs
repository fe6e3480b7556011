//! The names of the container.

use std::fs;

/// The names of this pod or machine.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Names {
    /// The host name in the headless Service, without the cluster's domain: `<pod>.<service>.<namespace>.svc`.
    pub(super) advertised: String,
    pub(super) address: Option<String>,
}

impl Names {
    pub(super) fn read() -> Self {
        let hosts = fs::read_to_string("/etc/hosts").unwrap_or_default();
        Self::find(&rustix::system::uname().nodename().to_string_lossy(), &hosts)
    }

    /// Looks `host` up in the text of `/etc/hosts`, where the kubelet records a pod's address and full name.
    fn find(host: &str, hosts: &str) -> Self {
        let lines = hosts.lines().map(|line| line.split('#').next().unwrap_or_default().split_whitespace());
        let line = lines.map(Vec::from_iter).find(|words| words.iter().skip(1).any(|name| *name == host));
        let full_name = line.as_ref().map_or(host, |words| words[1]);
        Self {
            advertised: full_name.split('.').take(4).collect::<Vec<_>>().join("."),
            address: line.map(|words| words[0].to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pod_advertises_its_name_in_the_headless_service() {
        let hosts = "# c-0\n127.0.0.1\tlocalhost\n10.1.2.3\tc-0.c.kafka.svc.cluster.local\tc-0\n";
        let expected = Names { advertised: "c-0.c.kafka.svc".to_owned(), address: Some("10.1.2.3".to_owned()) };
        assert_eq!(Names::find("c-0", hosts), expected);
        assert_eq!(Names::find("laptop", hosts), Names { advertised: "laptop".to_owned(), address: None });
    }
}
