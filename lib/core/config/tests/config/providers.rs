//! Config providers and their placeholders.

use ottla_config::providers::{Providers, warnings};
use ottla_config::{ConfigErrors, Layers, Properties};

const KEY: &str = "config.providers";
const FILE: &str = "org.apache.kafka.common.config.provider.FileConfigProvider";
const DIRECTORY: &str = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
const ENVIRONMENT: &str = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";

fn resolve(more: &str, value: &str) -> String {
    let text = format!(
        "{KEY}=f, d,e\n{KEY}.f.class={FILE}\n{KEY}.d.class={DIRECTORY}\n{KEY}.e.class={ENVIRONMENT}\n\
         {KEY}.f.param.allowed.paths=/a,/b\n{KEY}.e.param.allowlist.pattern=A|B.*\n{more}\nkey={value}"
    );
    let file = Properties::parse(&text).unwrap();
    let providers = Providers::read(&file).map_err(|problem| ConfigErrors(vec![problem]));
    let resolved = providers.and_then(|providers| providers.resolve(&file, |source| Ok(format!("{source:?}"))));
    resolved.map_or_else(|errors| errors.to_string(), |resolved| resolved.get("key").unwrap().to_owned())
}

#[test]
fn placeholders_are_resolved_within_their_allowlists() {
    for (value, expected) in [
        ("x${e:A}y${e::B1}", r#"xVariable("A")yVariable("B1")"#),
        ("${f:/b/c:k:l}", r#"Property("/b/c", "k:l")"#),
        ("${d:/c:k}", r#"File("/c/k")"#),
        ("${other:A} ${e} $1", "${other:A} ${e} $1"),
        ("${e:AB}", "key: cannot resolve ${e:AB}: allowlist.pattern does not match it"),
        ("${e:/a:A}", "key: cannot resolve ${e:/a:A}: this provider takes no path"),
        ("${f:k}", "key: cannot resolve ${f:k}: this provider needs a path"),
        ("${f:/ab:k}", "key: cannot resolve ${f:/ab:k}: allowed.paths does not include it"),
        ("${f:/a/../c:k}", "key: cannot resolve ${f:/a/../c:k}: allowed.paths does not include it"),
        ("${d:/c:/k}", "key: cannot resolve ${d:/c:/k}: the key must be the name of a file in that directory"),
    ] {
        assert_eq!(resolve("", value), expected);
    }
}

#[test]
fn a_wrong_declaration_is_refused_by_its_key() {
    for (key, value) in [("f.class", "my.Vault"), ("d.param.allowed.paths", "a"), ("e.param.allowlist.pattern", "a)(b")]
    {
        assert!(resolve(&format!("{KEY}.{key}={value}"), "${f:/a:k}").starts_with(&format!("{KEY}.{key}: ")), "{key}");
    }
}

#[test]
fn declarations_without_effect_are_warned_of() {
    let unused = Properties::parse("config.providers=f\nconfig.providers.f.class=my.Vault").unwrap();
    assert!(Providers::read(&unused).is_ok());
    assert_eq!(warnings(&Layers::of_file(unused)).len(), 1);
    let named = Properties::parse("config.providers=f").unwrap();
    assert_eq!(warnings(&Layers::of_file(named.clone())).len(), 1);
    assert_eq!(warnings(&Layers { cluster: named, ..Layers::default() }).len(), 1);
}
