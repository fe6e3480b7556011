// Single values in running text, cells and lists: names, exact numbers, times, and a value before and after.

import { type ReactNode, useSyncExternalStore } from "react";
import { digitGroups, formatAgo, formatTime, type Instant, type Numeric, type TimeStyle } from "../format";
import { useZone } from "../preferences";
import { Icon } from "./Icon";

/** A name, key or value that somebody else chose. Direction marks in it cannot reorder the text around it. */
export function Name({ children }: { children: ReactNode }) {
  return <bdi className="name">{children}</bdi>;
}

/** Secondary text. */
export function Soft({ children }: { children: ReactNode }) {
  return <span className="soft">{children}</span>;
}

/** The place of a value that does not exist or is not known. Screen readers say the label. */
export function None({ label = "none" }: { label?: string }) {
  return (
    <span className="none" role="img" aria-label={label} title={label}>
      –
    </span>
  );
}

/** An exact whole number. The gaps between thousands are only drawn, so a copied offset is plain digits. */
export function Count({ value, unit }: { value: Numeric | null | undefined; unit?: string }) {
  if (value == null) return <None label="not known" />;
  return (
    <span className="count">
      {digitGroups(value).map((digits, place) => (
        <span key={place} className="digits">
          {digits}
        </span>
      ))}
      {unit && ` ${unit}`}
    </span>
  );
}

/** A time in the visitor's zone, which is always printed. */
export function Time({ at, ...style }: { at: Instant | null | undefined } & TimeStyle) {
  useZone();
  if (at == null) return <None label="not known" />;
  return (
    <span className="time" title={formatTime(at, { date: true, precision: "millisecond" })}>
      {formatTime(at, style)}
    </span>
  );
}

function everySecond(listener: () => void) {
  const timer = setInterval(listener, 1000);
  return () => clearInterval(timer);
}

/** The age of a time, such as "4 min ago". It keeps counting. */
export function Ago({ at }: { at: Instant | null | undefined }) {
  useZone();
  const text = useSyncExternalStore(
    everySecond,
    () => at != null && formatAgo(at, Math.ceil(Date.now() / 1000) * 1000),
  );
  if (at == null) return <None label="not known" />;
  return (
    <span className="time" title={formatTime(at, { date: true })}>
      {text}
    </span>
  );
}

/** A value before and after a change. */
export function Change({ before, after }: { before: ReactNode; after: ReactNode }) {
  return (
    <span className="change">
      <span className="soft">{before ?? <None />}</span>
      <span className="unseen"> to </span>
      <Icon name="arrow" />
      <span>{after ?? <None />}</span>
    </span>
  );
}

/** Server text in which `backticks` enclose commands and names. */
export function Prose({ children }: { children: string }) {
  const pieces = children.split(/`([^`]+)`/);
  return pieces.map((piece, place) => (place % 2 ? <code key={place}>{piece}</code> : piece));
}

/** A label with its value. `false` and null are skipped, so that a fact can depend on a condition. */
export type Fact = readonly [label: string, value: ReactNode, note?: ReactNode] | false | null | undefined;

/** Labels and values in two columns. */
export function Facts({ facts }: { facts: readonly Fact[] }) {
  return <FactList className="facts" facts={facts} />;
}

/** The three to six figures that describe a thing, side by side. */
export function Figures({ facts }: { facts: readonly Fact[] }) {
  return <FactList className="figures" facts={facts} />;
}

function FactList({ className, facts }: { className: string; facts: readonly Fact[] }) {
  return (
    <dl className={className}>
      {facts.map(
        (fact, place) =>
          fact && (
            <div key={place}>
              <dt>{fact[0]}</dt>
              <dd>
                {fact[1] ?? <None />}
                {fact[2] && <span className="fact-note"> {fact[2]}</span>}
              </dd>
            </div>
          ),
      )}
    </dl>
  );
}
