// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types

/**
 * One value before and after a change; `None` where it is not set.
 */
export type ValueChange = {
/**
 * The name of the value, such as `retention.ms` or `orders-3`.
 */
name: string,
/**
 * The old value.
 */
before: string | null,
/**
 * The new value.
 */
after: string | null, };
