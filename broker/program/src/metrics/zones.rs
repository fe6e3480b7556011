//! The metrics of the traffic between zones, and of the object store that diskless topics use instead.

use ottla_api::zones::{Cause, Path, ZoneTraffic};
use ottla_replicas::DisklessMetrics;

use super::Page;

pub(super) fn render(page: &mut Page, traffic: &ZoneTraffic, diskless: DisklessMetrics) {
    for (cause, cause_label) in Cause::ALL {
        for (path, path_label) in Path::ALL {
            page.add("ottla_zone_traffic_bytes_total", &[cause_label, path_label], traffic.bytes(cause, path));
        }
    }
    for (direction, requests, bytes, failures) in [
        ("upload", diskless.uploads, diskless.uploaded_bytes, diskless.failed_uploads),
        ("download", diskless.downloads, diskless.downloaded_bytes, diskless.failed_downloads),
    ] {
        page.add("ottla_diskless_requests_total", &[direction], requests);
        page.add("ottla_diskless_bytes_total", &[direction], bytes);
        page.add("ottla_diskless_failures_total", &[direction], failures);
    }
    page.add("ottla_diskless_bypassed", &[], u8::from(diskless.is_bypassed));
}
