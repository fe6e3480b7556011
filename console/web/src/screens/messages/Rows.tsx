// A table of messages. Keys and values are hostile, and only ever become text nodes.

import type { MessageRow } from "../../api/types/messages";
import {
  type Column,
  Count,
  Mark,
  Name,
  None,
  type Selection,
  Soft,
  Table,
  Time,
  timeFields,
  useIsPhone,
  withParams,
} from "../../parts";
import { keyOf, placeOf } from "./formats";
import styles from "./messages.module.css";

interface RowsProps {
  rows: readonly MessageRow[];
  /** The texts that were searched for. */
  texts?: readonly string[];
  /** The row key of the open message. */
  open?: string;
  selection?: Selection;
}

export function Rows({ rows, texts = [], open, selection }: RowsProps) {
  const isPhone = useIsPhone();
  const today = timeFields(Date.now())?.date;
  const hasDates = [rows[0], rows.at(-1)].some((row) => row?.time && timeFields(row.time)?.date !== today);
  const columns: Column<MessageRow>[] = [
    {
      id: "time",
      header: "Time",
      width: (isPhone ? 104 : open ? 116 : 148) + (hasDates && !isPhone ? 88 : 0),
      cell: (row) => (
        <Soft>
          <Time at={row.time} precision={isPhone || open ? "second" : "millisecond"} />
        </Soft>
      ),
    },
    { id: "key", header: "Key", width: keyWidth(rows), cell: (row) => <Preview text={row.key} texts={texts} /> },
    { id: "value", header: "Value", phone: true, cell: (row) => <Value row={row} texts={texts} /> },
  ];
  if (rows[0]?.topic) {
    columns.splice(1, 0, {
      id: "topic",
      header: "Topic",
      width: open || isPhone ? 104 : 180,
      phone: true,
      cell: (row) => <Name>{row.topic}</Name>,
    });
  }
  if (!open) {
    columns.push(
      { id: "partition", header: "Partition", width: 84, align: "end", cell: (row) => row.partition },
      { id: "offset", header: "Offset", width: 120, align: "end", cell: (row) => <Count value={row.offset} /> },
    );
  }
  return (
    <Table
      oneLine
      label="Messages"
      {...{ columns, rows, selection }}
      rowKey={keyOf}
      rowTo={(row) => withParams({ open: placeOf(row), ...(row.topic && { of: row.topic, as: null }) })}
      current={open}
    />
  );
}

/** The messages around the open one in its partition. */
export function Neighbours({ rows, open }: { rows: readonly MessageRow[]; open: string }) {
  const columns: Column<MessageRow>[] = [
    { id: "offset", header: "Offset", width: 96, cell: (row) => <Count value={row.offset} /> },
    { id: "key", header: "Key", width: keyWidth(rows), cell: (row) => <Preview text={row.key} texts={[]} /> },
    { id: "value", header: "Value", phone: true, cell: (row) => <Value row={row} texts={[]} /> },
  ];
  return (
    <div className={styles.bare}>
      <Table
        oneLine
        label="Neighbours"
        {...{ columns, rows }}
        rowKey={placeOf}
        rowTo={(row) => withParams({ open: placeOf(row) })}
        current={open}
      />
    </div>
  );
}

/** Returns one of three widths, so that the column rarely changes while rows arrive. */
function keyWidth(rows: readonly MessageRow[]): number {
  const length = Math.max(0, ...rows.map(({ key }) => key?.length ?? 0));
  return length <= 7 ? 84 : length <= 14 ? 140 : 200;
}

function Value({ row, texts }: { row: MessageRow; texts: readonly string[] }) {
  return (
    <>
      {row.isFailed && (
        <>
          <Mark state="look">Not decoded</Mark>{" "}
        </>
      )}
      <Preview text={row.value} texts={texts} />
    </>
  );
}

/** The beginning of a key or a value, with the first text that was searched for marked. */
function Preview({ text, texts }: { text: string | null; texts: readonly string[] }) {
  if (text === null) return <None label="null" />;
  const wanted = texts.find((one) => text.includes(one));
  if (!wanted) return <Name>{withQuietKeys(text)}</Name>;
  const at = text.indexOf(wanted);
  return (
    <Name>
      {text.slice(0, at)}
      <mark>{wanted}</mark>
      {text.slice(at + wanted.length)}
    </Name>
  );
}

/** More keys than fit into a row. */
const QUIET_KEYS_MAX = 12;

/** Sets the keys of JSON in a lighter tone. They repeat in each row, and the values tell the rows apart. */
function withQuietKeys(text: string) {
  const pieces = text.split(/([{,] ?"[\w.-]{1,40}":)/);
  const rest = pieces.splice(2 * QUIET_KEYS_MAX).join("");
  return [
    ...pieces.map((piece, place) =>
      place % 2 ? (
        <span key={place} className={styles.key}>
          {piece}
        </span>
      ) : (
        piece
      ),
    ),
    rest,
  ];
}
