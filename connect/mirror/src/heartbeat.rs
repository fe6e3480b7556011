//! The heartbeat task: writes the current time to the target's heartbeats topic.

use ottla_mirroring::client::Role;
use ottla_mirroring::formats;

use crate::internal::{InternalTopic, Writer};
use crate::report::{Failure, now};
use crate::{Context, SettingError};

/// Writes heartbeats until the future is dropped.
pub(crate) async fn run(context: &Context) -> Result<(), SettingError> {
    let Some(interval) = context.settings.emit_heartbeats else { return std::future::pending().await };
    let mut writer = Writer::new(InternalTopic::heartbeats(context)?, context.endpoint(Role::Writer)?);
    let policy = &context.settings.policy;
    loop {
        let written = writer.write([formats::heartbeat(&policy.source, &policy.target, now())]).await;
        let written =
            written.map_err(|error| Failure::of(format_args!("write a heartbeat to {}", context.target()), &error));
        if context.report.outcome("heartbeat", written).is_some() {
            context.report.wrote(&writer.topic.name, 1);
        }
        tokio::time::sleep(interval).await;
    }
}
