// Values of settings with units: `604800000` is shown as `604800000 ms` and as 7 days. The server reads both back.

import { formatBytes, formatDuration } from "../../parts";

/** The largest 64-bit number, which Kafka uses for "no limit". */
const UNLIMITED = "9223372036854775807";

export function kindOf(key: string): "time" | "size" | undefined {
  return key.endsWith(".ms") ? "time" : key.endsWith(".bytes") ? "size" : undefined;
}

/** Returns a value in words, if its key has a unit. */
export function inWords(key: string, value: string | null): string | undefined {
  const kind = kindOf(key);
  if (!kind || value === null) return undefined;
  if (value === UNLIMITED || (value === "-1" && /^(log\.)?retention\./.test(key))) return "no limit";
  if (!/^\d+$/.test(value) || Number(value) < 1000) return undefined;
  return kind === "time" ? formatDuration(value) : formatBytes(value);
}

/** Returns a value with the unit of its key, which the forms demand. */
export function withUnit(key: string, value: string): string {
  const kind = kindOf(key);
  return kind && /^[1-9]\d*$/.test(value) ? `${value} ${kind === "time" ? "ms" : "B"}` : value;
}
