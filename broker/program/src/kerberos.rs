//! Provides Kerberos to logins if the program is built with the feature `gssapi`, and refuses to start with GSSAPI otherwise.

#[cfg(feature = "gssapi")]
mod keytabs;

use std::sync::Arc;

use anyhow::{Error, Result};
use ottla_api::gssapi::Acceptor;
use ottla_config::BrokerConfig;
use ottla_config::broker::kerberos::KerberosConfig;
use tokio::sync::watch;

/// The keytabs of all listeners, if the program has Kerberos.
#[derive(Clone, Default)]
pub(crate) struct Kerberos {
    #[cfg(feature = "gssapi")]
    keytabs: keytabs::Keytabs,
}

impl Kerberos {
    /// Reads the keytabs.
    ///
    /// # Errors
    /// If a listener with GSSAPI could not check tickets.
    pub(crate) fn load(config: &BrokerConfig) -> Result<Kerberos> {
        let kerberos = Kerberos::default();
        #[cfg(feature = "gssapi")]
        kerberos.keytabs.refresh(config);
        check(config, &*kerberos.acceptor())?;
        Ok(kerberos)
    }

    pub(crate) fn acceptor(&self) -> Box<dyn Acceptor> {
        #[cfg(feature = "gssapi")]
        return Box::new(self.keytabs.clone());
        #[cfg(not(feature = "gssapi"))]
        return Box::new(ottla_api::gssapi::NoKerberos);
    }

    /// Reads the keytabs again periodically and when the configuration changes, until the future is dropped.
    #[cfg_attr(not(feature = "gssapi"), expect(unused_variables))]
    pub(crate) async fn keep_refreshing(self, config: watch::Receiver<Arc<BrokerConfig>>) {
        #[cfg(feature = "gssapi")]
        self.keytabs.keep_refreshing(config).await;
    }
}

/// Returns the settings of each listener with GSSAPI.
pub(crate) fn listeners(config: &BrokerConfig) -> impl Iterator<Item = &KerberosConfig> {
    config.sasl.values().flat_map(|sasl| sasl.mechanisms.values()).filter_map(|enabled| enabled.kerberos.as_ref())
}

fn check(config: &BrokerConfig, acceptor: &dyn Acceptor) -> Result<()> {
    listeners(config).try_for_each(|listener| acceptor.begin(listener).map(drop).map_err(Error::msg))
}

#[cfg(test)]
mod tests {
    use ottla_api::gssapi::NoKerberos;
    use ottla_config::Properties;

    use super::*;

    const NODE: &str = r#"process.roles=broker
node.id=1
listeners=A://h:1,B://h:2
listener.security.protocol.map=A:PLAINTEXT,B:SASL_PLAINTEXT,C:PLAINTEXT
inter.broker.listener.name=A
controller.listener.names=C
controller.quorum.bootstrap.servers=h:3
listener.name.b.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required keyTab="/missing" principal="k/h@R";"#;

    #[test]
    fn gssapi_does_not_start_without_the_feature_or_without_its_keytab() {
        let (config, _) = BrokerConfig::load(&Properties::parse(NODE).unwrap()).unwrap();
        let refusal = check(&config, &NoKerberos).unwrap_err().to_string();
        assert!(refusal.contains("build it with `--features gssapi`"), "{refusal}");
        let refusal = Kerberos::load(&config).err().unwrap().to_string();
        let expected = "listener.name.b.gssapi.sasl.jaas.config needs the keys of k/h@R, but /missing cannot be read";
        assert!(refusal.starts_with(expected), "{refusal}");
    }
}
