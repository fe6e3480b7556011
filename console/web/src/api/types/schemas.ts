// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { Refusal, SchemaReference } from "./shared";

/**
 * The registry's verdict on a schema.
 */
export type Check = { isCompatible: boolean, summary: string, objections: { text: string, remedy: string | null, rule: string | null }[],
/**
 * The newest version and the new schema, laid out alike.
 */
before: string | null, after: string, };

export type LevelInput = { subject: string,
/**
 * `null` returns to the registry's default.
 */
level: string | null, };

export type RegisterInput = { subject: string,
/**
 * `AVRO`, `JSON` or `PROTOBUF`.
 */
format: string, text: string, references: Array<SchemaReference>, };

export type Shown = { version: number, id: number, format: string, text: string, references: Array<SchemaReference>, };

/**
 * The page of a subject.
 */
export type SubjectPage = { summary: string,
/**
 * The level that applies, and what it promises.
 */
level: string, promise: string,
/**
 * False if the level is the registry's default.
 */
hasOwnLevel: boolean,
/**
 * The numbers of all versions, ascending.
 */
versions: Array<number>, shown: Shown,
/**
 * The version that the shown one is compared with, and its text.
 */
against: number | null, againstText: string | null,
/**
 * The other subjects that have the shown schema, or refer to it.
 */
usedBy: Array<string>,
/**
 * The existing topics of this subject and of those.
 */
topics: Array<string>,
/**
 * The Schema resource that registers it.
 */
resource: string | null, refusal: Refusal | null, };

export type SubjectRow = { name: string,
/**
 * The topic that its name points to, if that exists.
 */
topic: string | null,
/**
 * The newest version, with its format and its id; `null` if it cannot be read.
 */
version: number | null, format: string | null, id: number | null, };

/**
 * The list of subjects.
 */
export type Subjects = { summary: string,
/**
 * The registry's address; `null` if the cluster has none.
 */
url: string | null,
/**
 * The index of the first row.
 */
start: number,
/**
 * The number of rows that pass the filter.
 */
total: number,
/**
 * The rows.
 */
rows: Array<SubjectRow>, };
