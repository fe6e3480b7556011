// Reads durations as `lib/core/text/src/duration.rs` does. Both are tested with `lib/core/text/tests/durations.txt`.

/** The units in the order in which they are written: their names, their milliseconds, and their letter in ISO 8601. */
const UNITS: [string, bigint, string?][] = [
  ["w|wks?|weeks?", 604_800_000n, "w"],
  ["d|days?", 86_400_000n, "d"],
  ["h|hrs?|hours?", 3_600_000n, "h"],
  ["m|mins?|minutes?", 60_000n, "m"],
  ["s|secs?|seconds?", 1000n, "s"],
  ["ms|msecs?|millis?|milliseconds?", 1n],
];

const NUMBER = String.raw`(\d+(?:[.,]\d{1,9})?)`;
const ISO = UNITS.map(([, , letter]) => (letter ? `(?:${NUMBER}${letter})?` : ""));

/** Each form has one group for each unit. */
const FORMS = [
  UNITS.map(([names]) => `(?:${NUMBER} ?(?:${names})(?:,? (?=\\d))?)?`).join(""),
  `p${ISO.slice(0, 2).join("")}(?:t${ISO.slice(2).join("")})?`,
  String.raw`()()(\d+):(\d+):${NUMBER}`,
].map((form) => new RegExp(`^${form}$`));

/** Returns the milliseconds of a duration such as `1h30m`, `7 days` or `PT2H`, if they are a whole number. */
export function toMilliseconds(typed: string): string | undefined {
  // `M` could mean months or minutes, and `1,000` one or a thousand.
  if (/(^|\s)[^a-z\s]*M[^a-z\s]*(\s|$)/.test(typed.replace(/[A-LN-Z]/g, "x")) || /,\d{3}(?!\d)/.test(typed)) return;
  const text = typed.trim().replace(/\s+/g, " ").toLowerCase();
  const numbers = FORMS.map((form) => form.exec(text)?.slice(1)).find(Boolean) ?? [];
  const last = numbers.findLastIndex(Boolean);
  let total = 0n;
  for (const [place, [, unit]] of UNITS.entries()) {
    const [whole = "", fraction = ""] = (numbers[place] ?? "").split(/[.,]/);
    const [scaled, scale] = [BigInt(whole + fraction) * unit, 10n ** BigInt(fraction.length)];
    // Only the last number may have a fraction, and only from hours down.
    if (fraction && (place < Math.max(2, last) || scaled % scale !== 0n)) return;
    total += scaled / scale;
  }
  return last < 0 ? undefined : String(total);
}
