//! Selects the cluster that a command connects to, and reads the state of the local clusters from their folder.

use std::borrow::Cow;
use std::convert::Infallible;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::Args;
use ottla_client::{Settings, Tls};
use ottla_config::Properties;
use ottla_crds::raw::{Kafka, RawResource, WorkerResource};
use ottla_crds::{CommonStatus, Condition, Marker, Part, Status};
use ottla_local::manifests::title;
use ottla_local::view::Node;
use ottla_local::{View, folder};
use ottla_model::tenancy::cluster_of;
use ottla_plan::binding::ClientListener;
use ottla_plan::topics::topic_name;

use crate::address::{self, Address};
use crate::contexts::route::{self, Route};
use crate::contexts::{choice, store};
use crate::overrides::{self, Override};
use crate::print::one_line;
use crate::{habits, login, plugin};

/// Reads the view of the clusters in a folder.
///
/// # Errors
/// If no cluster was ever started there.
pub(crate) fn view(state: &Path) -> Result<View> {
    let view = folder::view(state)?;
    view.with_context(|| format!("nothing was started in {} yet: `ottla up` starts a cluster", state.display()))
}

/// The heading of the options that choose a cluster.
pub(crate) const HEADING: &str = "Cluster";

/// The options that select a cluster.
#[derive(Debug, Args)]
pub(crate) struct Target {
    /// The bootstrap brokers [default: those of the cluster that `ottla up` runs here].
    #[arg(long, short, global = true, value_name = "HOST:PORT,…", value_delimiter = ',')]
    #[arg(env = "OTTLA_BOOTSTRAP_SERVER", help_heading = HEADING, value_parser = address::Parser)]
    #[arg(aliases = ["brokers", "bootstrap-servers"])]
    bootstrap_server: Vec<Address>,
    /// A cluster that `ottla contexts` has saved [default: that of OTTLA_CONTEXT, or the current one].
    #[arg(long, global = true, alias = "profile", value_name = "NAME", help_heading = HEADING)]
    context: Option<String>,
    /// The local cluster to use, if several are running.
    #[arg(long, global = true, value_name = "NAME", help_heading = HEADING, conflicts_with = "bootstrap_server")]
    cluster: Option<String>,
    /// A file with the brokers and the TLS and SASL settings of a Java client or of kcat.
    #[arg(long, global = true, value_name = "FILE", env = "OTTLA_COMMAND_CONFIG", help_heading = HEADING)]
    #[arg(short_alias = 'F', aliases = ["consumer.config", "producer.config"])]
    command_config: Option<PathBuf>,
    /// A setting for TLS or SASL, with its name in Java, kcat or rpk. It overrides the file; may be repeated.
    #[arg(long = "command-property", short = 'X', global = true, value_name = "KEY=VALUE", help_heading = HEADING)]
    #[arg(aliases = ["consumer-property", "producer-property"], value_parser = overrides::Parser)]
    overrides: Vec<Override>,
    /// Set for a line in kcat's syntax, which has kcat's defaults.
    #[arg(long = "as-kcat", global = true, hide = true)]
    pub(crate) is_kcat: bool,
}

impl Target {
    /// Returns the bootstrap addresses and connection settings for a command on `topic`. Without `--command-config`, a
    /// local cluster is accessed as the operator, because its client listeners may require certificates, passwords or
    /// ACLs.
    ///
    /// # Errors
    /// If the cluster is ambiguous or has no open listener, or the properties file is invalid.
    pub(crate) fn connection(&self, state: &Path, topic: &str) -> Result<(Vec<String>, Settings)> {
        let (properties, source) = self.properties()?;
        let (named, settings) = login::read(properties.clone(), &source)?;
        self.check_unambiguous(!named.is_empty())?;
        if let Some(route) = self.route()? {
            return route.connection(named, settings);
        }
        let addresses = match self.addresses(&properties)? {
            addresses if !addresses.is_empty() => addresses,
            _ => {
                let elsewhere =
                    |error| anyhow!("{error:#}\nhint: for any other cluster, give --bootstrap-server HOST:PORT");
                let kafka = self.cluster(state, topic).map_err(elsewhere)?;
                if !self.is_explicit() {
                    return operator_connection(state, &kafka);
                }
                let first = addresses(&kafka).into_iter().next();
                let closed = || format!("{} has no open listener: `ottla status` says why", kafka.name());
                first.with_context(closed)?.split(',').map(str::to_owned).collect()
            }
        };
        Ok((addresses, settings))
    }

    /// Like [`Target::connection`], for a command that has chosen the Kafka itself. Options that name brokers still count.
    ///
    /// # Errors
    /// See [`Target::connection`].
    pub(crate) fn connection_to(&self, state: &Path, kafka: &Kafka) -> Result<(Vec<String>, Settings)> {
        if !self.is_explicit() {
            return operator_connection(state, kafka);
        }
        if !plugin::is_running() || self.context.is_some() || self.names_cluster() {
            return self.connection(state, "");
        }
        let store::Context { name, properties } = plugin::context_of(kafka)?;
        let route = Route::read(&properties).expect("the plugin has a route");
        let (named, settings) = login::read(self.overridden(&properties)?, &name)?;
        route.connection(named, settings)
    }

    /// Returns the context that the command uses. Options that name a cluster never get one, so that its credentials go
    /// only to its own addresses.
    ///
    /// # Errors
    /// See [`choice::choose`].
    pub(crate) fn context(&self) -> Result<Option<store::Context>> {
        if !plugin::is_running() {
            return choice::choose(self.context.as_deref(), self.names_cluster());
        }
        ensure!(
            self.context.is_none() && !self.names_cluster(),
            "the plugin finds its cluster by --context, --namespace and --kafka; to name brokers, a local cluster, a \
             properties file or a saved context, run ottla without kubectl"
        );
        plugin::context().map(Some)
    }

    /// Returns the route to the cluster, if it is reached through the port forwarding of Kubernetes.
    ///
    /// # Errors
    /// See [`Target::context`].
    pub(crate) fn route(&self) -> Result<Option<Route>> {
        Ok(self.context()?.and_then(|context| Route::read(&context.properties)))
    }

    /// Returns the properties of the context or of `--command-config` with `-X` laid over them, and their source for
    /// error messages.
    ///
    /// # Errors
    /// If they cannot be read, or `-X` contradicts them.
    pub(crate) fn properties(&self) -> Result<(Properties, String)> {
        let (properties, source) = match self.context()? {
            Some(store::Context { name, properties }) => {
                (self.overridden(&properties)?, Some(format!("context {name}")))
            }
            None => {
                let file = self.file();
                let properties = login::load(file.as_deref(), &self.overrides)?;
                if let (Some(path), None) = (&file, &self.command_config) {
                    habits::kcat::check_default_file(path, &self.addresses(&properties)?)?;
                }
                (properties, file.map(|file| file.display().to_string()))
            }
        };
        let sources: Vec<String> = source.into_iter().chain(self.overrides.first().map(|_| "-X".to_owned())).collect();
        Ok((properties, sources.join(" with ")))
    }

    /// Returns the properties of a context without its route, and with `-X` laid over them.
    fn overridden(&self, properties: &Properties) -> Result<Properties> {
        let properties = properties.iter().filter(|(key, _)| !key.starts_with(route::PREFIX)).collect();
        overrides::apply(&self.overrides, &properties)
    }

    /// Returns the file of `--command-config`, or else the one that kcat would read for a line that chooses no cluster of ours.
    fn file(&self) -> Option<PathBuf> {
        match &self.command_config {
            Some(path) if self.is_kcat && [Path::new("none"), Path::new("-")].contains(&path.as_path()) => None,
            None if self.is_kcat && self.context.is_none() && !self.is_named() && !plugin::is_running() => {
                habits::kcat::default_file(self.has_brokers()).filter(|_| !choice::is_in_variable())
            }
            given => given.clone(),
        }
    }

    fn names_cluster(&self) -> bool {
        self.has_brokers() || self.file().is_some() || self.is_named()
    }

    fn has_brokers(&self) -> bool {
        !self.bootstrap_server.is_empty() || self.overrides.iter().any(Override::is_address)
    }

    fn addresses(&self, properties: &Properties) -> Result<Vec<String>> {
        address::choose(&self.bootstrap_server, properties, self.overrides.iter().any(Override::is_address))
    }

    /// Fails if `--cluster` and an address may mean different clusters.
    fn check_unambiguous(&self, file_has_address: bool) -> Result<()> {
        match &self.cluster {
            Some(name) if file_has_address || !self.bootstrap_server.is_empty() => Err(anyhow!(
                "--cluster {name} cannot be combined with --bootstrap-server, or with a --command-config that has \
                 bootstrap.servers\nhint: OTTLA_BOOTSTRAP_SERVER and OTTLA_COMMAND_CONFIG set these options too"
            )),
            _ => Ok(()),
        }
    }

    /// Returns whether a cluster is chosen by its address, by client properties or by a context.
    pub(crate) fn is_explicit(&self) -> bool {
        let has_context = plugin::is_running() || self.context.is_some() || (choice::is_implied() && !self.is_named());
        has_context || !self.bootstrap_server.is_empty() || self.file().is_some() || !self.overrides.is_empty()
    }

    /// Returns the value of `--cluster`.
    pub(crate) fn local_name(&self) -> Option<&str> {
        self.cluster.as_deref()
    }

    /// Returns whether `--cluster` is given.
    pub(crate) fn is_named(&self) -> bool {
        self.cluster.is_some()
    }

    /// Returns all [`Target::properties`], with the addresses that [`Target::connection`] would use.
    ///
    /// # Errors
    /// If the file cannot be read, or no address is known.
    pub(crate) fn client_properties(&self, state: &Path) -> Result<Properties> {
        let (mut properties, _) = self.properties()?;
        self.check_unambiguous(properties.contains("bootstrap.servers"))?;
        let mut addresses = self.addresses(&properties)?;
        if addresses.is_empty() {
            addresses = self.connection(state, "")?.0;
        }
        properties.set("bootstrap.servers", addresses.join(","));
        Ok(properties)
    }

    /// Returns the local clusters that `--cluster` selects: all of them if it is not given.
    ///
    /// # Errors
    /// If it names none.
    pub(crate) fn named<'v>(&self, view: &'v View) -> Result<Vec<&'v Kafka>> {
        let is_named = |kafka: &&Kafka| {
            self.cluster.as_ref().is_none_or(|name| *name == kafka.name() || *name == full_name(view, kafka))
        };
        let named: Vec<&Kafka> = view.kafkas.iter().filter(is_named).collect();
        if named.is_empty() && self.cluster.is_some() {
            let names: Vec<String> = view.kafkas.iter().map(|kafka| full_name(view, kafka)).collect();
            bail!("there is no such cluster here, only {}", names.join(", "));
        }
        Ok(named)
    }

    /// Returns the local cluster selected by `--cluster` or by the topic.
    fn cluster(&self, state: &Path, topic: &str) -> Result<Kafka> {
        let view = view(state)?;
        if process(state)?.is_none() {
            bail!("nothing runs in {}: `ottla up` starts it again", state.display());
        }
        if view.kafkas.is_empty() {
            bail!("only workers or servers run in {}, and no Kafka", state.display());
        }
        let is_of_topic = |kafka: &&Kafka| {
            let mut topics = view.topics.iter().filter(|one| topic_name(one) == topic);
            topics.any(|one| cluster_of(one) == Some((kafka.namespace(), kafka.name())))
        };
        let named = self.named(&view)?;
        let with_topic: Vec<&Kafka> = named.iter().copied().filter(is_of_topic).collect();
        let names = |kafkas: &[&Kafka]| kafkas.iter().map(|kafka| full_name(&view, kafka)).collect::<Vec<_>>();
        match (with_topic.as_slice(), named.as_slice()) {
            ([kafka], _) | ([], [kafka]) => Ok((*kafka).clone()),
            ([], several) | (several, _) => {
                bail!(
                    "several clusters are possible, so say which one: --cluster {}",
                    names(several).join(" or --cluster ")
                )
            }
        }
    }
}

/// Returns the addresses and settings with which the operator connects to a local cluster.
pub(crate) fn operator_connection(state: &Path, kafka: &Kafka) -> Result<(Vec<String>, Settings)> {
    let access = folder::access(state, kafka)?;
    if access.address.is_empty() {
        bail!("{} has no broker: `ottla status` says why", kafka.name());
    }
    let credentials = access.credentials.as_deref();
    let tls = credentials.map(|own| Tls::new(&own.authorities, Some(&own.identity))).transpose()?;
    Ok((access.address.split(',').map(str::to_owned).collect(), Settings { tls, ..Settings::default() }))
}

/// Returns the name of a cluster, prefixed by its namespace if there are several namespaces.
pub(crate) fn full_name(view: &View, kafka: &Kafka) -> String {
    match view.kafkas.iter().all(|other| other.namespace() == kafka.namespace()) {
        true => kafka.name().to_owned(),
        false => format!("{}/{}", kafka.namespace(), kafka.name()),
    }
}

/// Parses a key separator. A tab is hard to type, so `\t` stands for one.
///
/// # Errors
/// Never.
pub(crate) fn separator(text: &str) -> Result<String, Infallible> {
    Ok(text.replace("\\t", "\t"))
}

/// Builds a single-threaded runtime for a client.
///
/// # Errors
/// If the operating system is out of resources.
pub(crate) fn runtime() -> Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread().enable_all().build().context("start the runtime")
}

/// Returns the id of the process that runs the clusters of a folder, if there is one.
///
/// # Errors
/// When the folder cannot be read.
pub(crate) fn process(state: &Path) -> Result<Option<i32>> {
    Ok(folder::process_of(state)?)
}

/// A resource of any kind.
pub(crate) trait Resource {
    fn name(&self) -> &str;

    fn conditions(&self) -> Cow<'_, [Condition]>;

    /// Returns its kind, namespace and name.
    fn title(&self) -> String;
}

impl<K: Marker> Resource for RawResource<K> {
    fn name(&self) -> &str {
        RawResource::name(self)
    }

    fn conditions(&self) -> Cow<'_, [Condition]> {
        Cow::Borrowed(self.status.conditions())
    }

    fn title(&self) -> String {
        title(K::NAME, self.namespace(), self.name())
    }
}

impl Resource for WorkerResource {
    fn title(&self) -> String {
        title(self.kind.name(), self.namespace(), self.name())
    }

    fn name(&self) -> &str {
        WorkerResource::name(self)
    }

    fn conditions(&self) -> Cow<'_, [Condition]> {
        Cow::Owned(CommonStatus::decode(&self.status).conditions.unwrap_or_default())
    }
}

/// Returns the file and line of a resource's fault as an addition to a message, if they are known.
pub(crate) fn place_of(view: &View, resource: &dyn Resource) -> String {
    view.places.get(&resource.title()).map(|place| format!(" ({place})")).unwrap_or_default()
}

/// Returns the state of a resource in one word, and the escaped reason if it is not ready.
pub(crate) fn readiness<R: Resource>(resource: &R) -> (String, Option<String>) {
    let conditions = resource.conditions();
    let find = |kind: &str| conditions.iter().find(|one| one.kind() == kind && one.is_true());
    if find("Ready").is_some() {
        return ("Ready".to_owned(), None);
    }
    let text = |text: &str| one_line(text).into_owned();
    // Topics use Kubernetes' `Ready=False`; others use Strimzi's `NotReady`, which is `Unknown` while they only need time.
    let refused = conditions.iter().find(|one| one.kind() == "Ready" && one.status() == "False");
    let unready = conditions.iter().find(|one| one.kind() == "NotReady" && one.status() != "False");
    match unready.or(refused) {
        Some(condition) => (text(condition.reason()), condition.message().map(text)),
        None if find("ReconciliationPaused").is_some() => ("Paused".to_owned(), None),
        None if find("Unmanaged").is_some() => ("Unmanaged".to_owned(), None),
        None => ("Pending".to_owned(), None),
    }
}

/// Returns the warnings in the statuses of all resources, as lines to print.
pub(crate) fn warnings(view: &View) -> Vec<String> {
    let of_kafkas = view.kafkas.iter().flat_map(warnings_of);
    let of_users = view.users.iter().flat_map(warnings_of);
    let others = view.pools.iter().flat_map(warnings_of).chain(view.topics.iter().flat_map(warnings_of));
    let of_connect = view.workers.iter().flat_map(warnings_of).chain(view.connectors.iter().flat_map(warnings_of));
    of_kafkas
        .chain(others)
        .chain(of_users)
        .chain(view.accesses.iter().flat_map(warnings_of))
        .chain(of_connect)
        .chain(view.servers.iter().flat_map(warnings_of))
        .chain(view.schemas.iter().flat_map(warnings_of))
        .collect()
}

/// Returns the warnings of one resource.
pub(crate) fn warnings_of<R: Resource>(resource: &R) -> Vec<String> {
    let conditions = resource.conditions();
    let warnings = conditions.iter().filter(|condition| condition.kind() == "Warning");
    let texts = warnings.filter_map(Condition::message);
    texts.map(|text| format!("warning about {}: {}", resource.name(), one_line(text))).collect()
}

/// Returns the bootstrap address of each listener of a cluster.
pub(crate) fn addresses(kafka: &Kafka) -> Vec<String> {
    kafka.status.listeners.iter().flatten().filter_map(|listener| listener.bootstrap_servers.clone()).collect()
}

/// Returns the name, the addresses and the security of each open listener of a cluster.
pub(crate) fn listeners(kafka: &Kafka) -> Vec<[String; 3]> {
    let describe = |listener: ClientListener| {
        let login = match listener.authentication.as_deref() {
            None => "no login".to_owned(),
            Some("tls") => "login with a client certificate".to_owned(),
            Some(other) => format!("login with {other}"),
        };
        let security = format!("{}, {login}", listener.protocol);
        Some([&listener.name, &listener.bootstrap?, &security].map(|text| one_line(text).into_owned()))
    };
    ClientListener::all(kafka).into_iter().filter_map(describe).collect()
}

/// Finds a node by its name, by the name of its resource, or by a suffix such as `0`. For a suffix, brokers and
/// controllers take precedence over workers and servers.
///
/// # Errors
/// If no node or several nodes match.
pub(crate) fn node<'v>(view: &'v View, name: &str) -> Result<&'v Node> {
    // kubectl writes `pod/NAME`.
    let name = name.rsplit('/').next().unwrap_or(name);
    let has_suffix = |node: &Node| node.name.ends_with(&format!("-{name}"));
    let has_role = |node: &Node, role: &str| node.roles.iter().any(|own| own == role);
    let rules: [&dyn Fn(&Node) -> bool; 4] = [
        &|node| node.name == name,
        &|node| node.cluster == name,
        &|node| has_suffix(node) && (has_role(node, "broker") || has_role(node, "controller")),
        &has_suffix,
    ];
    let mut matching = rules.iter().map(|rule| view.nodes.iter().filter(|node| rule(node)).collect::<Vec<_>>());
    let names = |nodes: &[&Node]| nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>().join(", ");
    match matching.find(|nodes| !nodes.is_empty()).unwrap_or_default().as_slice() {
        [node] => Ok(node),
        [] if view.nodes.is_empty() => bail!("there never was a node here"),
        [] => bail!("there is no node {}: there are {}", one_line(name), names(&Vec::from_iter(&view.nodes))),
        several => bail!("{name} may mean several nodes, so name one of them: {}", names(several)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_means_a_broker_before_a_server() {
        let nodes =
            [("shop", "shop-all-0", "broker"), ("shop", "shop-all-1", "broker"), ("web", "web-bridge-0", "server")];
        let nodes = nodes.map(|(cluster, name, role)| Node {
            cluster: cluster.to_owned(),
            name: name.to_owned(),
            roles: vec![role.to_owned()],
            ..Node::default()
        });
        let view = View { nodes: nodes.into(), ..View::default() };
        for (asked, found) in [("0", "shop-all-0"), ("web", "web-bridge-0"), ("pod/shop-all-1", "shop-all-1")] {
            assert_eq!(node(&view, asked).unwrap().name, found);
        }
        assert!(node(&view, "shop").unwrap_err().to_string().ends_with("shop-all-0, shop-all-1"));
    }
}
