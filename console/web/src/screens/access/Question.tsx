// The question field, and the answer with the rule behind each verdict. The question is the address's `q`.

import { useState } from "react";
import type { Answer, Grant } from "../../api/types/access";
import type { Refusal } from "../../api/types/shared";
import {
  type Column,
  Link,
  Loaded,
  Mark,
  Name,
  Notice,
  Opener,
  Row,
  Section,
  Soft,
  Stack,
  Table,
  Text,
  TextField,
  useApi,
  useParam,
  withParams,
} from "../../parts";
import { AddRule, RemoveRule } from "./AddRule";

export function Question({ examples, refusal }: { examples: string[]; refusal: Refusal | null }) {
  const [asked, ask] = useParam("q");
  // A link or Back may change the question, which then replaces what was typed.
  const [draft, setDraft] = useState({ asked, text: asked });
  if (draft.asked !== asked) setDraft({ asked, text: asked });
  const query = useApi<Answer>(asked ? "access/answer" : null, { q: asked });
  const hint = !asked && 0 < examples.length && (
    <Row gap={12} align="baseline">
      <span>Try</span>
      {examples.map((example) => (
        <Link key={example} to={withParams({ q: example })}>
          {example}
        </Link>
      ))}
    </Row>
  );
  return (
    <Stack gap={24}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          ask(draft.text.trim());
        }}
      >
        <Stack gap={8}>
          <TextField
            hideLabel
            search="large"
            type="search"
            enterKeyHint="search"
            label="Question"
            placeholder="Who may …? What may … do?"
            value={draft.text}
            onChange={(text) => {
              setDraft({ asked, text });
              if (!text && asked) ask("");
            }}
          />
          {hint && <div className="small soft">{hint}</div>}
        </Stack>
      </form>
      <div className="unseen" role="status">
        {query.data?.summary}
      </div>
      {asked && <Loaded query={query}>{(answer) => <Verdicts answer={answer} refusal={refusal} />}</Loaded>}
    </Stack>
  );
}

function Verdicts({ answer, refusal }: { answer: Answer; refusal: Refusal | null }) {
  const { summary, isUnderstood, grants, notes, proposal } = answer;
  if (!isUnderstood) {
    return (
      <Notice state="unknown">
        {`${summary} Ask like \`who may write to orders?\`, \`what may billing do?\` or \`may billing read group audit?\``}
      </Notice>
    );
  }
  const columns: Column<Grant>[] = [
    { id: "user", header: "User", width: 160, cell: (grant) => <Name>{grant.user}</Name> },
    {
      id: "verdict",
      header: "Verdict",
      width: 100,
      cell: (grant) => (grant.isAllowed ? <Mark state="well">Allowed</Mark> : <Mark state="look">Denied</Mark>),
    },
    { id: "what", header: "Operations", cell: (grant) => `${grant.operations.join(", ")} on ${grant.resources}` },
    {
      id: "ground",
      header: "Because of the rule",
      cell: (grant) => (grant.rule ? grant.ground : <Soft>{grant.ground}</Soft>),
    },
    {
      id: "remove",
      header: "Actions",
      hideHeader: true,
      align: "end",
      width: 96,
      cell: ({ rule }) => rule && <RemoveRule rule={rule} refusal={refusal} />,
    },
  ];
  const allow = proposal && (
    <Opener kind="quiet" small forbidden={refusal} dialog={(close) => <AddRule initial={proposal} onClose={close} />}>
      {proposal.principal ? `Add a rule for ${proposal.principal}` : "Allow another user"}
    </Opener>
  );
  return (
    <Section title={summary}>
      {0 < grants.length && (
        <Table
          label="Verdicts"
          columns={columns}
          rows={grants}
          rowKey={({ user, resources, ground }) => JSON.stringify([user, resources, ground])}
        />
      )}
      <Row spread align="baseline">
        <Text soft small>
          {notes.join(" ")}
        </Text>
        {allow}
      </Row>
    </Section>
  );
}
