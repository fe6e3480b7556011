// The safety net: who deleted a topic, restoring and purging it, and the rights that these take.

import type { Page } from "@playwright/test";
import { type Cluster, expect, jsonLine, resource, type Server, Starter, test } from "./rig";

const headers = { "X-Ottla-Console": "1", "Sec-Fetch-Site": "same-origin" };
const processes = new Starter();
let cluster: Cluster;
let server: Server;

test.beforeAll(async () => {
  const user = (name: string, operation: string) => {
    const acls = ["topic", "group", "cluster"].map((type) => ({
      resource: { type, name: "*" },
      operations: [operation],
    }));
    return resource("KafkaUser", name, {
      authentication: { type: "scram-sha-512" },
      authorization: { type: "simple", acls },
    });
  };
  cluster = await processes.cluster({
    secured: true,
    config: {
      "ottla.audit.enable": true,
      "ottla.trash.retention.ms": 86_400_000,
      "ottla.trash.disk.used.percent.max": 100,
      "transaction.state.log.num.partitions": 1,
    },
    resources: [user("ada", "All"), user("clerk", "Describe")],
  });
  server = await processes.server([cluster], {
    login: "password",
    "cluster.shop.visitor.kafka.bootstrap.servers": cluster.scramBootstrap,
    "cluster.shop.visitor.kafka.security.protocol": "SASL_PLAINTEXT",
    "mask.cards.topics": "cards",
    "mask.cards.fields": "@value",
  });
});

test.afterAll(() => processes.stop());

async function logIn(page: Page, user: string) {
  const data = { cluster: "shop", user, password: cluster.password(user) };
  await expect(await page.request.post(`${server.url}/api/login/password`, { data, headers })).toBeOK();
}

async function read(page: Page, path: string) {
  return (await page.request.get(`${server.url}/api/clusters/shop/${path}`)).json();
}

/** Deletes a topic outside the console, and returns its id once it is in the trash. */
async function remove(page: Page, topic: string, ...args: string[]): Promise<string> {
  await cluster.ottla(["topics", "delete", topic, ...args]);
  const rows = async () => (await read(page, `trash?filter=${topic}`)).page?.rows ?? [];
  await expect.poll(rows).toHaveLength(1);
  return (await rows())[0].id;
}

/** Applies an action without the page, and returns the reason for which it is refused. */
async function refusal(page: Page, action: string, id: string, name: string, acceptedLosses: string | null = null) {
  const input = { id, name, skipsGroups: false, includesOpenTransactions: false, acceptedLosses };
  const data = { step: "apply", input, confirmation: name };
  const response = await page.request.post(`${server.url}/api/clusters/shop/trash/${action}`, { data, headers });
  expect(response.status()).toBe(403);
  return (await response.json()).answer;
}

test("a deletion has its author, and the topic comes back with its offsets", async ({ journey, page }) => {
  await logIn(page, "ada");
  await cluster.createTopic("orders");
  await cluster.produce("orders", [{ value: "a" }, { value: "b" }, { value: "c" }]);
  await cluster.commit("billing", "orders", 2);
  const before = await cluster.consume("orders");
  await remove(page, "orders", "--bootstrap-server", cluster.bootstrap, "-X", "client.id=<img src=x> job");
  journey.keyboardOnly();
  await journey.open("changes?filter=Deleted+topic+orders", server);
  await journey.step("the deletion is listed once, and its client id stays text", async () => {
    await expect(page.getByTestId("change")).toHaveText([/with client id "<img src=x> job".*User:ANONYMOUS/]);
  });
  await journey.step("see the plan", async () => {
    await journey.press(page.getByRole("link", { name: "Find in the trash" }));
    await journey.press(page.getByRole("button", { name: "Restore orders" }));
    await expect(journey.dialog).toContainText("Restores 1 partition, the settings, and the offsets of 1 group.");
  });
  await journey.step("restore", async () => {
    await journey.press(journey.dialog.getByRole("button", { name: "Restore topic" }));
    await expect(page.getByTestId("restore").filter({ hasText: "orders" })).toContainText("Restored");
  });
  expect(await cluster.consume("orders")).toEqual(before);
  const offsets = JSON.parse(await cluster.ottla(["groups", "describe", "billing", "--output", "json"]));
  expect(offsets).toMatchObject([{ topic: "orders", currentOffset: 2 }]);
  await expect.poll(() => cluster.ottla(["audit", "--principal", "ada"])).toContain("Created topic orders");
});

test("an incomplete restore needs consent to its own losses", async ({ journey, page }) => {
  await logIn(page, "ada");
  await cluster.createTopic("ledger");
  await cluster.produce("ledger", [{ value: "settled" }]);
  const producer = cluster.spawn([
    "produce",
    "ledger",
    "--json",
    "--transactional-id",
    "t",
    "--transaction-timeout",
    "10m",
  ]);
  producer.stdin.write(jsonLine({ value: "undecided" }));
  await expect
    .poll(() => cluster.ottla(["consume", "ledger", "--end", "--isolation-level", "read_uncommitted"]))
    .toContain("undecided");
  producer.kill("SIGKILL");
  const id = await remove(page, "ledger");
  expect(await refusal(page, "restore", id, "ledger", "other losses")).toBe("The restore would be incomplete.");
  await journey.open("topics?show=trash", server);
  const button = journey.dialog.getByRole("button", { name: "Restore topic" });
  await journey.step("the open transaction stops the restore", async () => {
    await page.getByRole("button", { name: "Restore ledger" }).click();
    await expect(journey.dialog.getByLabel("Treat open transactions as committed")).toBeVisible();
    await expect(button).toBeDisabled();
  });
  await journey.step("until its loss is accepted", async () => {
    await journey.dialog.getByLabel("Accept these losses").check();
    await expect(journey.dialog).toContainText("--accept-loss=open-transactions");
    await button.click();
    await expect(page.getByTestId("restore").filter({ hasText: "ledger" })).toContainText("Restored");
  });
  expect(await cluster.consume("ledger")).toMatchObject([{ value: "settled" }]);
});

test("the console lends no right and lifts no mask, and a purge asks for the name", async ({ journey, page }) => {
  await logIn(page, "ada");
  await cluster.createTopic("cards");
  await cluster.produce("cards", [{ value: "4111" }]);
  const id = await remove(page, "cards");
  expect(await refusal(page, "restore", id, "unmasked")).toBe("Topic cards has masks that unmasked lacks.");
  const audited = async () => (await read(page, "changes?source=audit")).page.total;
  await expect.poll(audited).toBeGreaterThan(0);

  await logIn(page, "clerk");
  expect(await audited()).toBe(0);
  expect(await read(page, "trash/restores")).toEqual([]);
  for (const action of ["restore", "purge"]) {
    expect(await refusal(page, action, id, "cards")).toBe("You lack the right Alter on the cluster.");
  }

  await logIn(page, "ada");
  await journey.open("topics", server);
  await journey.step("purge", async () => {
    await page.getByRole("link", { name: "Trash" }).click();
    await page.getByRole("button", { name: "Purge cards" }).click();
    await journey.dialog.getByLabel("Type cards to confirm").fill("cards");
    await journey.dialog.getByRole("button", { name: "Purge topic" }).click();
    await expect(journey.announcement).toContainText("Deleted topic cards is purged.");
    await expect(page.getByRole("button", { name: "Purge cards" })).toHaveCount(0);
  });
  expect(await cluster.ottla(["topics", "list", "--deleted"])).not.toContain("cards");
});
