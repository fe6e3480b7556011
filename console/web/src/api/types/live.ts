// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { Problem, Severity, Time } from "./shared";

/**
 * The state of a cluster in one line.
 */
export type Pulse = {
/**
 * The time of the latest image; `null` if the cluster has never answered.
 */
asOf: Time | null,
/**
 * The reason why there is no newer one.
 */
problem: Problem | null,
/**
 * The sentence of Today.
 */
summary: string | null,
/**
 * Its severity; `null` if all is well.
 */
severity: Severity | null, };
