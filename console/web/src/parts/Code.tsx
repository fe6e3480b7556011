// Commands, code and differences. All of it is text that others wrote, and is only ever shown as text nodes.

import type { ReactNode } from "react";
import { CopyButton } from "./Button";

export interface CodeProps {
  children: string;
  /** Says what the text is, above it. */
  label: string;
  /** Sets the keys of JSON or YAML apart from the values. The text is never parsed, so numbers stay exact. */
  language?: "json" | "yaml";
  /** More buttons beside "Copy". */
  actions?: ReactNode;
}

/** Beyond this many characters, thousands of elements would cost more than the colors give. */
const COLORED_LENGTH_MAX = 65_536;

// Each pattern consumes whole strings or lines, so that hostile text cannot make it slow.
const TOKENS = { json: /("(?:[^"\\]|\\.)*"?(?:\s?:)?)/, yaml: /^([ -]*[\w./][\w./-]*:(?=\s|$))/m };

function colored(text: string, language: CodeProps["language"]): ReactNode {
  if (!language || COLORED_LENGTH_MAX < text.length) return text;
  return text.split(TOKENS[language]).map((piece, place) =>
    place % 2 && piece.endsWith(":") ? (
      <span key={place} className="code-key">
        {piece}
      </span>
    ) : (
      piece
    ),
  );
}

function Block({ label, actions, children }: { label: string; actions: ReactNode; children: ReactNode }) {
  return (
    <figure className="code" aria-label={label}>
      <figcaption>
        <span>{label}</span>
        <span className="row gap-12">{actions}</span>
      </figcaption>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: long text scrolls, also by keyboard */}
      <pre tabIndex={0}>{children}</pre>
    </figure>
  );
}

/** A block of text with a button that copies it. */
export function Code({ children, label, language, actions }: CodeProps) {
  const buttons = (
    <>
      {actions}
      <CopyButton text={children} />
    </>
  );
  return (
    <Block label={label} actions={buttons}>
      {colored(children, language)}
    </Block>
  );
}

/** A shell command with a button that copies it. */
export function Command({ children, label = "The same on the command line" }: { children: string; label?: string }) {
  return <Code label={label}>{children}</Code>;
}

type Line = { sign: " " | "-" | "+"; text: string };

/** Bounds the comparison's table to 16 MB. Longer texts are shown as removed and added. */
const CELLS_MAX = 4_000_000;

/** Returns the lines of two texts, aligned by their longest common subsequence. */
function compare(before: string[], after: string[]): Line[] {
  // In JSON, a line gets a comma when another is added after it. That is no difference.
  const keys = (lines: string[]) => lines.map((line) => line.replace(/,$/, ""));
  const [olds, news] = [keys(before), keys(after)];
  const width = after.length + 1;
  const cells = (before.length + 1) * width;
  const common = new Uint32Array(cells <= CELLS_MAX ? cells : 0);
  const at = (i: number, j: number) => common[i * width + j] ?? 0;
  for (let i = common.length ? before.length - 1 : -1; 0 <= i; i--) {
    for (let j = after.length - 1; 0 <= j; j--) {
      common[i * width + j] = olds[i] === news[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
    }
  }
  const lines: Line[] = [];
  for (let i = 0, j = 0; i < before.length || j < after.length; ) {
    const removes = j === after.length || (i < before.length && at(i, j + 1) <= at(i + 1, j));
    const sign = olds[i] === news[j] ? " " : removes ? "-" : "+";
    lines.push({ sign, text: (sign === "-" ? before[i] : after[j]) ?? "" });
    if (sign !== "+") i++;
    if (sign !== "-") j++;
  }
  return lines;
}

/** The unchanged lines that stay around a change. */
const CONTEXT_LINES = 3;

/** Replaces each long run of unchanged lines by one that counts them. */
function fold(lines: Line[]): Line[] {
  const isNear = (place: number) =>
    lines.slice(Math.max(0, place - CONTEXT_LINES), place + CONTEXT_LINES + 1).some(({ sign }) => sign !== " ");
  const folded: Line[] = [];
  for (let place = 0; place < lines.length; ) {
    let end = place;
    while (end < lines.length && !isNear(end)) end++;
    const isLong = CONTEXT_LINES < end - place;
    end = Math.max(end, place + 1);
    folded.push(
      ...(isLong ? [{ sign: " ", text: `… ${end - place} unchanged lines` } as const] : lines.slice(place, end)),
    );
    place = end;
  }
  return folded;
}

/** Two texts line by line, without the lines far from a change. "Copy" copies the later one. */
export function Difference({ before, after, label }: { before: string; after: string; label: string }) {
  const split = (text: string) => (text ? text.replace(/\n$/, "").split("\n") : []);
  return (
    <Block label={label} actions={<CopyButton text={after} />}>
      {fold(compare(split(before), split(after))).map(({ sign, text }, place) => {
        const Tag = ({ " ": "span", "-": "del", "+": "ins" } as const)[sign];
        return (
          <Tag key={place} className="code-line" data-sign={sign === "-" ? "−" : sign}>
            {`${text}\n`}
          </Tag>
        );
      })}
    </Block>
  );
}
