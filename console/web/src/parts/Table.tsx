// Tables whose rows are all at hand, and the columns, head and rows that the windowed table shares with them.

import { Fragment, type MouseEvent, type ReactNode, useLayoutEffect, useMemo, useRef, useState } from "react";
import { navigate } from "../address";
import { useIsPhone } from "../preferences";
import { Checkbox } from "./Field";
import { Icon } from "./Icon";
import { Link } from "./Link";

export interface Column<Row> {
  /** Also the name by which the server sorts. */
  id: string;
  header: string;
  /** Leaves the header to screen readers, as for a column of buttons. */
  hideHeader?: boolean;
  cell: (row: Row) => ReactNode;
  /** In pixels, with the gap to the next column. Columns without a width share the rest; leave at least one. */
  width?: number;
  /** `end` for figures. */
  align?: "end";
  /** Makes the column sortable, and gives the direction of the first click. */
  sort?: "ascending" | "descending";
  /** Keeps the column on a phone. Where room is short, the other columns are left out from the right. */
  phone?: boolean;
}

export interface Selection {
  keys: ReadonlySet<string>;
  onChange: (keys: Set<string>) => void;
}

export interface RowsProps<Row> {
  /** The table's name for screen readers and tests. */
  label: string;
  columns: readonly Column<Row>[];
  rowKey: (row: Row) => string;
  /** The address that a row leads to. Its first cell becomes the link, and the whole row takes a click. */
  rowTo?: (row: Row) => string | undefined;
  /** The key of the row that is open. */
  current?: string | null;
  /** Adds a column of checkboxes. */
  selection?: Selection;
  /** Shown in place of a table without rows. */
  empty?: ReactNode;
}

export interface Sorting {
  /** A column's id, with `-` before it if descending. */
  sort: string;
  setSort: (sort: string) => void;
}

/** The least width of a column without one, at which a usual topic name is still legible. */
const FLEXIBLE_WIDTH_MIN = 160;

function widthOf(columns: readonly { width?: number }[]): number {
  return columns.reduce((sum, { width = FLEXIBLE_WIDTH_MIN }) => sum + width, 0);
}

/** Returns the columns that fit the element, and whether even those that must stay are too wide. */
export function useFittingColumns<Row>(columns: readonly Column<Row>[], mayDrop: boolean) {
  const ref = useRef<HTMLDivElement>(null);
  const [room, setRoom] = useState(Number.POSITIVE_INFINITY);
  const isPhone = useIsPhone();
  useLayoutEffect(() => {
    const element = ref.current;
    if (!element) return;
    const measure = () => setRoom(element.clientWidth || Number.POSITIVE_INFINITY);
    const observer = new ResizeObserver(measure);
    observer.observe(element);
    measure();
    return () => observer.disconnect();
  }, []);
  const fitting = useMemo(() => fit(columns, room, mayDrop, isPhone), [columns, room, mayDrop, isPhone]);
  return { ref, ...fitting, isPhone };
}

function fit<Row>(columns: readonly Column<Row>[], room: number, mayDrop: boolean, isPhone: boolean) {
  const stays = (column: Column<Row>, index: number) => index === 0 || column.phone;
  const shown = mayDrop && isPhone ? columns.filter(stays) : [...columns];
  const isTight = () => room < widthOf(shown);
  while (mayDrop && isTight() && !shown.every(stays)) {
    shown.splice(
      shown.findLastIndex((column, index) => !stays(column, index)),
      1,
    );
  }
  return { shown, isTight: isTight() };
}

interface HeadProps<Row> {
  columns: readonly Column<Row>[];
  sorting: Sorting;
  /** Shrinks all columns in proportion. */
  isTight?: boolean;
  selectAll?: ReactNode;
}

export function Head<Row>({ columns, sorting: { sort, setSort }, isTight, selectAll }: HeadProps<Row>) {
  return (
    <thead>
      <tr aria-rowindex={1}>
        {selectAll && <th className="tick">{selectAll}</th>}
        {columns.map((column) => {
          const { id, header } = column;
          const order = sort === id ? "ascending" : sort === `-${id}` ? "descending" : undefined;
          const nextDescends = order ? order === "ascending" : column.sort === "descending";
          const width = isTight ? `${(100 * widthOf([column])) / widthOf(columns)}%` : column.width;
          return (
            <th key={id} scope="col" aria-sort={order} data-align={column.align} style={{ width }}>
              {column.sort ? (
                <button type="button" onClick={() => setSort(nextDescends ? `-${id}` : id)}>
                  {header}
                  {order && <Icon name={order === "ascending" ? "up" : "down"} />}
                </button>
              ) : (
                <span className={column.hideHeader ? "unseen" : undefined}>{header}</span>
              )}
            </th>
          );
        })}
      </tr>
    </thead>
  );
}

/** Gives a cell that is too narrow for its text a tooltip with all of it. */
function showIfCut({ currentTarget: cell }: { currentTarget: HTMLElement }) {
  cell.title = cell.clientWidth < cell.scrollWidth ? (cell.textContent ?? "") : "";
}

interface TableRowProps<Row> extends RowsProps<Row> {
  row: Row;
  /** In a windowed table: the row's place among all rows, and whether Tab reaches its link. */
  place?: number;
  isTabStop?: boolean;
  /** True if a row with more about it follows. CSS's `:has` would restyle all rows whenever one is added. */
  isContinued?: boolean;
}

export function TableRow<Row>({
  row,
  columns,
  rowKey,
  rowTo,
  current,
  selection,
  place,
  isTabStop,
  isContinued,
}: TableRowProps<Row>) {
  const key = rowKey(row);
  const address = rowTo?.(row);
  const follow = (event: MouseEvent) => {
    const isOwnClick = !(event.target as Element).closest(
      "a, button, label, input, select, summary, dialog, [popover]",
    );
    if (address && isOwnClick && getSelection()?.isCollapsed !== false) navigate(address);
  };
  const tick = (checked: boolean) => {
    const keys = new Set(selection?.keys);
    keys[checked ? "add" : "delete"](key);
    selection?.onChange(keys);
  };
  return (
    <tr
      aria-rowindex={place === undefined ? undefined : place + 2}
      aria-current={key === current || undefined}
      data-leads={address ? true : undefined}
      data-continued={isContinued || undefined}
      onClick={follow}
    >
      {selection && (
        <td className="tick">
          <Checkbox hideLabel label={`Select ${key}`} checked={selection.keys.has(key)} onChange={tick} />
        </td>
      )}
      {columns.map((column, index) => (
        <td
          key={column.id}
          data-align={column.align}
          data-label={column.hideHeader ? undefined : column.header}
          onPointerEnter={showIfCut}
        >
          {index === 0 && address ? (
            <Link to={address} className="row-link" tabIndex={isTabStop === false ? -1 : undefined}>
              {column.cell(row)}
            </Link>
          ) : (
            column.cell(row)
          )}
        </td>
      ))}
    </tr>
  );
}

/** Returns the checkbox that selects all the given rows, if the table has a selection. */
export function selectAll<Row>({ selection, rowKey }: RowsProps<Row>, rows: readonly Row[], label: string) {
  const isAll = 0 < rows.length && rows.every((row) => selection?.keys.has(rowKey(row)));
  const change = (checked: boolean) => selection?.onChange(new Set(checked ? rows.map(rowKey) : []));
  return selection && <Checkbox hideLabel label={label} checked={isAll} onChange={change} />;
}

/** Keeps rows in the order in which they stood when the mouse came over them, until it leaves or `view` changes. */
export function useSteadyOrder<Row>(rows: readonly Row[], rowKey: (row: Row) => string, view: string) {
  const [held, setHeld] = useState<{ view: string; places: Map<string, number> }>();
  const places = held?.view === view ? held.places : undefined;
  const place = (row: Row) => places?.get(rowKey(row)) ?? rows.length;
  const hold = ({ pointerType }: { pointerType: string }) => {
    if (pointerType !== "mouse" || places) return;
    setHeld({ view, places: new Map(rows.map((row, index) => [rowKey(row), index])) });
  };
  const steady = places ? rows.toSorted((a, b) => place(a) - place(b)) : rows;
  return { steady, pointer: { onPointerMove: hold, onPointerLeave: () => setHeld(undefined) } };
}

export interface TableProps<Row> extends RowsProps<Row> {
  rows: readonly Row[];
  /** Keeps each row on one line and cuts long cells. Otherwise cells wrap. */
  oneLine?: boolean;
  /** Returns content to show across the table below a row. */
  below?: (row: Row) => ReactNode;
  /** Makes `sort` columns work. The caller sorts the rows, or the server does. */
  sorting?: Sorting;
}

/** A table of at most a few hundred rows. On a phone, without any `phone` column, each row becomes a list of facts. */
export function Table<Row>(props: TableProps<Row>) {
  const { label, columns, rows, rowKey, empty, oneLine, below, sorting = { sort: "", setSort() {} } } = props;
  const mayDrop = columns.some((column) => column.phone);
  const { ref, shown, isTight, isPhone } = useFittingColumns(columns, mayDrop);
  const { steady, pointer } = useSteadyOrder(rows, rowKey, sorting.sort);
  const isStacked = !mayDrop && 2 < columns.length && (isPhone || (oneLine && isTight));
  const layout = isStacked ? "stacked" : oneLine ? "one-line" : "wrapping";
  return (
    <div ref={ref} className="table-frame">
      {rows.length === 0 && empty ? (
        empty
      ) : (
        <table className="table" aria-label={label} data-layout={layout}>
          <Head
            columns={shown}
            sorting={sorting}
            isTight={oneLine && isTight}
            selectAll={selectAll(props, rows, "Select all")}
          />
          <tbody {...pointer}>
            {steady.map((row) => {
              const more = below?.(row);
              return (
                <Fragment key={rowKey(row)}>
                  <TableRow {...props} columns={shown} row={row} isContinued={Boolean(more)} />
                  {more && (
                    <tr className="below">
                      <td colSpan={shown.length + (props.selection ? 1 : 0)}>{more}</td>
                    </tr>
                  )}
                </Fragment>
              );
            })}
          </tbody>
        </table>
      )}
    </div>
  );
}
