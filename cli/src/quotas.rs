//! `ottla quotas`: shows and changes the limits of users, client ids and addresses.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Subcommand};
use ottla_client::Admin;
use ottla_client::admin::quotas::{CLIENT_ID, IP, QuotaChanges, QuotaEntity, USER};
use serde_json::json;

use crate::help::Examples;
use crate::output::{Output, Table};
use crate::owners;
use crate::print::one_line;
use crate::values::Changes;

pub(crate) const EXAMPLES: Examples = &[
    (
        "Limit what a user writes to each broker per second",
        "ottla quotas alter --user alice --add-config producer_byte_rate=10MiB",
    ),
    (
        "Limit every client id that has no quota of its own",
        "ottla quotas alter --client-defaults --add-config consumer_byte_rate=1GiB",
    ),
    (
        "Limit new connections from an address",
        "ottla quotas alter --ip 192.0.2.7 --add-config connection_creation_rate=20",
    ),
    ("Show all quotas", "ottla quotas describe"),
    ("Lift a limit", "ottla quotas alter --user alice --delete-config producer_byte_rate"),
];

/// The keys of quotas, for messages.
const KEYS: &str = "the quotas are producer_byte_rate, consumer_byte_rate, request_percentage and controller_mutation_rate, \
                    and for addresses connection_creation_rate";
/// How the default of an entity type is shown.
const DEFAULT: &str = "<default>";

/// The subcommands of `ottla quotas`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// Show all quotas, or those of an entity (the default).
    #[command(visible_alias = "list")]
    Describe(Entity),
    /// Set or remove quotas of an entity. Byte rates may end in KiB, MiB or GiB.
    #[command(before_help = format!("Keys: {KEYS}."))]
    Alter {
        #[command(flatten)]
        entity: Entity,
        #[command(flatten)]
        changes: Changes,
    },
}

/// The entity that a quota applies to. A user and a client id can be combined.
#[derive(Debug, Default, Args)]
pub(crate) struct Entity {
    /// A user, such as `alice` or `CN=alice`.
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Each user that has no quota of its own.
    #[arg(long, conflicts_with = "user")]
    user_defaults: bool,
    /// A client id.
    #[arg(long, visible_alias = "client-id", value_name = "ID")]
    client: Option<String>,
    /// Each client id that has no quota of its own.
    #[arg(long, conflicts_with = "client")]
    client_defaults: bool,
    /// An address.
    #[arg(long, value_name = "ADDRESS")]
    ip: Option<String>,
    /// Each address that has no quota of its own.
    #[arg(long, conflicts_with = "ip")]
    ip_defaults: bool,
}

impl Entity {
    fn parts(self) -> QuotaEntity {
        let parts = [
            (USER, self.user, self.user_defaults),
            (CLIENT_ID, self.client, self.client_defaults),
            (IP, self.ip, self.ip_defaults),
        ];
        let named = parts.into_iter().filter(|(_, name, is_default)| name.is_some() || *is_default);
        named.map(|(kind, name, _)| (kind.to_owned(), name)).collect()
    }
}

/// Runs a subcommand.
pub(crate) async fn run(state: &Path, admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    match action.unwrap_or(Action::Describe(Entity::default())) {
        Action::Describe(filter) => {
            let (filter, mut quotas) = (filter.parts(), admin.quotas().await?);
            quotas.retain(|entity, _| filter.iter().all(|(kind, name)| entity.get(kind) == Some(name)));
            let rows = quotas.iter().flat_map(|(entity, values)| {
                let [user, client, ip] =
                    [USER, CLIENT_ID, IP].map(|kind| entity.get(kind).map(|name| shown(name.as_deref())));
                values.iter().map(move |(key, value)| json!([user, client, ip, key, value]))
            });
            output.table(&Table::new("user client-id ip quota value", rows), "there are no such quotas");
        }
        Action::Alter { entity, changes } => {
            let (entity, texts) = (entity.parts(), changes.by_key()?);
            ensure!(
                !entity.is_empty(),
                "say whom the quota is for: --user, --client or --ip, or one of their defaults"
            );
            let number = |(key, text): (&String, &Option<String>)| {
                let value = text.as_deref().map(|text| {
                    crate::values::quota(key, text)
                        .with_context(|| format!("{key} must be a number such as 50, or for bytes 10MiB (got {text})"))
                });
                Ok((key.clone(), value.transpose()?))
            };
            let values: QuotaChanges = texts.iter().map(number).collect::<Result<_>>()?;
            let subject = entity.iter().rev().map(|(kind, name)| format!("{kind} {}", shown(name.as_deref())));
            let subject = format!("the quotas of {}", subject.collect::<Vec<_>>().join(" with "));
            let request = BTreeMap::from([(entity.clone(), values.clone())]);
            if let Some(error) = admin.alter_quotas(&request, changes.effect()).await?.into_values().next() {
                bail!("{}\nhint: {KEYS}", one_line(&format!("cannot change {subject}: {error}")));
            }
            output.done(&changes.sentence(&subject, &texts), &json!({"entity": entity, "changes": values}));
            if let (Some(Some(user)), 1) = (entity.get(USER), entity.len()) {
                owners::note_user(state, admin, user).await;
            }
        }
    }
    Ok(())
}

fn shown(name: Option<&str>) -> &str {
    name.unwrap_or(DEFAULT)
}
