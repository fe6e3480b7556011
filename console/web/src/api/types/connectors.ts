// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { Problem, Refusal } from "./shared";

/**
 * The page of a connector.
 */
export type ConnectorPage = { connector: ConnectorRow,
/**
 * The connector itself, and then its tasks.
 */
instances: Array<Instance>, settings: Array<Setting>, editableKeys: Array<string>, revision: number,
/**
 * The resource that it comes from, such as "KafkaConnector orders-sink".
 */
resource: string | null,
/**
 * The reason why settings and offsets are left out.
 */
concealment: Refusal | null, editRefusal: Refusal | null, refusal: Refusal | null, };

/**
 * The settings to change; `null` removes one.
 */
export type ConnectorPatch = { values: Record<string, string | null>, seen: { revision: number, values: Record<string, string | null> } | null, };

export type ConnectorRow = {
/**
 * Its group of workers.
 */
connect: string, name: string,
/**
 * `source` or `sink`.
 */
kind: string, health: string, summary: string, tasks: number, runningTasks: number,
/**
 * The first line of its first error, with the root cause.
 */
error: string | null, };

/**
 * The list of connectors.
 */
export type Connectors = { summary: string,
/**
 * The number of groups of workers, and of their connectors.
 */
groups: number, count: number,
/**
 * The first connectors that have failed, whatever the table's filter is.
 */
failed: Array<ConnectorRow>,
/**
 * The groups that did not answer.
 */
problems: Array<Problem>, refusal: Refusal | null,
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
rows: Array<ConnectorRow>, };

/**
 * The input of the action.
 */
export type Control = "restart" | { "restart-task": number } | "pause" | "stop" | "resume";

export type Instance = {
/**
 * The task's id; `null` for the connector.
 */
task: number | null,
/**
 * Connect's name of its state.
 */
state: string, worker: string, error: string | null, trace: string | null, };

/**
 * A position of a connector. Both parts are JSON as text, so that no digit is lost.
 */
export type OffsetRow = { partition: string, offset: string, };

/**
 * One key of a configuration.
 */
export type Setting = { key: string,
/**
 * The value; `null` if it is hidden.
 */
value: string | null, };
