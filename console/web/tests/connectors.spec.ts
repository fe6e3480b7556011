// Connectors: the duty call at night.

import { expect, test } from "./rig";
import { Worker } from "./rig/worker";

test("on a phone, a failed connector is seen and restarted", async ({ cluster, start, journey, page }) => {
  await cluster.createTopic("mirrored");
  await cluster.produce("mirrored", [{ value: "one" }, { value: "two" }]);
  const worker = start.own(await Worker.start(cluster, "mirrored"));
  await worker.breakTask();
  const server = await start.server([cluster], worker.properties(cluster));
  await page.setViewportSize({ width: 390, height: 844 });
  journey.limitClicks(2);
  await journey.open("connectors", server);
  await expect(journey.sentence).toHaveText("The mirror from east to shop has failed.");
  await expect(page.getByRole("list", { name: "Failures" })).toContainText(/topics: cannot resolve \$\{dir:/);
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
  worker.restoreSecret();
  await journey.step("restart", async () => {
    await page.getByRole("button", { name: `Restart ${Worker.CONNECTOR}` }).click();
    await expect(journey.dialog).toContainText("Only what has failed is restarted.");
  });
  await journey.step("confirm", async () => {
    await journey.dialog.getByRole("button", { name: "Restart connector" }).click();
    await expect(journey.sentence).toHaveText("The mirror from east to shop runs with 1 task.");
  });

  const path = `connectors/mirror/${encodeURIComponent(Worker.CONNECTOR)}`;
  await journey.open(`${path}?tab=configuration`, server);
  await expect(page.getByRole("row", { name: "sasl.jaas.config" })).toContainText("hidden");
  const sent = await page.evaluate(async (url) => (await fetch(url)).text(), `/api/clusters/shop/${path}`);
  expect(sent).toContain("sasl.jaas.config");
  expect(sent + server.log).not.toContain(Worker.PASSWORD);
  await journey.step("offsets", async () => {
    await journey.press(page.getByRole("link", { name: "Offsets" }));
    await expect(page.getByRole("row", { name: "topic: mirrored" })).toContainText("offset: 1");
  });
  await journey.step("pause", async () => {
    await journey.press(page.getByRole("button", { name: "Pause" }));
    await expect(journey.dialog).toContainText("If an operator manages them, it undoes this change.");
    await journey.press(journey.dialog.getByRole("button", { name: "Pause connector" }));
    await expect(journey.sentence).toHaveText("The mirror from east to shop is paused.");
  });
  await worker.stop();
  await journey.open("connectors", server);
  await expect(journey.sentence).toHaveText("The workers of mirror do not answer.");
});

test("a connector is edited, and its secrets stay where they are", async ({ start, journey, page }) => {
  const cluster = await start.cluster();
  await cluster.createTopic("edited");
  const worker = start.own(await Worker.start(cluster, "edited"));
  const server = await start.server([cluster], { ...worker.properties(cluster), "connectors.editable": "true" });
  const field = (name: string) => journey.dialog.getByLabel(name, { exact: true });
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const password = "source.cluster.password";
  const before = await worker.config();
  journey.allow(/status of 400/);
  await journey.open(`connectors/mirror/${encodeURIComponent(Worker.CONNECTOR)}?tab=configuration`, server);
  await journey.step("an address is refused", async () => {
    await button("Edit").click();
    await expect(field(password)).toHaveValue("");
    await expect(field("source.cluster.sasl.jaas.config")).toHaveCount(0);
    await button("Add a setting").click();
    await field("New key").fill("source.cluster.bootstrap.servers");
    await field("Its value").fill(cluster.bootstrap);
    await expect(journey.dialog).toContainText("cannot be changed in the console");
    await expect(button("Change settings")).toBeDisabled();
  });
  await journey.step("tuning keeps the password", async () => {
    await field("New key").fill("tasks.max");
    await field("Its value").fill("2");
    await button("Change settings").click();
    await expect(journey.announcement).toContainText("Changed tasks.max of");
    await expect.poll(() => worker.config()).toEqual({ ...before, "tasks.max": "2" });
    await expect(page.getByRole("row", { name: "tasks.max" })).toContainText("2");
  });
  await journey.step("stop", async () => {
    await worker.untilTaskIs("RUNNING");
    await button(`Stop ${Worker.CONNECTOR}`).click();
    await button("Stop connector").click();
    await expect(journey.sentence).toContainText("is stopped.");
    await worker.untilStopped();
  });
  await journey.step("a new password reaches only the workers", async () => {
    await button("Edit").click();
    await field(password).fill("canary-that-was-typed");
    await button("Remove tasks.max").click();
    await button("Change settings").click();
    await expect(journey.announcement).toContainText("password, tasks.max of");
    await expect.poll(() => worker.config()).toEqual({ ...before, [password]: "canary-that-was-typed" });
  });
  const journal = async () => JSON.stringify(await cluster.consume("__ottla_console_changes"));
  await expect(async () => expect(await journal()).toContain("password, tasks.max of")).toPass();
  expect((await journal()) + server.log + (await page.content())).not.toContain("canary");
});

test("without Connect, a registry or an authorizer, each screen says so", async ({ cluster, start, journey }) => {
  const server = await start.server([
    { name: "bare", properties: { "cluster.bare.kafka.bootstrap.servers": cluster.bootstrap } },
  ]);
  for (const [screen, sentence] of [
    ["connectors", "This cluster has no Kafka Connect."],
    ["schemas", "This cluster has no schema registry."],
    ["access", "Everyone who can connect may do everything."],
  ] as const) {
    await journey.open(screen, server);
    await expect(journey.sentence).toHaveText(sentence);
  }
});
