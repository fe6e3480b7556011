//! The metrics of replicas that move between brokers or log directories, and of their throttle.

use ottla_replicas::moves::MoveMetrics;

use super::Page;

pub(super) fn render(page: &mut Page, moves: &MoveMetrics) {
    page.add("ottla_move_replicas", &["in"], moves.replicas_in);
    page.add("ottla_move_replicas", &["out"], moves.replicas_out);
    page.add("ottla_move_bytes_total", &["in"], moves.bytes_in);
    page.add("ottla_move_bytes_total", &["out"], moves.bytes_out);
    page.add("kafka_server_brokertopicmetrics_reassignmentbytesin_total", &[], moves.bytes_in);
    page.add("kafka_server_brokertopicmetrics_reassignmentbytesout_total", &[], moves.bytes_out);
    page.add("ottla_move_rate_limit_bytes", &[], moves.rate);
    page.add("ottla_move_backoffs_total", &["latency"], moves.latency_backoffs);
    page.add("ottla_move_backoffs_total", &["isr"], moves.isr_backoffs);
    page.add("ottla_move_directory_replicas", &[], moves.directory_replicas);
    page.add("ottla_move_directory_bytes_total", &[], moves.directory_bytes);
}
