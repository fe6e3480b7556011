//! The choice of a log directory for a new replica.

use crate::shell::Shell;

#[test]
fn new_replicas_fill_the_directory_that_has_the_fewest() {
    let disks = tempfile::tempdir().unwrap();
    let [first, second] = ["a", "b"].map(|name| disks.path().join(name).display().to_string());
    let (shell, _broker) = Shell::with_broker(&[&format!("log.dirs={first},{second}")]);
    let expect = |counts: &str| shell.await_cells("ottla log-dirs describe", "replicas", counts);
    shell.run("for topic in t1 t2 t3 t4; do ottla topics create $topic --partitions 1; done");
    expect("2; 2");
    shell.run("ottla topics delete t2 && ottla topics delete t4");
    expect("2; 0");
    shell.run("ottla topics create t5 --partitions 2");
    expect("2; 2");
}
