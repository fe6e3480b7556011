// The page of one node: its roles, its pod, its volumes and its settings, and the request to restart it.

import type { BrokerPage, EventRow, NodeRow, RestartInput } from "../../api/types/brokers";
import {
  ActionDialog,
  Ago,
  type Column,
  Facts,
  formatCount,
  Loaded,
  Mark,
  Name,
  Notice,
  Opener,
  Page,
  Section,
  Sentence,
  Table,
  Time,
  to,
  useApi,
} from "../../parts";
import { Settings } from "../topics/Settings";
import { Memory } from "./Memory";
import { VOTES } from "./Node";
import { Volumes } from "./Volumes";

const eventColumns: Column<EventRow>[] = [
  { id: "at", header: "Time", width: 200, cell: (row) => <Time at={row.at} /> },
  {
    id: "reason",
    header: "Reason",
    width: 240,
    cell: (row) => <Mark state={row.isWarning ? "look" : "well"}>{row.reason}</Mark>,
  },
  { id: "message", header: "Message", cell: (row) => row.message },
];

export function Broker({ id }: { id: string }) {
  const query = useApi<BrokerPage>(["brokers", id], {}, { every: 2 });
  const input: RestartInput = { node: Number(id) };
  const restart = (close: () => void) => (
    <ActionDialog danger label="Ask for the restart" path="brokers/restart" input={input} onClose={close} />
  );
  return (
    <Page title={id} parent={{ label: "Brokers", to: to("brokers") }}>
      <Loaded query={query}>
        {({ opening, node, events, refusal }) => (
          <>
            <Sentence
              detail={opening.detail}
              actions={
                <Opener forbidden={refusal} dialog={restart}>
                  Restart
                </Opener>
              }
            >
              {opening.summary}
            </Sentence>
            {node.pod?.trouble && <Notice state="look">{`Its pod is not ready. ${node.pod.trouble}`}</Notice>}
            {node.pod?.isRestartRequested && (
              <Notice state="working">
                A restart is requested. The operator carries it out as soon as that is safe.
              </Notice>
            )}
            <NodeFacts node={node} />
            <Volumes nodes={[node]} />
            {0 < events.length && (
              <Section title="Events">
                <Table
                  label="Events"
                  columns={eventColumns}
                  rows={events}
                  rowKey={(row) => `${row.at} ${row.message}`}
                />
              </Section>
            )}
            {node.isBroker && !node.absence && <Memory id={id} />}
            {node.isBroker && !node.absence && (
              <Section title="Settings">
                <Settings path={["brokers", id, "settings"]} />
              </Section>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function NodeFacts({ node: { address, rack, vote, pod } }: { node: NodeRow }) {
  const named = (label: string, text?: string | null) =>
    text ? ([label, <Name key={label}>{text}</Name>] as const) : null;
  return (
    <Facts
      facts={[
        named("Address", address),
        named("Rack", rack),
        vote && ["Quorum", VOTES[vote]],
        named("Pod", pod?.name),
        named("Pool", pod?.pool),
        named("Kubernetes node", pod?.machine),
        pod?.since ? [pod.isReady ? "Became ready" : "Ceased to be ready", <Ago key="since" at={pod.since} />] : null,
        pod?.restarts ? ["Container restarts", formatCount(pod.restarts)] : null,
        pod?.lastExit && ["Last exit", pod.lastExit[0], <Ago key="exit" at={pod.lastExit[1]} />],
      ]}
    />
  );
}
