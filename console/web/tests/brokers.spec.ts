// The journeys of the screen Brokers. The first begins in a cluster without topics.

import { expect, resource, test } from "./rig";

test("a broker leaves and returns, and gets its partitions back", async ({ journey, page, start }) => {
  const config = { "auto.leader.rebalance.enable": false, "ottla.memory.limit.bytes": 256 << 20 };
  const cluster = await start.cluster({ nodes: 3, config });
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
  await expect(page.getByRole("region", { name: "Cost of zones" })).toHaveCount(0);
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
  await journey.step("its page has its memory and its settings, and says who restarts it", async () => {
    await journey.press(row.getByRole("link"));
    await expect(page.getByRole("main")).toContainText(/It holds \d+ replicas and leads [1-9]/);
    const memory = page.getByRole("region", { name: "Memory" });
    await expect(memory).toContainText(/limited to 256\sMiB/);
    await expect(memory.getByRole("row", { name: /^Partitions/ })).toContainText(/[1-9][\d.]*\sKiB/);
    await expect(page.getByRole("row", { name: /auto\.leader\.rebalance\.enable/ })).toContainText("false");
    await expect(page.getByRole("button", { name: "Restart" })).toHaveAccessibleDescription(/Only the operator/);
  });
});

test("the cost of zones covers only what the visitor may see", async ({ journey, page, start }) => {
  const user = (name: string, operations: string[], resources: object[]) =>
    resource("KafkaUser", name, {
      authentication: { type: "scram-sha-512" },
      authorization: { type: "simple", acls: resources.map((resource) => ({ resource, operations })) },
    });
  const topic = (name: string) => ({ type: "topic", name });
  const cluster = await start.cluster({
    nodes: 3,
    racks: true,
    secured: true,
    resources: [
      user("console", ["All"], [topic("*"), { type: "group", name: "*" }, { type: "cluster" }]),
      user("alice", ["Describe"], [topic("orders"), { type: "cluster" }]),
      user("bob", ["Describe"], [topic("orders")]),
      ...["orders", "salaries"].map((name) => resource("KafkaTopic", name, { partitions: 3 })),
    ],
  });
  for (const name of ["orders", "salaries"]) {
    await cluster.ottla(["produce", name], `${"x".repeat(1000)}\n`.repeat(300));
    expect(await cluster.consume(name)).toHaveLength(300);
  }
  const properties = {
    "cluster.shop.kafka.bootstrap.servers": cluster.scramBootstrap,
    "cluster.shop.kafka.security.protocol": "SASL_PLAINTEXT",
    "cluster.shop.kafka.sasl.mechanism": "SCRAM-SHA-512",
    "cluster.shop.kafka.sasl.jaas.config": `ScramLoginModule required username="console" password="${cluster.password("console")}";`,
  };
  // At this price, even the few messages above are worth a saving.
  const server = await start.server([{ name: "shop", properties }], { login: "password", "zone.price": "900" });
  journey.allow(/status of 401/);
  const costs = page.getByRole("region", { name: "Cost of zones" });
  const visit = async (name: string) => {
    await journey.dropCookies();
    await journey.open("/login?next=/c/shop/brokers", server);
    await journey.type(page.getByLabel("User"), name);
    await journey.type(page.getByLabel("Password"), cluster.password(name));
    await page.keyboard.press("Enter");
  };
  await journey.step("an administrator sees all topics and the brokers' settings", async () => {
    await visit("console");
    await expect(costs).toContainText(/the 3 zones costs an estimated \$[\d,]+ a month, at \$900 per GiB\./);
    await expect(costs.getByRole("term")).toHaveText(["Replication", "Producers", "Consumers"]);
    await expect(costs).toContainText(/Reading topics (orders and salaries|salaries and orders) from a replica/);
    await expect(costs).toContainText("RackAwareReplicaSelector on the brokers.");
  });
  await journey.step("a hidden topic and hidden settings are left out", async () => {
    await visit("alice");
    await expect(costs).toContainText("Reading topic orders from a replica");
    await expect(costs).toContainText("Topics that the brokers do not show you are left out.");
    await expect(costs).toContainText("The brokers need replica.selector.class");
    await expect(costs).not.toContainText("salaries");
  });
  await journey.step("without the right to describe the cluster there is no figure", async () => {
    await visit("bob");
    await expect(costs).toContainText("take the right Describe on the cluster.");
    await expect(costs).not.toContainText("$");
  });
});
