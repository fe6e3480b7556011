//! The metrics of the process, from `/proc`.

use super::Page;

pub(super) fn render(page: &mut Page) {
    page.add_process();
    let io = std::fs::read_to_string("/proc/self/io").unwrap_or_default();
    for (name, key) in [
        ("kafka_server_kafkaserver_linux_disk_read_bytes", "read_bytes:"),
        ("kafka_server_kafkaserver_linux_disk_write_bytes", "write_bytes:"),
    ] {
        if let Some(bytes) = io.lines().find_map(|line| line.strip_prefix(key)?.trim().parse::<u64>().ok()) {
            page.add(name, &[], bytes);
        }
    }
}
