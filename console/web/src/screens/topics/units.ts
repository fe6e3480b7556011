// Values of settings with units: `604800000` is shown as 7 days, and may be typed as "7 days".

import { formatBytes, formatDuration } from "../../parts";

const UNITS: Record<"time" | "size", [RegExp, bigint][]> = {
  time: [
    [/^ms$/, 1n],
    [/^(s|sec|seconds?)$/, 1000n],
    [/^(m|min|minutes?)$/, 60_000n],
    [/^(h|hours?)$/, 3_600_000n],
    [/^(d|days?)$/, 86_400_000n],
    [/^(w|weeks?)$/, 604_800_000n],
  ],
  size: ["b", "kib", "mib", "gib", "tib"].map((unit, step) => [new RegExp(`^${unit}$`), 1024n ** BigInt(step)]),
};

/** The largest 64-bit number, which Kafka uses for "no limit". */
const UNLIMITED = "9223372036854775807";

export function kindOf(key: string): keyof typeof UNITS | undefined {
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
  const kind = kindOf(key);
  const [, digits = "", name = ""] =
    typed
      .trim()
      .toLowerCase()
      .match(/^(\d+)\s*([a-z]+)$/) ?? [];
  const unit = kind && UNITS[kind].find(([pattern]) => pattern.test(name));
  return unit ? String(BigInt(digits) * unit[1]) : typed.trim();
}
