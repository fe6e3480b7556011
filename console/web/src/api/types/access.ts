// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types
import type { Refusal, Time } from "./shared";

/**
 * The answer to `answer?task=...`, with `user`, `from`, and the task's `topic`, `group` or `id`.
 */
export type Answer = { summary: string,
/**
 * Null unless the answer is a plain yes or no.
 */
isAllowed: boolean | null, notes: Array<string>, grants: Array<Grant>, };

export type Enforcement = "open" | "hidden" | "rules";

/**
 * Operations that are allowed or denied on the same ground.
 */
export type Grant = { user: string, isAllowed: boolean | null, operations: Array<string>, resources: string,
/**
 * The ground in words.
 */
ground: string,
/**
 * The rule that decides, or else the one that is missing.
 */
rule: RuleRow | null, proposal: RuleForm | null, };

export type Limit = { key: string,
/**
 * The exact number.
 */
value: string,
/**
 * The number with its unit.
 */
text: string, };

/**
 * The top of the screen.
 */
export type Overview = { summary: string, enforcement: Enforcement,
/**
 * The visitor's principal.
 */
visitor: string,
/**
 * The reasons why the visitor cannot change rules, and quotas.
 */
rulesRefusal: Refusal | null, quotasRefusal: Refusal | null, };

/**
 * The visitor's rights on a resource, as the brokers report them.
 */
export type OwnRow = { resource: string, operations: Array<string>, };

export type QuotaRow = {
/**
 * The entity in words.
 */
text: string, entity: { [key in string]: string | null }, limits: Array<Limit>, };

/**
 * The input of `quotas`.
 */
export type QuotasInput = {
/**
 * A name for `user`, `client-id` or `ip`; `null` stands for the default of that type.
 */
entity: { [key in string]: string | null },
/**
 * The limits by key, such as `10 MiB/s`; `null` removes one.
 */
limits: { [key in string]: string | null }, };

export type ResourceKind = "topic" | "group" | "cluster" | "transactional-id" | "delegation-token" | "user";

/**
 * Rules that differ only in their operation.
 */
export type RuleForm = {
/**
 * A principal, or a user's name.
 */
principal: string, isDenial: boolean, operations: Array<string>, kind: ResourceKind,
/**
 * The name, the prefix, or `*`.
 */
name: string, isPrefix: boolean,
/**
 * An address, a range, or `*`. Empty means `*`.
 */
host: string, };

/**
 * A rule in a table.
 */
export type RuleRow = {
/**
 * The whole rule in words.
 */
text: string, user: string, resources: string, form: RuleForm, };

/**
 * The input of `rules`.
 */
export type RulesInput = { "add": RuleForm } | { "remove": RuleForm };

export type TokenRow = { id: string, owner: string, requester: string, issued: Time, expires: Time,
/**
 * True if it is the visitor's session.
 */
isSession: boolean, };

/**
 * The answer to `tokens`.
 */
export type Tokens = {
/**
 * The reason why there can be none.
 */
absence: string | null,
/**
 * The index of the first row.
 */
start: number,
/**
 * The number of rows that pass the filter.
 */
total: number,
/**
 * The rows.
 */
rows: Array<TokenRow>, };

/**
 * A principal that has rules, quotas, a password or a KafkaUser.
 */
export type UserRow = { principal: string, name: string,
/**
 * The ways to log in that are known.
 */
logins: Array<string>, rules: number,
/**
 * The limits that apply to all its client ids.
 */
limits: Array<Limit>,
/**
 * The name of its KafkaUser, the tool that manages that, and the reason why it is not ready.
 */
resource: string | null, manager: string | null, trouble: string | null, };
