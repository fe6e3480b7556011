// The journey of the screen Brokers, which begins in a cluster without topics.

import { expect, test } from "./rig";

test("a broker leaves and returns, and gets its partitions back", async ({ journey, page, start }) => {
  const cluster = await start.cluster({ nodes: 3, config: { "auto.leader.rebalance.enable": false } });
  const server = await start.server([cluster]);
  journey.keyboardOnly();
  await journey.open("topics", server);
  await journey.step("create the sample topic", async () => {
    await expect(journey.sentence).toHaveText("No topics yet.");
    await journey.press(page.getByRole("button", { name: "Try a sample topic" }));
    await journey.press(page.getByRole("button", { name: "Create sample" }));
    await expect(page).toHaveURL(/sample-orders$/);
    expect(await cluster.consume("sample-orders")).toHaveLength(20);
  });
  await journey.open("brokers", server);
  const nodes = page.getByRole("table", { name: "Nodes" }).getByRole("row");
  await expect(nodes.filter({ hasText: "Serving" })).toHaveCount(3);
  await expect(nodes.filter({ hasText: "Leads" })).toHaveCount(1);
  await expect(page.getByRole("table", { name: "Volumes" }).getByRole("row")).toHaveCount(4);
  // Losing the active controller would only make the journey longer.
  const name = await nodes.filter({ hasText: "Votes" }).first().getByRole("link").innerText();
  const row = nodes.filter({ hasText: name });
  await journey.step("a broker leaves", async () => {
    cluster.killNode(Number(name.replace("Broker ", "")));
    await expect(row).toContainText("Away");
    await expect(page.getByRole("main")).toContainText("2 of 3 brokers are serving.");
  });
  await journey.open("topics/sample-orders?tab=partitions", server);
  await expect(journey.sentence).toContainText("3 partitions have fewer in-sync replicas");
  await expect(page.getByRole("row").filter({ hasText: "Lacks replicas" })).toHaveCount(3);
  cluster.reviveNodes();
  // An election covers only the replicas that are in sync by then. The list includes any internal topic in trouble.
  await journey.open("topics", server);
  await expect(page.getByRole("main")).toContainText("All replicas are in sync.");
  await journey.open("brokers", server);
  await journey.step("it returns, and leads again", async () => {
    await expect(row).toContainText("Serving");
    await journey.press(page.getByRole("button", { name: "Elect preferred leaders" }));
    await journey.press(page.getByRole("button", { name: "Elect leaders" }));
    await expect(journey.announcement).toContainText("The preferred leaders are elected.");
    await expect(page.getByRole("button", { name: "Elect preferred leaders" })).toHaveCount(0);
  });
  await journey.step("its page has its settings, and says who restarts it", async () => {
    await journey.press(row.getByRole("link"));
    await expect(page.getByRole("main")).toContainText(/It holds \d+ replicas and leads [1-9]/);
    await expect(page.getByRole("row", { name: /auto\.leader\.rebalance\.enable/ })).toContainText("false");
    await expect(page.getByRole("button", { name: "Restart" })).toHaveAccessibleDescription(/Only the operator/);
  });
});
