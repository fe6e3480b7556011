// Today, the live stream and Ctrl-K.

import { type Cluster, expect, type Journey, test } from "./rig";
import { Broker, PASSWORDS } from "./rig/broker";

/** The sentence when no node is in trouble. The disk of the machine that runs the tests may be nearly full. */
const CALM = /The cluster is healthy|The volume of .* full/;

/** Waits until the page shows the sentence and the findings that `ottla status` prints at the same moment. */
async function expectSameAsStatus({ page, sentence }: Journey, cluster: Cluster) {
  await expect(async () => {
    const printed = await cluster.ottla(["status", "--bootstrap-server", cluster.bootstrap, "--output", "json"]);
    const report: { summary: string; findings: { what: string; why: string }[] } = JSON.parse(printed);
    expect(await sentence.textContent()).toBe(report.summary);
    const findings = await page.locator(".findings > li").allTextContents();
    expect(findings).toEqual(report.findings.map(({ why }) => expect.stringContaining(why.replaceAll("`", ""))));
  }).toPass({ timeout: 60_000 });
}

test("a killed broker is named as by ottla status, and the page is calm when it returns @timed", async ({
  start,
  journey,
  page,
}) => {
  const cluster = await start.cluster({ nodes: 3 });
  await cluster.createTopic("orders", 3);
  journey.keyboardOnly();
  await journey.open("today", await start.server([cluster]));
  await journey.step("all is well", async () => {
    await expect(journey.sentence).toContainText(CALM);
    await expectSameAsStatus(journey, cluster);
  });
  journey.time("killed");
  await journey.step("kill the broker that the console asks first", async () => {
    cluster.killNode(0);
    await expect(journey.sentence).toContainText("Broker 0 is away.");
    await expect(page.getByText("Bring broker 0 back.")).toBeVisible();
  });
  await expectSameAsStatus(journey, cluster);
  journey.time("calm");
  await journey.step("it returns", async () => {
    cluster.reviveNodes();
    await expect(journey.sentence).toContainText(CALM);
    await expect(page.getByText("Bring broker 0 back.")).toHaveCount(0);
  });
});

test("a group that is behind is listed, and the last figures stay when the cluster stops answering", async ({
  start,
  journey,
  page,
}) => {
  const cluster = await start.cluster();
  await cluster.createTopic("orders");
  await cluster.produce("orders", [{ value: "a" }, { value: "b" }, { value: "c" }], ["--timestamp", "630s"]);
  await cluster.commit("<b>billing</b>", "orders", 1);
  await cluster.commit("shipping", "orders", 3);
  await journey.open("today", await start.server([cluster]));
  const rows = page.getByRole("table", { name: "Groups that are behind" }).locator("tbody tr");
  await journey.step("only the group with old unread messages is listed", async () => {
    await expect(rows).toHaveText([/^<b>billing<\/b>about 1\d\smin.*2$/]);
  });
  await journey.step("the only broker dies", async () => {
    cluster.killNode(0);
    await expect(journey.sentence).toHaveText("Could not check the brokers.");
    // If the broker died during a round, that round has already reported what it could not check.
    const last = new RegExp(`${CALM.source}|Could not check`);
    await expect(page.getByText("The last report is from")).toContainText(last);
    await expect(rows).toHaveCount(1);
  });
  await journey.step("Brokers does not say that it serves", async () => {
    await page.getByRole("link", { name: "Brokers", exact: true }).click();
    await expect(page.getByRole("table", { name: "Nodes" })).toContainText("Not known");
    await expect(journey.sentence).toHaveText("Could not check the brokers.");
    await page.goBack();
  });
  await journey.step("it returns", async () => {
    cluster.reviveNodes();
    await expect(journey.sentence).toContainText(CALM);
  });
});

test("Ctrl-K finds a topic, and the chart leads to the changes of a minute", async ({ cluster, journey, page }) => {
  await cluster.createTopic("today.jump-target");
  journey.limitClicks(1);
  await journey.open("today");
  await journey.step("jump", async () => {
    await expect(async () => {
      await page.keyboard.press("Escape");
      await page.keyboard.press("ControlOrMeta+k");
      await page.keyboard.type("target jump");
      await expect(page.getByRole("option").first()).toContainText("today.jump-target", { timeout: 2000 });
    }).toPass({ timeout: 45_000 });
    await page.keyboard.press("Enter");
    await expect(page.locator("h1")).toHaveText("today.jump-target");
  });
  await journey.step("click the chart", async () => {
    await page.goBack();
    await page.getByRole("slider", { name: "Messages per second" }).click();
    await expect(page.locator("h1")).toHaveText("Changes");
    const at = Number(new URL(page.url()).searchParams.get("at"));
    expect([at % 60_000, Date.now() - 3_600_000 < at && at <= Date.now()]).toEqual([0, true]);
  });
});

test("seven tabs stay alive, and recover from a restart of the server without a reload @timed", async ({
  cluster,
  start,
  journey,
  context,
  page,
}) => {
  const server = await start.server([cluster]);
  journey.allow(/net::ERR_/);
  // Playwright makes every tab think that it is in front. As in a browser, only one is here.
  await context.addInitScript(() => Object.defineProperty(document, "hidden", { get: () => window.name === "behind" }));
  const turn = (tab: typeof page, name: string) =>
    tab.evaluate((name) => {
      window.name = name;
      document.dispatchEvent(new Event("visibilitychange"));
    }, name);
  await journey.open("today", server);
  const tabs = [page];
  for (let last = page; tabs.length < 7; tabs.push(last)) {
    await turn(last, "behind");
    last = await context.newPage();
    await last.goto(page.url());
    await expect(last.getByTestId("sentence")).toBeVisible();
  }
  let loads = 0;
  for (const tab of tabs) tab.on("load", () => loads++);
  const front = tabs[6] ?? page;
  await server.stop();
  await expect(front.getByRole("alert").first()).toBeVisible();
  await cluster.createTopic("today.restart", 7);
  journey.time("tabs");
  await journey.step("each tab is current when it comes to the front", async () => {
    await server.resume();
    const { topics } = await (await context.request.get(`${server.url}/api/clusters/${server.cluster}/today`)).json();
    for (const tab of tabs.toReversed()) {
      await turn(tab, "front");
      await expect(tab.locator(".figures dd").first()).toHaveText(String(topics));
      await expect(tab.getByRole("alert")).toHaveCount(0);
      await turn(tab, "behind");
    }
    expect(loads).toBe(0);
  });
});

test("Today holds what the broker grants a visitor, and no more", async ({ start, request }) => {
  const broker = start.own(await Broker.start("ottla"));
  const right = (verb: string, ...resource: string[]) =>
    broker.ottla(["acls", verb, "--allow-principal", "User:alice", "--operation", "Describe", ...resource]);
  for (const [topic, count] of Object.entries({ orders: 2, salaries: 5 })) {
    await broker.ottla(["topics", "create", topic, "--partitions", "1"]);
    await broker.ottla(["produce", topic, "--timestamp", "1h"], "old\n".repeat(count));
  }
  for (const group of ["billing", "payroll"]) {
    const topics = ["--topic", "orders", "--topic", "salaries"];
    await broker.ottla(["groups", "reset-offsets", group, ...topics, "--to-earliest", "--execute"]);
  }
  await Promise.all([right("add", "--topic", "orders"), right("add", "--group", "billing")]);
  const { url } = await start.server([broker], { login: "password" });
  /** Logs in anew, so that the console asks for the rights again. */
  const today = async () => {
    const data = { cluster: "shop", user: "alice", password: PASSWORDS.alice };
    await request.post(`${url}/api/login/password`, { data, headers: { "X-Ottla-Console": "1" } });
    return (await request.get(`${url}/api/clusters/shop/today`)).json();
  };
  const own = {
    topics: 1,
    groups: 1,
    behind: [{ id: "billing", lag: "2", history: null }],
    traffic: { read: null },
  };
  const narrow = await today();
  expect(narrow).toMatchObject({ ...own, storage: null, advice: { findings: [{ severity: "note" }] } });
  expect(JSON.stringify(narrow.advice)).toContain("This leaves out the metadata quorum");
  // Now the broker lists all groups for her, but still shows her the offsets of only one.
  await right("add", "--whole-cluster");
  const sentence = expect.stringMatching(/in what you may see: 1 broker, 1 partition,|The volume of .* full/);
  expect(await today()).toMatchObject({ ...own, storage: { bytes: expect.any(String) }, sentence });
});
