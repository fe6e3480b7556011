// The time line: who sees what, putting back, forged entries, and a journal that cannot be written.

import type { Page } from "@playwright/test";
import { expect, resource, type Server, test } from "./rig";

const JOURNAL = "__ottla_console_changes";
const headers = { "X-Ottla-Console": "1", "Sec-Fetch-Site": "same-origin" };

/** Applies an action without the page and its preview. */
function apply(page: Page, server: Server, path: string, input: unknown) {
  return page.request.post(`${server.url}/api/clusters/shop/${path}`, { data: { step: "apply", input }, headers });
}

test("actions and changes from outside share one line, also while the journal cannot be written", async ({
  start,
  journey,
  page,
}) => {
  const cluster = await start.cluster();
  await cluster.createTopic("parcels");
  await cluster.createTopic(JOURNAL, 1, { "max.message.bytes": 100 });
  const server = await start.server([cluster]);
  const alter = (topic: string, setting: string) =>
    cluster.ottla(["configs", "alter", "--topic", topic, "--add-config", setting]);
  const entries = page.getByTestId("change");
  journey.keyboardOnly();
  await journey.open("changes", server);
  await journey.step("a topic that somebody else creates is noticed", async () => {
    await expect(journey.sentence).toHaveText("Nothing has changed since the console began to watch.");
    await cluster.createTopic("letters");
    await expect(entries).toHaveText([/Created topic letters\.author not known/]);
  });
  await journey.step("an action succeeds, is listed once, and is stored later", async () => {
    const input = { topic: "parcels", values: { "retention.ms": "999000000 ms" } };
    await expect(await apply(page, server, "topics/settings", input)).toBeOK();
    await expect(entries).toHaveText([/settings of topic parcels.*999000000.*Not stored yet/, /letters/]);
    await expect(page.getByText("only in this console's memory")).toBeVisible();
    await alter(JOURNAL, "max.message.bytes=1000000");
    await expect(page.getByText("Not stored yet")).toHaveCount(0);
    expect(await cluster.consume(JOURNAL)).not.toHaveLength(0);
  });
  const button = journey.dialog.getByRole("button", { name: "Put back" });
  await journey.step("it is not put back over a later change", async () => {
    await alter("parcels", "retention.ms=888000000");
    await journey.press(page.getByRole("button", { name: /^Put back: Changed/ }));
    await expect(journey.dialog).toContainText(
      "retention.ms has changed since: it is 888000000, and this change left it 999000000.",
    );
    await expect(button).toBeDisabled();
  });
  await journey.step("but once that is undone", async () => {
    await alter("parcels", "retention.ms=999000000");
    await journey.press(button);
    await expect(journey.dialog).toHaveCount(0);
    expect(await cluster.ottla(["configs", "describe", "--topic", "parcels"])).not.toContain("999000000");
  });
  await journey.step("a quota is put back too", async () => {
    const input = { entity: { "client-id": "courier" }, limits: { consumer_byte_rate: "1MiB" } };
    await expect(await apply(page, server, "access/quotas", input)).toBeOK();
    await journey.press(page.getByRole("button", { name: /^Put back: Changed the quotas/ }));
    await journey.press(button);
    await expect(journey.dialog).toHaveCount(0);
    expect(await cluster.ottla(["quotas", "describe", "--output", "json"])).not.toContain("courier");
  });
  await journey.step("an address names a minute", async () => {
    await journey.open("changes?at=1772373930000", server);
    await expect(journey.sentence).toContainText("No change is known in the hour up to 2026-03-01 14:05 UTC.");
    await expect(page.locator("[aria-current=time]")).toHaveText(/2026-03-01 14:05/);
  });
});

test("a move shows no old value that the trail lacks, and a page begins at its top", async ({
  start,
  journey,
  page,
}) => {
  const cluster = await start.cluster({ config: { "ottla.audit.enable": true } });
  await cluster.createTopic("parcels");
  await cluster.produce("parcels", [{ value: "one" }, { value: "two" }]);
  await cluster.commit("courier", "parcels", 2);
  const change = { subject: { kind: "cluster" }, what: "Did something.", undo: { kind: "nothing" } };
  const old = (place: number) => ({
    value: { id: `${place}`, at: Date.now() - 3_600_000, who: "User:keeper", change },
  });
  await cluster.createTopic(JOURNAL);
  await cluster.produce(JOURNAL, [...Array(120).keys()].map(old));
  await journey.open("changes", await start.server([cluster]));
  await journey.step("the audit trail has only the new offset", async () => {
    const moved = page.getByTestId("change").filter({ hasText: "Set offsets of group courier." });
    await expect(moved.getByRole("definition")).toHaveText("2");
  });
  await journey.step("turn the page", async () => {
    await page.getByRole("link", { name: "Earlier changes" }).click();
    await expect(page.getByText(/^51 to 100 of/).first()).toBeInViewport();
    expect(await page.evaluate(() => scrollY)).toBe(0);
  });
});

test("a visitor sees only entries about what they may see, and a forged entry gains nobody a right", async ({
  start,
  journey,
  page,
}) => {
  const user = (name: string, acls: object[]) =>
    resource("KafkaUser", name, { authentication: { type: "scram-sha-512" }, authorization: { type: "simple", acls } });
  const cluster = await start.cluster({
    secured: true,
    resources: [
      user("clerk", [
        { resource: { type: "topic", name: "open", patternType: "prefix" }, operations: ["Describe"] },
        { resource: { type: "group", name: "open", patternType: "prefix" }, operations: ["Describe"] },
      ]),
      user("keeper", [{ resource: { type: "cluster" }, operations: ["Alter"] }]),
    ],
  });
  await cluster.createTopic("open-topic");
  await cluster.commit("open-group", "open-topic", 0);
  const everything = {
    resourceType: 2,
    patternType: 3,
    name: "*",
    principal: "User:mallory",
    host: "*",
    operation: 2,
    permission: 3,
  };
  const nothing = { kind: "nothing" };
  const offsets = (topic: string) => ({
    kind: "offsets",
    topics: { [topic]: [{ partition: 0, before: null, after: 0 }] },
  });
  const changes = [
    ["topic", "open-but-deleted", nothing],
    ["topic", "secret", nothing],
    ["group", "open-but-deleted", offsets("open-topic")],
    ["group", "open-group", offsets("open-topic")],
    ["group", "open-group-on-secret", offsets("secret")],
    ["group", "secret", nothing],
    ["access", "User:clerk", { kind: "rules", created: [], deleted: [everything] }],
  ] as const;
  const forged = changes.map(([kind, name, undo], place) => {
    const change = { subject: { kind, name }, what: `Touched ${kind} ${name}.`, undo };
    return { key: `${place}`, value: { id: `${place}`, at: Date.now() - place * 1000, who: "User:keeper", change } };
  });
  await cluster.createTopic(JOURNAL);
  await cluster.produce(JOURNAL, forged);
  const server = await start.server([cluster], {
    login: "password",
    "cluster.shop.visitor.kafka.bootstrap.servers": cluster.scramBootstrap,
    "cluster.shop.visitor.kafka.security.protocol": "SASL_PLAINTEXT",
  });
  const visit = async (user: string) => {
    const data = { cluster: "shop", user, password: cluster.password(user) };
    await expect(await page.request.post(`${server.url}/api/login/password`, { data, headers })).toBeOK();
    await journey.open("changes?source=console", server);
  };
  const button = journey.dialog.getByRole("button", { name: "Put back" });
  await journey.step("the clerk sees three of seven, and may put none back", async () => {
    await visit("clerk");
    await expect(page.getByTestId("change")).toHaveText([
      /topic open-but-deleted\./,
      /group open-but-deleted\./,
      /group open-group\./,
    ]);
    await page.getByRole("button", { name: "Put back: Touched group open-group." }).click();
    await expect(journey.dialog).toContainText("You lack the right Read on group open-group.");
    const line = await (await page.request.get(`${server.url}/api/clusters/shop/changes?source=console`)).json();
    const { putBack } = line.page.rows[2];
    expect((await apply(page, server, "changes/put-back", putBack)).status()).toBe(403);
    expect((await apply(page, server, "changes/put-back", { ...putBack, seal: "0" })).status()).toBe(404);
  });
  await journey.step("an administrator is shown what would really happen", async () => {
    await visit("keeper");
    await page.getByRole("button", { name: "Put back: Touched access User:clerk." }).click();
    await expect(journey.dialog).toContainText("mallory");
    await expect(journey.dialog).toContainText("This counts only the topics and groups that you may see.");
    await expect(journey.dialog).not.toContainText("clerk");
    await expect(button).toBeDisabled();
    await journey.dialog.getByLabel("Type User:mallory to confirm").fill("User:mallory");
    await button.click();
    await expect(journey.announcement).toContainText("mallory");
  });
});
