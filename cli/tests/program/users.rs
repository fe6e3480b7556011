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

#[test]
fn a_user_replaces_the_password_with_which_it_has_logged_in() {
    let plain = "org.apache.kafka.common.security.plain.PlainLoginModule required username=ada password=pencil";
    let scram = "org.apache.kafka.common.security.scram.ScramLoginModule required";
    let (shell, _broker) = Shell::with_broker(&[
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        &format!("listener.name.plaintext.plain.sasl.jaas.config={plain} user_ada=pencil;"),
        &format!("listener.name.plaintext.scram-sha-256.sasl.jaas.config={scram};"),
    ]);
    let users = "ottla users -X security.protocol=SASL_PLAINTEXT";
    let ada = "-X sasl.mechanism=PLAIN -X user=ada -X pass=pencil";
    shell.run(&format!("{users} create ann -p one -m SCRAM-SHA-256 {ada}"));
    shell.run(&format!("{users} create ann -p one -m SCRAM-SHA-512 {ada}"));
    let said = shell.run(&format!("{users} update ann -X sasl.mechanism=SCRAM-SHA-256 -X user=ann -X pass=one"));
    assert!(said.contains("SCRAM-SHA-256 and SCRAM-SHA-512, with the password "), "{said}");
}

#[test]
fn a_failed_change_prints_only_a_random_password() {
    let (shell, _broker) = Shell::with_broker(&[]);
    // The broker refuses an empty name.
    assert!(shell.run("! ottla users create ''").contains("may have the password "));
    assert_eq!(shell.run("! ottla users create '' -p one"), "");
}
