// A table of any length. The server sorts and filters, and the browser holds only the rows near those in sight.
//
// The table scrolls with the page, so there is no second scroll bar. Two empty rows stand in for all the others.

import { type KeyboardEvent, memo, useEffect, useLayoutEffect, useRef, useState } from "react";
import type { WindowList } from "../api/window";
import { usePreferences } from "../preferences";
import { Head, type RowsProps, selectAll, TableRow, useFittingColumns, useSteadyOrder } from "./Table";

/** Rows drawn beyond each edge of the screen. The range moves in these steps too, so most scrolling draws nothing. */
const MARGIN_ROWS = 8;

/** Browsers cut off elements at about 17 million pixels. Rows beyond that are reached by filtering or sorting. */
const HEIGHT_PX_MAX = 16_000_000;

/** While the table scrolls, only the rows that come into sight are rendered. */
const StillRow = memo(TableRow) as typeof TableRow;

/** A table of the rows of `useWindow`. With `rowTo`, the arrow keys, Page Up/Down, Home and End move among rows. */
export function WindowTable<Row>(props: RowsProps<Row> & { list: WindowList<Row> }) {
  const { list, label, rowKey, empty } = props;
  const { ref, shown, isTight, isPhone } = useFittingColumns(props.columns, true);
  const { density } = usePreferences();
  const rowHeight = isPhone ? 48 : density === "compact" ? 28 : 36;
  const total = Math.min(list.total, Math.floor(HEIGHT_PX_MAX / rowHeight));
  const body = useRef<HTMLTableSectionElement>(null);
  const [first, end] = useRowsInSight(body, rowHeight, total);
  const { show } = list;
  useEffect(() => show(first, end), [show, first, end]);
  const { steady, pointer } = useSteadyOrder(list.rows, rowKey, list.view);
  const { active, keyboard } = useRowKeys(body, rowHeight, total);
  const tabStop =
    first <= active && active < end ? active : first === 0 ? 0 : Math.min(first + MARGIN_ROWS * 2, end - 1);
  const span = shown.length + (props.selection ? 1 : 0);
  const spacer = (rows: number, key: string) =>
    0 < rows && (
      // biome-ignore lint/a11y/noAriaHiddenOnFocusable: the row has no content and takes no focus
      <tr key={key} className="spacer" aria-hidden="true">
        <td colSpan={span} style={{ height: rows * rowHeight }} />
      </tr>
    );
  const from = Math.min(end, Math.max(first, list.start));
  const present = steady.slice(Math.max(0, from - list.start), Math.max(0, end - list.start));
  return (
    <div ref={ref} className="table-frame">
      {list.total === 0 && !list.isLoading && empty ? (
        empty
      ) : (
        <table
          className="table"
          data-layout="one-line"
          aria-label={label}
          aria-rowcount={list.total + 1}
          aria-busy={list.isLoading}
        >
          <Head
            columns={shown}
            sorting={list}
            isTight={isTight}
            selectAll={selectAll(props, present, "Select those in sight")}
          />
          <tbody ref={body} {...pointer} {...keyboard}>
            {spacer(from, "before")}
            {present.map((row, index) => (
              <StillRow
                key={rowKey(row)}
                {...props}
                columns={shown}
                row={row}
                place={from + index}
                isTabStop={from + index === tabStop}
              />
            ))}
            {spacer(total - from - present.length, "after")}
          </tbody>
        </table>
      )}
    </div>
  );
}

type Body = { current: HTMLTableSectionElement | null };

/** Returns the range of rows that are on the screen or near it. */
function useRowsInSight(body: Body, rowHeight: number, total: number): [first: number, end: number] {
  const [top, setTop] = useState(0);
  const [count, setCount] = useState(0);
  useLayoutEffect(() => {
    const measure = () => {
      const above = Math.max(0, -(body.current?.getBoundingClientRect().top ?? 0) / rowHeight);
      setTop(Math.floor(above / MARGIN_ROWS) * MARGIN_ROWS);
      setCount(Math.ceil(innerHeight / rowHeight));
    };
    measure();
    // Capturing also sees a dialog that scrolls.
    addEventListener("scroll", measure, { capture: true, passive: true });
    addEventListener("resize", measure);
    return () => {
      removeEventListener("scroll", measure, { capture: true });
      removeEventListener("resize", measure);
    };
  }, [body, rowHeight, total]);
  const end = Math.min(total, top + count + 2 * MARGIN_ROWS);
  return [Math.max(0, Math.min(top, end - count) - MARGIN_ROWS), end];
}

/** Moves the focus among the rows' links. A row that is not loaded yet gets the focus when it arrives. */
function useRowKeys(body: Body, rowHeight: number, total: number) {
  const [active, setActive] = useState(0);
  const wanted = useRef<number>(undefined);
  const focusWanted = () => {
    if (wanted.current === undefined) return;
    const link = body.current?.querySelector<HTMLElement>(`[aria-rowindex="${wanted.current + 2}"] .row-link`);
    if (!link) return;
    wanted.current = undefined;
    link.focus();
  };
  useEffect(focusWanted);
  const placeOf = (target: EventTarget) => Number((target as Element).closest("tr")?.ariaRowIndex ?? 2) - 2;
  const onKeyDown = (event: KeyboardEvent) => {
    if (!(event.target as Element).matches(".row-link")) return;
    const page = Math.floor(innerHeight / rowHeight) - 2;
    const step = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, End: total, Home: -total }[event.key];
    if (!step) return;
    event.preventDefault();
    const place = Math.max(0, Math.min(total - 1, placeOf(event.target) + step));
    wanted.current = place;
    if (1 < Math.abs(step)) {
      scrollBy(0, (body.current?.getBoundingClientRect().top ?? 0) + place * rowHeight - innerHeight / 2);
    }
    focusWanted();
  };
  return {
    active,
    keyboard: { onKeyDown, onFocus: (event: { target: EventTarget }) => setActive(placeOf(event.target)) },
  };
}
