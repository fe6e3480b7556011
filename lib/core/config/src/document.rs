//! The table as documentation: the pages of `docs/reference/configuration/`, in Markdown.
//!
//! The test `documentation` checks that the files are up to date, and rewrites them with `OTTLA_ACCEPT=1`.

use core::fmt::Write;

use crate::broker::{authorization, shared_quotas};
use crate::catalogue;
use crate::key::{Default, Key, Support};
use crate::ottla;

/// Returns the file name and text of every page.
pub fn pages() -> Vec<(&'static str, String)> {
    vec![
        ("README.md", overview()),
        ("broker.md", broker()),
        (
            "topic.md",
            one_table(TOPIC, catalogue::TOPIC, true)
                + &table(SCHEMAS, catalogue::SCHEMA_VALIDATION, false)
                + &table(PROTECTION, catalogue::PROTECTION, false)
                + &table(IMPORTS, catalogue::IMPORT, false)
                + &table(DISKLESS, catalogue::DISKLESS, false)
                + &table(TRASH, catalogue::TRASH, false),
        ),
        ("group.md", one_table(GROUP, catalogue::GROUP, true) + &table(GROUP_HOLD, catalogue::GROUP_HOLD, false)),
        ("client-metrics.md", one_table(CLIENT_METRICS, catalogue::CLIENT_METRICS, false)),
    ]
}

const GENERATED: &str = "<!-- Written by `OTTLA_ACCEPT=1 cargo test -p ottla-config --test documentation`; edit the table in lib/core/config/src/catalogue. -->\n\n";

const TOPIC: &str = "# Topic configuration

The keys that a topic can override. A key that it does not set comes from the first broker key in the last column that is set,
or else from their defaults.
";

const PROTECTION: &str = "
## Protection from deletion

Apache Kafka does not have [this key](../audit.md#protection-from-deletion).
";

const IMPORTS: &str = "
## Imports

Apache Kafka does not have these keys either.
";

const DISKLESS: &str = "
## Diskless topics

Apache Kafka 4.4 does not have the key of [diskless topics](../../run/diskless.md).
";

const TRASH: &str = "
## The trash

Apache Kafka has no [trash](../trash.md).
";

const SCHEMAS: &str = "
## Schema validation

Apache Kafka does not have the keys of [schema validation](../../integrate/schema-validation.md). They are hidden unless they are set (†).
";

const GROUP: &str = "# Group configuration

The keys that a group can override. A key that it does not set comes from the broker key in the last column.
";

const GROUP_HOLD: &str = "
## Migrations

Apache Kafka does not have the key of [migrations](../../migrate/new-cluster.md).
";

const CLIENT_METRICS: &str = "# Client-metrics configuration

The keys of a client-metrics subscription.
";

fn overview() -> String {
    let all = || {
        let tables = [catalogue::TOPIC, catalogue::GROUP, catalogue::CLIENT_METRICS];
        catalogue::broker_keys().chain(tables.into_iter().flatten())
    };
    let count = |wanted: fn(&Support) -> bool| all().filter(|key| wanted(&key.support)).count();
    format!(
        "{GENERATED}# Configuration

The broker reads Kafka's `server.properties`. It knows every key of Kafka 4.4, with its type, default, bounds and update mode.
The column *Honoured by* names the component that uses a key, or says why the key has no effect. An invalid value prevents
startup, with an error that names the key, the value and the allowed values. Setting a key that has no effect, is unknown, or
was removed from Kafka logs a warning.

| Page | Keys |
|---|--:|
| [Broker](broker.md) | {} |
| [Topic](topic.md) | {} |
| [Group](group.md) | {} |
| [Client metrics](client-metrics.md) | {} |

Of these, {} are honoured, {} have no effect by design, and {} belong to features that are not implemented yet.

The column *Changes* says how a key is changed: by a **restart**, dynamically for one **broker**, or dynamically for one broker or
the whole **cluster**. Keys marked † are internal to Kafka: it hides them unless they are set.

A key of one listener is written `listener.name.<name in lower case>.<key>`.
Values can come [from files and environment variables](../../run/reconfiguring.md#values-from-files-and-environment-variables).

## Keys of the authorizer

Kafka's authorizer reads these itself, so they are not in Kafka's table. Changing them needs a restart, and they apply only if
`authorizer.class.name` is set: see [authorization](../../secure/authorization.md).

{}
## Keys of shared quotas

These configure [shared quotas](../../features/quotas.md#shared-quotas), as in Strimzi's quota plug-in. Changing them needs a restart.

{}
## Keys of our own

{}",
        catalogue::broker_keys().count(),
        catalogue::TOPIC.len(),
        catalogue::GROUP.len(),
        catalogue::CLIENT_METRICS.len(),
        count(|honoured| matches!(honoured, Support::By(_))),
        count(|honoured| matches!(honoured, Support::NoEffect(_))),
        count(|honoured| matches!(honoured, Support::NotYet(_))),
        small_table(authorization::KEYS),
        small_table(shared_quotas::KEYS),
        small_table(ottla::KEYS),
    )
}

fn small_table(keys: &[(&str, &str, &str, &str)]) -> String {
    let mut text = String::from("| Key | Allowed | Default | What it does |\n|---|---|---|---|\n");
    for (name, allowed, default, documentation) in keys {
        write_row(&mut text, &[&format!("`{name}`"), allowed, default, documentation]);
    }
    text
}

fn broker() -> String {
    let mut text = format!("{GENERATED}# Broker configuration\n");
    for (subject, rows) in catalogue::BROKER_SUBJECTS {
        let _ = write!(text, "\n## {subject}\n\n");
        text += "| Key | Type | Default | Allowed | Changes | What it does | Honoured by |\n|---|---|---|---|---|---|---|\n";
        for key in *rows {
            let [name, kind, default, allowed] = facts(key);
            let changes = match key.update.name() {
                "read-only" => "restart",
                "per-broker" => "broker",
                _ => "cluster",
            };
            write_row(&mut text, &[&name, &kind, &default, &allowed, changes, key.documentation, &honoured(key)]);
        }
    }
    text
}

fn one_table(head: &str, rows: &[Key], with_synonyms: bool) -> String {
    format!("{GENERATED}{}", table(head, rows, with_synonyms))
}

fn table(head: &str, rows: &[Key], with_synonyms: bool) -> String {
    let mut text = format!("{head}\n| Key | Type | Default | Allowed | What it does | Honoured by |");
    text += if with_synonyms { " Broker's keys |\n" } else { "\n" };
    text += if with_synonyms { "|---|---|---|---|---|---|---|\n" } else { "|---|---|---|---|---|---|\n" };
    for key in rows {
        let [name, kind, default, allowed] = facts(key);
        let honoured = honoured(key);
        let synonyms = key.broker_synonyms.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
        let cells = [&name, &kind, &default, &allowed, key.documentation, &honoured, &synonyms];
        write_row(&mut text, if with_synonyms { &cells } else { &cells[..6] });
    }
    text
}

fn facts(key: &Key) -> [String; 4] {
    let mark = if key.internal { " †" } else { "" };
    let default = match key.default {
        Default::Required => "**required**".to_owned(),
        Default::Null => "unset".to_owned(),
        Default::Text("") => "empty".to_owned(),
        Default::Text(text) => format!("`{text}`"),
    };
    [format!("`{}`{mark}", key.name), key.kind.name().to_owned(), default, allowed(key)]
}

fn allowed(key: &Key) -> String {
    use crate::bounds::Bounds;
    match key.bounds {
        Bounds::Any | Bounds::Distinct { entries: [], empty: true, .. } => String::new(),
        Bounds::AtLeast(least) => format!("≥ {least}"),
        Bounds::Between(least, most) => format!("{least} … {most}"),
        Bounds::Fraction(least, most) => format!("{least} … {most}"),
        Bounds::BetweenOr(least, most, other) => format!("{least} … {most}, or {other}"),
        Bounds::OneOf(texts) | Bounds::OneOfAnyCase(texts) => code_list(texts),
        Bounds::Distinct { entries: [], .. } => "at least one".to_owned(),
        Bounds::Distinct { entries, .. } => code_list(entries),
        Bounds::NonNull => String::new(),
        Bounds::NonEmpty => "not empty".to_owned(),
        Bounds::Voters => "`id@host:port`".to_owned(),
        Bounds::BootstrapServers => "`host:port`".to_owned(),
        Bounds::ThrottledReplicas => "`*`, or `partition:broker`".to_owned(),
        Bounds::ShareStart => "`latest`, `earliest`, `by_duration:PnDTnHnMn.nS`".to_owned(),
    }
}

fn code_list(texts: &[&str]) -> String {
    texts.iter().map(|text| format!("`{text}`")).collect::<Vec<_>>().join(", ")
}

fn honoured(key: &Key) -> String {
    match key.support {
        Support::By(part) => part.to_owned(),
        Support::NoEffect(why) => format!("*no effect:* {why}"),
        Support::NotYet(what) => format!("*not yet:* {what}"),
    }
}

fn write_row(text: &mut String, cells: &[&str]) {
    for cell in cells {
        debug_assert!(!cell.contains(['|', '\n']));
        let _ = write!(text, "| {cell} ");
    }
    *text += "|\n";
}
