// The invented data that the page of parts shows.

import type { Problem } from "../../api/types/shared";
import type { FindingLike, State } from "../../parts";

export const AT = "2026-03-01T13:03:12Z";

/** Returns an hour of values around a level. */
export function wave(level: number, seed: number, slope = 0): number[] {
  const swing = (minute: number) => 0.18 * Math.sin(minute / 7 + seed) + 0.06 * Math.sin(minute * 0.9 * seed);
  return Array.from({ length: 61 }, (_, minute) =>
    Math.max(0, level * (1 + swing(minute) + (slope * (minute - 30)) / 30)),
  );
}

export const FINDINGS: FindingLike[] = [
  {
    kind: "disk-full",
    severity: "act-now",
    what: "The disk of broker 1 is full in 3 h.",
    why: "It grows by 14 GiB an hour, and 42 GiB are free.",
    remedy: "Enlarge the volume, or run `ottla balance` to move partitions away.",
  },
  {
    kind: "replicas-missing",
    severity: "look",
    what: "41 partitions have fewer in-sync replicas than assigned.",
    why: "The replicas on broker 2 are unavailable.",
    since: { at: AT, event: "when node 2 last fetched metadata" },
    remedy: "Wait. The pod is being placed on worker-4.",
    facts: [{ text: "broker 2 is fenced", asOf: AT }],
  },
];

export interface Group {
  name: string;
  behind: number;
  state: State;
  direction: string;
  hour: number[];
  lag: string;
}

export const GROUPS: Group[] = [
  {
    name: "payments",
    behind: 252_000,
    state: "look",
    direction: "falling further",
    hour: wave(9, 1, 0.8),
    lag: "184093",
  },
  {
    name: "search-index",
    behind: 22_000,
    state: "working",
    direction: "catching up",
    hour: wave(9, 2, -0.8),
    lag: "9204",
  },
  { name: "billing", behind: 0, state: "well", direction: "level", hour: wave(0, 3), lag: "0" },
];

export const MESSAGE = '{\n  "id": 9007199254740993,\n  "note": "<b>Il1 O0</b>",\n  "paid": true\n}';

export const SCHEMAS = [
  "message Order {\n  int32 id = 1;\n}",
  "message Order {\n  int64 id = 1;\n  string note = 2;\n}",
] as const;

export const PROBLEM: Problem = {
  status: 403,
  tried: "Could not read topic payments.",
  answer: "The broker does not allow you to read it.",
  remedy: "Ask an administrator for the right Read on this topic.",
  errorName: "TOPIC_AUTHORIZATION_FAILED",
  field: null,
};
