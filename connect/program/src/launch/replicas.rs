//! Gives the replication factor -1 the meaning that it has for the native worker. Apache's worker would take the brokers'
//! default, even if that is one replica on three brokers.

use anyhow::Result;

/// Replaces -1 for the storage topics in a worker's properties, and returns the number that `find` has given. The brokers are
/// not asked if neither these topics nor a mirror need the number.
pub(super) fn settle(text: &mut Vec<u8>, is_mirror: bool, find: impl FnOnce() -> Result<Option<i16>>) -> Option<i16> {
    let properties = java_properties::read(&text[..]).ok()?;
    let mut keys = Vec::from(["config", "offset", "status"].map(|topic| format!("{topic}.storage.replication.factor")));
    keys.retain(|key| properties.get(key).is_some_and(|value| value.trim() == "-1"));
    if keys.is_empty() && !is_mirror {
        return None;
    }
    let replicas = find().unwrap_or_else(|error| {
        eprintln!("warning: new topics with the replication factor -1 get the brokers' default: {error:#}");
        None
    })?;
    for key in keys {
        // In a properties file, the last value of a key wins.
        text.extend(format!("\n\n{key}={replicas}").bytes());
    }
    Some(replicas)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_factor_that_the_user_leaves_open_is_replaced() {
        let mut text = b"config.storage.replication.factor=1\noffset.storage.replication.factor=-1".to_vec();
        assert_eq!(settle(&mut text, false, || Ok(Some(3))), Some(3));
        let properties = java_properties::read(&text[..]).unwrap();
        assert_eq!(properties["config.storage.replication.factor"], "1");
        assert_eq!(properties["offset.storage.replication.factor"], "3");
        assert_eq!(settle(&mut text, false, || unreachable!()), None);
        assert_eq!(settle(&mut text, true, || Ok(Some(3))), Some(3));
    }
}
