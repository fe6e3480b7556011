// Today: how the cluster stands, what to do, which groups are behind, and the traffic of the last hour.

import type { Finding, Traffic } from "../../api/types/shared";
import type { Today as Answer } from "../../api/types/today";
import {
  Chart,
  Empty,
  Figures,
  Findings,
  formatByteRate,
  formatBytes,
  formatCount,
  formatPercent,
  formatRate,
  Link,
  Loaded,
  None,
  Notice,
  navigate,
  Page,
  Section,
  Sentence,
  Table,
  Text,
  Time,
  to,
  useApi,
  useIsPhone,
} from "../../parts";
import { toGroup } from "../groups/address";
import { lagColumns } from "../groups/List";

const MINUTE_MS = 60_000;

export default function Today() {
  const query = useApi<Answer>("today", {}, { every: 1 });
  return (
    <Page title="Today">
      <Loaded query={query}>
        {(today) => (
          <>
            <Opening today={today} />
            {today.topics === 0 && today.groups === 0 && !today.groupsProblem ? (
              <FirstSteps />
            ) : (
              <>
                <Totals today={today} />
                <Behind today={today} />
                <LastHour traffic={today.traffic} />
              </>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Opening({ today: { sentence, advice, freshness } }: { today: Answer }) {
  const earlier = freshness.problem && (
    <>
      The last report is from <Time at={freshness.asOf} />. {advice.summary}
    </>
  );
  return (
    <>
      <Sentence detail={earlier}>{sentence}</Sentence>
      <Findings findings={advice.findings} sentence={advice.summary} actions={onward} />
    </>
  );
}

/** The kinds of findings that each screen shows more about. */
const SCREENS = {
  topics: ["no-leader", "below-min-isr", "replicas-missing"],
  brokers: ["quorum-at-risk", "node-away", "directory-offline", "disk-full", "operator-waits", "skew"],
  groups: ["deleted-unread", "partition-stuck", "too-slow"],
  connectors: ["connector-down"],
};

function onward({ kind }: Finding) {
  const [screen] = Object.entries(SCREENS).find(([, kinds]) => kinds.includes(kind)) ?? [];
  return screen && <Link to={to(screen)}>Show the {screen}</Link>;
}

function Totals({ today: { topics, groups, groupsProblem, storage } }: { today: Answer }) {
  // On a phone they would push the groups out of sight.
  if (useIsPhone()) return null;
  const unknown = <None label="not known" />;
  return (
    <Figures
      facts={[
        ["Topics", formatCount(topics)],
        ["Groups", groupsProblem ? unknown : formatCount(groups)],
        storage && ["Written", storage.bytesPerSecond === null ? unknown : formatByteRate(storage.bytesPerSecond)],
        storage && ["Stored, with replicas", storage.bytes === null ? unknown : formatBytes(storage.bytes)],
        storage?.fullest != null && ["Fullest volume", formatPercent(storage.fullest)],
      ]}
    />
  );
}

const columns = lagColumns.map((column) => ({ ...column, sort: undefined }));

function Behind({ today: { behind, groups, groupsBehind, groupsProblem } }: { today: Answer }) {
  const rows = behind.slice(0, useIsPhone() ? 3 : undefined);
  const calm = groups === 0 ? "There are no groups yet." : "None. No message has waited longer than 15 seconds.";
  return (
    <Section
      title="Groups that are behind"
      note={0 < groupsBehind && `${formatCount(groupsBehind)} of ${formatCount(groups)}`}
      actions={0 < groups && <Link to={to("groups")}>All groups</Link>}
    >
      {groupsProblem && <Notice state="unknown">{`${groupsProblem.tried} ${groupsProblem.answer}`}</Notice>}
      <Table
        label="Groups that are behind"
        columns={columns}
        rows={rows}
        rowKey={({ id }) => id}
        rowTo={({ id }) => toGroup(id)}
        empty={<Text soft>{groupsProblem ? "None among those that could be read." : calm}</Text>}
      />
    </Section>
  );
}

function LastHour({ traffic: { written, read } }: { traffic: Traffic }) {
  const isWhole = 3600 <= written.values.length * written.stepSeconds;
  const period = isWhole ? "last hour" : "since the console started";
  if (written.values.length < 2) {
    return (
      <Section title="Messages per second">
        <Text soft>The console has just started. The chart appears within half a minute.</Text>
      </Section>
    );
  }
  return (
    <Section title="Messages per second" note={period}>
      <Chart
        label="Messages per second. Enter opens the changes at the chosen minute"
        start={written.start}
        stepMs={written.stepSeconds * 1000}
        lines={[
          { label: "written", values: written.values },
          ...(read ? [{ label: "read", values: read.values }] : []),
        ]}
        format={formatRate}
        onPick={(at) => navigate(to("changes", { at: at - (at % MINUTE_MS) }))}
      />
      <Text soft small>
        Pick a moment in the chart to see what changed then.
      </Text>
    </Section>
  );
}

function FirstSteps() {
  return (
    <Empty
      title="There is nothing to watch yet."
      text="Once clients write and read, this page shows their traffic and the groups that fall behind."
      actions={<Link to={to("topics")}>Create a topic, or a sample with messages</Link>}
    />
  );
}
