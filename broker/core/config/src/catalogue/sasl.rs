//! SASL: mechanisms, logins, Kerberos and OAUTHBEARER.

use super::DISTINCT;
use crate::bounds::Bounds;
use crate::key::{Key, Kind, boolean, class, double, int, list, long, short, string, unset};

/// Why the settings for renewing tickets have no effect.
const NO_TICKET: &str = "brokers check tickets against their keytab and hold no ticket of their own";
/// Why no class can be set.
const NO_CLASS: &str = "there is no Java here that could load a class, so every value is refused";

pub(super) const BROKER: &[Key] = &[
    unset("sasl.client.callback.handler.class", Kind::Class)
        .no_effect(NO_CLASS)
        .doc("A class that answers the questions of this node's SASL client side."),
    list("sasl.enabled.mechanisms", "GSSAPI")
        .bounds(DISTINCT)
        .per_broker()
        .by("SASL")
        .doc(
            "The mechanisms by which clients may log in: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and GSSAPI. A listener with SASL is \
             refused if the list has any other. It can also be set for one listener.",
        ),
    unset("sasl.jaas.config", Kind::Password)
        .per_broker()
        .by("SASL")
        .doc(
            "The login module of a mechanism with its options, in Java's JAAS notation. On brokers it is set for one listener \
             and mechanism. It has the passwords of PLAIN, and the account by which this node logs in to others.",
        ),
    string("sasl.kerberos.kinit.cmd", "/usr/bin/kinit")
        .per_broker()
        .no_effect(NO_TICKET)
        .doc("The path of the kinit command."),
    long("sasl.kerberos.min.time.before.relogin", "60000")
        .per_broker()
        .no_effect(NO_TICKET)
        .doc("The shortest time between two Kerberos logins, in milliseconds."),
    list("sasl.kerberos.principal.to.local.rules", "DEFAULT")
        .bounds(DISTINCT)
        .per_broker()
        .by("SASL")
        .doc("Rules that make a short name of a Kerberos principal; the first that matches counts."),
    unset("sasl.kerberos.service.name", Kind::String)
        .per_broker()
        .by("SASL")
        .doc("The Kerberos service name that the brokers run under."),
    double("sasl.kerberos.ticket.renew.jitter", "0.05")
        .per_broker()
        .no_effect(NO_TICKET)
        .doc("The random part of the time at which a ticket is renewed, as a fraction."),
    double("sasl.kerberos.ticket.renew.window.factor", "0.8")
        .per_broker()
        .no_effect(NO_TICKET)
        .doc("After which fraction of its life a ticket is renewed."),
    unset("sasl.login.callback.handler.class", Kind::Class)
        .no_effect(NO_CLASS)
        .doc("A class that answers the questions of a login."),
    unset("sasl.login.class", Kind::Class).no_effect(NO_CLASS).doc("A class that logs in."),
    unset("sasl.login.connect.timeout.ms", Kind::Int)
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("How long a connection to the identity provider may take to be made."),
    unset("sasl.login.read.timeout.ms", Kind::Int)
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("How long the identity provider may take to answer."),
    short("sasl.login.refresh.buffer.seconds", "300")
        .per_broker()
        .not_yet("OAUTHBEARER between nodes")
        .doc("How many seconds before its end a token is refreshed at the latest."),
    short("sasl.login.refresh.min.period.seconds", "60")
        .per_broker()
        .not_yet("OAUTHBEARER between nodes")
        .doc("How many seconds a token is kept at least before it is refreshed."),
    double("sasl.login.refresh.window.factor", "0.8")
        .per_broker()
        .not_yet("OAUTHBEARER between nodes")
        .doc("After which fraction of its life a token is refreshed."),
    double("sasl.login.refresh.window.jitter", "0.05")
        .per_broker()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The random part of the time at which a token is refreshed, as a fraction of its life."),
    long("sasl.login.retry.backoff.max.ms", "10000")
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The longest wait between two attempts to get a token."),
    long("sasl.login.retry.backoff.ms", "100")
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("The first wait between two attempts to get a token."),
    string("sasl.mechanism.controller.protocol", "GSSAPI")
        .high()
        .by("SASL")
        .doc("The mechanism by which nodes log in to controllers whose listener has SASL."),
    string("sasl.mechanism.inter.broker.protocol", "GSSAPI")
        .per_broker()
        .by("SASL")
        .doc("The mechanism by which brokers log in to each other if their listener has SASL."),
    boolean("sasl.oauthbearer.allow.unverified.audience", false)
        .by("OAUTHBEARER")
        .doc("Whether tokens are accepted although no expected audience is configured to hold them against."),
    boolean("sasl.oauthbearer.allow.unverified.issuer", false)
        .by("OAUTHBEARER")
        .doc("Whether tokens are accepted although no expected issuer is configured to hold them against."),
    string("sasl.oauthbearer.assertion.algorithm", "RS256")
        .bounds(Bounds::OneOfAnyCase(&["ES256", "RS256"]))
        .not_yet("OAUTHBEARER between nodes")
        .doc("The algorithm that signs the assertion by which this node asks for a token."),
    unset("sasl.oauthbearer.assertion.claim.aud", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The audience claim of that assertion."),
    int("sasl.oauthbearer.assertion.claim.exp.seconds", "300")
        .between(0, 86_400)
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("How many seconds after its making that assertion expires."),
    unset("sasl.oauthbearer.assertion.claim.iss", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The issuer claim of that assertion."),
    boolean("sasl.oauthbearer.assertion.claim.jti.include", false)
        .not_yet("OAUTHBEARER between nodes")
        .doc("Whether that assertion gets an id of its own."),
    int("sasl.oauthbearer.assertion.claim.nbf.seconds", "60")
        .between(0, 3_600)
        .low()
        .not_yet("OAUTHBEARER between nodes")
        .doc("How many seconds before its making that assertion already counts."),
    unset("sasl.oauthbearer.assertion.claim.sub", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The subject claim of that assertion."),
    unset("sasl.oauthbearer.assertion.file", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("A file that holds a ready assertion."),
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
        .doc("The client id by which this node asks for a token."),
    unset("sasl.oauthbearer.client.credentials.client.secret", Kind::Password)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The secret that belongs to the client id."),
    int("sasl.oauthbearer.clock.skew.seconds", "30")
        .low()
        .by("OAUTHBEARER")
        .doc("By how many seconds the identity provider's clock may differ."),
    list("sasl.oauthbearer.expected.audience", "")
        .bounds(DISTINCT)
        .high()
        .by("OAUTHBEARER")
        .doc("The audiences of which a token must name one."),
    unset("sasl.oauthbearer.expected.issuer", Kind::String)
        .high()
        .by("OAUTHBEARER")
        .doc("The issuer that a token must name."),
    long("sasl.oauthbearer.jwks.endpoint.refresh.ms", "3600000")
        .low()
        .by("OAUTHBEARER")
        .doc("How often the identity provider's keys are fetched anew."),
    long("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "10000")
        .low()
        .by("OAUTHBEARER")
        .doc("The longest wait between two attempts to fetch the keys."),
    long("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "100")
        .low()
        .by("OAUTHBEARER")
        .doc("The first wait between two attempts to fetch the keys."),
    unset("sasl.oauthbearer.jwks.endpoint.url", Kind::String)
        .by("OAUTHBEARER")
        .doc("Where the identity provider's keys are."),
    class("sasl.oauthbearer.jwt.retriever.class", "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever")
        .not_yet("OAUTHBEARER between nodes")
        .doc("The class that gets tokens."),
    class("sasl.oauthbearer.jwt.validator.class", "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator")
        .by("OAUTHBEARER")
        .doc("The class that checks tokens."),
    unset("sasl.oauthbearer.scope", Kind::String)
        .not_yet("OAUTHBEARER between nodes")
        .doc("The scope that this node asks a token for."),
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
        .doc("Where tokens are asked for."),
    unset("sasl.server.callback.handler.class", Kind::Class).by("OAUTHBEARER").doc(
        "A class that answers the questions of the server side of a mechanism. It is set for one listener and \
         mechanism. The classes of Kafka and Strimzi that validate OAuth tokens are built in.",
    ),
    int("sasl.server.max.receive.size", "524288")
        .by("SASL")
        .doc("The largest request that is read before a client has logged in; 64 KiB if unset."),
];
