//! The example's two databases: writing to `shop`, and comparing it with `copy`. The clients run in the databases' pods.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use comfy_table::Table;
use comfy_table::presets::UTF8_FULL_CONDENSED;

use crate::demo::cluster::{Cluster, TIMEOUT};
use crate::{program, progress};

const TABLES: [&str; 2] = ["customers", "orders"];
/// The pause between two queries, and between two runs of the writer.
const PAUSE: Duration = Duration::from_millis(500);

/// The contents of a table.
#[derive(PartialEq, Eq)]
struct Summary {
    rows: u64,
    checksum: String,
}

/// Runs `act` while `shop` gets 50 transactions per second.
pub fn writing(cluster: &Cluster, act: impl FnOnce() -> Result<()>) -> Result<()> {
    let (acting, ended) = mpsc::channel::<()>();
    thread::scope(|scope| {
        let writer = scope.spawn(move || {
            loop {
                let mut pgbench = cluster.kubectl();
                pgbench.args(["exec", "--stdin", "shop-0", "--"]);
                pgbench.args(["pgbench", "--no-vacuum", "--rate=50", "--time=4", "--file=-", "shop"]);
                // A run fails while the database is down, so only the last one counts.
                let written = program::feed(&mut pgbench, include_str!("transaction.sql"));
                if ended.recv_timeout(PAUSE) != Err(RecvTimeoutError::Timeout) {
                    return written;
                }
            }
        });
        let acted = act();
        drop(acting);
        writer.join().expect("the writer does not panic").context("write to shop").and(acted)
    })
}

/// Waits until the copy is `more` orders past the current last order of `shop`. Returns the copy's last order.
pub fn await_orders(cluster: &Cluster, more: u64) -> Result<u64> {
    let last = |database| Ok(query(cluster, database, "select max(id) from orders")?.parse::<u64>()?);
    let wanted = retry(cluster, || last("shop"))? + more;
    retry(cluster, || {
        let copied = last("copy")?;
        ensure!(wanted <= copied, "the copy ends at order {copied} instead of {wanted}");
        Ok(copied)
    })
}

/// Waits until the worker has stored Debezium's position, which Debezium then confirms to `shop`.
pub fn await_stored_position(cluster: &Cluster) -> Result<()> {
    let confirmed = || query(cluster, "shop", "select confirmed_flush_lsn from pg_replication_slots");
    let before = retry(cluster, confirmed)?;
    retry(cluster, || {
        ensure!(confirmed()? != before, "the replication slot stays at {before}");
        Ok(())
    })
}

/// Waits until the tables are identical, and prints them side by side, even if they differ. Returns the number of rows.
pub fn compare(cluster: &Cluster) -> Result<u64> {
    let step = progress::step("the copy catches up");
    let mut table = Table::new();
    let compared = retry(cluster, || {
        table = Table::new();
        let (mut rows, mut are_same) = (0, true);
        for name in TABLES {
            let (shop, copy) = (summarize(cluster, "shop", name)?, summarize(cluster, "copy", name)?);
            let verdict = if shop == copy { "identical" } else { "DIFFERS" };
            let [shop_rows, copy_rows] = [shop.rows, copy.rows].map(|rows| rows.to_string());
            table.add_row([name, &shop_rows, &shop.checksum, &copy_rows, &copy.checksum, verdict]);
            rows += shop.rows;
            are_same &= shop == copy;
        }
        ensure!(are_same, "the copy differs from shop");
        Ok(rows)
    });
    if compared.is_ok() {
        step.done();
    }
    table.load_style(UTF8_FULL_CONDENSED);
    table.set_header(["table", "rows in shop", "checksum in shop", "rows in copy", "checksum in copy", ""]);
    println!("\nBoth databases, after all three faults:\n{table}");
    compared
}

fn summarize(cluster: &Cluster, database: &str, table: &str) -> Result<Summary> {
    let sql = format!("select count(*), left(md5(string_agg(t::text, ',' order by id)), 16) from {table} t");
    let row = query(cluster, database, &sql)?;
    let (rows, checksum) = row.split_once('|').with_context(|| format!("read the row {row}"))?;
    Ok(Summary { rows: rows.parse()?, checksum: checksum.to_owned() })
}

fn query(cluster: &Cluster, database: &str, sql: &str) -> Result<String> {
    let pod = format!("{database}-0");
    let printed = cluster.ask(&["exec", &pod, "--", "psql", "--no-align", "--tuples-only", "--command", sql, database]);
    Ok(printed?.trim().to_owned())
}

/// Repeats `attempt` until it succeeds, or for [`TIMEOUT`].
fn retry<T>(cluster: &Cluster, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match attempt() {
            Err(_) if Instant::now() < deadline => thread::sleep(PAUSE),
            result => return result.with_context(|| cluster.diagnosis("the copy has not caught up in time")),
        }
    }
}
