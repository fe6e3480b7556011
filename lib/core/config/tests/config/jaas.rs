//! Login modules in the syntax of JAAS.

use ottla_config::jaas::LoginModule;

/// A class and its options.
type Shown<'a> = (&'a str, &'a [(&'a str, &'a str)]);

fn check(text: &str, expected: Result<Shown<'_>, &str>) {
    let found = LoginModule::parse(text);
    let shown = found.as_ref().map(|module| {
        let options = module.options.iter().map(|(name, value)| (name.as_str(), value.reveal()));
        (module.class.as_str(), options.collect::<Vec<_>>())
    });
    assert_eq!(shown.map_err(String::as_str), expected.map(|(class, options)| (class, options.to_vec())), "{text}");
}

#[test]
fn a_login_module_is_read_with_its_options() {
    check("a.B required;", Ok(("a.B", &[])));
    check(
        " a.B  REQUIRED\n user_alice=\"p;=\\\"\\\\'\"\tusername=admin password='two words' ; ",
        Ok(("a.B", &[("password", "two words"), ("user_alice", "p;=\"\\'"), ("username", "admin")])),
    );
    check("a.B required user_a.b-c_d=\"\";", Ok(("a.B", &[("user_a.b-c_d", "")])));
    check("a.B required 'user_a@b'=x;", Ok(("a.B", &[("user_a@b", "x")])));
}

#[test]
fn a_mistake_is_named_without_the_values() {
    for (text, expected) in [
        ("", "does not begin with the name of a login module"),
        ("\"a.B\" required;", "does not begin with the name of a login module"),
        ("hunter2", "lacks the word `required` after the name of the login module"),
        ("a.B username=x;", "lacks the word `required` after the name of the login module"),
        ("a.B required", "does not end with a semicolon"),
        ("a.B required password=\"hunter2\"", "does not end with a semicolon"),
        ("a.B required username=x password;", "has no value for option 2"),
        ("a.B required password=;", "has no value for option 1"),
        ("a.B required password=hun ter2;", "has no value for option 2"),
        ("a.B required =x;", "has no name for option 1"),
        ("a.B required password=\"hunter2;", "has a quote that is not closed"),
        ("a.B required password=\"\\1\";", "has an unknown escape; write a backslash as \\\\"),
        ("a.B required password=hunter2!;", "has a character that must be quoted, at position 30"),
        ("a.B required // comment", "has a character that must be quoted, at position 14"),
        ("a.B required x=1 x=2;", "has option 2 twice"),
        ("a.B required; a.C required;", "continues after the first login module; only one is allowed"),
    ] {
        check(text, Err(expected));
    }
}
