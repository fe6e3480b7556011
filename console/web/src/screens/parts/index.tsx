// The page of tokens and parts, at `/parts`. It needs no cluster, and shows each part in each of its states.

import { useState } from "react";
import {
  Button,
  Change,
  Chart,
  Checkbox,
  Choice,
  Code,
  type Column,
  Columns,
  Command,
  Count,
  Dialog,
  Difference,
  Empty,
  Facts,
  Figures,
  Findings,
  formatByteRate,
  formatBytes,
  formatDuration,
  Mark,
  Meter,
  Name,
  None,
  Notice,
  Opener,
  Page,
  Problem,
  Progress,
  Row,
  Section,
  Select,
  Sentence,
  Sparkline,
  Stack,
  Table,
  Tabs,
  Text,
  TextField,
  Time,
  Wordmark,
} from "../../parts";
import styles from "./parts.module.css";
import { AT, FINDINGS, GROUPS, type Group, MESSAGE, PROBLEM, SCHEMAS, wave } from "./specimens";

const COLORS = [
  "paper",
  "sheet",
  "well",
  "rule",
  "edge",
  "soft",
  "ink",
  "blue",
  "focus",
  "look",
  "look-wash",
  "alarm",
  "line-1",
  "line-2",
  "line-3",
  "line-4",
];

const COLUMNS: Column<Group>[] = [
  { id: "name", header: "Group", sort: "ascending", cell: (row) => <Name>{row.name}</Name> },
  {
    id: "behind",
    header: "Behind",
    sort: "descending",
    align: "end",
    width: 130,
    phone: true,
    cell: (row) => formatDuration(row.behind),
  },
  { id: "state", header: "Direction", width: 190, cell: (row) => <Mark state={row.state}>{row.direction}</Mark> },
  {
    id: "hour",
    header: "Last hour",
    width: 130,
    cell: (row) => <Sparkline label="Lag in the last hour" values={row.hour} />,
  },
  { id: "lag", header: "Messages", align: "end", width: 200, cell: (row) => <Count value={row.lag} /> },
];

export default function Parts() {
  return (
    <main className={styles.sheet}>
      <Wordmark />
      <Page title="Tokens and parts">
        <Sentence
          detail="Broker 2 left at 13:58, when its node was drained."
          actions={<Button kind="primary">Main action</Button>}
        >
          One broker is away. No data is at risk.
        </Sentence>
        <Findings findings={FINDINGS} />
        <Figures
          facts={[
            ["Size", formatBytes("1319413953331"), "with all replicas"],
            ["In", formatByteRate(1_572_864)],
            ["End offset", <Count key="end" value="9223372036854775807" />],
            ["Oldest message", <Time key="oldest" at={AT} precision="minute" />],
          ]}
        />
        <Tables />
        <Drawings />
        <Controls />
        <Texts />
        <Section title="Colors">
          <ul className={styles.colors}>
            {COLORS.map((color) => (
              <li key={color}>
                <span style={{ background: `var(--${color})` }} />
                {color}
              </li>
            ))}
          </ul>
        </Section>
      </Page>
    </main>
  );
}

function Tables() {
  const [sort, setSort] = useState("-behind");
  const order = (a: Group, b: Group) => (sort.endsWith("name") ? a.name.localeCompare(b.name) : a.behind - b.behind);
  const rows = GROUPS.toSorted((a, b) => (sort.startsWith("-") ? order(b, a) : order(a, b)));
  const table = (
    <Table
      oneLine
      label="Groups"
      columns={COLUMNS}
      rows={rows}
      rowKey={(row) => row.name}
      sorting={{ sort, setSort }}
    />
  );
  const empty = (
    <Empty title="No topics yet." text="Create one, or apply a `KafkaTopic`." actions={<Button>New topic</Button>} />
  );
  return (
    <Tabs
      label="Tables"
      tabs={[
        { id: "table", label: "Table", count: GROUPS.length, content: table },
        { id: "empty", label: "Empty", content: empty },
      ]}
    />
  );
}

function Drawings() {
  const lines = [
    { label: "In", values: wave(1_400_000, 1) },
    { label: "Out", values: wave(3_100_000, 2) },
  ];
  return (
    <Columns wide="first">
      <Section title="Chart" note="last hour">
        <Chart
          label="Bytes in and out"
          start={AT}
          stepMs={60_000}
          lines={lines}
          scale="bytes"
          format={formatByteRate}
        />
      </Section>
      <Section title="Facts">
        <Facts
          facts={[
            ["Retention", <Change key="change" before="7 days" after="1 day" />],
            ["Compression", "zstd", "set on the topic"],
            ["Leader", <None key="none" />],
            [
              "Disk",
              <Meter key="disk" value={0.88} state="look">
                88% of 2 TiB
              </Meter>,
            ],
          ]}
        />
        <Progress label="Search" value={0.42}>
          4.2 of 10 million messages read
        </Progress>
      </Section>
    </Columns>
  );
}

function Controls() {
  const [name, setName] = useState("");
  const [policy, setPolicy] = useState("delete");
  const [isTicked, setIsTicked] = useState(true);
  const dialog = (close: () => void) => (
    <Dialog
      title="Delete topic orders"
      onClose={close}
      footer={
        <>
          <Button onClick={close}>Cancel</Button>
          <Button kind="danger" disabled={name !== "orders"} onClick={close}>
            Delete topic
          </Button>
        </>
      }
    >
      <Stack gap={8}>
        <Notice state="act-now">1.2 TiB of messages are deleted, and cannot be put back.</Notice>
        <Notice state="look">Group billing read from it in the last hour.</Notice>
        <Notice>The oldest message is from 9 December.</Notice>
      </Stack>
      <Command>ottla topics delete orders</Command>
      <TextField mono label="Type orders to confirm" value={name} onChange={setName} />
    </Dialog>
  );
  const topics = ["orders", "orders.dead-letters", "payments"].filter((topic) => topic.startsWith(name));
  return (
    <Section title="Controls">
      <Stack gap={24}>
        <TextField
          search="large"
          mono
          hideLabel
          label="Search"
          placeholder="orders 14:05 key:4711"
          value={name}
          onChange={setName}
          suggestions={topics}
        />
        <Row gap={16} align="start">
          <TextField label="Name" hint="Letters, digits, dots and hyphens." value={name} onChange={setName} />
          <TextField label="Partitions" error="Must be at least 1." width="short" value="0" onChange={() => {}} />
          <Select label="Cleanup" width="short" value={policy} options={["delete", "compact"]} onChange={setPolicy} />
          <Choice label="Policy" value={policy} options={["delete", "compact"]} onChange={setPolicy} />
        </Row>
        <Row>
          <Opener dialog={dialog}>Open a dialog</Opener>
          <Button forbidden="You lack the right Delete on topic orders. Ask an administrator for it.">Forbidden</Button>
          <Button small>Small</Button>
          <Button kind="quiet">Quiet</Button>
          <Checkbox label="Internal topics" checked={isTicked} onChange={setIsTicked} />
        </Row>
        <Row gap={16}>
          {(["act-now", "look", "unknown", "working", "note", "well"] as const).map((state) => (
            <Mark key={state} state={state} />
          ))}
        </Row>
      </Stack>
    </Section>
  );
}

function Texts() {
  return (
    <Columns>
      <Section title="Code">
        <Code label="Value" language="json">
          {MESSAGE}
        </Code>
        <Difference label="Version 1 to 2" before={SCHEMAS[0]} after={SCHEMAS[1]} />
      </Section>
      <Section title="Problem">
        <Text soft>An error says what was tried, what the cluster answered, and what to do.</Text>
        <Problem problem={PROBLEM} />
      </Section>
    </Columns>
  );
}
