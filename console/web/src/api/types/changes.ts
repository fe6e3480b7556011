// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { MoveDetails } from "./groups";
import type { ValueChange } from "./journal";
import type { Page, Refusal, Time } from "./shared";

export type ChangeRow = { id: string, at: Time, source: ChangeSource,
/**
 * The principal of an action, or the object of an event.
 */
who: string | null,
/**
 * The author's address and client id, from the audit trail.
 */
origin: string | null, what: string, isWarning: boolean,
/**
 * The screen and the name of the subject's page, if it still has one.
 */
page: [string, string] | null, differences: Array<ValueChange>,
/**
 * True if a missing value was not recorded, rather than not set.
 */
isOneSided: boolean, moreDifferences: number, command: string | null,
/**
 * The input of `put-back`, if it can be put back.
 */
putBack: PutBackInput | null,
/**
 * The reason why it cannot be put back.
 */
lasting: string | null,
/**
 * The time at which it was put back.
 */
putBackAt: Time | null, isUnsaved: boolean,
/**
 * The name of a deleted topic that may be in the trash.
 */
deletedTopic: string | null, };

export type ChangeSource = "console" | "audit" | "cluster" | "kubernetes";

/**
 * The values that would be written.
 */
export type PutBackDetails = { offsets: MoveDetails | null, values: Array<ValueChange>, };

/**
 * The entry to put back.
 */
export type PutBackInput = { id: string,
/**
 * A keyed hash of its content, so that the entry cannot be exchanged between the preview and the click.
 */
seal: string, };

/**
 * The changes in sight, newest first.
 */
export type TimeLine = { sentence: string,
/**
 * The last millisecond of the minute or the period that `?at=` names.
 */
moment: Time | null,
/**
 * The time from which changes outside of the console are known.
 */
noticedSince: Time,
/**
 * A sentence that says how much of the audit trail is shown.
 */
trail: string,
/**
 * Sentences about changes that may be missing or not stored.
 */
warnings: Array<string>,
/**
 * The reason why nothing can be put back.
 */
refusal: Refusal | null, page: Page<ChangeRow>, };
