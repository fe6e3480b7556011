// The dialogs that add and remove rules. Their previews say who would be refused.

import { useState } from "react";
import type { ResourceKind, RuleForm, RuleRow, RulesInput, UserRow } from "../../api/types/access";
import type { Page, Refusal } from "../../api/types/shared";
import { ActionDialog, Checkbox, Choice, Opener, Row, Select, TextField, useApi, useSettled } from "../../parts";
import styles from "./AddRule.module.css";

/** Each kind of resource with its noun and its operations. */
const KINDS: Record<ResourceKind, [string, string[]]> = {
  topic: ["Topic", ["Read", "Write", "Describe", "Create", "Delete", "Alter", "DescribeConfigs", "AlterConfigs"]],
  group: ["Group", ["Read", "Describe", "Delete", "DescribeConfigs", "AlterConfigs"]],
  "transactional-id": ["Transactional id", ["Write", "Describe", "TwoPhaseCommit"]],
  cluster: [
    "Cluster",
    ["Describe", "Alter", "Create", "DescribeConfigs", "AlterConfigs", "IdempotentWrite", "ClusterAction"],
  ],
  user: ["User", ["CreateTokens", "DescribeTokens"]],
  "delegation-token": ["Delegation token", ["Describe"]],
};

const EMPTY: RuleForm = {
  principal: "",
  isDenial: false,
  operations: [],
  kind: "topic",
  name: "",
  isPrefix: false,
  host: "",
};

/** Returns the names of the users that contain what was typed. */
export function useUserNames(typed: string): string[] {
  const params = { filter: useSettled(typed), count: 8 };
  const { data } = useApi<Page<UserRow>>(typed ? "access/users" : null, params, { keep: true });
  return (typed && data?.rows.map((user) => user.name)) || [];
}

export function AddRule({ initial = EMPTY, onClose }: { initial?: RuleForm; onClose: () => void }) {
  const [form, setForm] = useState(initial);
  const set = (changes: Partial<RuleForm>) => setForm({ ...form, ...changes });
  const users = useUserNames(form.principal);
  const [noun, own] = KINDS[form.kind];
  const offered = [...own, "All"];
  const operations = offered.filter((one) => form.operations.includes(one));
  const isComplete = form.principal.trim() && 0 < operations.length && (form.kind === "cluster" || form.name.trim());
  const input: RulesInput | null = isComplete ? { add: { ...form, operations } } : null;
  const field = (name: "principal" | "host" | "name", errorOf: (name: string) => string | null | undefined) => ({
    mono: true,
    value: form[name],
    onChange: (value: string) => set({ [name]: value }),
    error: errorOf(name),
  });
  const tick = (operation: string, isOn: boolean) =>
    set({ operations: isOn ? [...operations, operation] : operations.filter((one) => one !== operation) });
  return (
    <ActionDialog wide title="Add a rule" label="Add rule" path="access/rules" input={input} onClose={onClose}>
      {(errorOf) => (
        <>
          <Row gap={16} align="start">
            <Choice
              label="Verdict"
              options={["Allow", "Deny"]}
              value={form.isDenial ? "Deny" : "Allow"}
              onChange={(verdict) => set({ isDenial: verdict === "Deny" })}
            />
            <TextField
              data-first
              label="User"
              placeholder="A name, or * for everyone"
              suggestions={users}
              {...field("principal", errorOf)}
            />
            <TextField label="From" placeholder="Any address" {...field("host", errorOf)} />
          </Row>
          <Row gap={16} align="start">
            <Select
              label="On"
              width="content"
              value={form.kind}
              options={Object.entries(KINDS).map(([value, [label]]) => ({ value: value as ResourceKind, label }))}
              onChange={(kind) => set({ kind })}
            />
            {form.kind !== "cluster" && (
              <>
                <TextField
                  label={form.isPrefix ? `${noun} prefix` : `${noun} name`}
                  placeholder={form.isPrefix ? undefined : "A name, or * for all"}
                  {...field("name", errorOf)}
                />
                <Choice
                  label="Match"
                  options={["Whole name", "Prefix"]}
                  value={form.isPrefix ? "Prefix" : "Whole name"}
                  onChange={(match) => set({ isPrefix: match === "Prefix" })}
                />
              </>
            )}
          </Row>
          <fieldset className="field">
            <legend>Operations</legend>
            <div className={styles.operations}>
              {offered.map((one) => (
                <Checkbox key={one} label={one} checked={operations.includes(one)} onChange={(on) => tick(one, on)} />
              ))}
            </div>
          </fieldset>
        </>
      )}
    </ActionDialog>
  );
}

/** A row's button that removes its rule. */
export function RemoveRule({ rule, refusal }: { rule: RuleRow; refusal: Refusal | null }) {
  const input: RulesInput = { remove: rule.form };
  return (
    <Opener
      kind="quiet"
      small
      aria-label={`Remove the rule: ${rule.text}`}
      forbidden={refusal}
      dialog={(close) => <ActionDialog danger label="Remove rule" path="access/rules" input={input} onClose={close} />}
    >
      Remove
    </Opener>
  );
}
