//! Passes in which calls fail, or in which a restart could happen by accident.

use super::*;

#[test]
fn a_connector_that_should_halt_gets_no_new_configuration_before_it_has() {
    for (state, call, status, expected) in [
        ("stopped", "read the status", 404, "stop the connector, update the configuration"),
        ("paused", "read the status", 500, "pause the connector, update the configuration"),
        ("stopped", "stop the connector", 500, ""),
        ("paused", "pause the connector", 500, ""),
    ] {
        let mut bench = Bench::settled(&json!({}));
        bench.worker.errors.insert(call, refused(status, "no"));
        bench.change(&json!({"state": state, "tasksMax": 2}));
        bench.pass();
        assert_eq!(bench.writes(), expected, "{state}, and {call} fails");
    }
}
