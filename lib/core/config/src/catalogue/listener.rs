//! Listeners and connections.

use super::{DISTINCT_EMPTY_OR_UNSET, DISTINCT_OR_UNSET, DISTINCT_SOME, MAX_INT};
use crate::key::{Key, Kind, int, list, long, string, unset};

pub(super) const BROKER: &[Key] = &[
    unset("advertised.listeners", Kind::List).bounds(DISTINCT_OR_UNSET).high().by("listeners").doc(
        "The addresses that are advertised to clients and other nodes. Set it if they cannot reach the \
             addresses in listeners, for example behind a load balancer. Defaults to listeners. An empty host \
             stands for the machine's name.",
    ),
    int("connection.failed.authentication.delay.ms", "100")
        .at_least(0)
        .low()
        .by("SASL")
        .doc("How long the response to a failed authentication is delayed, to slow down password guessing."),
    long("connections.max.idle.ms", "600000")
        .by("connections")
        .doc("A connection that is idle for this long is closed. A negative value disables the timeout."),
    unset("early.start.listeners", Kind::List)
        .bounds(DISTINCT_EMPTY_OR_UNSET)
        .high()
        .no_effect("controller listeners always open early, and all others once the broker is in service")
        .doc("The listeners that open before the broker is ready to serve, as controller listeners always do."),
    unset("inter.broker.listener.name", Kind::String).by("listeners").doc(
        "The listener for communication between brokers. Defaults to the listener named after \
             security.inter.broker.protocol.",
    ),
    string(
        "listener.security.protocol.map",
        "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT",
    )
    .low()
    .per_broker()
    .by("listeners")
    .doc(
        "Which security protocol each listener name uses, as name:protocol entries. Two listeners may share a \
         protocol.",
    ),
    list("listeners", "PLAINTEXT://:9092").bounds(DISTINCT_SOME).high().per_broker().by("listeners").doc(
        "Where the process listens, as NAME://host:port entries. An empty host means all addresses of the \
             machine; controllers list their own listener here as well. At run time, listeners that are not \
             advertised can be added and removed.",
    ),
    int("max.connection.creation.rate", MAX_INT).at_least(0).cluster_wide().by("connections").doc(
        "The maximum number of connections accepted per second. Further connections wait. It can also be set \
             per listener. The inter-broker listener is subject only to its own limit.",
    ),
    int("max.connections", MAX_INT).at_least(0).cluster_wide().by("connections").doc(
        "The maximum number of open connections, from clients and brokers together. At the limit, new clients \
             wait, and a new broker evicts the least recently active client. It can also be set per listener. \
             Unless it is set, the memory limit bounds the connections of clients.",
    ),
    int("max.connections.per.ip", MAX_INT).at_least(0).cluster_wide().by("connections").doc(
        "The maximum number of open connections from one address. Zero is allowed only together with \
             max.connections.per.ip.overrides.",
    ),
    string("max.connections.per.ip.overrides", "")
        .cluster_wide()
        .by("connections")
        .doc("Overrides of max.connections.per.ip, as host:number entries."),
    int("num.network.threads", "3")
        .at_least(1)
        .high()
        .cluster_wide()
        .no_effect("connections are served by one thread per core")
        .doc("The number of threads per listener that read requests and write responses."),
    long("queued.max.request.bytes", "-1").by("connections").doc(
        "The maximum size of all large requests in flight, for clients and for other nodes separately. Beyond it, \
         reading further large requests waits. Zero or less means a share of the memory limit, up to 256 MiB.",
    ),
    int("queued.max.requests", "500")
        .at_least(1)
        .high()
        .no_effect("each connection has only one request in flight, so there is no request queue")
        .doc("How many requests may wait to be served before reading from connections stops."),
    long("socket.connection.setup.timeout.max.ms", "30000")
        .by("connections")
        .doc("The upper limit for the connection setup timeout, which doubles after each expiry. If unset or below 1, it is 4000 or the initial timeout, whichever is more."),
    long("socket.connection.setup.timeout.ms", "10000")
        .by("connections")
        .doc("The initial timeout for a TCP connection to another node; 1500 if unset or below 1. Each attempt resolves the name anew."),
    int("socket.listen.backlog.size", "50")
        .at_least(1)
        .by("listeners")
        .doc("How many connections may wait to be accepted; 4096 if unset. The system may have a lower limit."),
    int("socket.receive.buffer.bytes", "102400").high().by("listeners").doc(
        "The size of the receive buffer of accepted sockets. With −1, the operating system sizes it. If unset, it \
         does so within a share of the memory limit.",
    ),
    int("socket.request.max.bytes", "104857600")
        .at_least(1)
        .high()
        .by("connections")
        .doc("The maximum size of a request. A larger produce gets MESSAGE_TOO_LARGE, and any other request closes the \
             connection. Unless it is set, a request may take at most an eighth of the memory limit."),
    int("socket.send.buffer.bytes", "102400").high().by("listeners").doc(
        "The size of the send buffer of accepted sockets. With −1, the operating system sizes it. If unset, it does \
         so within a share of the memory limit.",
    ),
];
