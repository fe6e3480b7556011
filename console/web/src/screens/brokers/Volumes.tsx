// The volumes of some nodes, with how long they last.

import type { NodeRow, VolumeRow } from "../../api/types/brokers";
import { type Column, Count, formatBytes, Name, None, Section, Table } from "../../parts";
import styles from "./brokers.module.css";
import { Fullness, nameOf, Outlook } from "./Node";

type Volume = VolumeRow & { node: NodeRow };

const size = (bytes: string | null) => (bytes === null ? <None label="not known" /> : formatBytes(bytes));

const columns: Column<Volume>[] = [
  { id: "node", header: "Node", width: 128, cell: ({ node }) => nameOf(node) },
  {
    id: "path",
    header: "Log directory",
    cell: ({ path }) => (
      <span className={styles.path} title={path}>
        <Name>{path}</Name>
      </span>
    ),
  },
  { id: "replicas", header: "Replicas", align: "end", width: 88, cell: (row) => <Count value={row.replicas} /> },
  { id: "bytes", header: "Logs", align: "end", width: 104, cell: (row) => size(row.bytes) },
  { id: "free", header: "Free", align: "end", width: 104, cell: (row) => size(row.freeBytes) },
  { id: "used", header: "Used", align: "end", width: 144, cell: (row) => <Fullness volume={row} /> },
  { id: "outlook", header: "Outlook", width: 256, cell: (row) => <Outlook volume={row} /> },
];

export function Volumes({ nodes }: { nodes: readonly NodeRow[] }) {
  const rows = nodes.flatMap((node) => node.volumes.map((volume) => ({ ...volume, node })));
  if (rows.length === 0) return null;
  return (
    <Section title="Volumes">
      <Table
        oneLine
        label="Volumes"
        columns={nodes.length === 1 ? columns.slice(1) : columns}
        rows={rows}
        rowKey={({ node, path }) => `${node.id} ${path}`}
      />
    </Section>
  );
}
