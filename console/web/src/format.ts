// Numbers, sizes, durations and times as text. Units and rounding follow `console/advice/src/words.rs`.

import { currentZone } from "./preferences";

/** A number. Those that may exceed 2^53 arrive as decimal strings and never become a JavaScript number. */
export type Numeric = string | number | bigint;

/** A time: RFC 3339 text, or milliseconds since 1970 as a number or a decimal string. */
export type Instant = string | number;

const NARROW_SPACE = "\u202f";
const SPACE = "\u00a0";

/** Returns the digits of a whole number in groups of three. */
export function digitGroups(value: Numeric): string[] {
  return String(typeof value === "number" ? Math.round(value) : value).split(/\B(?=(?:\d{3})+$)/);
}

/** Returns a whole number exactly: `9 007 199 254 740 993`. */
export function formatCount(value: Numeric): string {
  return digitGroups(value).join(NARROW_SPACE);
}

/** Returns a count with its noun: `1 partition`, `3 partitions`. */
export function plural(value: Numeric, one: string, many = `${one}s`): string {
  return `${formatCount(value)} ${String(value) === "1" ? one : many}`;
}

/** Returns a measured value, with one decimal if it is small: `0.4`, `1 204`. */
export function formatNumber(value: number): string {
  if (0 < value && value < 0.05) return "<0.1";
  return Math.abs(value) < 10 ? String(Math.round(value * 10) / 10) : formatCount(value);
}

/** Returns a size: `1.5 GiB`. */
export function formatBytes(value: Numeric): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
  const bytes = Number(value);
  const unit = units.findLastIndex((_, step) => step === 0 || 1024 ** step <= Math.abs(bytes));
  return `${formatNumber(unit === 0 ? Math.round(bytes) : bytes / 1024 ** unit)}${SPACE}${units[unit]}`;
}

/** Returns events per second: `1 204/s`. */
export function formatRate(perSecond: Numeric): string {
  return `${formatNumber(Number(perSecond))}/s`;
}

/** Returns bytes per second: `1.5 MiB/s`. */
export function formatByteRate(perSecond: Numeric): string {
  return `${formatBytes(perSecond)}/s`;
}

/** Returns a fraction from 0 to 1 as a percentage: `42%`. */
export function formatPercent(fraction: number): string {
  return `${formatNumber(fraction * 100)}%`;
}

/** Returns milliseconds in at most two units: `4 min 12 s`. */
export function formatDuration(milliseconds: Numeric): string {
  const exact = Math.max(0, Number(milliseconds));
  if (0 < exact && exact < 1000) return `${Math.ceil(exact)}${SPACE}ms`;
  const seconds = Math.round(exact / 1000);
  const two = (large: number, largeUnit: string, small: number, smallUnit: string) => {
    const rest = Math.floor((seconds % large) / small);
    const first = `${formatCount(Math.floor(seconds / large))}${SPACE}${largeUnit}`;
    return rest === 0 ? first : `${first} ${rest}${SPACE}${smallUnit}`;
  };
  if (seconds < 60) return `${seconds}${SPACE}s`;
  if (seconds < 3600) return two(60, "min", 1, "s");
  return seconds < 172_800 ? two(3600, "h", 60, "min") : two(86_400, "days", 3600, "h");
}

/** Returns a group's estimated delay, which may be off by a fifth, in one unit: "about 4 h". */
export function formatEstimate(seconds: number): string {
  if (seconds < 15) return `${Math.round(seconds)}${SPACE}s`;
  if (seconds < 120) return `about ${Math.round(seconds / 5) * 5}${SPACE}s`;
  const [size, unit] = seconds < 7200 ? [60, "min"] : seconds < 172_800 ? [3600, "h"] : [86_400, "days"];
  return `about ${formatCount(Math.round(seconds / size))}${SPACE}${unit}`;
}

/** Returns a time as milliseconds since 1970. */
export function toMillis(at: Instant): number {
  return typeof at === "number" || /^-?\d+$/.test(at) ? Number(at) : Date.parse(at);
}

// Creating a format costs about a millisecond, which a table would pay for each cell.
const formats = new Map<string, Intl.DateTimeFormat>();

/** Returns the fields of a time in the visitor's zone, or null if it lies outside the calendar. */
export function timeFields(at: Instant) {
  const date = new Date(toMillis(at));
  if (Number.isNaN(date.getTime())) return null;
  const timeZone = currentZone();
  const two = "2-digit";
  const format =
    formats.get(timeZone) ??
    new Intl.DateTimeFormat("en-GB", {
      ...{ year: "numeric", month: two, day: two, hour: two, minute: two, second: two, fractionalSecondDigits: 3 },
      ...{ timeZone, timeZoneName: "short", hourCycle: "h23" },
    });
  formats.set(timeZone, format);
  const part = Object.fromEntries(format.formatToParts(date).map(({ type, value }) => [type, value]));
  const minute = `${part.hour}:${part.minute}`;
  const second = `${minute}:${part.second}`;
  const millisecond = `${second}.${part.fractionalSecond}`;
  return { date: `${part.year}-${part.month}-${part.day}`, minute, second, millisecond, zone: `${part.timeZoneName}` };
}

export interface TimeStyle {
  precision?: "minute" | "second" | "millisecond";
  /** Shows the date even if it is today's. */
  date?: boolean;
}

/** Returns `14:03:12 UTC`, with the date unless it is today's. A producer may set any timestamp; it is then a number. */
export function formatTime(at: Instant, { precision = "second", date = false }: TimeStyle = {}): string {
  const fields = timeFields(at);
  if (!fields) return `${at}${SPACE}ms`;
  const day = date || fields.date !== timeFields(Date.now())?.date ? `${fields.date} ` : "";
  return `${day}${fields[precision]}${SPACE}${fields.zone}`;
}

/** Returns `4 min ago` or `in 2 h`, in one unit. */
export function formatAgo(at: Instant, now = Date.now()): string {
  const elapsed = now - toMillis(at);
  if (Number.isNaN(elapsed)) return String(at);
  if (Math.abs(elapsed) < 2000) return "just now";
  const [largest] = formatDuration(Math.abs(elapsed)).split(" ");
  return elapsed < 0 ? `in ${largest}` : `${largest} ago`;
}
