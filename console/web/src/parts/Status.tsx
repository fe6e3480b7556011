// The states in which a page has no content, or old content: loading, empty, failed, and stale.

import { type ReactNode, useRef } from "react";
import { problemOf } from "../api/client";
import type { Query } from "../api/query";
import type { Problem as ProblemShape } from "../api/types/shared";
import { formatTime } from "../format";
import { Button, CopyButton } from "./Button";
import { Icon } from "./Icon";
import { Notice } from "./Sentence";
import { Ago, Prose } from "./Value";

/** Says why there is nothing, and offers the next step: buttons in `actions`, a command or YAML as children. */
export function Empty({
  title,
  text,
  actions,
  children,
}: {
  title: string;
  text?: ReactNode;
  actions?: ReactNode;
  children?: ReactNode;
}) {
  return (
    <div className="empty">
      <div>
        <p className="text strong">{title}</p>
        {text && <p className="text soft">{typeof text === "string" ? <Prose>{text}</Prose> : text}</p>}
      </div>
      {actions && <div className="row gap-8">{actions}</div>}
      {children}
    </div>
  );
}

export interface ProblemProps {
  /** Either a problem from the server, or anything that was thrown. */
  problem?: ProblemShape;
  error?: unknown;
  onRetry?: () => void;
}

/** Shows the attempt, the cluster's answer and the remedy. */
export function Problem({ error, problem = problemOf(error), onRetry }: ProblemProps) {
  const { tried, answer, remedy, errorName } = problem;
  const report = [tried, answer, remedy, errorName, location.href, formatTime(Date.now(), { date: true })];
  return (
    <div className="problem">
      <Icon name="look" />
      <div className="stack gap-4">
        <div className="stack gap-4" role="alert">
          <p className="strong">{tried}</p>
          <p>
            <Prose>{answer}</Prose>
          </p>
          <p>
            <Prose>{remedy}</Prose>
          </p>
        </div>
        <div className="row gap-16">
          {onRetry && (
            <Button kind="quiet" small onClick={onRetry}>
              Try again
            </Button>
          )}
          <CopyButton text={report.filter(Boolean).join("\n")}>Copy for a colleague</CopyButton>
          {errorName && (
            <span className="small soft">
              <span className="name">{errorName}</span>
            </span>
          )}
        </div>
      </div>
    </div>
  );
}

/** Appears only if loading takes long, so that a quick page does not flicker. */
export function Loading({ children = "Asking the cluster…" }: { children?: ReactNode }) {
  return (
    <p className="loading" role="status" aria-busy="true">
      {children}
    </p>
  );
}

/**
 * Renders a query's answer. Before the first answer it shows `Loading` or the `Problem`. After a later failure the last
 * answer stays, in grey and with its age. It adds no box: the children take the gaps of the `Page` or `Stack` around it.
 */
export function Loaded<T>({ query, children }: { query: Query<T>; children: (answer: T) => ReactNode }) {
  const { data, dataUpdatedAt } = query;
  // Without an answer, a query forgets its error while it tries again.
  const error = useLastError(query);
  if (data === undefined) return error ? <Problem error={error} onRetry={() => query.refetch()} /> : <Loading />;
  const problem = error ? problemOf(error) : undefined;
  return (
    <>
      {problem && (
        <div role="alert">
          <Notice state="look">
            <strong>
              This was read{" "}
              <span aria-live="off">
                <Ago at={dataUpdatedAt} />
              </span>
              .
            </strong>{" "}
            <Prose>{`${problem.tried} ${problem.answer} ${problem.remedy}`}</Prose>
          </Notice>
        </div>
      )}
      <div className={problem ? "stale" : "fresh"}>{children(data)}</div>
    </>
  );
}

function useLastError({ error, errorUpdatedAt, isPending }: Query<unknown>) {
  const last = useRef(error);
  if (error || !isPending || errorUpdatedAt === 0) last.current = error;
  return last.current;
}
