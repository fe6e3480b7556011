//! Connects libFuzzer to the target of `tests/hostile` that `OTTLA_FUZZ_TARGET` names. `cargo xtask long fuzz` runs all of them.
//!
//! To repeat a finding: `OTTLA_FUZZ_TARGET=login fuzz/target/*/release/decoders fuzz/artifacts/FILE`.

#![no_main]

use std::cell::RefCell;
use std::mem::ManuallyDrop;

use libfuzzer_sys::fuzz_target;
use ottla_test_hostile::targets::{Check, TARGETS};

thread_local! {
    // Never dropped: stopping a node needs other thread-local values, which may be gone by then.
    static CHECK: RefCell<ManuallyDrop<Check>> = RefCell::new(ManuallyDrop::new(prepare()));
}

fuzz_target!(|data: &[u8]| {
    CHECK.with_borrow_mut(|check| check(data));
});

fn prepare() -> Check {
    let name = std::env::var("OTTLA_FUZZ_TARGET").unwrap_or_default();
    let target = TARGETS.iter().find(|target| target.name == name);
    (target.expect("OTTLA_FUZZ_TARGET names a target of tests/hostile/src/targets.rs").prepare)()
}
