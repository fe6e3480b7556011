// The journeys of exports: a file is complete, or the dialog says why there is none.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Page } from "@playwright/test";
import { expect, test } from "./rig";

async function download(page: Page, format: string) {
  await page.getByRole("button", { name: "Export", exact: true }).click();
  await page.getByRole("radio", { name: format }).check();
  const [file] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Download" }).click(),
  ]);
  return file;
}

test("an export by time has the messages that arrived late, and keeps numbers", async ({ cluster, journey, page }) => {
  await cluster.createTopic("export-late", 1, { "retention.ms": -1 });
  const at = (time: string) => ["--timestamp", `2026-03-01T${time}Z`];
  await cluster.produce("export-late", [{ key: "-1+1", value: "-12.5" }], at("14:05:00"));
  await cluster.produce("export-late", Array(2500).fill({ value: "other" }), at("15:00:00"));
  await cluster.produce("export-late", [{ value: "late" }], at("14:05:30"));
  await journey.open("messages?q=export-late+2026-03-01+14:05");
  await journey.step("export", async () => {
    const text = readFileSync(await (await download(page, "CSV")).path(), "utf8");
    expect(text).toMatch(/"'-1\+1","-12.5".*\r\n.*"late"/);
    await expect(journey.dialog).toContainText("The file is complete: 2 messages.");
  });
});

test("a registry that hangs fails the download, and the dialog says so", async ({ cluster, start, journey, page }) => {
  const registry = createServer(() => {}).listen(0, "127.0.0.1");
  await once(registry, "listening");
  try {
    const url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;
    const server = await start.server([cluster], { "cluster.shop.registry.url": url });
    await cluster.createTopic("export-avro");
    await cluster.produce("export-avro", [{ value: "plain" }, { value: Buffer.from("000000000102", "hex") }]);
    await journey.open("messages?q=export-avro", server);
    await journey.step("export", async () => {
      expect(await (await download(page, "CSV")).failure()).not.toBeNull();
      await expect(journey.dialog.getByRole("alert")).toContainText("the registry has not answered in time");
    });
  } finally {
    registry.close().closeAllConnections();
  }
});

test("messages that are deleted during an export fail it", async ({ cluster, server }) => {
  await cluster.createTopic("export-deleted");
  await cluster.produce("export-deleted", [{ value: "a" }, { value: "b" }]);
  const url = `${server.url}/api/clusters/shop/messages/export?ticket=1`;
  const headers = { "X-Ottla-Console": "1", "Content-Type": "application/json" };
  const progress = await fetch(`${url}&q=export-deleted&as=jsonl`, { method: "POST", headers, body: "{}" });
  const input = { topic: "export-deleted", range: { kind: "all" } };
  const body = JSON.stringify({ step: "apply", input, confirmation: "export-deleted" });
  const remove = () =>
    fetch(`${server.url}/api/clusters/shop/topics/delete-records`, { method: "POST", headers, body });
  await expect.poll(async () => (await remove()).status).toBe(200);
  await expect(fetch(url).then((file) => file.text())).rejects.toThrow();
  expect(await progress.text()).toContain("Messages were deleted before they could be read.");
});

test("the dialog that deletes a topic says why its export failed", async ({ start, journey, page }) => {
  const cluster = await start.cluster({ nodes: 3 });
  await cluster.ottla(["topics", "create", "lame", "--partitions", "3", "--replication-factor", "1"]);
  await cluster.produce(
    "lame",
    Array.from({ length: 30 }, (_, n) => ({ key: `${n}`, value: "a" })),
  );
  journey.allow(/status of 50\d/);
  await journey.open("topics/lame", await start.server([cluster]));
  await journey.step("export", async () => {
    await page.getByRole("button", { name: "Delete topic" }).click();
    const first = page.getByRole("button", { name: "Export the messages first" });
    await expect(first).toBeVisible();
    await page.getByLabel("Type lame to confirm").fill("lame");
    const remove = journey.dialog.getByRole("button", { name: "Delete topic" });
    await expect(remove).toBeEnabled();
    cluster.killNode(2);
    await first.click();
    await expect(journey.dialog.getByRole("alert")).toContainText(/Could not read partition \d of topic lame/);
    await expect(remove).toBeDisabled();
  });
});
