//! Artifacts on an FTP server.

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};

use ottla_plugins::{FetchOptions, fetch};
use serde_json::json;
use tempfile::tempdir;

use crate::{assert_fails, files, plugin};

/// Starts a server whose only file is `a"[1].jar`, for the password `secret`.
fn server() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || listener.incoming().flatten().for_each(|control| serve(&control)));
    address
}

fn serve(mut control: &TcpStream) {
    let data = TcpListener::bind("127.0.0.1:0").unwrap();
    let passive = format!("229 passive (|||{}|)", data.local_addr().unwrap().port());
    control.write_all(b"220 ready\r\n").unwrap();
    for line in BufReader::new(control).lines().map_while(Result::ok) {
        let reply = match line.split_once(' ').unwrap_or((&line, "")) {
            ("USER", _) => "331 password",
            ("PASS", "secret") => "230 welcome",
            ("PASS", _) => "530 denied",
            ("EPSV", _) => &passive,
            ("TYPE" | "QUIT", _) => "200 fine",
            ("RETR", "a\"[1].jar") => {
                data.accept().unwrap().0.write_all(b"abc").unwrap();
                "150 sending\r\n226 sent"
            }
            ("RETR", _) => "550 no such file",
            _ => "502 not implemented",
        };
        let _ = write!(control, "{reply}\r\n");
    }
}

#[test]
#[ignore = "needs curl"]
fn a_file_is_downloaded_and_failures_hide_the_password() {
    let (address, directory) = (server(), tempdir().unwrap());
    let options = FetchOptions::new(directory.path());
    let jar =
        |password, name| plugin(&[json!({"type": "jar", "url": format!("ftp://me:{password}@{address}/{name}")})]);
    // These are curl's codes for a refused login and a missing file.
    for (password, name, expected) in [("hidden", "a.jar", "(67)"), ("secret", "b.jar", "(78)")] {
        let start = format!("artifact ftp://{address}/{name}: ");
        assert!(!assert_fails(fetch(&jar(password, name), &options), &[&start, expected]).contains(password));
    }
    let plugins = jar("secret", "a\"[1].jar");
    fetch(&plugins, &options).unwrap();
    let folder = plugins[0].artifacts[0].folder();
    assert_eq!(files(directory.path()), [format!("p/{folder}/{folder}.jar=abc")]);
}
