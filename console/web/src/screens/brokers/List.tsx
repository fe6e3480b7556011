// The nodes of the cluster, their volumes, and the work that is under way or due.

import type { BrokerList, LeaderChange, MoveRow, NodeRow, RebalanceRow } from "../../api/types/brokers";
import {
  ActionDialog,
  Change,
  Code,
  type Column,
  Count,
  Findings,
  formatBytes,
  formatCount,
  Loaded,
  Mark,
  Name,
  None,
  Notice,
  Opener,
  Page,
  plural,
  Section,
  Sentence,
  Soft,
  Stack,
  type State,
  Table,
  Time,
  to,
  useApi,
} from "../../parts";
import { Fullness, NodeState, nameOf, VOTES } from "./Node";
import { Volumes } from "./Volumes";
import { Zones } from "./Zones";

export function List() {
  const query = useApi<BrokerList>("brokers", {}, { every: 2 });
  return (
    <Page title="Brokers">
      <Loaded query={query}>
        {(answer) => (
          <>
            <Sentence detail={answer.opening.detail}>{answer.opening.summary}</Sentence>
            <Findings findings={answer.findings} sentence={answer.opening.summary} />
            <Section title="Nodes">
              <Table
                oneLine
                label="Nodes"
                columns={nodeColumns(answer.nodes)}
                rows={answer.nodes}
                rowKey={(node) => String(node.id)}
                rowTo={(node) => to(["brokers", node.id])}
              />
              {answer.listeners && <Code label="Clients connect to">{answer.listeners}</Code>}
              {answer.hidden && (
                <Notice>{`The quorum, the volumes and the moves are not shown. ${answer.hidden.reason}`}</Notice>
              )}
              {0 < answer.misplacedLeaders && <Election answer={answer} />}
            </Section>
            <Restarts answer={answer} />
            <Moves answer={answer} />
            <Volumes nodes={answer.nodes} />
            {answer.zoneCosts && <Zones costs={answer.zoneCosts} />}
            {0 < answer.rebalances.length && (
              <Section title="Rebalances">
                <Table
                  label="Rebalances"
                  columns={rebalanceColumns}
                  rows={answer.rebalances}
                  rowKey={(row) => row.name}
                />
              </Section>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

/** Leaves out the columns that no node has a value for. */
function nodeColumns(nodes: readonly NodeRow[]): Column<NodeRow>[] {
  const name = (text?: string | null) => (text ? <Name>{text}</Name> : <None />);
  const count = (node: NodeRow, value: number) => (node.isBroker ? <Count value={value} /> : <None />);
  const fullest = ({ volumes }: NodeRow) => volumes.toSorted((a, b) => (b.used ?? 0) - (a.used ?? 0))[0];
  const disk = (node: NodeRow) => {
    const volume = fullest(node);
    return volume ? <Fullness volume={volume} /> : <None label="not known" />;
  };
  const columns: (Column<NodeRow> & { has?: (node: NodeRow) => unknown })[] = [
    { id: "node", header: "Node", width: 128, cell: nameOf },
    { id: "state", header: "State", width: 160, phone: true, cell: (node) => <NodeState node={node} /> },
    {
      id: "quorum",
      header: "Quorum",
      width: 152,
      has: (node) => node.vote,
      cell: ({ vote }) => (vote ? VOTES[vote] : <None />),
    },
    { id: "address", header: "Address", has: (node) => node.address, cell: (node) => name(node.address) },
    { id: "rack", header: "Rack", width: 128, has: (node) => node.rack, cell: (node) => name(node.rack) },
    { id: "leaders", header: "Leaders", align: "end", width: 88, cell: (node) => count(node, node.leaders) },
    { id: "replicas", header: "Replicas", align: "end", width: 96, cell: (node) => count(node, node.replicas) },
    { id: "disk", header: "Fullest volume", align: "end", width: 152, phone: true, has: fullest, cell: disk },
  ];
  return columns.filter(({ has }) => !has || nodes.some(has));
}

const leaderColumns: Column<LeaderChange>[] = [
  { id: "broker", header: "Node", cell: (row) => `Broker ${row.broker}` },
  {
    id: "leaders",
    header: "Partitions that it leads",
    align: "end",
    cell: ({ before, after }) => <Change before={formatCount(before)} after={formatCount(after)} />,
  },
];

function Election({ answer }: { answer: BrokerList }) {
  const dialog = (close: () => void) => (
    <ActionDialog<LeaderChange[]>
      label="Elect leaders"
      path="brokers/elect"
      input={{}}
      details={(rows) => (
        <Table label="Leaders" columns={leaderColumns} rows={rows} rowKey={(row) => String(row.broker)} />
      )}
      onClose={close}
    />
  );
  const elect = (
    <Opener small forbidden={answer.refusal} dialog={dialog}>
      Elect preferred leaders
    </Opener>
  );
  const text = `In ${plural(answer.misplacedLeaders, "partition")}, the preferred replica is in sync but does not lead.`;
  return <Notice actions={elect}>{text}</Notice>;
}

function Restarts({ answer: { restarts } }: { answer: BrokerList }) {
  if (restarts.length === 0) return null;
  return (
    <Section title="Restarts">
      <Stack gap={8}>
        {restarts.map(({ isRunning, text, since }) => (
          <Notice key={text} state={isRunning ? "working" : "note"}>
            <strong>{isRunning ? "Under way." : "Due."}</strong> {text}
            {since && (
              <Soft>
                {" "}
                (since <Time at={since} />)
              </Soft>
            )}
          </Notice>
        ))}
      </Stack>
    </Section>
  );
}

const brokers = (ids: number[]) => (ids.length ? `${ids.length === 1 ? "broker" : "brokers"} ${ids.join(", ")}` : null);

const moveColumns: Column<MoveRow>[] = [
  { id: "partition", header: "Partition", cell: (row) => <Name>{`${row.topic}-${row.partition}`}</Name> },
  {
    id: "move",
    header: "Move",
    phone: true,
    cell: ({ from, to, directory }) => (
      <Change before={brokers(from)} after={directory ? <Name>{directory}</Name> : brokers(to)} />
    ),
  },
  {
    id: "size",
    header: "Size",
    align: "end",
    width: 112,
    cell: ({ bytes }) => (bytes ? formatBytes(bytes) : <None />),
  },
];

function Moves({ answer: { moves, moreMoves } }: { answer: BrokerList }) {
  if (moves.length === 0) return null;
  const note = moreMoves ? `${moves.length} of ${formatCount(moves.length + moreMoves)}` : undefined;
  return (
    <Section title="Moves under way" note={note}>
      <Table
        oneLine
        label="Moves under way"
        columns={moveColumns}
        rows={moves}
        rowKey={(row) => `${row.topic} ${row.partition} ${row.to} ${row.directory}`}
        rowTo={(row) => to(["topics", row.topic], { tab: "partitions" })}
      />
    </Section>
  );
}

const REBALANCE_STATES: Record<string, State> = {
  Rebalancing: "working",
  PendingProposal: "working",
  NotReady: "look",
};

const rebalanceColumns: Column<RebalanceRow>[] = [
  { id: "name", header: "KafkaRebalance", width: 240, cell: (row) => <Name>{row.name}</Name> },
  {
    id: "state",
    header: "State",
    width: 160,
    cell: ({ state }) => <Mark state={REBALANCE_STATES[state] ?? "well"}>{state}</Mark>,
  },
  { id: "message", header: "Progress", cell: ({ message }) => message || <None /> },
  { id: "moves", header: "Replicas", align: "end", width: 96, cell: (row) => <Count value={row.moves} /> },
  {
    id: "bytes",
    header: "Size",
    align: "end",
    width: 112,
    cell: ({ bytes }) => (bytes ? formatBytes(bytes) : <None />),
  },
];
