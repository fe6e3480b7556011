// The form that asks who may do what, and the answer with the rule behind each verdict. The address holds the question.

import { type FormEvent, useState } from "react";
import type { Answer, Grant } from "../../api/types/access";
import type { Refusal } from "../../api/types/shared";
import {
  Button,
  type Column,
  Loaded,
  Mark,
  Name,
  Opener,
  Row,
  refresh,
  Section,
  Select,
  Soft,
  Stack,
  setParams,
  Table,
  Text,
  TextField,
  useApi,
  useParams,
} from "../../parts";
import { AddRule, RemoveRule, useUserNames } from "./AddRule";

const NAMES = { topic: "Topic", group: "Group", id: "Transactional id" };

/** Each task with its words and the names that it needs. */
const TASKS: Record<string, [string, ...(keyof typeof NAMES)[]]> = {
  consume: ["Consume in a group", "topic", "group"],
  read: ["Read without a group", "topic"],
  produce: ["Produce", "topic"],
  transact: ["Produce in a transaction", "topic", "id"],
  create: ["Create a topic", "topic"],
  delete: ["Delete a topic", "topic"],
  configure: ["Change a topic's settings", "topic"],
  "change-rules": ["Change the rules"],
  anything: ["Anything: list the rights"],
};

export function Question({ refusal }: { refusal: Refusal | null }) {
  const { user = "", from = "", task = "", topic = "", group = "", id = "" } = useParams();
  const asked = { user, from, task: task || "consume", topic, group, id };
  const [draft, setDraft] = useState(asked);
  // A link or Back may change the question, which then replaces what was typed.
  const [shown, setShown] = useState(asked);
  if (JSON.stringify(shown) !== JSON.stringify(asked)) {
    setShown(asked);
    setDraft(asked);
  }
  const query = useApi<Answer>(task ? "access/answer" : null, asked, { every: 10, transient: true });
  const problem = query.error?.problem;
  const users = useUserNames(draft.user);
  const field = (name: keyof typeof asked) => ({
    value: draft[name],
    onChange: (value: string) => setDraft({ ...draft, [name]: value }),
    error: problem?.field === name ? `${problem.answer} ${problem.remedy}` : null,
  });
  const ask = (event: FormEvent) => {
    event.preventDefault();
    setParams(draft);
    void refresh();
  };
  const [, ...names] = TASKS[draft.task] ?? [];
  const tasks = Object.entries(TASKS).map(([value, [label]]) => ({ value, label }));
  return (
    <Stack gap={24}>
      <form aria-label="Question" onSubmit={ask}>
        <Stack>
          <Row gap={16} align="start">
            <TextField mono label="Who" placeholder="Any user" suggestions={users} {...field("user")} />
            <TextField mono label="From" placeholder="Any address" {...field("from")} />
            <Select label="Wants to" options={tasks} {...field("task")} />
            {names.map((name) => (
              <TextField mono required key={name} label={NAMES[name]} {...field(name)} />
            ))}
          </Row>
          <Row>
            <Button type="submit">Check access</Button>
          </Row>
        </Stack>
      </form>
      <div className="unseen" role="status">
        {query.data?.summary}
      </div>
      {task && !problem?.field && <Loaded query={query}>{(one) => <Verdicts answer={one} refusal={refusal} />}</Loaded>}
    </Stack>
  );
}

function Verdicts({ answer: { summary, grants, notes }, refusal }: { answer: Answer; refusal: Refusal | null }) {
  const verdict = ({ isAllowed }: Grant) => {
    if (isAllowed === null) return <Mark state="unknown" />;
    return isAllowed ? <Mark state="well">Allowed</Mark> : <Mark state="look">Denied</Mark>;
  };
  const action = ({ rule, proposal }: Grant) =>
    proposal ? (
      <Opener kind="quiet" small forbidden={refusal} dialog={(close) => <AddRule initial={proposal} onClose={close} />}>
        Allow
      </Opener>
    ) : (
      rule && <RemoveRule rule={rule} refusal={refusal} />
    );
  const columns: Column<Grant>[] = [
    { id: "user", header: "User", width: 160, cell: (grant) => <Name>{grant.user}</Name> },
    { id: "verdict", header: "Verdict", width: 120, cell: verdict },
    { id: "what", header: "Operations", cell: (grant) => `${grant.operations.join(", ")} on ${grant.resources}` },
    {
      id: "ground",
      header: "Because of the rule",
      cell: (grant) => (grant.rule ? grant.ground : <Soft>{grant.ground}</Soft>),
    },
    { id: "action", header: "Actions", hideHeader: true, align: "end", width: 96, cell: action },
  ];
  const rowKey = ({ user, resources, ground }: Grant) => JSON.stringify([user, resources, ground]);
  return (
    <Section title={summary}>
      {0 < grants.length && <Table label="Verdicts" columns={columns} rows={grants} rowKey={rowKey} />}
      <Text soft small>
        {notes.join(" ")}
      </Text>
    </Section>
  );
}
