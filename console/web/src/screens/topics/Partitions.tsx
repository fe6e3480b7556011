// The partitions of a topic, troubled ones first, and the form that adds some.

import { useState } from "react";
import type { Page } from "../../api/types/shared";
import type { GrowInput, PartitionRow, TopicPage } from "../../api/types/topics";
import {
  ActionDialog,
  type Column,
  Count,
  formatBytes,
  formatCount,
  Loaded,
  Mark,
  None,
  Opener,
  plural,
  Row,
  Soft,
  Text,
  TextField,
  to,
  useWindow,
  WindowTable,
} from "../../parts";
import { TroubleMark } from "./TroubleMark";

const columns: Column<PartitionRow>[] = [
  { id: "number", header: "Partition", sort: "ascending", width: 104, cell: (row) => row.number },
  {
    id: "state",
    header: "State",
    sort: "ascending",
    width: 160,
    phone: true,
    cell: ({ trouble, isMoving }) =>
      trouble ? (
        <TroubleMark trouble={trouble} />
      ) : isMoving ? (
        <Mark state="working">Moving</Mark>
      ) : (
        <Soft>In sync</Soft>
      ),
  },
  { id: "leader", header: "Leader", sort: "ascending", width: 96, phone: true, cell: (row) => row.leader ?? <None /> },
  { id: "replicas", header: "Replicas", cell: (row) => row.replicas.join(", ") },
  {
    id: "in-sync",
    header: "In sync",
    cell: (row) => row.replicas.filter((id) => row.inSync.includes(id)).join(", ") || <None />,
  },
  { id: "start", header: "Start offset", align: "end", width: 168, cell: (row) => <Count value={row.start} /> },
  {
    id: "end",
    header: "End offset",
    sort: "descending",
    align: "end",
    width: 168,
    cell: (row) => <Count value={row.end} />,
  },
  {
    id: "size",
    header: "Size",
    sort: "descending",
    align: "end",
    width: 112,
    cell: ({ bytes }) => (bytes === null ? <None label="not known" /> : formatBytes(bytes)),
  },
];

export function Partitions({ topic }: { topic: TopicPage }) {
  const { name, partitions, troubledPartitions: troubled } = topic;
  const page = (answer: Page<PartitionRow>) => answer;
  const list = useWindow(["topics", name, "partitions"], { page, sort: "state", every: 5 });
  return (
    <>
      <Row spread>
        <Text soft>
          {0 < troubled &&
            `A leader or a replica is missing in ${formatCount(troubled)} of ${plural(partitions, "partition")}.`}
        </Text>
        <Opener forbidden={topic.refusals.partitions} dialog={(close) => <Grow topic={topic} onClose={close} />}>
          Add partitions
        </Opener>
      </Row>
      <Loaded query={list.query}>
        {() => (
          <WindowTable
            list={list}
            label="Partitions"
            columns={columns}
            rowKey={(row) => String(row.number)}
            rowTo={(row) => to("messages", { q: `${name} partition:${row.number}` })}
          />
        )}
      </Loaded>
    </>
  );
}

function Grow({ topic, onClose }: { topic: TopicPage; onClose: () => void }) {
  const [partitions, setPartitions] = useState("");
  const input: GrowInput = { topic: topic.name, partitions };
  return (
    <ActionDialog
      danger
      label="Add partitions"
      path="topics/partitions"
      input={partitions ? input : null}
      onClose={onClose}
    >
      {(errorOf) => (
        <TextField
          autoFocus
          label="New number of partitions"
          inputMode="numeric"
          hint={`Now ${formatCount(topic.partitions)}.`}
          value={partitions}
          onChange={setPartitions}
          error={errorOf("partitions")}
        />
      )}
    </ActionDialog>
  );
}
