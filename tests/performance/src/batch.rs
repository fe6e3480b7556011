//! Builds batches of JSON-like records.

use std::time::SystemTime;

use anyhow::{Context, Result};
use ottla_records::{BatchBuilder, BatchOptions, Codec, Compression};
use ottla_vocabulary::Timestamp;

/// A batch of about `kibibytes`, of records of `record_bytes` each.
///
/// # Errors
/// When the clock is before 1970.
pub fn of(kibibytes: usize, record_bytes: usize) -> Result<Vec<u8>> {
    let now = now()?;
    let mut builder = BatchBuilder::new(BatchOptions::default());
    let mut number: u64 = 0;
    while builder.is_empty() || builder.bytes() + record_bytes < kibibytes * 1024 {
        let mut value = String::with_capacity(record_bytes + 64);
        while value.len() < record_bytes {
            number += 1;
            let delay = number.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 54;
            value.push_str(&format!("{{\"flight\":{number},\"origin\":\"SFO\",\"delay\":{delay}}}"));
        }
        let key = format!("key-{number}");
        builder.push(now, Some(key.as_bytes()), Some(&value.as_bytes()[..record_bytes]), &[]);
    }
    builder.finish().context("finish the batch")
}

/// Returns a batch of a shop's events that has about `kibibytes` before compression. Each event has random ids and numbers,
/// so that it does not compress better than real ones.
///
/// # Errors
/// When the clock is before 1970.
pub fn of_events(kibibytes: usize, codec: Codec) -> Result<Vec<u8>> {
    let (now, mut state) = (now()?, 1_u64);
    // Knuth's linear congruential generator, so that every server gets the same records.
    let mut random = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 32) as usize
    };
    let mut builder = BatchBuilder::new(BatchOptions { compression: Compression::new(codec), ..Default::default() });
    while builder.bytes() < kibibytes * 1024 {
        let customer = format!("customer-{}", random() % 1_000_000);
        let item = |_| serde_json::json!({ "sku": format!("SKU-{}", random() % 5000), "quantity": 1 + random() % 4, "price_cents": random() % 20_000 });
        let items: Vec<_> = (0..=builder.count() % 4).map(item).collect();
        let kind = ["cart_updated", "order_placed", "order_paid", "order_shipped"][random() % 4];
        let city = ["Berlin", "Lagos", "Lima", "Mumbai", "Osaka", "Prague", "Toronto"][random() % 7];
        let event = serde_json::json!({
            "event_id": format!("{:08x}{:08x}{:08x}{:08x}", random(), random(), random(), random()),
            "type": kind,
            "time": format!("2026-01-15T10:30:{:02}.{:03}Z", random() % 60, random() % 1000),
            "customer": customer,
            "address": { "city": city, "postal_code": random() % 100_000 },
            "client": { "application": "storefront", "version": format!("4.{}.0", random() % 12) },
            "items": items,
        });
        builder.push(now, Some(customer.as_bytes()), Some(event.to_string().as_bytes()), &[]);
    }
    builder.finish().context("finish the batch")
}

/// Returns the timestamp for a record that is written now.
///
/// # Errors
/// When the clock is before 1970.
pub fn now() -> Result<Timestamp> {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).context("read the clock")?;
    Ok(Timestamp(i64::try_from(now.as_millis()).context("the clock fits")?))
}
