// The list of topics, and what a cluster without topics shows instead.

import type { ReactNode } from "react";
import type { TopicList, TopicRow } from "../../api/types/topics";
import {
  ActionDialog,
  Ago,
  Button,
  Checkbox,
  Code,
  type Column,
  Command,
  Count,
  Empty,
  Filter,
  formatBytes,
  formatCount,
  formatDuration,
  formatRate,
  Loaded,
  Mark,
  Name,
  None,
  navigate,
  Opener,
  Page,
  Section,
  Sentence,
  Soft,
  to,
  useParam,
  useWindow,
  WindowTable,
} from "../../parts";
import { Trend } from "../groups/Trend";
import { Create } from "./Create";
import { TroubleMark } from "./TroubleMark";
import styles from "./topics.module.css";

const columns: Column<TopicRow>[] = [
  { id: "name", header: "Topic", sort: "ascending", cell: (row) => <Name>{row.name}</Name> },
  {
    id: "size",
    header: "Size",
    sort: "descending",
    align: "end",
    width: 104,
    phone: true,
    cell: ({ bytes }) => (bytes === null ? <None label="not known" /> : formatBytes(bytes)),
  },
  {
    id: "rate",
    header: "Messages in",
    sort: "descending",
    align: "end",
    width: 128,
    cell: ({ messagesPerSecond: rate }) =>
      rate === null ? <None label="not known" /> : rate === 0 ? <Soft>0/s</Soft> : formatRate(rate),
  },
  {
    id: "oldest",
    header: "Oldest message",
    align: "end",
    width: 144,
    cell: ({ isEmpty, oldest }) => (isEmpty ? <Soft>empty</Soft> : <Ago at={oldest} />),
  },
  {
    id: "partitions",
    header: "Partitions",
    sort: "descending",
    align: "end",
    width: 108,
    cell: (row) => <Count value={row.partitions} />,
  },
  { id: "lag", header: "Readers", sort: "descending", width: 288, cell: (row) => <Readers row={row} /> },
];

const state: Column<TopicRow> = {
  id: "state",
  header: "State",
  sort: "ascending",
  width: 152,
  phone: true,
  cell: ({ trouble }) => trouble && <TroubleMark trouble={trouble} />,
};

/** With trouble, the state stands beside the name, and takes the place of the size on a phone. */
const troubledColumns = columns.flatMap((column, place) => (place ? [{ ...column, phone: false }] : [column, state]));

export function List() {
  const [internal, setInternal] = useParam("internal");
  const [act, setAct] = useParam("act");
  const page = (answer: TopicList) => answer.page;
  const list = useWindow("topics", { page, sort: "state", params: { internal }, every: 5 });
  const showInternal = (isShown: boolean) => setInternal(isShown ? "true" : null);
  return (
    <Page title="Topics">
      <Loaded query={list.query}>
        {(answer) => {
          const { opening, unfiltered, createRefusal } = answer;
          const buttons = (
            <>
              <Button to={to("topics", { show: "trash" })}>Trash</Button>
              <Button
                kind={unfiltered ? "plain" : "primary"}
                forbidden={createRefusal}
                onClick={() => setAct("create")}
              >
                New topic
              </Button>
            </>
          );
          const toggle = 0 < answer.internal && (
            <Checkbox label="Show internal topics" checked={internal !== ""} onChange={showInternal} />
          );
          if (unfiltered === 0) return <NoTopics answer={answer} buttons={buttons} toggle={toggle} />;
          return (
            <>
              <Sentence detail={opening.detail} actions={buttons}>
                {opening.summary}
              </Sentence>
              <Section
                title="All topics"
                note={list.total < unfiltered ? `${formatCount(list.total)} of ${formatCount(unfiltered)}` : undefined}
                actions={
                  <div className={styles.controls}>
                    {toggle}
                    <Filter label="Filter topics" />
                  </div>
                }
              >
                <WindowTable
                  list={list}
                  label="Topics"
                  columns={opening.severity ? troubledColumns : columns}
                  rowKey={(row) => row.name}
                  rowTo={(row) => to(["topics", row.name])}
                  empty={<Empty title="No topic has this in its name." text="Shorten the filter." />}
                />
              </Section>
            </>
          );
        }}
      </Loaded>
      {act === "create" && <Create onClose={() => setAct(null, { replace: true })} />}
    </Page>
  );
}

/** Names the reader that is furthest behind, and counts the others. */
function Readers({ row: { slowest, readers } }: { row: TopicRow }) {
  if (!slowest) return <None />;
  const { group, direction, secondsBehind } = slowest;
  return (
    <span className={styles.readers}>
      <Name>{group}</Name>
      {direction === "keeps-up" ? null : secondsBehind === null || direction === "uncommitted" ? (
        <Trend direction={direction} />
      ) : (
        <Mark state="look">{formatDuration(secondsBehind * 1000).split(" ")[0]} behind</Mark>
      )}
      {1 < readers && <Soft>+{formatCount(readers - 1)}</Soft>}
    </span>
  );
}

function NoTopics({ answer, buttons, toggle }: { answer: TopicList; buttons: ReactNode; toggle: ReactNode }) {
  const sample = (close: () => void) => (
    <ActionDialog<string>
      title="Create a sample topic"
      label="Create sample"
      path="topics/sample"
      input={{}}
      onDone={({ details }) => navigate(to(["topics", details]))}
      onClose={close}
    />
  );
  const actions = (
    <>
      <Opener forbidden={answer.createRefusal} dialog={sample}>
        Try a sample topic
      </Opener>
      {buttons}
    </>
  );
  return (
    <>
      <Sentence detail={answer.opening.detail} actions={actions}>
        {answer.opening.summary}
      </Sentence>
      <div className={styles.firstSteps}>
        <Code label="Clients connect to">{answer.bootstrap}</Code>
        <Command label="Create a topic on the command line">ottla topics create orders --partitions 3</Command>
        {toggle}
      </div>
    </>
  );
}
