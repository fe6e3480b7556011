// How things stand: the sentence that opens a screen, the findings below it, and the marks of states.

import type { ReactNode } from "react";
import type { Instant } from "../format";
import { Icon } from "./Icon";
import { Details } from "./Layout";
import { Prose, Time } from "./Value";

/** The severities of `console/advice`, and two states that are no finding. */
export type State = "act-now" | "look" | "unknown" | "note" | "working" | "well";

const WORDS: Record<State, string> = {
  "act-now": "Act now",
  look: "Look",
  unknown: "Unknown",
  note: "Note",
  working: "Working",
  well: "Well",
};

/** A state as a shape and a word, never as a color alone. `well` is plain ink. */
export function Mark({ state, children }: { state: State; children?: ReactNode }) {
  return (
    <span className="mark" data-state={state}>
      {state !== "well" && <Icon name={state} />}
      <span>{children ?? WORDS[state]}</span>
    </span>
  );
}

export interface SentenceProps {
  /** The text from `console/advice`, unchanged. */
  children: string;
  /** One or two plain sentences below it. */
  detail?: ReactNode;
  /** The page's buttons. */
  actions?: ReactNode;
}

/** Above this many characters, a sentence would take more than two lines at full size. */
const SHORT_LENGTH_MAX = 80;

/** Sets a short first sentence above the rest, and makes a line break after a colon rather than elsewhere. */
function Clauses({ text }: { text: string }) {
  const [, first = text, rest] = text.match(/^(.{12,64}?\.) (.{12,})$/) ?? text.match(/^(.{12,56}?:) (.{12,})$/) ?? [];
  const hasSequel = first.endsWith(".");
  const isLong = SHORT_LENGTH_MAX < (hasSequel ? first : text).length;
  return (
    <p className="sentence" data-long={isLong || undefined} data-testid="sentence">
      <span className="clause">{withUnits(first)}</span>
      {rest && (
        <>
          {" "}
          <span className={hasSequel ? "sequel" : "clause"}>{withUnits(rest)}</span>
        </>
      )}
    </p>
  );
}

/** Keeps each number on one line with the unit or noun after it. */
function withUnits(text: string): ReactNode {
  return text.split(/(?<=^| )(\d[\d.:]{0,8} [A-Za-z/]{1,10}\b)/).map((piece, place) =>
    place % 2 ? (
      <span key={place} className="together">
        {piece}
      </span>
    ) : (
      piece
    ),
  );
}

/** The sentence that opens a screen. */
export function Sentence({ children, detail, actions }: SentenceProps) {
  return (
    <div className="opening">
      <div className="stack gap-12">
        <Clauses text={children} />
        {detail && <p className="text soft">{typeof detail === "string" ? <Prose>{detail}</Prose> : detail}</p>}
      </div>
      {actions && <div className="row gap-8">{actions}</div>}
    </div>
  );
}

/** A finding of `console/advice`. */
export interface FindingLike {
  kind?: string;
  severity: State;
  what: string;
  since?: { at: Instant; event: string } | null;
  why: string;
  remedy: string;
  facts?: readonly { text: string; asOf: Instant }[];
  moreFacts?: number;
}

export interface FindingsProps<F> {
  findings: readonly F[];
  /** The page's sentence. A finding that says the same does not repeat it. */
  sentence?: string;
  /** Returns the buttons and links that carry out a finding's remedy. */
  actions?: (finding: F) => ReactNode;
}

/** The findings of a report, worst first. Renders nothing if there are none. */
export function Findings<F extends FindingLike>({ findings, sentence, actions }: FindingsProps<F>) {
  if (findings.length === 0) return null;
  return (
    <ul className="findings" aria-label="Findings">
      {findings.map((finding, place) => (
        // The text holds live figures. As a key it would close the open facts and dialogs at every update.
        <li key={`${finding.kind}-${findings.slice(0, place).filter(({ kind }) => kind === finding.kind).length}`}>
          <Mark state={finding.severity} />
          <Finding finding={finding} isSaid={sentence?.includes(finding.what)} actions={actions?.(finding)} />
        </li>
      ))}
    </ul>
  );
}

function Finding({ finding, isSaid, actions }: { finding: FindingLike; isSaid?: boolean; actions: ReactNode }) {
  const { what, why, since, remedy, facts = [], moreFacts = 0 } = finding;
  return (
    <div className="stack gap-8">
      <div>
        {!isSaid && <p className="text strong">{what}</p>}
        <p className={isSaid ? "text" : "text soft"}>
          <Prose>{why}</Prose>
          {since && (
            <>
              {" "}
              Since <Time at={since.at} />, {since.event}.
            </>
          )}
        </p>
      </div>
      <div className="row align-baseline remedies">
        <p className="text remedy">
          <Icon name="arrow" />
          <span>
            <Prose>{remedy}</Prose>
          </span>
        </p>
        {actions}
      </div>
      {0 < facts.length && (
        <Details summary={`Facts (${facts.length + moreFacts})`}>
          <ul className="evidence">
            {facts.map(({ text, asOf }) => (
              <li key={text}>
                <span>{text}</span>
                <span className="soft">
                  as of <Time at={asOf} />
                </span>
              </li>
            ))}
            {0 < moreFacts && <li className="soft">and {moreFacts} more</li>}
          </ul>
        </Details>
      )}
    </div>
  );
}

/** One statement with a state, such as a consequence of an action or the end of a search. */
export function Notice({
  state = "note",
  children,
  actions,
}: {
  state?: State;
  children: ReactNode;
  actions?: ReactNode;
}) {
  return (
    <div className="notice" data-state={state}>
      {state !== "well" && <Icon name={state} />}
      <div className="notice-text">
        {(state === "act-now" || state === "look") && <span className="unseen">Warning: </span>}
        {typeof children === "string" ? <Prose>{children}</Prose> : children}
      </div>
      {actions && <div className="row gap-8">{actions}</div>}
    </div>
  );
}
