//! Secrets in the text of errors.

use ottla_mirroring::Config;
use ottla_mirroring::concealment::Concealment;

#[test]
fn only_what_may_be_a_secret_is_replaced() {
    for (key, written, resolved, message, expected) in [
        ("topics", "${p:k}", "a, hush\n", "got \"a\", a hush, hushed", "got \"${p:k}\", a ${p:k}, hushed"),
        ("topics", "orders", "orders", "cannot read orders", "cannot read orders"),
        ("ssl.key.password", "${p:k}", "password", "the password is wrong", "the password is wrong"),
        ("bootstrap.servers", "me:hush@a:1", "me:hush@a:1", "to me:hush@a:1", "to [hidden]@a:1"),
        ("bootstrap.servers", "me:hush@${p:k}", "me:hush@a:1", "to me:hush@a:1", "to [hidden]"),
        ("sasl.jaas.config", "M required a=\"${p:k}\";", "M required a=hush;", "got hush", "got [hidden]"),
    ] {
        let config = |value: &str| Config::from([(key.to_owned(), value.to_owned())]);
        assert_eq!(Concealment::default().with(&config(written), &config(resolved)).apply(message), expected);
    }
}
