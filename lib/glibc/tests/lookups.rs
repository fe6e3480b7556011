//! A static program looks names up on a host whose `/etc/nsswitch.conf` names a module that crashes.

use std::fs;
use std::process::Command;

const PROGRAM: &str = r#"
mod glibc;

fn main() {
    if std::env::args().any(|word| word == "guarded") {
        glibc::avoid_nss_modules();
    }
    if std::env::args().any(|word| word == "hosts") {
        std::net::ToSocketAddrs::to_socket_addrs("box:9092").unwrap();
    } else {
        std::env::home_dir().unwrap();
    }
}
"#;

#[test]
#[ignore = "needs namespaces"]
fn a_static_program_loads_no_module_of_the_host() {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in [
        ("main.rs", PROGRAM),
        ("glibc.rs", include_str!("../src/lib.rs")),
        ("module.c", "__attribute__((constructor)) static void crash(void) { __builtin_trap(); }"),
        ("nsswitch.conf", "hosts: crash files\npasswd: crash files\n"),
        ("hosts", "127.0.0.1 box\n"),
    ] {
        fs::write(folder.path().join(name), text).unwrap();
    }
    let run = |script: &str| Command::new("sh").args(["-ec", script]).env("DIR", folder.path()).status().unwrap();
    let build = r#"rustc --edition 2024 -A dead_code -C target-feature=+crt-static --out-dir "$DIR" "$DIR/main.rs"
        cc -shared -o "$DIR/libnss_crash.so.2" "$DIR/module.c""#;
    assert!(run(build).success());
    for database in ["hosts", "passwd"] {
        let codes = ["unguarded", "guarded"].map(|mode| {
            let look_up = format!(
                r#"cd "$DIR"; ulimit -c 0; exec unshare --map-root-user --mount --net sh -ec '
                mount -t tmpfs none /run # hides the socket of nscd
                for file in hosts nsswitch.conf; do mount --bind $file /etc/$file; done
                exec env -i LD_LIBRARY_PATH=. ./main {mode} {database}'"#
            );
            run(&look_up).code()
        });
        assert_eq!(codes, [None, Some(0)], "{database}: only the unguarded program dies of a signal");
    }
}
