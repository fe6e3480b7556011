// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { GroupRow } from "./groups";
import type { Exact, Freshness, Problem, Report, Traffic } from "./shared";

/**
 * The log directories. A figure is `null` unless all of its parts are known.
 */
export type Storage = {
/**
 * The size of all replicas.
 */
bytes: Exact | null,
/**
 * The bytes that are written per second, without replication.
 */
bytesPerSecond: number | null,
/**
 * The used share of the fullest volume, from 0 to 1.
 */
fullest: number | null, };

/**
 * The whole screen.
 */
export type Today = { freshness: Freshness,
/**
 * The sentence of `ottla status`. It differs from that of `advice` only while the cluster does not answer.
 */
sentence: string,
/**
 * The report of `ottla status`, from the latest image.
 */
advice: Report,
/**
 * The number of topics, without internal ones.
 */
topics: number,
/**
 * The number of groups.
 */
groups: number,
/**
 * The number of groups that are behind.
 */
groupsBehind: number,
/**
 * The worst of them.
 */
behind: Array<GroupRow>,
/**
 * The reason why groups may be missing.
 */
groupsProblem: Problem | null, traffic: Traffic,
/**
 * The disks; `null` if the visitor may not see them.
 */
storage: Storage | null, };
