//! `ottla users`. The tests of contexts log in with its passwords.

use crate::shell::Shell;

#[test]
fn a_change_covers_all_mechanisms_of_a_user() {
    let (shell, _broker) = Shell::with_broker(&[]);
    assert_eq!(shell.run("ottla users create ann -p one"), "created user ann for SCRAM-SHA-512\n");
    shell.fails("ottla users create ann -p two", "exists already");
    shell.run("ottla users create ann --if-not-exists && ottla users create ann -m scram-sha-256");
    assert_eq!(shell.cells("ottla users", "user mechanisms"), r#"ann ["SCRAM-SHA-256","SCRAM-SHA-512"]"#);
    assert_eq!(shell.run("ottla users update ann -p two"), "updated user ann for SCRAM-SHA-256 and SCRAM-SHA-512\n");
    shell.fails("ottla users update ann -p ''", "must not be empty");
    shell.fails("ottla users update bob", "there is no user bob");
    shell.run("ottla users delete ann && ottla users delete ann --if-exists");
    assert_eq!(shell.cells("ottla users", "user"), "");
}
