//! The endpoints `/config` and `/mode`. `scope.rs` says how their settings are inherited.

use ottla_schema_log::subject::{self, GLOBAL_CONTEXT};
use ottla_schema_log::{Config, Level, Mode, Policy, Record};
use serde_json::{Value, json};

use crate::candidate::{check_rules, check_sensitive};
use crate::decide::{Exchange, Reply};
use crate::request::Body;
use crate::response::{Code, Failure, excerpt};
use crate::scope::{check_scope, is_context};

pub(crate) fn config(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let scope = exchange.scope();
    exchange.guard.read(&scope)?;
    let config = if exchange.call.flag("defaultToGlobal") {
        Some(exchange.config(&scope))
    } else {
        own_config(exchange, &scope)
    };
    let missing = || format!("Subject '{scope}' does not have subject-level compatibility configured");
    Ok(Reply::json(&config.ok_or_else(|| Code::ConfigNotFound.because(missing()))?))
}

pub(crate) fn set_config(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let scope = exchange.scope();
    may_configure(exchange, &scope)?;
    check_scope(&scope)?;
    let old = exchange.state.configs().get(&scope);
    let config = updated(old.cloned().unwrap_or_default(), Body::parse(exchange.body)?)?;
    check_sensitive(exchange, "defaultMetadata", config.default_metadata.as_ref())?;
    check_sensitive(exchange, "overrideMetadata", config.override_metadata.as_ref())?;
    // An alias redirects the writes of other callers too, including an administrator's deletions.
    let is_new = |alias: &&String| !alias.is_empty() && old.and_then(|old| old.alias.as_ref()) != Some(alias);
    if let Some(alias) = config.alias.as_ref().filter(is_new) {
        exchange.guard.write(&subject::resolve(&scope, alias))?;
    }
    exchange.check_writable(&scope)?;
    // The level has one name in requests, and another in the log and in the response to GET.
    let mut body = json!(Config { compatibility_level: None, ..config.clone() });
    if let Some(level) = config.compatibility_level {
        body["compatibility"] = json!(level);
    }
    let is_changed = old != Some(&config);
    Ok(Reply::json(&body).after(is_changed.then(|| Record::Config { scope, config: Some(Box::new(config)) })))
}

pub(crate) fn delete_config(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let scope = exchange.scope();
    may_configure(exchange, &scope)?;
    let config = own_config(exchange, &scope).ok_or_else(|| Failure::no_subject(&scope))?;
    exchange.check_writable(&scope)?;
    let exists = exchange.state.configs().contains_key(&scope);
    Ok(Reply::json(&config).after(exists.then_some(Record::Config { scope, config: None })))
}

pub(crate) fn mode(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let scope = exchange.scope();
    exchange.guard.read(&scope)?;
    let mode =
        if exchange.call.flag("defaultToGlobal") { Some(exchange.mode(&scope)) } else { own_mode(exchange, &scope) };
    let missing = || format!("Subject '{scope}' does not have subject-level mode configured");
    Ok(Reply::json(&json!({"mode": mode.ok_or_else(|| Code::ModeNotFound.because(missing()))?})))
}

pub(crate) fn set_mode(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let scope = exchange.scope();
    may_change_modes(exchange)?;
    check_scope(&scope)?;
    let name: String = Body::parse(exchange.body)?.take("mode", Code::InvalidMode)?.unwrap_or_default();
    let mode = Mode::parse(&name).ok_or_else(|| unknown_name(Code::InvalidMode, "mode", Mode::NAMES, &name))?;
    if mode == Mode::Forward && subject::context(&scope) != GLOBAL_CONTEXT {
        return Err(Code::InvalidMode.because("mode: FORWARD is only allowed for the context :.__GLOBAL:"));
    }
    if mode == Mode::Import && exchange.mode(&scope) != Mode::Import && !exchange.call.flag("force") {
        let is_live = |subject: &&str| exchange.version(subject, None, false).is_some();
        if let Some(subject) = exchange.index.subjects_in(&scope).find(is_live) {
            return Err(Code::NotPermitted.because(format!(
                "Cannot import since found existing subjects, such as '{subject}'; delete them, or use force=true"
            )));
        }
    }
    let is_changed = exchange.state.modes().get(&scope) != Some(&mode);
    Ok(Reply::json(&json!({"mode": mode})).after(is_changed.then_some(Record::Mode { scope, mode: Some(mode) })))
}

pub(crate) fn delete_mode(exchange: &Exchange<'_>) -> Result<Reply, Failure> {
    let scope = exchange.scope();
    may_change_modes(exchange)?;
    let is_recursive = exchange.call.flag("recursive");
    let mode = own_mode(exchange, &scope).or_else(|| is_recursive.then(|| exchange.mode(&scope)));
    let mode = mode.ok_or_else(|| Failure::no_subject(&scope))?;
    let is_removed = |other: &&String| {
        **other == scope || (is_recursive && is_context(&scope) && subject::context(other) == subject::context(&scope))
    };
    let removed = exchange.state.modes().keys().filter(is_removed);
    Ok(Reply::json(&json!({"mode": mode}))
        .after(removed.map(|scope| Record::Mode { scope: scope.clone(), mode: None })))
}

/// Returns whether a scope always has a configuration and a mode, even if the log has none.
fn is_root(scope: &str) -> bool {
    scope.is_empty() || subject::split(scope) == (GLOBAL_CONTEXT, "")
}

/// Returns the configuration that was set for a scope, with the level that applies.
fn own_config(exchange: &Exchange<'_>, scope: &str) -> Option<Config> {
    let config = exchange.state.configs().get(scope).cloned().or_else(|| is_root(scope).then(Config::default))?;
    Some(Config { compatibility_level: exchange.config(scope).compatibility_level, ..config })
}

fn own_mode(exchange: &Exchange<'_>, scope: &str) -> Option<Mode> {
    exchange.state.modes().get(scope).copied().or_else(|| is_root(scope).then(|| exchange.mode(scope)))
}

fn may_configure(exchange: &Exchange<'_>, scope: &str) -> Result<(), Failure> {
    if is_context(scope) { exchange.guard.administer("Configuring a context") } else { exchange.guard.write(scope) }
}

/// Even the mode of one subject is for administrators, because an import chooses ids for the whole context.
fn may_change_modes(exchange: &Exchange<'_>) -> Result<(), Failure> {
    exchange.guard.administer("Changing a mode")?;
    if exchange.settings.mode_mutability {
        return Ok(());
    }
    Err(Code::NotPermitted.because("Mode changes are not allowed; start the registry with mode.mutability=true"))
}

/// Applies a request to a configuration.
fn updated(mut config: Config, mut body: Body) -> Result<Config, Failure> {
    if !body.0.contains_key("compatibility") && body.0.get("compatibilityLevel").is_some_and(Value::is_string) {
        // This is the name in the response to GET. Confluent's registry silently ignores it here, which is a common trap.
        let level = body.0.remove("compatibilityLevel").unwrap_or_default();
        body.0.insert("compatibility".to_owned(), level);
    }
    if body.0.contains_key("compatibility") {
        let unknown = |name: &str| unknown_name(Code::InvalidLevel, "compatibility", Level::NAMES, name);
        let name: Option<String> = body.take("compatibility", Code::InvalidLevel)?;
        config.compatibility_level = name.map(|name| Level::parse(&name).ok_or_else(|| unknown(&name))).transpose()?;
    }
    if body.0.contains_key("compatibilityPolicy") {
        let unknown =
            |name: &str| unknown_name(Code::InvalidLevel, "compatibilityPolicy", &["STRICT", "LENIENT"], name);
        let parse = |name: String| {
            Policy::parse(&name).filter(|&policy| policy != Policy::Logical).ok_or_else(|| unknown(&name))
        };
        config.compatibility_policy = body.take("compatibilityPolicy", Code::InvalidLevel)?.map(parse).transpose()?;
    }
    body.update("alias", Code::InvalidSubject, &mut config.alias)?;
    body.update("normalize", Code::Unprocessable, &mut config.normalize)?;
    body.update("validateFields", Code::Unprocessable, &mut config.validate_fields)?;
    body.update("validateNewSchemas", Code::Unprocessable, &mut config.validate_new_schemas)?;
    body.update("validateRules", Code::Unprocessable, &mut config.validate_rules)?;
    body.update("compatibilityGroup", Code::Unprocessable, &mut config.compatibility_group)?;
    body.update("defaultMetadata", Code::Unprocessable, &mut config.default_metadata)?;
    body.update("overrideMetadata", Code::Unprocessable, &mut config.override_metadata)?;
    body.update("defaultRuleSet", Code::InvalidRuleSet, &mut config.default_rule_set)?;
    body.update("overrideRuleSet", Code::InvalidRuleSet, &mut config.override_rule_set)?;
    check_rules("defaultRuleSet", config.default_rule_set.as_ref())?;
    check_rules("overrideRuleSet", config.override_rule_set.as_ref())?;
    config.alias.take_if(|alias| alias.is_empty());
    config.compatibility_group.take_if(|group| group.is_empty());
    Ok(config)
}

fn unknown_name(code: Code, field: &str, names: &[&str], found: &str) -> Failure {
    code.because(format!("{field}: must be one of {}; got {:?}", names.join(", "), excerpt(found)))
}
