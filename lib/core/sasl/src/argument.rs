//! The notation in which Kafka's storage tool takes a user and a password: `SCRAM-SHA-512=[name=alice,password=secret]`.
//!
//! Errors are Kafka's, without the parts that could quote a password.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ottla_vocabulary::ScramMechanism;

use crate::credential::{Credential, ITERATIONS_MAX, ITERATIONS_MIN};
use crate::random_text;

/// A user with a credential for one mechanism.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewUser {
    /// The user's name.
    pub name: String,
    /// The mechanism.
    pub mechanism: ScramMechanism,
    /// The credential.
    pub credential: Credential,
}

impl NewUser {
    /// Parses an argument. The salt is made from `random`, unless the argument has one.
    ///
    /// # Errors
    /// If the argument is malformed, or its iteration count is outside Kafka's range.
    pub fn parse(argument: &str, random: [u8; 17]) -> Result<NewUser, String> {
        let (mechanism, components) =
            argument.trim().split_once('=').ok_or("Failed to find equals sign in SCRAM argument")?;
        let mechanism = ScramMechanism::named(mechanism)
            .ok_or_else(|| format!("The add-scram mechanism {mechanism} is not supported."))?;
        let components = components.strip_prefix('[').ok_or("Expected configuration string to start with [")?;
        let components = components.strip_suffix(']').ok_or("Expected configuration string to end with ]")?;
        let mut values = BTreeMap::new();
        for component in components.split(',') {
            let (name, value) = component.split_once('=').ok_or("No equals sign found in SCRAM component")?;
            let quoted = value.strip_prefix('"').and_then(|value| value.strip_suffix('"'));
            values.insert(name, quoted.unwrap_or(value));
        }
        let name = values.remove("name").ok_or("You must supply 'name' to add-scram")?.to_owned();
        let decode =
            |text: &str, what: &str| STANDARD.decode(text).map_err(|_| format!("Failed to decode given {what}"));
        let salt = values.remove("salt").map(|salt| decode(salt, "salt")).transpose()?;
        let iterations = iterations(mechanism, values.remove("iterations"))?;
        let (password, salted) = (values.remove("password"), values.remove("saltedpassword"));
        if !values.is_empty() {
            let unknown = values.into_keys().collect::<Vec<_>>().join(", ");
            return Err(format!("Unknown SCRAM configurations: {unknown}"));
        }
        let credential = match (password, salted, salt) {
            (Some(password), _, salt) => {
                let salt = salt.unwrap_or_else(|| random_text(random).into_bytes());
                Credential::of_password(mechanism, password, salt, iterations)
            }
            (None, Some(salted), Some(salt)) => {
                Credential::of_salted_password(mechanism, &decode(salted, "saltedPassword")?, salt, iterations)
            }
            (None, Some(_), None) => return Err("You must supply 'salt' with 'saltedpassword' to add-scram".to_owned()),
            (None, None, _) => {
                return Err("You must supply one of 'password' or 'saltedpassword' to add-scram".to_owned());
            }
        };
        Ok(NewUser { name, mechanism, credential })
    }
}

fn iterations(mechanism: ScramMechanism, text: Option<&str>) -> Result<u32, String> {
    let Some(text) = text else { return Ok(ITERATIONS_MIN) };
    let number: i32 = text.parse().map_err(|_| format!("Failed to parse iterations count: {text}"))?;
    let limit = |sign: &str, limit: u32| {
        let mechanism = mechanism.name().replace('-', "_");
        Err(format!("The 'iterations' value must be {sign} {limit} for add-scram using {mechanism}"))
    };
    match u32::try_from(number) {
        Ok(number) if ITERATIONS_MAX < number => limit("<=", ITERATIONS_MAX),
        Ok(number) if ITERATIONS_MIN <= number => Ok(number),
        _ => limit(">=", ITERATIONS_MIN),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MECHANISM: ScramMechanism = ScramMechanism::Sha256;

    #[test]
    fn the_forms_of_kafkas_help_are_read() {
        let parse = |argument: &str| NewUser::parse(argument, [9; 17]).unwrap();
        let alice = parse("SCRAM-SHA-256=[name=alice,password=alice-secret]");
        let salt = random_text([9; 17]).into_bytes();
        let credential = Credential::of_password(MECHANISM, "alice-secret", salt, 4096);
        assert_eq!(alice, NewUser { name: "alice".to_owned(), mechanism: MECHANISM, credential });
        let salted = parse("SCRAM-SHA-512=[name=alice,iterations=8192,salt=\"N3E=\",saltedpassword=\"YCE=\"]");
        assert_eq!((salted.credential.salt.as_slice(), salted.credential.iterations), (&b"7q"[..], 8192));
        assert_eq!(parse("SCRAM-SHA-256=[name=a,password=x,salt=N3E=]").credential.salt, b"7q");
    }

    #[test]
    fn errors_match_kafkas_but_omit_the_password() {
        for (argument, expected) in [
            ("hunter2", "Failed to find equals sign in SCRAM argument"),
            ("SCRAM-SHA-1=[name=a,password=b]", "The add-scram mechanism SCRAM-SHA-1 is not supported."),
            ("SCRAM-SHA-256=name=a,password=b", "Expected configuration string to start with ["),
            ("SCRAM-SHA-256=[name=a,password=b", "Expected configuration string to end with ]"),
            ("SCRAM-SHA-256=[name=a,password=hunter,2]", "No equals sign found in SCRAM component"),
            ("SCRAM-SHA-256=[password=b]", "You must supply 'name' to add-scram"),
            ("SCRAM-SHA-256=[name=a]", "You must supply one of 'password' or 'saltedpassword' to add-scram"),
            ("SCRAM-SHA-256=[name=a,saltedpassword=YCE=]", "You must supply 'salt' with 'saltedpassword' to add-scram"),
            ("SCRAM-SHA-256=[name=a,password=b,salt=!]", "Failed to decode given salt"),
            ("SCRAM-SHA-256=[name=a,password=b,iterations=x]", "Failed to parse iterations count: x"),
            (
                "SCRAM-SHA-256=[name=a,password=b,iterations=4095]",
                "The 'iterations' value must be >= 4096 for add-scram using SCRAM_SHA_256",
            ),
            (
                "SCRAM-SHA-512=[name=a,password=b,iterations=16385]",
                "The 'iterations' value must be <= 16384 for add-scram using SCRAM_SHA_512",
            ),
            ("SCRAM-SHA-256=[name=a,password=b,pass=c]", "Unknown SCRAM configurations: pass"),
        ] {
            assert_eq!(NewUser::parse(argument, [0; 17]).unwrap_err(), expected, "{argument}");
        }
    }
}
