// A window into a long list that the server sorts and filters. The sort and the filter are in the address.

import { useCallback, useState } from "react";
import { type Params, type Path, useParam } from "../address";
import { useSettled } from "../parts/Field";
import { apiUrl } from "./client";
import { type Query, useApi } from "./query";
import type { Page } from "./types/shared";

export interface WindowList<Row> extends Page<Row> {
  sort: string;
  setSort: (sort: string) => void;
  filter: string;
  /** Identifies the request that the rows answer. */
  view: string;
  isLoading: boolean;
  /** Tells which rows are in sight. */
  show: (first: number, end: number) => void;
}

export interface WindowOptions<Answer, Row> {
  /** Finds the rows in the route's answer. */
  page: (answer: Answer) => Page<Row>;
  /** The order when the address names none: a column's id, with `-` before it if descending. */
  sort?: string;
  params?: Params;
  every?: number;
}

/** Windows start and end at multiples of this, so that scrolling asks once for so many rows. */
const STEP_ROWS = 50;

/** Reads the rows in sight of a `WindowTable`. `query` holds the whole answer, for the sentence and for `Loaded`. */
export function useWindow<Answer, Row>(
  path: Path,
  options: WindowOptions<Answer, Row>,
): WindowList<Row> & { query: Query<Answer> } {
  const [sort, setSort] = useParam("sort", options.sort);
  const filter = useSettled(useParam("filter")[0], 80);
  const [start, setStart] = useState(0);
  const [count, setCount] = useState(2 * STEP_ROWS);
  const show = useCallback((first: number, end: number) => {
    const from = Math.max(0, Math.floor(first / STEP_ROWS - 0.3)) * STEP_ROWS;
    setStart(from);
    setCount(Math.min(500, Math.max(2 * STEP_ROWS, Math.ceil(end / STEP_ROWS + 0.3) * STEP_ROWS - from)));
  }, []);
  const params = { ...options.params, sort, filter, start, count };
  const query = useApi<Answer>(path, params, { every: options.every, keep: true, transient: true });
  const page = query.data ? options.page(query.data) : { total: 0, start: 0, rows: [] };
  const isLoading = query.isPending || query.isPlaceholderData;
  const view = `${apiUrl(path, params)} ${isLoading}`;
  return { ...page, query, sort, setSort, filter, view, isLoading, show };
}
