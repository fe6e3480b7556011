// Generated from the Rust types. Do not edit; run
// OTTLA_WRITE_TYPES=1 cargo test -p ottla-console-screens --test types

/**
 * The body of an action's request.
 */
export type Action<Input> = {
/**
 * The step.
 */
step: Step,
/**
 * The content of the form.
 */
input: Input,
/**
 * The text that the visitor has typed, if the preview asks for one.
 */
confirmation?: string,
/**
 * The basis of the preview that the visitor has seen. Without it, the action applies to the present.
 */
basis?: Basis,
/**
 * The seal of the preview that the visitor has seen.
 */
seal?: string, };

/**
 * The time and the offsets that a preview has worked out. The page returns them, so that exactly these are applied.
 */
export type Basis = { at: Exact,
/**
 * The partitions and offsets of each topic.
 */
offsets: { [key in string]: Array<[number, Exact]> }, };

/**
 * One effect of an action.
 */
export type Consequence = {
/**
 * `act-now` for a loss, `look` for a risk, and `note` otherwise.
 */
severity: Severity,
/**
 * A sentence.
 */
text: string, };

/**
 * The trend of a lag, from best to worst.
 */
export type Direction = "keeps-up" | "catching-up" | "unknown" | "uncommitted" | "stopped" | "falling-behind" | "stalled";

/**
 * An offset, a size or a count, as decimal digits.
 */
export type Exact = string;

/**
 * A statement that was read from the cluster.
 */
export type Fact = {
/**
 * The statement.
 */
text: string,
/**
 * When it was read.
 */
asOf: string, };

/**
 * One thing that deserves attention.
 */
export type Finding = {
/**
 * Its kind, for programs.
 */
kind: string,
/**
 * How urgent it is.
 */
severity: Severity,
/**
 * What is the matter, in one sentence.
 */
what: string,
/**
 * Since when; `None` if the facts do not show it.
 */
since: Since | null,
/**
 * Why it is so, or why it matters.
 */
why: string,
/**
 * What to do.
 */
remedy: string,
/**
 * The facts that it stands on.
 */
facts: Array<Fact>,
/**
 * The number of further facts that are not listed.
 */
moreFacts: number, };

/**
 * The age of the figures in a response.
 */
export type Freshness = {
/**
 * The time at which they were read.
 */
asOf: Time,
/**
 * The reason why there are no newer ones. If it is set, the figures are stale.
 */
problem: Problem | null, };

/**
 * The opening of a screen.
 */
export type Headline = {
/**
 * The answer in one sentence.
 */
summary: string,
/**
 * One or two sentences that add to it.
 */
detail: string,
/**
 * The urgency; `None` if all is well.
 */
severity: Severity | null, };

/**
 * The response to both steps.
 */
export type Outcome<Details> = {
/**
 * The description of the action.
 */
preview: Preview,
/**
 * The action's own data, such as a table of before and after.
 */
details: Details,
/**
 * The sentence that reports the change, once it is made.
 */
done: string | null,
/**
 * The hash of the preview, which the page sends back to apply the action.
 */
seal: string, };

/**
 * Some rows of a table.
 */
export type Page<Row> = {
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
rows: Array<Row>, };

/**
 * The description of an action before it is applied.
 */
export type Preview = {
/**
 * The action in the imperative, such as "Delete topic orders".
 */
title: string,
/**
 * Its effects.
 */
consequences: Array<Consequence>,
/**
 * The equivalent command.
 */
command: string | null,
/**
 * The equivalent change of a custom resource.
 */
yaml: string | null,
/**
 * The text that the visitor must type, because the action is dangerous.
 */
confirmation: string | null,
/**
 * The reason why it cannot be applied.
 */
refusal: Refusal | null,
/**
 * The preview's time and offsets, which the page sends back to apply the action.
 */
basis: Basis | null, };

/**
 * Why a request failed, in words for the visitor.
 */
export type Problem = {
/**
 * The HTTP status.
 */
status: number,
/**
 * A sentence such as "Could not delete topic orders."
 */
tried: string,
/**
 * The cause, as the cluster or the console reports it.
 */
answer: string,
/**
 * The next step.
 */
remedy: string,
/**
 * Kafka's name of the error, such as `TOPIC_AUTHORIZATION_FAILED`.
 */
errorName: string | null,
/**
 * The parameter or the field of the form that is wrong.
 */
field: string | null, };

/**
 * The reason why an action is not available.
 */
export type Refusal = {
/**
 * A sentence, such as "You lack the right Delete on topic orders."
 */
reason: string,
/**
 * The next step.
 */
remedy: string, };

/**
 * How a cluster or a group is doing.
 */
export type Report = {
/**
 * The answer in one sentence.
 */
summary: string,
/**
 * When the report was made.
 */
asOf: string,
/**
 * The findings, worst first.
 */
findings: Array<Finding>, };

/**
 * A reference from a schema to a version of a subject.
 */
export type SchemaReference = {
/**
 * The name under which the schema uses it.
 */
name: string,
/**
 * The subject.
 */
subject: string,
/**
 * The version.
 */
version: number, };

/**
 * Values at equal distances in time, oldest first.
 */
export type Series = {
/**
 * The time of the first value.
 */
start: Time,
/**
 * The distance.
 */
stepSeconds: number,
/**
 * The values; `null` where nothing was measured.
 */
values: Array<number | null>, };

/**
 * How urgent a finding is, most urgent first.
 */
export type Severity = "act-now" | "look" | "unknown" | "note";

/**
 * When a finding began, as far as the facts show.
 */
export type Since = {
/**
 * The time.
 */
at: string,
/**
 * What happened then, such as "when broker 2 last fetched metadata".
 */
event: string, };

/**
 * The two steps of an action.
 */
export type Step = "preview" | "apply";

/**
 * A point in time: the milliseconds since 1970, as decimal digits.
 */
export type Time = string;

/**
 * The messages per second of the last hour, without Kafka's own topics.
 */
export type Traffic = {
/**
 * The messages that were written.
 */
written: Series,
/**
 * The messages that groups have committed; `null` if topics or groups are hidden from the visitor.
 */
read: Series | null, };

/**
 * The worst condition of a topic's partitions, from best to worst.
 */
export type Trouble = "replicas-missing" | "below-min-isr" | "no-leader";
