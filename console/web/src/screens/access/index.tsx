// Access: a form that asks who may do what, and below it the users, rules, quotas and tokens.

import type { Overview } from "../../api/types/access";
import { Code, Details, Loaded, Opener, Page, Sentence, Stack, Tabs, Text, useApi } from "../../parts";
import { AddRule } from "./AddRule";
import { OwnRights, Quotas, Rules, Tokens, Users } from "./Lists";
import { Question } from "./Question";

const AUTHORIZATION = `# Part of the Kafka resource
spec:
  kafka:
    authorization:
      type: simple`;

const AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

export default function Access() {
  const query = useApi<Overview>("access", {}, { every: 30 });
  const screens = { rules: Enforced, open: Open, hidden: Hidden };
  return (
    <Page title="Access">
      <Loaded query={query}>
        {(overview) => {
          const Screen = screens[overview.enforcement];
          return <Screen {...overview} />;
        }}
      </Loaded>
    </Page>
  );
}

function Enforced(overview: Overview) {
  const add = (
    <Opener forbidden={overview.rulesRefusal} dialog={(close) => <AddRule onClose={close} />}>
      Add a rule
    </Opener>
  );
  return (
    <>
      <Sentence actions={add}>{overview.summary}</Sentence>
      <Question refusal={overview.rulesRefusal} />
      <Lists {...overview} />
    </>
  );
}

function Lists({ enforcement, rulesRefusal, quotasRefusal }: Overview) {
  const isOpen = enforcement === "open";
  const tabs = [
    { id: "users", label: "Users", content: <Users isOpen={isOpen} /> },
    ...(isOpen ? [] : [{ id: "rules", label: "Rules", content: <Rules refusal={rulesRefusal} /> }]),
    { id: "quotas", label: "Quotas", content: <Quotas refusal={quotasRefusal} /> },
    { id: "tokens", label: "Tokens", content: <Tokens /> },
  ];
  return <Tabs label="Access" tabs={tabs} />;
}

function Open(overview: Overview) {
  return (
    <>
      <Stack>
        <Sentence detail="The brokers have no authorizer, so there are no rules. Quotas and logins apply all the same.">
          {overview.summary}
        </Sentence>
        <Details summary="Turn rules on">
          <Text>Give every client its rights first: from then on, whatever no rule allows is refused.</Text>
          <Code label="With the operator" language="yaml">
            {AUTHORIZATION}
          </Code>
          <Code label="In the properties of each node">{AUTHORIZER}</Code>
        </Details>
      </Stack>
      <Lists {...overview} />
    </>
  );
}

function Hidden({ summary, visitor }: Overview) {
  return (
    <>
      <Sentence detail={`You are \`${visitor}\`. Reading the rules takes the right Describe on the cluster.`}>
        {summary}
      </Sentence>
      <Tabs
        label="Access"
        tabs={[
          { id: "own", label: "Your rights", content: <OwnRights /> },
          { id: "tokens", label: "Your tokens", content: <Tokens /> },
        ]}
      />
    </>
  );
}
