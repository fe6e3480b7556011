// The offsets of a group before and after a move.

import type { MoveDetails, MoveRow } from "../../api/types/groups";
import { type Column, Count, Name, None, plural, Soft, Table, Text } from "../../parts";

function effect({ shift }: MoveRow) {
  if (shift === null) return <None />;
  if (shift === "0") return <Soft>stays</Soft>;
  return shift.startsWith("-") ? <Count value={shift.slice(1)} unit="again" /> : <Count value={shift} unit="skipped" />;
}

const offset = (value: string | null) => (value === null ? <None /> : <Count value={value} />);

const columns: Column<MoveRow>[] = [
  { id: "partition", header: "Partition", cell: (row) => <Name>{`${row.topic}-${row.partition}`}</Name> },
  { id: "before", header: "Before", phone: true, align: "end", cell: (row) => offset(row.before) },
  { id: "after", header: "After", phone: true, align: "end", cell: (row) => offset(row.after) },
  { id: "effect", header: "Messages", phone: true, align: "end", cell: effect },
];

export function MoveTable({ details: { rows, moreRows } }: { details: MoveDetails }) {
  return (
    <>
      <Table
        label="Offsets before and after"
        columns={columns}
        rows={rows}
        rowKey={(row) => `${row.topic}-${row.partition}`}
      />
      {0 < moreRows && (
        <Text soft small>
          And {plural(moreRows, "partition")} with smaller moves.
        </Text>
      )}
    </>
  );
}
