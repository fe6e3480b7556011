// The page of one topic: its sentence and figures, and tabs for its use, its partitions and its settings.

import type { ReaderRow, TopicPage } from "../../api/types/topics";
import {
  Ago,
  Button,
  Chart,
  type Column,
  Columns,
  Count,
  Empty,
  Figures,
  Findings,
  formatByteRate,
  formatBytes,
  formatCount,
  formatEstimate,
  formatRate,
  Link,
  Loaded,
  Mark,
  Name,
  Notice,
  navigate,
  Opener,
  Page,
  plural,
  Row,
  Section,
  Sentence,
  Soft,
  Stack,
  setParams,
  Table,
  Tabs,
  Text,
  to,
  useApi,
  useParams,
} from "../../parts";
import { toGroup } from "../groups/address";
import { Trend } from "../groups/Trend";
import { MessageAt } from "../messages/MessageView";
import { ChangeSetting } from "./ChangeSetting";
import { DeleteMessages, DeleteTopic } from "./Delete";
import { Partitions } from "./Partitions";
import { Settings } from "./Settings";

export function Topic({ name }: { name: string }) {
  const query = useApi<TopicPage>(["topics", name], {}, { every: 5 });
  const { act, key = "retention.ms", value = "" } = useParams();
  const change = (key?: string) => setParams({ act: "settings", key }, { replace: true });
  const close = () => setParams({ act: null, key: null, value: null }, { replace: true });
  return (
    <Page title={name} parent={{ label: "Topics", to: to("topics") }}>
      <Loaded query={query}>
        {(topic) => (
          <>
            <Sentence
              detail={topic.opening.detail}
              actions={
                <>
                  <Button to={to("messages", { q: name })}>Search messages</Button>
                  <Button forbidden={topic.refusals.settings} aria-haspopup="dialog" onClick={() => change()}>
                    Change a setting
                  </Button>
                </>
              }
            >
              {topic.opening.summary}
            </Sentence>
            <Findings findings={topic.findings} sentence={topic.opening.summary} />
            {topic.resource?.trouble && (
              <Notice state="look">{`The operator cannot apply its KafkaTopic: ${topic.resource.trouble}`}</Notice>
            )}
            <TopicFigures topic={topic} />
            <Tabs
              label="Parts of the topic"
              tabs={[
                { id: "overview", label: "Overview", content: <Overview topic={topic} /> },
                {
                  id: "partitions",
                  label: "Partitions",
                  count: topic.partitions,
                  content: <Partitions topic={topic} />,
                },
                {
                  id: "settings",
                  label: "Settings",
                  content: (
                    <Settings path={["topics", name, "settings"]} refusal={topic.refusals.settings} onChange={change} />
                  ),
                },
              ]}
            />
            {act === "settings" && <ChangeSetting topic={name} name={key} value={value} onClose={close} />}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function TopicFigures({ topic }: { topic: TopicPage }) {
  const { bytes, storedBytes, messages, messagesPerSecond: rate, bytesPerSecond, oldest } = topic;
  return (
    <Figures
      facts={[
        ["Messages", <Count key="count" value={messages} />, topic.isCompacted && "at most; compacted"],
        [
          "Size",
          bytes && formatBytes(bytes),
          storedBytes && storedBytes !== bytes && `${formatBytes(storedBytes)} with replicas`,
        ],
        [
          "Messages in",
          rate === null ? null : formatRate(rate),
          rate && bytesPerSecond ? formatByteRate(bytesPerSecond) : null,
        ],
        ["Oldest message", oldest && <Ago key="age" at={oldest} />],
        ["Partitions", formatCount(topic.partitions), `${plural(topic.replicationFactor, "replica")} each`],
      ]}
    />
  );
}

const readerColumns: Column<ReaderRow>[] = [
  { id: "group", header: "Group", cell: (row) => <Name>{row.group}</Name> },
  { id: "time", header: "Behind", align: "end", width: 136, phone: true, cell: (row) => <Behind reader={row} /> },
  { id: "unread", header: "Unread", align: "end", width: 88, cell: (row) => <Count value={row.messages} /> },
];

function Behind({ reader: { direction, secondsBehind, hasMembers } }: { reader: ReaderRow }) {
  if (direction === "keeps-up") return <Soft>{hasMembers ? "keeps up" : "no members"}</Soft>;
  if (secondsBehind === null || direction === "uncommitted") return <Trend direction={direction} />;
  return <Mark state={direction === "catching-up" ? "working" : "look"}>{formatEstimate(secondsBehind)}</Mark>;
}

function Overview({ topic }: { topic: TopicPage }) {
  const { name, history, readers, moreReaders, resource, refusals } = topic;
  return (
    <Stack gap={40}>
      <Columns>
        <Section title="Last message">
          <MessageAt topic={name} />
        </Section>
        <Stack gap={40}>
          <Section
            title="Readers"
            note={0 < moreReaders && <Link to={to("groups")}>and {formatCount(moreReaders)} more</Link>}
          >
            <Table
              oneLine
              label="Readers"
              columns={readerColumns}
              rows={readers}
              rowKey={(row) => row.group}
              rowTo={(row) => toGroup(row.group)}
              empty={<Empty title="No reader was found." text="A group appears here once it commits an offset." />}
            />
          </Section>
          {history?.values.some(Boolean) && (
            <Section title="Messages in" note="last hour">
              <Chart
                label="Messages a second"
                start={history.start}
                stepMs={history.stepSeconds * 1000}
                lines={[{ label: "In", values: history.values }]}
                format={formatRate}
                height={144}
                onPick={(at) => navigate(to("changes", { at }))}
              />
            </Section>
          )}
        </Stack>
      </Columns>
      <Section title="Administration">
        <Text soft>
          {resource ? (
            <>
              KafkaTopic <Name>{`${resource.namespace}/${resource.name}`}</Name> defines this topic.{" "}
              {resource.owner
                ? `It is managed by ${resource.owner}, so changes are offered as YAML. `
                : "Changes are made in that resource. "}
            </>
          ) : null}
          Its id is <Name>{topic.id}</Name>.
        </Text>
        <Row>
          <Opener forbidden={refusals.delete} dialog={(close) => <DeleteMessages topic={topic} onClose={close} />}>
            Delete messages
          </Opener>
          <Opener forbidden={refusals.delete} dialog={(close) => <DeleteTopic topic={topic} onClose={close} />}>
            Delete topic
          </Opener>
        </Row>
      </Section>
    </Stack>
  );
}
