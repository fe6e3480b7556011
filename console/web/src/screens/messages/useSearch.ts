// Runs a search or a live tail, and keeps its rows. Unmounting closes the request, which stops the reading.

import { useEffect, useState, useSyncExternalStore } from "react";
import type { MessageRow, SearchHead, SearchQuery, SearchStep } from "../../api/types/messages";
import type { Problem } from "../../api/types/shared";
import { postLines, problemOf } from "../../parts";
import { keyOf } from "./formats";

/** The rows of a search, and of a live tail, whose table is drawn again twice a second. Older ones are dropped. */
const ROWS_MAX = { search: 500, live: 200 };

/** The wait before a live tail connects again. */
const RECONNECT_MS = 1000;

export interface Results {
  head?: SearchHead;
  step?: SearchStep;
  rows: MessageRow[];
  /** The rows that a search has dropped from the top. */
  dropped: number;
  /** Why the request has failed. */
  problem?: Problem;
  /** The request is open, or will be again. */
  isRunning: boolean;
}

function withSteps(results: Results, steps: SearchStep[], isLive: boolean): Results {
  let { head, step, rows, dropped } = results;
  for (step of steps) {
    head = step.head ?? head;
    if (step.hits.length === 0) continue;
    const fresh = new Set(step.hits.map(keyOf));
    const known = rows.filter((row) => !fresh.has(keyOf(row)));
    rows = isLive ? [...step.hits, ...known].slice(0, ROWS_MAX.live) : [...known, ...step.hits];
    dropped += Math.max(0, rows.length - ROWS_MAX.search);
    rows = rows.slice(-ROWS_MAX.search);
  }
  return { head, step, rows, dropped, isRunning: results.isRunning && (step?.state ?? "running") === "running" };
}

function onVisibility(listener: () => void) {
  document.addEventListener("visibilitychange", listener);
  return () => document.removeEventListener("visibilitychange", listener);
}

/** The query must stay the same while the component is mounted. */
export function useSearch({ line, format }: Omit<SearchQuery, "cursor">, isLive: boolean) {
  const [results, setResults] = useState<Results>({ rows: [], dropped: 0, isRunning: true });
  const [position] = useState<{ cursor: string | null }>({ cursor: null });
  // A browser has six connections to a host, so a hidden tab gives up its tail.
  const isHidden = useSyncExternalStore(onVisibility, () => isLive && document.hidden);
  const isOpen = results.isRunning && !isHidden;
  useEffect(() => {
    if (!isOpen) return;
    const request = new AbortController();
    const path = isLive ? "messages/live" : "messages/search";
    const read = async () => {
      const query: SearchQuery = { line, format, cursor: position.cursor };
      let last: SearchStep | undefined;
      for await (const steps of postLines<SearchStep>(path, query, request.signal)) {
        if (request.signal.aborted || steps.length === 0) continue;
        last = steps.at(-1);
        position.cursor = last?.cursor ?? null;
        setResults((before) => withSteps(before, steps, isLive));
      }
      if (!isLive && (last?.state ?? "running") === "running")
        throw new Error("The answer ended before the search did.");
    };
    (async () => {
      for (let isAgain = true; isAgain && !request.signal.aborted; ) {
        const problem = await read().then(() => undefined, problemOf);
        isAgain = isLive && (!problem || problem.status === 0 || 500 <= problem.status);
        if (problem && !request.signal.aborted) setResults((before) => ({ ...before, problem, isRunning: isAgain }));
        if (problem && isAgain) await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
      }
    })();
    return () => request.abort();
  }, [isOpen, line, format, isLive, position]);
  const stop = () => setResults((before) => ({ ...before, isRunning: false }));
  const goOn = () => setResults((before) => ({ ...before, problem: undefined, isRunning: true }));
  return { ...results, stop, goOn };
}
