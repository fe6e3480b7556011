// The tables of users, rules, quotas and tokens, and of the visitor's own rights.

import type { ReactNode } from "react";
import type { OwnRow, QuotaRow, RuleRow, Tokens as TokenList, TokenRow, UserRow } from "../../api/types/access";
import type { Page, Refusal } from "../../api/types/shared";
import {
  ActionDialog,
  type Column,
  Count,
  Empty,
  Filter,
  Loaded,
  Mark,
  Name,
  None,
  Opener,
  Row,
  Soft,
  Time,
  useIsPhone,
  useWindow,
  WindowTable,
  withParams,
} from "../../parts";
import { RemoveRule } from "./AddRule";
import { LIMITS, SetQuota } from "./SetQuota";

type Changeable = { refusal: Refusal | null };

interface ListProps<Answer, Item> {
  /** The route below `access/`. */
  route: string;
  label: string;
  sort: string;
  columns: Column<Item>[];
  rowKey: (row: Item) => string;
  rowTo?: (row: Item) => string | undefined;
  /** The state without any row. */
  empty: (answer: Answer) => ReactNode;
  action?: ReactNode;
}

function List<Item, Answer extends Page<Item> = Page<Item>>(props: ListProps<Answer, Item>) {
  const { route, sort, empty, action, ...table } = props;
  const list = useWindow(`access/${route}`, { page: (answer: Answer): Page<Item> => answer, sort, every: 30 });
  return (
    <Loaded query={list.query}>
      {(answer) =>
        list.total === 0 && !list.filter && !list.isLoading ? (
          empty(answer)
        ) : (
          <>
            <Row spread>
              <Filter label={`Filter ${table.label.toLowerCase()}`} />
              {action ?? <span />}
            </Row>
            <WindowTable list={list} {...table} empty={<Empty title="Nothing matches this filter." />} />
          </>
        )
      }
    </Loaded>
  );
}

const actionColumn = {
  id: "action",
  header: "Actions",
  hideHeader: true,
  align: "end",
  width: 96,
  phone: true,
} as const;

const limitWords = (key: string) => LIMITS[key as keyof typeof LIMITS]?.[0] ?? key;

const limitsText = ({ limits }: Pick<UserRow, "limits">) =>
  limits.map(({ key, text }) => `${limitWords(key)} ${text}`).join(", ") || <None />;

export function Users({ isOpen }: { isOpen?: boolean }) {
  const source = ({ resource, manager, trouble }: UserRow) => {
    if (trouble) return <Mark state="look">{trouble}</Mark>;
    if (!resource) return <None />;
    return manager ?? `the KafkaUser ${resource}`;
  };
  const rules: Column<UserRow> = {
    id: "rules",
    header: "Rules",
    sort: "descending",
    align: "end",
    width: 90,
    phone: true,
    cell: (user) => <Count value={user.rules} />,
  };
  return (
    <List<UserRow>
      route="users"
      label="Users"
      sort="name"
      rowKey={(user) => user.principal}
      rowTo={(user) => (isOpen ? undefined : withParams({ user: user.name, from: null, task: "anything" }))}
      columns={[
        { id: "name", header: "User", sort: "ascending", cell: (user) => <Name>{user.name}</Name> },
        ...(isOpen ? [] : [rules]),
        {
          id: "login",
          header: "Login",
          width: 170,
          cell: (user) => user.logins.join(", ") || <None label="not known" />,
        },
        { id: "limits", header: "Quotas", cell: limitsText },
        { id: "source", header: "Managed by", cell: source },
      ]}
      empty={() => (
        <Empty
          title="No users yet."
          text="A user appears here once it has a password, a rule, a quota or a KafkaUser. Kafka keeps no list of the others."
        />
      )}
    />
  );
}

export function Rules({ refusal }: Changeable) {
  const user = (rule: RuleRow) => <Name>{rule.user}</Name>;
  const host = ({ form }: RuleRow) => (form.host === "*" ? <Soft>any address</Soft> : <Name>{form.host}</Name>);
  const resources = (rule: RuleRow) => rule.resources;
  const operation = ({ form }: RuleRow) => (
    <>
      {form.isDenial ? <strong>Deny</strong> : "Allow"} {form.operations.join(", ")}
    </>
  );
  const lines = (upper: typeof user, lower: (rule: RuleRow) => ReactNode) => (rule: RuleRow) => (
    <>
      {upper(rule)}
      <br />
      {lower(rule)}
    </>
  );
  const columns: Column<RuleRow>[] = useIsPhone()
    ? [
        { id: "user", header: "User, from", sort: "ascending", cell: lines(user, host) },
        { id: "resources", header: "Rule, on", sort: "ascending", phone: true, cell: lines(operation, resources) },
      ]
    : [
        { id: "user", header: "User", sort: "ascending", cell: user },
        { id: "operation", header: "Rule", width: 200, phone: true, cell: operation },
        { id: "resources", header: "On", sort: "ascending", phone: true, cell: resources },
        { id: "host", header: "From", width: 170, phone: true, cell: host },
      ];
  return (
    <List<RuleRow>
      route="rules"
      label="Rules"
      sort="user"
      rowKey={(rule) => JSON.stringify(rule.form)}
      columns={[...columns, { ...actionColumn, cell: (rule) => <RemoveRule rule={rule} refusal={refusal} /> }]}
      empty={() => <Empty title="No rules yet." text="Add one above, or list them in a KafkaUser." />}
    />
  );
}

export function Quotas({ refusal }: Changeable) {
  const set = (
    <Opener forbidden={refusal} dialog={(close) => <SetQuota onClose={close} />}>
      Set a quota
    </Opener>
  );
  const change = (quota: QuotaRow) => (
    <Opener
      kind="quiet"
      small
      aria-label={`Change the quotas of ${quota.text}`}
      forbidden={refusal}
      dialog={(close) => <SetQuota quota={quota} onClose={close} />}
    >
      Change
    </Opener>
  );
  return (
    <List<QuotaRow>
      route="quotas"
      label="Quotas"
      sort="entity"
      action={set}
      rowKey={(quota) => JSON.stringify(quota.entity)}
      columns={[
        { id: "entity", header: "For", sort: "ascending", cell: (quota) => quota.text },
        { id: "limits", header: "Limits on each broker", phone: true, cell: limitsText },
        { ...actionColumn, cell: change },
      ]}
      empty={() => (
        <Empty
          title="No quotas yet."
          text="Without one, a single client can use all that a broker has."
          actions={set}
        />
      )}
    />
  );
}

export function Tokens() {
  const owner = ({ owner, isSession }: TokenRow) => (
    <>
      <Name>{owner}</Name>
      {isSession && <Soft> (this session)</Soft>}
    </>
  );
  const revoke = ({ id }: TokenRow) => (
    <Opener
      kind="quiet"
      small
      aria-label={`Revoke token ${id}`}
      dialog={(close) => <ActionDialog danger label="Revoke token" path="access/revoke" input={id} onClose={close} />}
    >
      Revoke
    </Opener>
  );
  return (
    <List<TokenRow, TokenList>
      route="tokens"
      label="Tokens"
      sort="-issued"
      rowKey={(token) => token.id}
      columns={[
        { id: "owner", header: "Acts as", sort: "ascending", cell: owner },
        { id: "issued", header: "Issued", sort: "descending", width: 200, cell: (token) => <Time at={token.issued} /> },
        {
          id: "expires",
          header: "Expires",
          sort: "ascending",
          width: 200,
          cell: (token) => <Time at={token.expires} />,
        },
        { id: "id", header: "Id", width: 230, cell: (token) => <Name>{token.id}</Name> },
        { id: "requester", header: "Requested by", cell: (token) => <Name>{token.requester}</Name> },
        { ...actionColumn, cell: revoke },
      ]}
      empty={({ absence }) => (
        <Empty title="No delegation tokens." text={absence ?? "A login to the console creates one for its session."} />
      )}
    />
  );
}

export function OwnRights() {
  return (
    <List<OwnRow>
      route="own"
      label="Your rights"
      sort="resource"
      rowKey={(row) => row.resource}
      columns={[
        { id: "resource", header: "On", sort: "ascending", cell: (row) => row.resource },
        { id: "operations", header: "You may", phone: true, cell: (row) => row.operations.join(", ") },
      ]}
      empty={() => <Empty title="You have no right on any topic." text="Ask an administrator for a rule." />}
    />
  );
}
