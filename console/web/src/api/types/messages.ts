// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { Exact, Problem, Refusal, Time } from "./shared";

export type DraftPart = {
/**
 * `avro`, `protobuf` and `json-schema` all stand for "with a schema". `null` stands for the topic's schema if it has one,
 * and otherwise for text. An empty key is then no key.
 */
format: Encoding | null, text: string, };

/**
 * A format of keys and values.
 */
export type Encoding = "null" | "text" | "json" | "avro" | "protobuf" | "json-schema" | "message-pack" | "int32" | "int64" | "kafka" | "hex";

/**
 * How an export stands.
 */
export type ExportProgress = { exported: number,
/**
 * The messages among them that are written as bytes, because they could not be decoded.
 */
undecoded: number, isComplete: boolean, problem: Problem | null, };

/**
 * The form.
 */
export type MessageDraft = { topic: string,
/**
 * Empty to choose by the key.
 */
partition: string, key: DraftPart, value: DraftPart, headers: Array<[string, DraftPart]>,
/**
 * The partition and the offset of the message whose schemas are used.
 */
like: [number, Exact] | null, };

/**
 * A message in a list.
 */
export type MessageRow = { partition: number, offset: Exact,
/**
 * `null` if the producer has set none.
 */
time: Time | null,
/**
 * The beginning of the key; `null` if it is null.
 */
key: string | null,
/**
 * The beginning of the value, or the part that was searched for; `null` if it is null.
 */
value: string | null,
/**
 * The value could not be decoded.
 */
isFailed: boolean,
/**
 * Its topic, if several are followed.
 */
topic: string | null, };

export type MessageSelection = { topic: string,
/**
 * Such as `3:4711`.
 */
places: Array<string>, to: string, };

export type OpenMessage = { partition: number, offset: Exact, time: Time | null,
/**
 * The broker has set the time, not the producer.
 */
isAppendTime: boolean,
/**
 * It belongs to a committed transaction.
 */
isTransactional: boolean,
/**
 * The codec of its batch.
 */
compression: string, key: Piece, value: Piece, headers: Array<[string, Piece]>,
/**
 * The headers that are not listed.
 */
moreHeaders: number, };

/**
 * The answer to `one?topic=`, with `partition` and `offset`, or without them for the newest message.
 */
export type Opened = {
/**
 * The first message at or after the offset; `null` if there is none.
 */
message: OpenMessage | null,
/**
 * The message among those around it in its partition, newest first.
 */
neighbours: Array<MessageRow>,
/**
 * Why the visitor cannot send to this topic.
 */
sendRefusal: Refusal | null, };

/**
 * The key, the value or a header's value of an open message.
 */
export type Piece = { format: Encoding, text: string,
/**
 * The text is only the beginning.
 */
isCut: boolean, isJson: boolean,
/**
 * Why it is not shown in the format that it seems to have.
 */
failure: string | null,
/**
 * A mask applies, so its bytes are not available.
 */
isMasked: boolean,
/**
 * Its size in bytes; `null` if it is null or masked.
 */
size: number | null,
/**
 * Its first bytes in hexadecimal.
 */
hex: string,
/**
 * The Avro type or the Protobuf message.
 */
typeName: string | null, schema: PieceSchema | null, };

/**
 * The schema that a key or a value names.
 */
export type PieceSchema = { id: string,
/**
 * `null` if the registry does not have it, or does not answer.
 */
text: string | null,
/**
 * A subject of this topic that has it, and the version there.
 */
subject: [string, number] | null, };

/**
 * How the line was understood.
 */
export type SearchHead = { terms: Array<SearchTerm>,
/**
 * The texts that are searched for.
 */
texts: Array<string>, isMasked: boolean, isOldestFirst: boolean,
/**
 * Why the visitor cannot send to this topic.
 */
sendRefusal: Refusal | null, };

export type SearchLead = { label: string, line: string, };

/**
 * The request for a search or a live tail.
 */
export type SearchQuery = { line: string,
/**
 * Overrules the format of values.
 */
format: Encoding | null,
/**
 * The cursor of the last step, to go on from there.
 */
cursor: string | null, };

export type SearchState = "running" | "complete" | "enough" | "stopped";

/**
 * One line of the stream.
 */
export type SearchStep = {
/**
 * Only in the first step.
 */
head: SearchHead | null,
/**
 * The hits since the last step, in the order of the search.
 */
hits: Array<MessageRow>, state: SearchState, sentence: string, detail: string,
/**
 * The share of the offsets that has been searched, from 0 to 1.
 */
share: number,
/**
 * The bytes that this request has fetched.
 */
bytes: Exact,
/**
 * The time up to which all partitions have been searched.
 */
reached: Time | null,
/**
 * Where to go on; `null` if nothing is left.
 */
cursor: string | null,
/**
 * The first message that could not be checked, and why.
 */
unchecked: string | null,
/**
 * Why a partition could not be read.
 */
problem: Problem | null,
/**
 * Other searches that may find what this one has not.
 */
leads: Array<SearchLead>, };

/**
 * A term in words, and the CEL that it stands for.
 */
export type SearchTerm = {
/**
 * The words.
 */
label: string,
/**
 * The CEL.
 */
cel: string, };

/**
 * The topics whose names contain what was typed, those that begin with it first.
 */
export type TopicNames = { names: Array<string>,
/**
 * The sentence before any search.
 */
sentence: string, };
