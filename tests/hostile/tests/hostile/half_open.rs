//! Connections that never complete a login are closed at their deadline, while honest clients log in.

use std::io::Write;
use std::net::TcpStream;
use std::time::{Duration, Instant};

use ottla_test_hostile::requests::{authenticate, handshake};
use tokio::io::AsyncReadExt;

use crate::broker::{Broker, TIMEOUT};

const DEADLINE: Duration = Duration::from_secs(10);

#[test]
fn unfinished_logins_are_closed_at_their_deadline_while_honest_clients_log_in() {
    attack(200);
}

#[test]
#[ignore = "part of `cargo xtask long hostile`"]
fn in_full() {
    let Times { opening, longest_life, slowest_login } = attack(10_000);
    assert!(opening < DEADLINE, "the connections were never all open at once");
    assert!(longest_life < DEADLINE + Duration::from_secs(2) && slowest_login < Duration::from_secs(1));
}

struct Times {
    opening: Duration,
    longest_life: Duration,
    slowest_login: Duration,
}

fn attack(count: usize) -> Times {
    let broker = Broker::start("SASL_SSL", "");
    // The first handshake of a process is slow, attack or not.
    broker.log_in("alice");
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let (before, start, mut logins) = (broker.peak_mebibytes(), Instant::now(), Vec::new());
    let (opening, lives) = std::thread::scope(|scope| {
        let attacker = scope.spawn(|| {
            let watch = |number| runtime.spawn(life(Instant::now(), stall(&broker, number)));
            let watched: Vec<_> = (0..count).map(watch).collect();
            (start.elapsed(), watched.into_iter().map(|life| runtime.block_on(life).unwrap()).collect::<Vec<_>>())
        });
        while !attacker.is_finished() {
            let start = Instant::now();
            broker.log_in("alice");
            logins.push(start.elapsed());
            std::thread::sleep(Duration::from_millis(100));
        }
        attacker.join().unwrap()
    });
    let (shortest_life, longest_life) = (*lives.iter().min().unwrap(), *lives.iter().max().unwrap());
    let slowest_login = *logins.iter().max().unwrap();
    println!(
        "result: {count} connections opened in {opening:.1?} and closed after {shortest_life:.1?} to {longest_life:.1?}; {} honest \
         logins over TLS, the slowest in {slowest_login:.0?}; resident {before} MiB before, at most {} MiB",
        logins.len(),
        broker.peak_mebibytes()
    );
    assert!(DEADLINE <= shortest_life, "closed early; does `ulimit -Hn` allow {} descriptors?", 2 * count);
    broker.wait_for_log("Connection is Refused from host = 127.0.0.1: the TLS handshake did not end within 10 seconds");
    broker.assert_no_panic();
    Times { opening, longest_life, slowest_login }
}

/// Opens a connection and stops at some stage of its login. Few get past TLS, so that all are open before the first deadline.
fn stall(broker: &Broker, number: usize) -> TcpStream {
    if number % 100 < 2 {
        let mut connection = broker.connect();
        connection.ask(&handshake("SCRAM-SHA-512", 1)).unwrap();
        if number % 2 == 1 {
            connection.ask(&authenticate("n,,n=alice,r=abc", 2)).unwrap();
        }
        return connection.socket;
    }
    let mut socket = TcpStream::connect(&broker.server.bootstrap).unwrap();
    if number % 2 == 1 {
        // The beginning of a ClientHello.
        socket.write_all(&[22, 3, 1, 2, 0, 1, 0, 1, 252]).unwrap();
    }
    socket
}

/// Returns how long the broker kept a connection open.
async fn life(start: Instant, socket: TcpStream) -> Duration {
    socket.set_nonblocking(true).unwrap();
    let mut socket = tokio::net::TcpStream::from_std(socket).unwrap();
    let _closed_or_reset =
        tokio::time::timeout(TIMEOUT, socket.read_to_end(&mut Vec::new())).await.expect("it is closed");
    start.elapsed()
}
