// The partitions and the members of a group.

import type { GroupPage, MemberRow, PartitionRow } from "../../api/types/groups";
import {
  type Column,
  Count,
  Empty,
  Filter,
  formatCount,
  formatDuration,
  Link,
  Mark,
  Name,
  None,
  plural,
  Section,
  Soft,
  Table,
  Text,
  Time,
  to,
  useParam,
} from "../../parts";
import { messagesPath } from "../messages/MessageView";

/** Shorter lists of partitions need no filter. */
const UNFILTERED_MAX = 12;

function waiting(row: PartitionRow) {
  if (row.secondsBehind === null) return <None />;
  const text = formatDuration(Math.round(row.secondsBehind) * 1000);
  return row.isBehind ? <span className="strong">{text}</span> : <Soft>{text}</Soft>;
}

function committed({ topic, partition, committed, next }: PartitionRow) {
  if (committed === null) return <None />;
  if (next === null) return <Count value={committed} />;
  return (
    <Link to={messagesPath(topic, { partition, offset: next })} title="Open the first unread message">
      <Count value={committed} />
    </Link>
  );
}

export function Partitions({ page: { rows, total } }: { page: GroupPage["partitions"] }) {
  const [filter] = useParam("filter");
  const width = Math.max(120, 40 + 10 * Math.max(0, ...rows.map((row) => row.end?.length ?? 0)));
  const columns: Column<PartitionRow>[] = [
    {
      id: "partition",
      header: "Partition",
      cell: (row) => (
        <Link to={to(["topics", row.topic])} className="row-link">
          <Name>{`${row.topic}-${row.partition}`}</Name>
        </Link>
      ),
    },
    { id: "behind", header: "Behind", align: "end", width: 140, phone: true, cell: waiting },
    { id: "lag", header: "Unread messages", align: "end", width: 160, cell: (row) => <Count value={row.lag} /> },
    { id: "committed", header: "Committed", align: "end", width, cell: committed },
    { id: "end", header: "End", align: "end", width, cell: (row) => <Count value={row.end} /> },
    {
      id: "reader",
      header: "Read by",
      cell: ({ readers }) => (readers.length ? <Name>{readers.join(", ")}</Name> : <Soft>nobody</Soft>),
    },
  ];
  return (
    <Section
      title="Partitions"
      note={formatCount(total)}
      actions={(filter || UNFILTERED_MAX < total) && <Filter label="Filter partitions" />}
    >
      <Table
        oneLine
        label="Partitions"
        columns={columns}
        rows={rows}
        rowKey={(row) => `${row.topic}-${row.partition}`}
        empty={<Empty title={filter ? "No partition has this name." : "The group has no offsets and no assignment."} />}
      />
      {rows.length < total && (
        <Text soft small>
          Those that may be behind come first. The filter finds the other {formatCount(total - rows.length)}.
        </Text>
      )}
    </Section>
  );
}

function health({ pod }: MemberRow) {
  if (!pod) return <None />;
  if (pod.trouble) return <Mark state="look">{pod.trouble}</Mark>;
  if (!pod.lastExit) return <Soft>{pod.restarts ? plural(pod.restarts, "restart") : "No restarts"}</Soft>;
  const [reason, at] = pod.lastExit;
  return (
    <>
      {plural(pod.restarts, "restart")}, the last at <Time at={at} precision="minute" />: {reason}
    </>
  );
}

function MemberTable({ label, members }: { label: string; members: MemberRow[] }) {
  const hasPods = members.some((member) => member.pod);
  const columns: Column<MemberRow>[] = [
    { id: "client", header: "Client id", cell: (row) => <Name>{row.clientId}</Name> },
    {
      id: "partitions",
      header: "Partitions",
      align: "end",
      width: 120,
      cell: (row) => <Count value={row.partitions} />,
    },
    { id: "host", header: "Address", width: 160, cell: (row) => <Name>{row.host}</Name> },
  ];
  const ofPods: Column<MemberRow>[] = [
    {
      id: "pod",
      header: "Pod",
      cell: ({ pod }) => (pod ? <Name>{`${pod.namespace}/${pod.name}`}</Name> : <None label="not known" />),
    },
    { id: "health", header: "Restarts", cell: health },
  ];
  const id: Column<MemberRow> = {
    id: "id",
    header: "Member id",
    cell: (row) => (
      <Soft>
        <Name>{row.id}</Name>
      </Soft>
    ),
  };
  return (
    <Table label={label} columns={[...columns, ...(hasPods ? ofPods : [id])]} rows={members} rowKey={(row) => row.id} />
  );
}

export function Members({ group: { members, memberCount, formerMembers } }: { group: GroupPage }) {
  return (
    <>
      {0 < memberCount && (
        <Section
          title="Members"
          note={
            members.length < memberCount ? `the first ${members.length} of ${formatCount(memberCount)}` : memberCount
          }
        >
          <MemberTable label="Members" members={members} />
        </Section>
      )}
      {0 < formerMembers.length && (
        <Section title="Members that have just left" note={formerMembers.length}>
          <MemberTable label="Members that have just left" members={formerMembers} />
        </Section>
      )}
    </>
  );
}
