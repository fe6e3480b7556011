// The journeys of the screen Topics.

import { once } from "node:events";
import { expect, resource, test } from "./rig";

const orders = (count: number) => Array.from({ length: count }, (_, n) => ({ key: `k${n}`, value: { n } }));

test("a topic from a manifest is not written, and its YAML is offered @timed", async ({
  context,
  journey,
  page,
  start,
}) => {
  const resources = [resource("KafkaTopic", "declared", { partitions: 2, config: { "retention.ms": 86_400_000 } })];
  const cluster = await start.cluster({ resources });
  const [printed] = await once(cluster.spawn(["console", "--port", "0", "--no-browser"]).stdout, "data");
  const login = new URL(String(printed).trim());
  const server = { url: login.origin, cluster: cluster.name };
  await context.grantPermissions(["clipboard-read", "clipboard-write"]);
  journey.allowOrigin(server.url);
  journey.limitClicks(2);
  await page.goto(login.href);
  await page.waitForURL(/\/c\//);
  await journey.open("topics/declared", server);
  journey.time("manifest");
  await journey.step("ask for a longer retention", async () => {
    await page.getByRole("button", { name: "Change a setting" }).click();
    await page.getByLabel("New value").fill("3 days");
    await expect(journey.dialog).toContainText("managed by a manifest of ottla up, so the console writes nothing");
    await expect(journey.dialog.getByRole("button", { name: "Change setting" })).toHaveCount(0);
  });
  await journey.step("copy the change", async () => {
    await page.getByRole("button", { name: "Copy the change" }).click();
    const copied = () => page.evaluate(() => navigator.clipboard.readText());
    for (const line of ["kind: KafkaTopic", "partitions: 2", "retention.ms: 259200000"])
      await expect.poll(copied).toContain(line);
  });
  journey.allow(/status of 403/);
  const inputs = { settings: { values: { "retention.ms": "1 ms" } }, partitions: { partitions: "3" }, delete: {} };
  for (const [action, input] of Object.entries(inputs)) {
    const body = JSON.stringify({ step: "apply", input: { topic: "declared", ...input }, confirmation: "declared" });
    const headers = { "Content-Type": "application/json", "X-Ottla-Console": "1" };
    const forge = async ([url, init]: readonly [string, RequestInit]) => (await fetch(url, init)).text();
    const url = `/api/clusters/${cluster.name}/topics/${action}`;
    expect(await page.evaluate(forge, [url, { method: "POST", headers, body }] as const)).toMatch(
      /403.*writes nothing/,
    );
  }
  expect(await cluster.ottla(["configs", "describe", "--topic", "declared"])).toContain("86400000");
});

test("a topic is deleted only after its readers are named and its name is typed", async ({
  cluster,
  journey,
  page,
}) => {
  await cluster.createTopic("doomed", 2);
  await cluster.produce("doomed", orders(30));
  await cluster.commit("doomed-reader", "doomed", 0);
  journey.keyboardOnly();
  await journey.open("topics/doomed");
  await expect(page.getByRole("table", { name: "Readers" })).toContainText("doomed-reader");
  const confirm = journey.dialog.getByRole("button", { name: "Delete topic" });
  await journey.step("see what would be lost", async () => {
    await journey.press(page.getByRole("button", { name: "Delete topic" }));
    const texts = ["holds: 30 messages", "group doomed-reader has offsets", "A producer wrote", "cannot be put back"];
    for (const text of [...texts, "ottla topics delete doomed"]) await expect(journey.dialog).toContainText(text);
  });
  await journey.step("export first", async () => {
    const download = page.waitForEvent("download");
    await journey.press(page.getByRole("button", { name: "Export the messages first" }));
    const chunks = await (await (await download).createReadStream()).toArray();
    expect(chunks.join("").trim().split("\n")).toHaveLength(30);
  });
  await journey.step("neither another name nor Enter deletes", async () => {
    await journey.type(page.getByLabel("Type doomed to confirm"), "doome");
    await expect(confirm).toBeDisabled();
    await page.keyboard.type("d\n");
    await expect(confirm).toBeEnabled();
    expect(await cluster.ottla(["topics"])).toContain("doomed");
  });
  // The page is live, and may ask for the topic once more while it is being deleted.
  journey.allow(/status of 404.*doomed/);
  await journey.step("delete", async () => {
    await journey.press(confirm);
    await expect(journey.announcement).toContainText("Topic doomed is deleted.");
    await expect(page).toHaveURL(/\/topics$/);
    expect(await cluster.ottla(["topics"])).not.toContain("doomed");
  });
  await journey.open("changes");
  await expect(page.getByRole("listitem").filter({ hasText: "Deleted topic doomed." })).toContainText(
    "cannot be put back",
  );
});

test("a topic is found in the moment after its creation", async ({ cluster, server, request }) => {
  for (const name of ["newborn-1", "newborn-2", "newborn-3"]) {
    await cluster.createTopic(name);
    await expect(await request.get(`${server.url}/api/clusters/shop/topics/${name}`)).toBeOK();
  }
});

test("a shorter retention says what it deletes, and is put back", async ({ cluster, journey, page }) => {
  // The old messages get a segment of their own, and five more share one with the new messages.
  await cluster.createTopic("aging", 1, { "retention.ms": 604_800_000, "segment.ms": 36_000_000 });
  await cluster.produce("aging", orders(40), ["--timestamp", "20h"]);
  await cluster.produce("aging", orders(5), ["--timestamp", "5h"]);
  await cluster.produce("aging", orders(10));
  await cluster.commit("aging-reader", "aging", 25);
  const retention = () => cluster.ottla(["configs", "describe", "--topic", "aging"]);
  journey.limitClicks(4);
  await journey.open("topics/aging");
  await expect(page.getByRole("table", { name: "Readers" })).toContainText("aging-reader");
  journey.allow(/status of 400/);
  await journey.step("the value is checked while it is typed", async () => {
    await page.getByRole("button", { name: "Change a setting" }).click();
    for (const typed of ["7", "1 month"]) {
      await page.getByLabel("New value").fill(typed);
      await expect(journey.dialog).toContainText(`must be a duration with its unit; got "${typed}"`);
    }
    await expect(page.getByRole("button", { name: "Change setting" })).toBeDisabled();
  });
  await journey.step("shorten", async () => {
    await page.getByLabel("New value").fill("2 hours");
    await expect(journey.dialog).toContainText(/Deletes 40 messages.*next check.*Later, at least 5 messages/);
    await expect(journey.dialog).toContainText("aging-reader has not read all of them");
    await page.getByLabel("Type aging to confirm").fill("aging");
    await page.getByRole("button", { name: "Change setting" }).click();
    await expect(journey.announcement).toContainText("The settings of aging are changed.");
    expect(await retention()).toContain("7200000");
  });
  await journey.open("changes");
  await journey.step("put back", async () => {
    const entry = page.getByRole("listitem").filter({ hasText: "Changed the settings of topic aging." });
    await entry.getByRole("button", { name: "Put back" }).click();
    await journey.dialog.getByRole("button", { name: "Put back" }).click();
    await expect.poll(retention).toContain("604800000");
  });
});

test("a topic is created, grown and trimmed", async ({ cluster, journey, page }) => {
  journey.keyboardOnly();
  // A duration is refused until its unit is typed.
  journey.allow(/status of 400/);
  await journey.open("topics?act=create");
  await journey.step("the brokers check the form while it is filled", async () => {
    await journey.type(page.getByLabel("Name"), "fresh");
    await journey.type(page.getByLabel("Replication factor"), "9");
    await expect(journey.dialog.getByRole("status")).toContainText(/replication factor/i);
    await journey.type(page.getByLabel("Replication factor"), "1");
    await journey.type(page.getByLabel("Retention"), "0.5 days");
    await expect(journey.dialog).toContainText("create fresh --replication-factor 1 --config retention.ms=43200000");
    await journey.press(page.getByRole("button", { name: "Create topic" }));
    await expect(journey.sentence).toHaveText("This topic is empty.");
  });
  await cluster.produce("fresh", orders(7), ["--timestamp", "3h"]);
  await cluster.produce("fresh", orders(2));
  await journey.step("delete old messages", async () => {
    await journey.press(page.getByRole("button", { name: "Delete messages" }));
    await journey.type(page.getByRole("textbox", { name: "Time" }), "1h");
    await expect(journey.dialog).toContainText("Deletes 7 messages");
    await journey.type(page.getByLabel("Type fresh to confirm"), "fresh");
    await journey.press(journey.dialog.getByRole("button", { name: "Delete messages" }));
    await expect(journey.announcement).toContainText("deleted");
    expect(await cluster.consume("fresh")).toHaveLength(2);
  });
  await journey.step("add partitions", async () => {
    await journey.press(page.getByRole("link", { name: /^Partitions/ }));
    await journey.press(page.getByRole("button", { name: "Add partitions" }));
    await journey.type(page.getByLabel("New number of partitions"), "3");
    await expect(journey.dialog).toContainText("Keys will land in other partitions");
    await journey.press(journey.dialog.getByRole("button", { name: "Add partitions" }));
    await expect(page.getByRole("table", { name: "Partitions" })).toHaveAttribute("aria-rowcount", "4");
  });
});

test("messages that arrive after a preview are neither skipped nor deleted", async ({ cluster, journey, page }) => {
  await cluster.createTopic("busy");
  await cluster.produce("busy", orders(5));
  await cluster.commit("busy-reader", "busy", 0);
  await journey.open("groups/busy-reader");
  await journey.step("move to the end", async () => {
    await page.getByRole("button", { name: "Move offsets" }).click();
    await journey.dialog.getByText("Latest", { exact: true }).click();
    await expect(journey.dialog).toContainText("The group skips up to 5 messages.");
    await cluster.produce("busy", orders(2));
    await journey.dialog.getByRole("button", { name: "Move offsets" }).click();
    await expect(journey.announcement).toContainText("Moved group busy-reader");
    const group = await cluster.ottla(["groups", "describe", "busy-reader", "--output", "json"]);
    expect(group).toMatch(/"currentOffset": ?5\b/);
  });
  await journey.open("topics/busy");
  await journey.step("delete all", async () => {
    await page.getByRole("button", { name: "Delete messages" }).click();
    await journey.dialog.getByText("All", { exact: true }).click();
    await expect(journey.dialog).toContainText("Deletes 7 messages");
    await cluster.produce("busy", orders(3));
    await page.getByLabel("Type busy to confirm").fill("busy");
    await journey.dialog.getByRole("button", { name: "Delete messages" }).click();
    await expect(journey.announcement).toContainText("deleted");
    expect(await cluster.consume("busy")).toHaveLength(3);
  });
});

test("a long list opens, sorts and scrolls to its end with few rows held", async ({ journey, page, start }) => {
  const names = Array.from({ length: 600 }, (_, n) => `long-${String(n).padStart(3, "0")}`);
  const cluster = await start.cluster({ resources: names.map((name) => resource("KafkaTopic", name, {})) });
  const received: number[] = [];
  page.on("response", async (response) => {
    if (/\/api\/.*\/topics\?/.test(response.url()))
      received.push((await response.json().catch(() => {}))?.page.rows.length ?? 0);
  });
  journey.limitClicks(2);
  await journey.open("topics?sort=name", await start.server([cluster]));
  const table = page.getByRole("table", { name: "Topics" });
  await expect(table).toHaveAttribute("aria-rowcount", "601");
  await journey.step("sort", async () => {
    await table.getByRole("button", { name: "Topic" }).click();
    await expect(table.locator('[aria-rowindex="2"]')).toContainText("long-599");
  });
  await journey.step("scroll to the end", async () => {
    await page.mouse.wheel(0, 100_000);
    await expect(table.locator('[aria-rowindex="601"]')).toContainText("long-000");
    await expect(table.locator('[aria-rowindex="601"]')).toBeInViewport();
    expect(await table.getByRole("row").count()).toBeLessThan(100);
    expect(Math.max(...received)).toBeLessThanOrEqual(500);
    expect(received).not.toEqual([]);
  });
});

test("hostile names and values stay text", async ({ cluster, journey, page }) => {
  const markup = '<img src="x" onerror="alert(1)">/../?#%';
  await cluster.createTopic("hostile-topic");
  await cluster.produce("hostile-topic", [{ key: markup, value: `<script>alert(2)</script>` }]);
  await cluster.commit(markup, "hostile-topic", 0);
  journey.keyboardOnly();
  await journey.open("topics?filter=hostile-topic");
  await expect(page.getByRole("table", { name: "Topics" })).toContainText(markup);
  await journey.step("the topic's page", async () => {
    await journey.press(page.getByRole("link", { name: "hostile-topic" }));
    await expect(page.getByRole("region", { name: "Last message" })).toContainText("<script>alert(2)</script>");
    await expect(page.getByRole("link", { name: markup })).toHaveAttribute("href", /\/groups\/[^/?#]+$/);
  });
  await journey.step("a value that the broker repeats", async () => {
    await journey.open("topics/hostile-topic?act=settings&key=min.insync.replicas");
    await journey.type(page.getByLabel("New value"), markup);
    await expect(journey.dialog.getByRole("status")).toContainText(markup);
    await expect(journey.dialog).toContainText(`'min.insync.replicas=${markup}'`);
    await expect(page.locator("img, main script")).toHaveCount(0);
  });
  journey.allow(/status of 404/);
  await journey.open(`topics/${encodeURIComponent(markup)}`);
  await expect(page.getByRole("alert")).toContainText(`Could not find topic ${markup}.`);
  await expect(page.locator("img")).toHaveCount(0);
});
