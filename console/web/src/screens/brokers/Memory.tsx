// A broker's memory limit, and what uses it.

import type { BrokerMemory, MemoryRow } from "../../api/types/brokers";
import {
  type Column,
  Count,
  formatBytes,
  formatPercent,
  Loaded,
  Meter,
  None,
  Section,
  Table,
  useApi,
} from "../../parts";

const USES = new Map([
  ["connections", "Connections"],
  ["stalled", "Slow or waiting connections"],
  ["send_buffers", "Unsent bytes in sockets"],
  ["requests", "Requests from clients"],
  ["node_requests", "Requests from other nodes"],
  ["responses", "Responses and waiting fetches"],
  ["backlog", "Requests that wait for a disk or a service"],
  ["replication", "Replication"],
  ["fetch_sessions", "Fetch sessions"],
  ["compaction", "Compaction"],
  ["decompression", "Decompression"],
  ["groups", "Groups and their offsets"],
  ["producers", "Idempotent producers"],
  ["transactions", "Transactions"],
  ["queues", "Share groups"],
  ["meters", "Quotas and clients' metrics"],
  ["store", "Tiered storage and diskless topics"],
  ["partitions", "Partitions"],
]);

const columns: Column<MemoryRow>[] = [
  { id: "name", header: "Used for", cell: (row) => USES.get(row.name) ?? row.name },
  { id: "bytes", header: "In use", align: "end", width: 104, phone: true, cell: (row) => formatBytes(row.bytes) },
  {
    id: "budget",
    header: "Budget",
    align: "end",
    width: 104,
    cell: (row) => (row.budgetBytes === null ? <None label="no budget" /> : formatBytes(row.budgetBytes)),
  },
  { id: "share", header: "Of its budget", align: "end", width: 160, cell: (row) => <Share row={row} /> },
  {
    id: "refusals",
    header: "Refusals since start",
    align: "end",
    width: 176,
    cell: (row) => <Count value={row.refusals} />,
  },
];

export function Memory({ id }: { id: string }) {
  const query = useApi<BrokerMemory>(["brokers", id, "memory"], {}, { every: 5 });
  return (
    <Loaded query={query}>
      {({ limitBytes, parts }) =>
        0 < parts.length && (
          <Section title="Memory" note={limitBytes === null ? "no limit" : `limited to ${formatBytes(limitBytes)}`}>
            <Table label="Memory" columns={columns} rows={parts} rowKey={(row) => row.name} />
          </Section>
        )
      }
    </Loaded>
  );
}

function Share({ row }: { row: MemoryRow }) {
  if (row.budgetBytes === null) return <None label="no budget" />;
  const share = Number(row.bytes) / Number(row.budgetBytes);
  return (
    <Meter value={Math.min(share, 1)} state={0.9 < share ? "look" : "well"}>
      {formatPercent(share)}
    </Meter>
  );
}
