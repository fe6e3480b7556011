// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { Direction, Exact, Finding, Freshness, Headline, Page, Refusal, Series, Time, Trouble } from "./shared";

/**
 * The input of `topics/create`.
 */
export type CreateInput = { name: string,
/**
 * The text of the form's field; empty for the brokers' default.
 */
partitions: string,
/**
 * The same for the number of replicas.
 */
replicationFactor: string, values: { [key in string]: string },
/**
 * True to create a KafkaTopic, from which the operator creates the topic.
 */
asResource: boolean, };

/**
 * The input of `topics/delete`.
 */
export type DeleteInput = { topic: string, };

/**
 * The input of `topics/delete-records`.
 */
export type DeleteRecordsInput = { topic: string, range: RecordRange, };

/**
 * The input of `topics/partitions`.
 */
export type GrowInput = { topic: string,
/**
 * The new number of partitions, as the text of the form's field.
 */
partitions: string, };

/**
 * A row of `topics/<name>/partitions`.
 */
export type PartitionRow = { number: number, trouble: Trouble | null, isMoving: boolean, leader: number | null, replicas: Array<number>, inSync: Array<number>, start: Exact | null, end: Exact | null, bytes: Exact | null, };

export type ReaderRow = { group: string, hasMembers: boolean, messages: Exact | null, secondsBehind: number | null, direction: Direction, };

/**
 * The messages to delete. The values are the texts of the form's fields.
 */
export type RecordRange = { "kind": "all" } | { "kind": "before-time", time: string, } | { "kind": "before-offset", partition: string, offset: string, };

/**
 * A setting of a topic or a broker.
 */
export type Setting = { key: string,
/**
 * `null` if it is unset or sensitive.
 */
value: string | null, origin: SettingOrigin, isSensitive: boolean, documentation: string | null, };

/**
 * The source of a value, most specific first.
 */
export type SettingOrigin = "topic" | "broker" | "cluster" | "file" | "default" | "unknown";

/**
 * The input of `topics/settings`.
 */
export type SettingsInput = { topic: string,
/**
 * The new values as they were typed; `null` returns a key to the inherited value.
 */
values: { [key in string]: string | null }, };

export type SlowestReader = { group: string, secondsBehind: number | null, direction: Direction, };

/**
 * The answer to `topics`. With `internal=true` it includes the topics whose names begin with `_`.
 */
export type TopicList = { opening: Headline, page: Page<TopicRow>,
/**
 * The number of topics before the filter.
 */
unfiltered: number,
/**
 * The number of internal topics.
 */
internal: number,
/**
 * The addresses for clients.
 */
bootstrap: string,
/**
 * The reason why no topic can be created here.
 */
createRefusal: Refusal | null, freshness: Freshness, };

/**
 * The answer to `topics/<name>`.
 */
export type TopicPage = { opening: Headline, findings: Array<Finding>, name: string, id: string, partitions: number, troubledPartitions: number, replicationFactor: number,
/**
 * The offsets between the starts and the ends of its logs.
 */
messages: Exact | null, isCompacted: boolean,
/**
 * The size of one copy.
 */
bytes: Exact | null,
/**
 * The size of all replicas.
 */
storedBytes: Exact | null, messagesPerSecond: number | null, bytesPerSecond: number | null, oldest: Time | null,
/**
 * The messages per second of the last hour.
 */
history: Series | null,
/**
 * The readers that are furthest behind.
 */
readers: Array<ReaderRow>, moreReaders: number,
/**
 * Its KafkaTopic, if the operator enforces one.
 */
resource: TopicResource | null, refusals: TopicRefusals, freshness: Freshness, };

/**
 * The reasons why actions are not available, as far as they are known before a preview.
 */
export type TopicRefusals = { settings: Refusal | null, partitions: Refusal | null, delete: Refusal | null, };

export type TopicResource = { namespace: string, name: string,
/**
 * The tool that writes it, as a phrase that fits after "managed by".
 */
owner: string | null,
/**
 * The reason why the operator cannot apply it.
 */
trouble: string | null, };

export type TopicRow = { name: string, partitions: number, trouble: Trouble | null,
/**
 * The size of one copy; `null` if it is hidden or not known.
 */
bytes: Exact | null, messagesPerSecond: number | null,
/**
 * The time of the oldest message; `null` if there is none or it is not known yet.
 */
oldest: Time | null, isEmpty: boolean,
/**
 * The number of groups that read it.
 */
readers: number,
/**
 * The reader that is furthest behind.
 */
slowest: SlowestReader | null, };
