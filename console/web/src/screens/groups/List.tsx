// The list of groups, the longest wait first.

import type { GroupList, GroupRow } from "../../api/types/groups";
import {
  Button,
  type Column,
  Count,
  Empty,
  Filter,
  formatCount,
  formatEstimate,
  Loaded,
  Name,
  None,
  Page,
  Problem,
  Section,
  Sentence,
  Soft,
  Sparkline,
  to,
  useWindow,
  WindowTable,
} from "../../parts";
import { toGroup } from "./address";
import { Trend } from "./Trend";

const isBehind = (row: GroupRow) => row.direction !== null && row.direction !== "keeps-up";

/** Other kinds, such as those of Connect and of a registry, only coordinate their members. */
const isReader = (row: GroupRow) => ["classic", "consumer", "share", "streams"].includes(row.kind);

function name({ id, kind }: GroupRow) {
  return (
    <>
      <Name>{id}</Name>
      {kind !== "classic" && kind !== "consumer" && <Soft> · {kind}</Soft>}
    </>
  );
}

function behind(row: GroupRow) {
  if (row.secondsBehind === null) return <None label={isReader(row) ? "not known" : "no lag"} />;
  const text = formatEstimate(row.secondsBehind);
  return isBehind(row) ? <span className="strong">{text}</span> : <Soft>{text}</Soft>;
}

function trend(row: GroupRow) {
  if (row.direction === null) return <Soft>{isReader(row) ? "No offsets" : "Reads no topics"}</Soft>;
  return isBehind(row) ? (
    <Trend direction={row.direction} />
  ) : (
    <Soft>{row.hasMembers ? "Keeps up" : "No members"}</Soft>
  );
}

function topics({ topics, moreTopics }: GroupRow) {
  return (
    <Soft>
      <Name>{topics.join(", ")}</Name>
      {0 < moreTopics && ` and ${formatCount(moreTopics)} more`}
    </Soft>
  );
}

/** The columns that Today shows too. */
export const lagColumns: Column<GroupRow>[] = [
  { id: "name", header: "Group", sort: "ascending", cell: name },
  { id: "behind", header: "Behind", sort: "descending", align: "end", width: 140, phone: true, cell: behind },
  { id: "direction", header: "Direction", sort: "descending", width: 156, cell: trend },
  {
    id: "history",
    header: "Last hour",
    width: 120,
    cell: (row) =>
      row.direction &&
      row.history && <Sparkline topMin={60} values={row.history.values} label="Time behind in the last hour" />,
  },
  {
    id: "lag",
    header: "Unread",
    sort: "descending",
    align: "end",
    width: 130,
    cell: ({ lag }) => <Count value={lag} />,
  },
];

const columns = [...lagColumns, { id: "topics", header: "Topics", width: 150, cell: topics }];

export function List() {
  const list = useWindow("groups", { page: (answer: GroupList) => answer.page, sort: "-behind", every: 2 });
  return (
    <Page title="Groups">
      <Loaded query={list.query}>
        {({ sentence, gap, count }) => (
          <>
            <Sentence>{sentence}</Sentence>
            {gap && <Problem problem={gap} />}
            {count === 0 ? (
              <Empty
                title="A group appears here when a consumer with a group.id connects."
                text="To try it, run `ottla consume TOPIC --group NAME`. Groups that you may not describe are not listed."
                actions={<Button to={to("topics")}>See the topics</Button>}
              />
            ) : (
              <Section
                title="All groups"
                note={list.total === count ? formatCount(count) : `${formatCount(list.total)} of ${formatCount(count)}`}
                actions={<Filter label="Filter by group or topic" />}
              >
                <WindowTable
                  list={list}
                  label="Groups"
                  columns={columns}
                  rowKey={(row) => row.id}
                  rowTo={(row) => toGroup(row.id)}
                  empty={<Empty title="No group has this name, or reads a topic of this name." />}
                />
              </Section>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}
