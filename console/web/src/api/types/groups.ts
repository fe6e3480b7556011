// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { Direction, Exact, Freshness, Page, Problem, Refusal, Report, Series, Time } from "./shared";

/**
 * The groups in sight.
 */
export type GroupList = { sentence: string, freshness: Freshness,
/**
 * The reason why some groups may be missing.
 */
gap: Problem | null,
/**
 * The number of groups before filtering.
 */
count: number, page: Page<GroupRow>, };

/**
 * One group.
 */
export type GroupPage = { advice: Report,
/**
 * True if further causes may show in a few seconds.
 */
isStillWatching: boolean,
/**
 * The command that prints the same advice.
 */
command: string, offers: Array<Offer>,
/**
 * The first unread message of the partition that is stuck, or that has waited longest without a reader.
 */
nextMessage: MessagePlace | null,
/**
 * `classic`, `consumer`, `share` or `streams`.
 */
kind: string | null,
/**
 * Kafka's name of its state.
 */
state: string, lag: Exact | null, secondsBehind: number | null, readPerSecond: number | null, writtenPerSecond: number | null,
/**
 * The seconds behind in the last hour.
 */
history: Series | null,
/**
 * The last time at which the console saw it with members, if it has none now.
 */
hadMembersAt: Time | null,
/**
 * The time of the latest rebalance, and its cause as a clause; `null` if the coordinator does not tell this visitor.
 */
lastRebalance: [Time, string] | null, memberCount: number, members: Array<MemberRow>,
/**
 * The members that have left in the last half minute.
 */
formerMembers: Array<MemberRow>, topics: Array<string>,
/**
 * The longest wait first.
 */
partitions: Page<PartitionRow>, };

/**
 * The reasons why the visitor cannot use the page's buttons.
 */
export type GroupRights = { moveRefusal: Refusal | null, deleteRefusal: Refusal | null, };

export type GroupRow = { id: string,
/**
 * `classic`, `consumer`, `share` or `streams`; or the protocol of a group that reads no topics, such as `connect`.
 */
kind: string, hasMembers: boolean,
/**
 * `null` if the group has committed nothing.
 */
direction: Direction | null, lag: Exact | null, secondsBehind: number | null,
/**
 * The seconds behind in the last hour.
 */
history: Series | null, topics: Array<string>, moreTopics: number, };

/**
 * The pod that has a member's address now.
 */
export type MemberPod = { namespace: string, name: string,
/**
 * The workload that replaces it, such as `deployment/billing`.
 */
workload: string | null,
/**
 * The reason why it is not ready.
 */
trouble: string | null, restarts: number,
/**
 * The reason and the time of its last restart.
 */
lastExit: [string, Time] | null, };

/**
 * A member.
 */
export type MemberRow = { id: string, clientId: string,
/**
 * The address that it connects from.
 */
host: string,
/**
 * The number of partitions that it is assigned.
 */
partitions: number, pod: MemberPod | null, };

/**
 * The place of a message.
 */
export type MessagePlace = { topic: string, partition: number, offset: Exact, };

/**
 * The table of before and after.
 */
export type MoveDetails = {
/**
 * The time that a phrase stands for, in full.
 */
time: string | null,
/**
 * The largest move first.
 */
rows: Array<MoveRow>, moreRows: number, };

/**
 * The form.
 */
export type MoveInput = { group: string,
/**
 * `null` for all partitions in which the group has an offset.
 */
topic: string | null,
/**
 * The number of a partition; empty for all partitions of the topic.
 */
partition: string, to: MoveTo,
/**
 * A time phrase or a whole number, as `to` needs it.
 */
value: string, };

export type MoveRow = { topic: string, partition: number, before: Exact | null, after: Exact | null,
/**
 * The messages that are skipped, or read again if negative.
 */
shift: Exact | null, };

export type MoveTo = "time" | "earliest" | "latest" | "shift" | "offset" | "past";

/**
 * A remedy that the page offers as a button, by the kind of its finding.
 */
export type Offer = { "kind": "deleted-unread", topic: string, key: string, value: string, } | { "kind": "open-transaction", place: MessagePlace, } | { "kind": "quota", name: string | null, };

export type PartitionRow = { topic: string, partition: number, committed: Exact | null,
/**
 * The offset of the first unread message.
 */
next: Exact | null, end: Exact | null, lag: Exact | null, secondsBehind: number | null, isBehind: boolean,
/**
 * The client ids of the members that it is assigned to. Only a share group has several.
 */
readers: Array<string>, };
