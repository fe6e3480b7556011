//! TLS, principals, authorization and delegation tokens.

use super::{DISTINCT, NO_CLASS};
use crate::bounds::Bounds;
use crate::key::{Key, Kind, boolean, class, list, long, string, unset};

pub(super) const BROKER: &[Key] =
    &[
        string("authorizer.class.name", "").bounds(Bounds::NonNull).low().by("authorization").doc(
            "The authorizer: org.apache.kafka.metadata.authorizer.StandardAuthorizer, or the class of the plug-in \
             for Open Policy Agent or Keycloak. If empty, everything is allowed.",
        ),
        long("connections.max.reauth.ms", "0").by("SASL").doc(
            "How long a SASL session lasts before the client must re-authenticate or is disconnected. Zero means \
             no limit. It can also be set per listener and mechanism.",
        ),
        long("delegation.token.expiry.check.interval.ms", "3600000")
            .at_least(1)
            .low()
            .by("delegation tokens")
            .doc("How often expired delegation tokens are removed."),
        long("delegation.token.expiry.time.ms", "86400000")
            .at_least(1)
            .by("delegation tokens")
            .doc("How long a delegation token is valid before it must be renewed."),
        long("delegation.token.max.lifetime.ms", "604800000")
            .at_least(1)
            .by("delegation tokens")
            .doc("How long a delegation token can be renewed, counted from its creation."),
        unset("delegation.token.secret.key", Kind::Password).by("delegation tokens").doc(
            "The secret that generates and verifies delegation tokens; it must be the same on all nodes. If \
             unset, delegation tokens are disabled.",
        ),
        class("principal.builder.class", "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder")
            .per_broker()
            .no_effect("Kafka's default class and Strimzi's class for OAuth are built in; any other class is rejected")
            .doc("The class that builds the principal of an authenticated connection."),
        string("security.inter.broker.protocol", "PLAINTEXT")
            .one_of(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"])
            .by("listeners")
            .doc("The security protocol between brokers, if inter.broker.listener.name is not set."),
        unset("security.providers", Kind::String)
            .low()
            .no_effect("Java security providers are not supported; TLS listeners reject it")
            .doc("Classes that provide security algorithms to Java."),
        boolean("ssl.allow.dn.changes", false)
            .low()
            .by("TLS")
            .doc("Whether a certificate that is replaced at run time may change its distinguished name."),
        boolean("ssl.allow.san.changes", false)
            .low()
            .by("TLS")
            .doc("Whether a certificate that is replaced at run time may lose alternative names."),
        list("ssl.cipher.suites", "").bounds(DISTINCT).per_broker().by("TLS").doc(
            "The cipher suites that are allowed. If empty, all that are supported: those with forward secrecy and \
     authenticated encryption.",
        ),
        string("ssl.client.auth", "none")
            .one_of(&["required", "requested", "none"])
            .per_broker()
            .by("TLS")
            .doc("Whether clients must present a certificate: required, requested or none."),
        list("ssl.enabled.protocols", "TLSv1.2,TLSv1.3")
            .bounds(DISTINCT)
            .per_broker()
            .by("TLS")
            .doc("The versions of TLS that are allowed: TLSv1.2 and TLSv1.3."),
        string("ssl.endpoint.identification.algorithm", "https").low().per_broker().by("TLS").doc(
            "How another node's host name is verified against its certificate: https, or empty to skip the check.",
        ),
        unset("ssl.engine.factory.class", Kind::Class)
            .low()
            .per_broker()
            .no_effect(NO_CLASS)
            .doc("A Java class that creates TLS engines."),
        unset("ssl.key.password", Kind::Password)
            .per_broker()
            .by("TLS")
            .doc("The password of the private key. If it is not set, that of the key store is used."),
        string("ssl.keymanager.algorithm", "SunX509")
            .per_broker()
            .no_effect("Java's key manager is not used")
            .doc("The algorithm of Java's key manager."),
        unset("ssl.keystore.certificate.chain", Kind::Password)
            .per_broker()
            .by("TLS")
            .doc("The certificate chain as PEM text, in place of a key store."),
        unset("ssl.keystore.key", Kind::Password)
            .per_broker()
            .by("TLS")
            .doc("The private key as PEM text, in place of a key store."),
        unset("ssl.keystore.location", Kind::String)
            .per_broker()
            .by("TLS")
            .doc("The file of the key store: a private key and its certificates. Changes need no restart."),
        unset("ssl.keystore.password", Kind::Password)
            .per_broker()
            .by("TLS")
            .doc("The password of the key store. PEM files have none."),
        string("ssl.keystore.type", "JKS")
            .per_broker()
            .by("TLS")
            .doc("The format of the key store: PEM, PKCS12 or JKS. The last two read each other's files."),
        string("ssl.principal.mapping.rules", "DEFAULT")
            .low()
            .by("TLS")
            .doc("The rules that map a certificate's distinguished name to a principal; the first match wins."),
        string("ssl.protocol", "TLSv1.3").per_broker().by("TLS").doc(
            "The newest TLS version for connections to other nodes. The versions that a listener accepts are in \
             ssl.enabled.protocols.",
        ),
        unset("ssl.provider", Kind::String)
            .per_broker()
            .no_effect("Java security providers are not supported; TLS listeners reject it")
            .doc("The name of Java's security provider for TLS."),
        unset("ssl.secure.random.implementation", Kind::String)
            .low()
            .per_broker()
            .no_effect("random numbers come from the operating system")
            .doc("Java's generator of random numbers for TLS."),
        string("ssl.trustmanager.algorithm", "PKIX")
            .per_broker()
            .no_effect("Java's trust manager is not used")
            .doc("The algorithm of Java's trust manager."),
        unset("ssl.truststore.certificates", Kind::Password)
            .per_broker()
            .by("TLS")
            .doc("The trusted certificates as PEM text, in place of a trust store."),
        unset("ssl.truststore.location", Kind::String)
            .per_broker()
            .by("TLS")
            .doc("The file of the trust store, with the certificates of the trusted CAs. Changes need no restart."),
        unset("ssl.truststore.password", Kind::Password)
            .per_broker()
            .by("TLS")
            .doc("The password of the trust store. PEM files have none."),
        string("ssl.truststore.type", "JKS")
            .per_broker()
            .by("TLS")
            .doc("The format of the trust store: PEM, PKCS12 or JKS. The last two read each other's files."),
    ];
