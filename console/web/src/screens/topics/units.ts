// Values of settings with units: `604800000` is shown as 7 days, and may be typed as "7 days".

import { formatBytes, formatDuration } from "../../parts";
import { toMilliseconds } from "./duration";

const SIZES = ["b", "kib", "mib", "gib", "tib"];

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

/** Returns typed text as the brokers take it. Text without a known unit is left for them to judge. */
export function toValue(key: string, typed: string): string {
  const [kind, text] = [kindOf(key), typed.trim()];
  if (kind === "time") return toMilliseconds(text) ?? text;
  const [, digits = "", name = ""] = text.toLowerCase().match(/^(\d+)\s*([a-z]+)$/) ?? [];
  const step = SIZES.indexOf(name);
  return kind && 0 <= step ? String(BigInt(digits) * 1024n ** BigInt(step)) : text;
}
