// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { Exact, Page, Problem, Refusal, Time } from "./shared";

export type DeletedRow = { id: string, name: string, partitions: number,
/**
 * `null` if no broker has reported a copy of some partition.
 */
bytes: Exact | null, deletedAt: Time, expiresAt: Time, };

/**
 * The input of `trash/purge`.
 */
export type PurgeInput = { id: string, };

/**
 * The choices that a plan leaves to the visitor.
 */
export type RestoreDetails = {
/**
 * A hash of the losses, if there are any.
 */
losses: string | null, hasOpenTransactions: boolean, hasExpiredRecords: boolean, };

/**
 * The input of `trash/restore`.
 */
export type RestoreInput = { id: string, name: string, skipsGroups: boolean, includesOpenTransactions: boolean,
/**
 * True if the restored topic has no limit on the age or the size of its records.
 */
keepsExpiredRecords: boolean,
/**
 * The `losses` of the preview to which the visitor consents.
 */
acceptedLosses: string | null, };

/**
 * A restore that runs or has ended.
 */
export type RestoreJob = {
/**
 * The id of the deleted topic.
 */
id: string, name: string, began: Time, copiedBytes: Exact, totalBytes: Exact,
/**
 * The sentence that reports its success.
 */
done: string | null, warnings: Array<string>, problem: Problem | null, };

/**
 * The deleted topics, newest first.
 */
export type TrashList = { sentence: string, warning: string | null,
/**
 * The reason why nothing can be restored or purged.
 */
refusal: Refusal | null, page: Page<DeletedRow>, };
