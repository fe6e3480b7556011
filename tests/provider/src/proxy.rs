//! An HTTP proxy that leads the name `inside.invalid` to loopback, and refuses every other host.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};

/// The host that only the proxy resolves.
pub const PROXIED_HOST: &str = "inside.invalid";

/// Starts a proxy that runs until the process ends, and returns its URL with the login that it requires.
pub fn start_proxy() -> String {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://me:p%40ss@{}", socket.local_addr().unwrap());
    std::thread::spawn(move || {
        for client in socket.incoming().flatten() {
            std::thread::spawn(move || relay(&client));
        }
    });
    url
}

fn relay(mut client: &TcpStream) -> io::Result<()> {
    let mut from_client = BufReader::new(client);
    let lines = from_client.by_ref().lines().map_while(Result::ok);
    let (logins, head): (Vec<String>, Vec<String>) = lines
        .take_while(|line| !line.is_empty())
        .partition(|line| line.to_lowercase().starts_with("proxy-authorization: "));
    if !logins.iter().any(|line| line.ends_with("Basic bWU6cEBzcw==")) {
        return client.write_all(b"HTTP/1.1 407 Login\r\nContent-Length: 0\r\n\r\n");
    }
    let [method, target, _] = head[0].split(' ').collect::<Vec<_>>()[..] else { return Ok(()) };
    let scheme = if method == "CONNECT" { "" } else { "http://" };
    let Some(rest) = target.strip_prefix(&format!("{scheme}{PROXIED_HOST}:")) else {
        return client.write_all(b"HTTP/1.1 502 Unknown\r\nContent-Length: 0\r\n\r\n");
    };
    let (port, path) = rest.split_once('/').unwrap_or((rest, ""));
    let server = TcpStream::connect(format!("127.0.0.1:{port}"))?;
    match method {
        "CONNECT" => client.write_all(b"HTTP/1.1 200 Connected\r\n\r\n")?,
        _ => write!(&server, "{method} /{path} HTTP/1.1\r\n{}\r\n\r\n", head[1..].join("\r\n"))?,
    }
    std::thread::scope(|scope| {
        scope.spawn(|| io::copy(&mut from_client, &mut &server).and(server.shutdown(Shutdown::Write)));
        io::copy(&mut &server, &mut client).and(client.shutdown(Shutdown::Write))
    })
}
