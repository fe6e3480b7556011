// One connector: its failure, its tasks with their traces, its configuration and its offsets.

import type { ConnectorPage, Instance, OffsetRow } from "../../api/types/connectors";
import type { Page as Rows } from "../../api/types/shared";
import {
  Code,
  type Column,
  Details,
  Empty,
  Loaded,
  Name,
  Opener,
  Page,
  Sentence,
  Soft,
  Table,
  Tabs,
  Text,
  to,
  useApi,
  useWindow,
  WindowTable,
} from "../../parts";
import { Control, Failures, State } from "./Control";
import { Edit } from "./Edit";

export function Connector({ connect, name }: { connect: string; name: string }) {
  const query = useApi<ConnectorPage>(["connectors", connect, name], {}, { every: 2 });
  return (
    <Page title={name} parent={{ label: "Connectors", to: to("connectors") }}>
      <Loaded query={query}>{(page) => <Content page={page} />}</Loaded>
    </Page>
  );
}

function Content({ page }: { page: ConnectorPage }) {
  const { connector, resource, concealment, refusal } = page;
  const { connect, name, kind, health, summary, error } = connector;
  const isFailed = health === "failed";
  const isResting = health === "paused" || health === "stopped";
  const actions = (
    <>
      {health !== "stopped" && <Control of={connector} input="restart" refusal={refusal} isPrimary={isFailed} />}
      <Control of={connector} input={isResting ? "resume" : "pause"} refusal={refusal} />
      {health !== "stopped" && <Control of={connector} input="stop" refusal={refusal} />}
      <Opener forbidden={page.editRefusal} dialog={(close) => <Edit page={page} onClose={close} />}>
        Edit
      </Opener>
    </>
  );
  const detail = (
    <>
      A {kind} connector on the workers of <Name>{connect}</Name>
      {resource && `, from the ${resource}`}.
    </>
  );
  const hidden = concealment && <Empty title={concealment.reason} text={concealment.remedy} />;
  return (
    <>
      <Sentence detail={detail} actions={actions}>
        {summary}
      </Sentence>
      <Failures failures={isFailed ? [{ key: name, what: null, error }] : []} />
      <Tabs
        label="Connector"
        tabs={[
          { id: "tasks", label: "Tasks", count: connector.tasks, content: <Tasks page={page} /> },
          { id: "configuration", label: "Configuration", content: hidden ?? <Configuration page={page} /> },
          { id: "offsets", label: "Offsets", content: hidden ?? <Offsets connect={connect} name={name} /> },
        ]}
      />
    </>
  );
}

function Tasks({ page: { connector, instances, refusal } }: { page: ConnectorPage }) {
  const title = ({ task }: Instance) => (task === null ? "Connector" : `Task ${task}`);
  const columns: Column<Instance>[] = [
    { id: "task", header: "Part", width: 140, cell: title },
    { id: "state", header: "State", width: 140, phone: true, cell: (one) => <State of={one.state} /> },
    { id: "worker", header: "Worker", cell: (one) => <Name>{one.worker}</Name> },
    {
      id: "restart",
      header: "Actions",
      hideHeader: true,
      align: "end",
      width: 96,
      phone: true,
      cell: ({ task }) =>
        task !== null && <Control of={connector} input={{ "restart-task": task }} refusal={refusal} />,
    },
  ];
  const trace = (one: Instance) =>
    one.trace && (
      <>
        {one.error !== connector.error && (
          <Text>
            <Name>{one.error}</Name>
          </Text>
        )}
        <Details summary="The whole trace">
          <Code label={`Trace of ${title(one).toLowerCase()}`}>{one.trace}</Code>
        </Details>
      </>
    );
  return <Table label="Tasks" columns={columns} rows={instances} rowKey={title} below={trace} />;
}

function Configuration({ page: { settings } }: { page: ConnectorPage }) {
  return (
    <Table
      label="Configuration"
      rows={settings}
      rowKey={({ key }) => key}
      columns={[
        { id: "key", header: "Key", cell: ({ key }) => <Name>{key}</Name> },
        {
          id: "value",
          header: "Value",
          cell: ({ value }) => (value === null ? <Soft>hidden</Soft> : <Name>{value}</Name>),
        },
      ]}
    />
  );
}

const offsetColumns: Column<OffsetRow>[] = [
  { id: "partition", header: "Partition", sort: "ascending", cell: (row) => <Name>{row.partition}</Name> },
  { id: "offset", header: "Offset", phone: true, cell: (row) => <Name>{row.offset}</Name> },
];

function Offsets({ connect, name }: { connect: string; name: string }) {
  const path = ["connectors", connect, name, "offsets"];
  const list = useWindow(path, { page: (answer: Rows<OffsetRow>) => answer, sort: "partition", every: 10 });
  return (
    <Loaded query={list.query}>
      {() => (
        <WindowTable
          list={list}
          label="Offsets"
          columns={offsetColumns}
          rowKey={(row) => row.partition}
          empty={<Empty title="No offsets yet." text="A connector stores them once it has copied something." />}
        />
      )}
    </Loaded>
  );
}
