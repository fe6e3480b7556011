//! SASL: mechanisms, logins, Kerberos and OAUTHBEARER.

use super::{DISTINCT, NO_CLASS};
use crate::bounds::Bounds;
use crate::key::{Key, Kind, boolean, class, double, int, list, long, short, string, unset};

/// Why the settings for renewing tickets have no effect.
const NO_TICKET: &str = "brokers check tickets against their keytab and hold no ticket of their own";

pub(super) const BROKER: &[Key] = &[
    unset("sasl.client.callback.handler.class", Kind::Class)
        .no_effect(NO_CLASS)
        .doc("A Java class that handles the callbacks of this node's SASL client."),
    list("sasl.enabled.mechanisms", "GSSAPI").bounds(DISTINCT).per_broker().by("SASL").doc(
        "The SASL mechanisms that clients may use: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and \
             GSSAPI. Any other mechanism on a SASL listener is an error. It can also be set per listener.",
    ),
    unset("sasl.jaas.config", Kind::Password).per_broker().by("SASL").doc(
        "The login module of a mechanism with its options, in Java's JAAS notation. On brokers it is set per \
             listener and mechanism. It holds the passwords for PLAIN, and the account with which this node logs \
             in to other nodes.",
    ),
    string("sasl.kerberos.kinit.cmd", "/usr/bin/kinit")
        .per_broker()
        .no_effect(NO_TICKET)
        .doc("The path of the kinit command."),
    long("sasl.kerberos.min.time.before.relogin", "60000")
        .per_broker()
        .no_effect(NO_TICKET)
        .doc("The minimum time between two Kerberos logins, in milliseconds."),
    list("sasl.kerberos.principal.to.local.rules", "DEFAULT")
        .bounds(DISTINCT)
        .per_broker()
        .by("SASL")
        .doc("The rules that map a Kerberos principal to a short name; the first match wins."),
    unset("sasl.kerberos.service.name", Kind::String)
        .per_broker()
        .by("SASL")
        .doc("The Kerberos service name that the brokers run under."),
    double("sasl.kerberos.ticket.renew.jitter", "0.05")
        .per_broker()
        .no_effect(NO_TICKET)
        .doc("The random jitter of the time at which a ticket is renewed, as a fraction."),
    double("sasl.kerberos.ticket.renew.window.factor", "0.8")
        .per_broker()
        .no_effect(NO_TICKET)
        .doc("The fraction of its lifetime after which a ticket is renewed."),
    unset("sasl.login.callback.handler.class", Kind::Class)
        .no_effect(NO_CLASS)
        .doc("A Java class that handles the callbacks of a login."),
    unset("sasl.login.class", Kind::Class).no_effect(NO_CLASS).doc("A Java class that performs the login."),
    unset("sasl.login.connect.timeout.ms", Kind::Int)
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The timeout for connecting to the identity provider."),
    unset("sasl.login.read.timeout.ms", Kind::Int)
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The timeout for a response from the identity provider."),
    short("sasl.login.refresh.buffer.seconds", "300")
        .per_broker()
        .not_yet("OAUTHBEARER between nodes")
        .doc("A token is refreshed at least this many seconds before it expires."),
    short("sasl.login.refresh.min.period.seconds", "60")
        .per_broker()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The minimum number of seconds before a token is refreshed."),
    double("sasl.login.refresh.window.factor", "0.8")
        .per_broker()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The fraction of its lifetime after which a token is refreshed."),
    double("sasl.login.refresh.window.jitter", "0.05")
        .per_broker()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The random jitter of the time at which a token is refreshed, as a fraction of its lifetime."),
    long("sasl.login.retry.backoff.max.ms", "10000")
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The maximum wait between two attempts to get a token."),
    long("sasl.login.retry.backoff.ms", "100")
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The initial wait between two attempts to get a token."),
    string("sasl.mechanism.controller.protocol", "GSSAPI")
        .high()
        .by("SASL")
        .doc("The mechanism with which nodes log in to controllers whose listener has SASL."),
    string("sasl.mechanism.inter.broker.protocol", "GSSAPI")
        .per_broker()
        .by("SASL")
        .doc("The mechanism with which brokers log in to each other if their listener has SASL."),
    boolean("sasl.oauthbearer.allow.unverified.audience", false)
        .by("OAUTHBEARER")
        .doc("Whether tokens are accepted when no expected audience is configured."),
    boolean("sasl.oauthbearer.allow.unverified.issuer", false)
        .by("OAUTHBEARER")
        .doc("Whether tokens are accepted when no expected issuer is configured."),
    string("sasl.oauthbearer.assertion.algorithm", "RS256")
        .bounds(Bounds::OneOfAnyCase(&["ES256", "RS256"]))
        .not_yet("OAUTHBEARER between nodes")
        .doc("The algorithm that signs the assertion with which this node requests a token."),
    unset("sasl.oauthbearer.assertion.claim.aud", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The audience claim of that assertion."),
    int("sasl.oauthbearer.assertion.claim.exp.seconds", "300")
        .between(0, 86_400)
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The number of seconds after its creation at which that assertion expires."),
    unset("sasl.oauthbearer.assertion.claim.iss", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The issuer claim of that assertion."),
    boolean("sasl.oauthbearer.assertion.claim.jti.include", false)
        .not_yet("OAUTHBEARER between nodes")
        .doc("Whether that assertion gets a unique id."),
    int("sasl.oauthbearer.assertion.claim.nbf.seconds", "60")
        .between(0, 3_600)
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The number of seconds before its creation from which that assertion is valid."),
    unset("sasl.oauthbearer.assertion.claim.sub", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The subject claim of that assertion."),
    unset("sasl.oauthbearer.assertion.file", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("A file that holds a pre-generated assertion."),
    unset("sasl.oauthbearer.assertion.private.key.file", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The file of the key that signs the assertion."),
    unset("sasl.oauthbearer.assertion.private.key.passphrase", Kind::Password)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The passphrase of that key."),
    unset("sasl.oauthbearer.assertion.template.file", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("A file with further headers and claims of the assertion."),
    unset("sasl.oauthbearer.client.credentials.client.id", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The client id with which this node requests a token."),
    unset("sasl.oauthbearer.client.credentials.client.secret", Kind::Password)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The secret that belongs to the client id."),
    int("sasl.oauthbearer.clock.skew.seconds", "30")
        .low()
        .by("OAUTHBEARER")
        .doc("The tolerated difference between the identity provider's clock and the node's, in seconds."),
    list("sasl.oauthbearer.expected.audience", "")
        .bounds(DISTINCT)
        .high()
        .by("OAUTHBEARER")
        .doc("The accepted audiences; a token must name one of them."),
    unset("sasl.oauthbearer.expected.issuer", Kind::String)
        .high()
        .by("OAUTHBEARER")
        .doc("The issuer that a token must name."),
    long("sasl.oauthbearer.jwks.endpoint.refresh.ms", "3600000")
        .low()
        .by("OAUTHBEARER")
        .doc("How often the identity provider's keys are fetched again."),
    long("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "10000")
        .low()
        .by("OAUTHBEARER")
        .doc("The maximum wait between two attempts to fetch the keys."),
    long("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "100")
        .low()
        .by("OAUTHBEARER")
        .doc("The initial wait between two attempts to fetch the keys."),
    unset("sasl.oauthbearer.jwks.endpoint.url", Kind::String)
        .by("OAUTHBEARER")
        .doc("The URL of the identity provider's signing keys."),
    class("sasl.oauthbearer.jwt.retriever.class", "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever")
        .not_yet("OAUTHBEARER between nodes")
        .doc("The class that gets tokens."),
    class("sasl.oauthbearer.jwt.validator.class", "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator")
        .by("OAUTHBEARER")
        .doc("The class that checks tokens."),
    unset("sasl.oauthbearer.scope", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The scope for which this node requests a token."),
    string("sasl.oauthbearer.scope.claim.name", "scope")
        .low()
        .no_effect("no built-in authorizer uses the scope of a token")
        .doc("The claim that holds a token's scope."),
    string("sasl.oauthbearer.sub.claim.name", "sub")
        .low()
        .by("OAUTHBEARER")
        .doc("The claim that holds a token's subject."),
    unset("sasl.oauthbearer.token.endpoint.url", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The URL from which this node requests tokens."),
    unset("sasl.server.callback.handler.class", Kind::Class).by("OAUTHBEARER").doc(
        "The class that handles the server-side callbacks of a mechanism. It is set per listener and \
             mechanism. The classes of Kafka and Strimzi that validate OAuth tokens are built in.",
    ),
    int("sasl.server.max.receive.size", "524288")
        .by("SASL")
        .doc("The maximum size of a request before a client has logged in; 64 KiB if unset."),
];
