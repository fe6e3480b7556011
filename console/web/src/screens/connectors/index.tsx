// Connectors: those that have failed first, each with its error and Restart, and then all of them.

import type { Connectors as ConnectorList, ConnectorRow } from "../../api/types/connectors";
import {
  Button,
  Code,
  type Column,
  Columns,
  Empty,
  Filter,
  Loaded,
  Name,
  None,
  Page,
  Problem,
  Section,
  Sentence,
  to,
  useAddress,
  useWindow,
  WindowTable,
} from "../../parts";
import { Connector } from "./Connector";
import { Control, Failures, State } from "./Control";

const address = ({ connect, name }: ConnectorRow) => to(["connectors", connect, name]);

const columns: Column<ConnectorRow>[] = [
  { id: "name", header: "Connector", sort: "ascending", cell: (row) => <Name>{row.name}</Name> },
  {
    id: "health",
    header: "State",
    sort: "ascending",
    width: 120,
    phone: true,
    cell: (row) => <State of={row.health} />,
  },
  { id: "kind", header: "Type", width: 100, cell: (row) => row.kind || <None /> },
  { id: "connect", header: "Workers", width: 200, cell: (row) => <Name>{row.connect}</Name> },
  {
    id: "tasks",
    header: "Running tasks",
    align: "end",
    width: 130,
    cell: (row) => (row.tasks ? `${row.runningTasks} of ${row.tasks}` : <None />),
  },
];

export default function Connectors() {
  const [connect, name] = useAddress().rest;
  return connect && name ? <Connector key={`${connect}/${name}`} connect={connect} name={name} /> : <List />;
}

function List() {
  const list = useWindow("connectors", { page: (answer: ConnectorList) => answer, sort: "health", every: 5 });
  return (
    <Page title="Connectors">
      <Loaded query={list.query}>
        {({ summary, groups, count, failed, problems, refusal }) => {
          if (groups === 0) return <NoConnect summary={summary} />;
          const isEmpty = count === 0 && problems.length === 0;
          const hint = "The workers answer. Apply a KafkaConnector, or post a configuration to their REST API.";
          const failures = failed.map((row) => ({
            key: `${row.connect}/${row.name}`,
            what: failed.length === 1 ? null : row.summary,
            error: row.error,
            more: (
              <>
                <Control of={row} input="restart" refusal={refusal} isPrimary={failed.length === 1} />
                <Button to={address(row)} aria-label={`Details of ${row.name}`}>
                  Details
                </Button>
              </>
            ),
          }));
          return (
            <>
              <Sentence detail={isEmpty ? hint : undefined}>{summary}</Sentence>
              <Failures failures={failures} />
              {problems.map((problem) => (
                <Problem key={problem.tried} problem={problem} onRetry={() => list.query.refetch()} />
              ))}
              {0 < count && (
                <Section title="All connectors" actions={<Filter label="Filter connectors" />}>
                  <WindowTable
                    list={list}
                    label="Connectors"
                    columns={columns}
                    rowKey={(row) => `${row.connect}/${row.name}`}
                    rowTo={address}
                    empty={<Empty title="No connector has this name." />}
                  />
                </Section>
              )}
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

function NoConnect({ summary }: { summary: string }) {
  const { cluster } = useAddress();
  const keys = `cluster.${cluster}.connect=main\ncluster.${cluster}.connect.main.url=http://connect:8083`;
  return (
    <>
      <Sentence detail="A KafkaConnect or a KafkaMirrorMaker2 that keeps its data in this cluster appears here by itself. Name any other workers to the console.">
        {summary}
      </Sentence>
      <Columns>
        <Code label="In the console's configuration">{keys}</Code>
        <Code label="On your own machine">ottla console --connect http://connect:8083</Code>
      </Columns>
    </>
  );
}
