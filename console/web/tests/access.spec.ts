// Access: the question, rules and quotas with their previews, and the rights that the console must not lend.

import { once } from "node:events";
import type { Page } from "@playwright/test";
import { type Cluster, expect, type Journey, resource, type Server, Starter, test } from "./rig";

function user(name: string, acls: [type: string, name: string, operation: string][]) {
  return resource("KafkaUser", name, {
    authentication: { type: "scram-sha-512" },
    authorization: {
      type: "simple",
      acls: acls.map(([type, name, operation]) => ({ resource: { type, name }, operations: [operation] })),
    },
  });
}

/** A name that no KafkaUser can have, so the operator leaves its rules and quotas alone. */
const AUDITOR = "CN=auditor,O=shop";

const processes = new Starter();
let cluster: Cluster;
let server: Server;

test.beforeAll(async () => {
  const everything = ["topic", "group", "cluster"].map((type): [string, string, string] => [type, "*", "All"]);
  cluster = await processes.cluster({
    secured: true,
    registry: true,
    config: { "delegation.token.secret.key": "a secret" },
    resources: [
      user("billing", [
        ["topic", "orders", "Read"],
        ["group", "billing", "Read"],
      ]),
      user("checkout", [["topic", "orders", "Write"]]),
      user("console", everything),
      user("ada", everything),
    ],
  });
  await cluster.createTopic("orders");
  server = await processes.server([cluster]);
});

test.afterAll(() => processes.stop());

test("questions are answered with the rules that decide", async ({ journey, page }) => {
  journey.keyboardOnly();
  journey.allow(/status of 400/);
  await journey.open("access?task=produce&topic=orders", server);
  const form = page.getByRole("form", { name: "Question" });
  const ask = async (label: string, text: string) => {
    await journey.type(form.getByLabel(label, { exact: true }), text);
    await page.keyboard.press("Enter");
  };
  const answer = (name: string) => expect(page.getByRole("heading", { name })).toBeVisible();
  const verdicts = page.getByRole("table", { name: "Verdicts" });
  await journey.step("who may", async () => {
    await answer("ada, checkout and console may produce to topic orders.");
    await expect(verdicts.getByRole("row", { name: "checkout" })).toContainText("Allow checkout Write on topic orders");
  });
  await journey.step("a right on the group is missing", async () => {
    await journey.tabTo(form.getByLabel("Wants to"));
    await page.keyboard.press("Home");
    await journey.type(form.getByLabel("Who"), "user:billing");
    await ask("Group", "audit");
    await answer("No, billing may not consume topic orders in group audit: no rule allows Read and Describe on group");
  });
  await journey.step("asking again sees a new rule", async () => {
    const rule = ["--allow-principal", "User:*", "--operation", "Read", "--group", "audit"];
    await cluster.ottla(["acls", "add", ...rule]);
    await journey.press(form.getByRole("button", { name: "Check access" }));
    await answer("Yes, billing may consume topic orders in group audit.");
    await cluster.ottla(["acls", "remove", ...rule]);
  });
  await journey.step("a host name is refused", async () => {
    await ask("From", "localhost");
    await expect(form.getByLabel("From")).toHaveAccessibleDescription(/must be one IP address/);
  });
  await journey.step("go back", async () => {
    await page.goBack();
    await expect(form.getByLabel("From")).toHaveValue("");
  });
});

test("a user's row lists the rights, and a phone keeps From and Remove", async ({ journey, page }) => {
  await page.setViewportSize({ width: 375, height: 700 });
  await journey.open("access", server);
  await journey.step("rights", async () => {
    await page.getByRole("link", { name: "checkout" }).click();
    await expect(page.getByRole("table", { name: "Verdicts" })).toContainText("Write, Describe on topic orders");
  });
  await journey.open("access?tab=rules&filter=checkout", server);
  await journey.step("rules", async () => {
    const row = page.getByRole("row", { name: "checkout" });
    await expect(row.getByText("any address")).toBeVisible();
    await expect(row.getByRole("button", { name: "Remove" })).toBeVisible();
  });
});

test("a rule is added, and put back", async ({ journey, page }) => {
  const rules = () =>
    cluster.ottla(["acls", "list", "--principal", `User:${AUDITOR}`, "--output", "json"]).then(JSON.parse);
  journey.limitClicks(5);
  await journey.open(`access?task=read&topic=orders&user=${encodeURIComponent(AUDITOR)}`, server);
  await journey.step("preview", async () => {
    await page.getByRole("button", { name: "Allow" }).click();
    await expect(journey.dialog).toContainText("Nobody would be refused");
    await expect(journey.dialog).toContainText(`${AUDITOR} would be allowed Read and Describe on topic orders.`);
    await expect(journey.dialog).toContainText(
      `ottla acls add --allow-principal User:${AUDITOR} --operation Read --topic orders`,
    );
  });
  await journey.step("add", async () => {
    await journey.dialog.getByRole("button", { name: "Add rule" }).click();
    await expect(page.getByRole("heading", { name: `Yes, ${AUDITOR} may read topic orders` })).toBeVisible();
    expect(await rules()).toMatchObject([{ operation: "Read", name: "orders" }]);
  });
  await journey.step("put back", async () => {
    await page.getByRole("link", { name: "Changes" }).click();
    await page.getByRole("button", { name: /^Put back: Added the rule/ }).click();
    await expect(journey.dialog).toContainText(`${AUDITOR} would be refused Read and Describe on topic orders.`);
    await journey.dialog.getByRole("button", { name: "Put back" }).click();
    await expect.poll(rules).toEqual([]);
  });
});

test("a quota is set", async ({ journey, page }) => {
  journey.keyboardOnly();
  await journey.open("access?tab=quotas", server);
  await journey.step("fill in", async () => {
    await journey.press(page.getByRole("button", { name: "Set a quota" }));
    await journey.type(journey.dialog.getByLabel("Name"), `User:${AUDITOR}`);
    await journey.type(journey.dialog.getByLabel("Reads"), "2 MiB/s");
    await expect(journey.dialog).toContainText("Traffic above 2 MiB/s on each broker is delayed");
  });
  await journey.step("set", async () => {
    await journey.press(journey.dialog.getByRole("button", { name: "Set quota" }));
    await expect(page.getByRole("row", { name: AUDITOR })).toContainText("Reads 2 MiB/s");
  });
  expect(await cluster.ottla(["quotas", "describe", "--user", AUDITOR])).toContain("2097152");
  journey.allow(/status of 400/);
  for (const [entity, limits, field] of [
    [{ user: AUDITOR }, { request_percentage: "5 MiB" }, "request_percentage"],
    [{ user: AUDITOR }, { producer_byte_rate: "1000" }, "producer_byte_rate"],
    [{ user: "*" }, { request_percentage: "50 %" }, "entity"],
    [{ "client-id": "bill*" }, { request_percentage: "50 %" }, "entity"],
  ]) {
    expect(await forge(page, "access/quotas", { entity, limits })).toMatch(new RegExp(`^400.*"field":"${field}"`));
  }
});

test("a user that a manifest defines is not changed, and its YAML is offered", async ({ journey, page }) => {
  const [printed] = await once(cluster.spawn(["console", "--port", "0", "--no-browser"]).stdout, "data");
  const address = new URL(String(printed).trim());
  journey.allowOrigin(address.origin);
  await page.goto(address.href);
  await page.waitForURL(/\/c\//);
  journey.limitClicks(1);
  journey.allow(/status of 403/);
  await journey.open("access?task=anything&user=checkout", { url: address.origin, cluster: cluster.name });
  await journey.step("remove its only rule", async () => {
    await page.getByRole("button", { name: "Remove the rule: Allow checkout Write" }).click();
    await expect(journey.dialog).toContainText("checkout would be refused Write and Describe on topic orders.");
    await expect(journey.dialog).toContainText("The KafkaUser checkout is managed by a manifest of ottla up.");
    await expect(journey.dialog.getByRole("figure", { name: "YAML" })).toContainText("acls: []");
    await expect(journey.dialog.getByRole("button", { name: "Copy the change" })).toBeVisible();
  });
  const quota = { entity: { user: "checkout" }, limits: { producer_byte_rate: "1 B/s" } };
  expect(await forge(page, "access/quotas", quota)).toMatch(/^403.*KafkaUser checkout/);
});

/** Sends a request as the page would, and returns the status and the text of the answer. */
function forge(page: Page, path: string, input?: unknown) {
  const body = input === undefined ? undefined : JSON.stringify({ step: "apply", input });
  return page.evaluate(
    async ([path, body]) => {
      const headers = { "Content-Type": "application/json", "X-Ottla-Console": "1" };
      const response = await fetch(`/api/clusters/shop/${path}`, { method: body ? "POST" : "GET", headers, body });
      return `${response.status} ${await response.text()}`;
    },
    [path, body],
  );
}

async function logIn(journey: Journey, guarded: Server, name: string, next: string) {
  await journey.dropCookies();
  await journey.open(`/login?next=${encodeURIComponent(`/c/shop/${next}`)}`, guarded);
  await journey.page.getByLabel("User").fill(name);
  await journey.page.getByLabel("Password").fill(cluster.password(name));
  await journey.page.keyboard.press("Enter");
  await expect(journey.page.getByRole("heading", { name: "Access" })).toBeVisible();
}

test("the console's identity lends no right to the registry, Connect or tokens", async ({ start, journey, page }) => {
  for (const subject of ["orders-value", "salaries-value"]) {
    const request = {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: '{"schema":"\\"string\\""}',
    };
    expect((await fetch(`${cluster.registryUrl}/subjects/${subject}/versions`, request)).ok).toBe(true);
  }
  const jaas = `org.apache.kafka.common.security.scram.ScramLoginModule required username="console" password="${cluster.password("console")}";`;
  const guarded = await start.server([cluster], {
    login: "password",
    "cluster.shop.kafka.bootstrap.servers": cluster.scramBootstrap,
    "cluster.shop.kafka.security.protocol": "SASL_PLAINTEXT",
    "cluster.shop.kafka.sasl.mechanism": "SCRAM-SHA-512",
    "cluster.shop.kafka.sasl.jaas.config": jaas,
    "cluster.shop.connect": "main",
    "cluster.shop.connect.main.url": "http://127.0.0.1:1",
  });
  journey.allow(/status of 40[134]/);
  await logIn(journey, guarded, "ada", "access");
  const tokens = await forge(page, "access/tokens");
  expect(tokens).toMatch(/^200/);
  const [adasToken] = JSON.parse(tokens.slice(4)).rows;
  expect(adasToken).toMatchObject({ owner: "ada", isSession: true });

  await logIn(journey, guarded, "billing", "access");
  await journey.step("a user with few rights", async () => {
    await expect(journey.sentence).toHaveText("You may see your own rights, but not the rules behind them.");
    await expect(page.getByRole("row", { name: "topic orders" })).toContainText("Read, Describe");
  });
  const subjects = (await forge(page, "schemas")) + (await forge(page, "schemas/orders-value"));
  expect(subjects).toContain("orders-value has 1 version.");
  expect(subjects).not.toContain("salaries");
  expect(await forge(page, "schemas/salaries-value")).toMatch(/^404/);
  const schema = { subject: "orders-value", format: "AVRO", text: '["null","string"]', references: [] };
  expect(await forge(page, "schemas/register", schema)).toMatch(/^403.*Write on topic orders/);
  const references = [{ name: "s", subject: "salaries-value", version: 1 }];
  expect(await forge(page, "schemas/register", { ...schema, references })).toMatch(/^404/);
  expect(await forge(page, "schemas/level", { subject: "orders-value", level: "NONE" })).toMatch(/^403/);
  expect(await forge(page, "connectors")).toMatch(/^403/);
  expect(await forge(page, "connectors/main/sink", "restart")).toMatch(/^403/);
  expect(await forge(page, "access/users")).toMatch(/^403/);
  expect(await forge(page, "access/tokens")).not.toContain(adasToken.id);
  expect(await forge(page, "access/revoke", adasToken.id)).toMatch(/^404/);

  await logIn(journey, guarded, "ada", "access?tab=tokens");
  await journey.step("an administrator revokes a token", async () => {
    await page.getByRole("row", { name: "billing" }).getByRole("button", { name: "Revoke" }).click();
    await journey.dialog.getByRole("button", { name: "Revoke token" }).click();
    await expect(journey.announcement).toContainText("Revoked a token of billing.");
    await expect(page.getByRole("row", { name: "billing" })).toHaveCount(0);
  });
});
