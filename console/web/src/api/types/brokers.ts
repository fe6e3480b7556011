// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { Exact, Finding, Headline, Refusal, Severity, Time } from "./shared";

/**
 * The answer to `brokers`.
 */
export type BrokerList = { opening: Headline, findings: Array<Finding>, nodes: Array<NodeRow>,
/**
 * The addresses for clients, one listener on each line; `null` if those of the nodes are meant for clients.
 */
listeners: string | null, moves: Array<MoveRow>, moreMoves: number, restarts: Array<Restart>, rebalances: Array<RebalanceRow>,
/**
 * The cost of traffic between zones; `null` with fewer than two racks.
 */
zoneCosts: ZoneCosts | null,
/**
 * The number of partitions whose preferred replica could lead, but does not.
 */
misplacedLeaders: number,
/**
 * The reason why the quorum, the volumes and the operator's work are not shown.
 */
hidden: Refusal | null,
/**
 * The reason why no leaders can be elected.
 */
refusal: Refusal | null, };

/**
 * The answer to `brokers/<id>/memory`.
 */
export type BrokerMemory = { limitBytes: Exact | null,
/**
 * Empty if the broker does not report them, or the visitor may not describe the cluster.
 */
parts: Array<MemoryRow>, };

/**
 * The answer to `brokers/<id>`.
 */
export type BrokerPage = { opening: Headline, node: NodeRow,
/**
 * The latest events about its pod and its claims.
 */
events: Array<EventRow>,
/**
 * The reason why no restart can be requested.
 */
refusal: Refusal | null, };

export type EventRow = { at: Time, isWarning: boolean, reason: string, message: string, };

/**
 * The number of partitions that a broker leads before and after an election.
 */
export type LeaderChange = { broker: number, before: number, after: number, };

export type MemoryRow = {
/**
 * The label `part` of the metrics.
 */
name: string, bytes: Exact, budgetBytes: Exact | null, refusals: Exact, };

/**
 * A partition that moves between brokers, or a replica that moves between the volumes of one broker.
 */
export type MoveRow = { topic: string, partition: number, from: Array<number>, to: Array<number>,
/**
 * The log directory that it moves to, if it stays on its broker.
 */
directory: string | null, bytes: Exact | null, };

/**
 * A broker, a controller, or both. Its counts cover the topics that the visitor may see.
 */
export type NodeRow = { id: number, isBroker: boolean,
/**
 * A word such as "Away"; `null` if it is up.
 */
absence: [Severity, string] | null,
/**
 * `null` if it does not vote, or the quorum is not known.
 */
vote: Vote | null,
/**
 * `null` if the console uses a listener that is not for clients.
 */
address: string | null, rack: string | null, leaders: number, replicas: number, outOfSync: number, volumes: Array<VolumeRow>, pod: PodRow | null, };

export type PodRow = { name: string, pool: string | null, machine: string | null, isReady: boolean, since: Time | null, trouble: string | null, restarts: number, lastExit: [string, Time] | null, isRestartRequested: boolean, };

/**
 * A KafkaRebalance.
 */
export type RebalanceRow = { name: string,
/**
 * Such as `ProposalReady`.
 */
state: string, message: string,
/**
 * The number of replicas that its proposal moves.
 */
moves: Exact | null, bytes: Exact | null, };

/**
 * A restart that runs or is due.
 */
export type Restart = { isRunning: boolean,
/**
 * The pod and the reason, or the thing that the operator waits for.
 */
text: string, since: Time | null, };

/**
 * The input of `brokers/restart`.
 */
export type RestartInput = { node: number, };

export type VolumeRow = { path: string, isCordoned: boolean, freeBytes: Exact | null,
/**
 * The share that is in use, from 0 to 1.
 */
used: number | null,
/**
 * `null` if it is offline.
 */
replicas: number | null,
/**
 * The size of its replicas, likewise.
 */
bytes: Exact | null,
/**
 * A phrase such as "full in 9 days at this pace"; `null` if there is no concern.
 */
outlook: [Severity, string] | null, };

export type Vote = "leader" | "caught-up" | "behind";

/**
 * The cost of one cause.
 */
export type ZoneCost = { cause: string,
/**
 * The bytes that cross zones; `null` for the store's requests.
 */
bytesPerSecond: number | null,
/**
 * The amount with its currency sign.
 */
perMonth: string, };

/**
 * The section "Cost of zones".
 */
export type ZoneCosts = {
/**
 * The sum in one sentence, or why there is none.
 */
summary: string, causes: Array<ZoneCost>,
/**
 * The settings that would lower the cost, largest saving first.
 */
savings: Array<ZoneSaving>,
/**
 * The cost of moves, the assumptions, and what was left out.
 */
notes: Array<string>, };

/**
 * A setting that would lower the cost. Settings stand between backticks.
 */
export type ZoneSaving = { setting: string, what: string, remedy: string, };
