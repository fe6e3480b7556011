// Finding out why a group is behind, and doing something about it.

import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Cluster, expect, IS_MEASURED, jsonLine, test } from "./rig";
import { holdPartition } from "./rig/member";
import { Worker } from "./rig/worker";

const messages = (count: number) => Array.from({ length: count }, (_, number) => ({ value: `message ${number}` }));

/** Returns the committed offsets as text, which `JSON.parse` would round. */
async function committed(cluster: Cluster, group: string) {
  const printed = await cluster.ottla(["groups", "describe", group, "--output", "json"]);
  return [...printed.matchAll(/"currentOffset": ?(\d+)/g)].map(([, offset]) => offset).join(" ");
}

test("a group that chokes on a message shows it, and steps past it @timed", async ({ cluster, journey, page }) => {
  await cluster.createTopic("invoices");
  await cluster.produce(
    "invoices",
    [...messages(2), { value: "<img src=x> poison" }, ...messages(3)],
    ["--timestamp", "10m"],
  );
  await cluster.commit("invoicing", "invoices", 2);
  const leave = await holdPartition(cluster, "invoicing", "invoices", "invoicer-1");
  journey.keyboardOnly(3);
  await journey.open("groups?filter=invoic");
  // A console names the cause after it has watched the group for ten seconds, which is long over when people come.
  if (IS_MEASURED) await page.waitForTimeout(15_000);
  journey.time("poison");
  await journey.step("the cause names the offset, and the message stands open", async () => {
    await journey.press(page.getByRole("link", { name: "invoicing" }));
    await expect(page.getByText("<img src=x> poison").first()).toBeVisible();
    await expect(journey.sentence).toContainText("Partition invoices-0 has not moved from offset 2", {
      timeout: 60_000,
    });
  });
  const skip = journey.dialog.getByRole("button", { name: "Skip the message" });
  await journey.step("the member must stop first", async () => {
    await journey.press(page.getByRole("button", { name: "Step past it" }));
    await expect(journey.dialog).toContainText("Stop invoicer-1 at 127.0.0.1.");
    await expect(skip).toBeDisabled();
  });
  await journey.step("the open dialog notices that it has", async () => {
    await leave();
    await expect(journey.dialog).toContainText("The group skips up to 1 message.");
    await journey.press(skip);
    await expect(journey.announcement).toContainText("past the message at offset 2 in invoices-0");
  });
  expect(await committed(cluster, "invoicing")).toBe("3");
  await expect(journey.sentence).toContainText("Nobody reads topic invoices.");
  await expect(page.getByText(/^It began because invoicer-1 at 127\.0\.0\.1 \(member /)).toBeVisible();
});

test("a group moves to a time in all its topics, and is put back @timed", async ({ cluster, journey, page }) => {
  for (const topic of ["refunds", "returns"]) {
    await cluster.createTopic(topic);
    await cluster.produce(topic, messages(topic === "refunds" ? 3 : 5), ["--timestamp", "3h"]);
    await cluster.produce(topic, messages(4), ["--timestamp", "1h"]);
    await cluster.commit("-re'funding", topic, 99);
  }
  const offsets = () => committed(cluster, "--group=-re'funding");
  journey.keyboardOnly(4);
  await journey.open("groups/-re'funding");
  journey.time("move");
  await journey.step("the preview changes nothing", async () => {
    await journey.press(page.getByRole("button", { name: "Move offsets" }));
    await page.keyboard.insertText("2h");
    await expect(journey.dialog).toContainText("The group reads up to 8 messages again.");
    await expect(journey.dialog.getByRole("row")).toHaveText([/Before/, "refunds-0734 again", "returns-0954 again"]);
    expect(await offsets()).toBe("7 9");
  });
  const move = await journey.dialog.locator("pre").innerText();
  await journey.step("move", async () => {
    await page.keyboard.press("Enter");
    await expect(journey.announcement).toContainText("Moved group -re'funding to");
    expect(await offsets()).toBe("3 5");
  });
  await journey.step("preview putting it back", async () => {
    await journey.open("changes?filter=refunds&source=console");
    await journey.press(page.getByRole("button", { name: /^Put back: Moved/ }));
    await expect(journey.dialog).toContainText("The group skips up to 8 messages.");
  });
  const back = await journey.dialog.locator("pre").innerText();
  await journey.step("put it back", async () => {
    await journey.press(journey.dialog.getByRole("button", { name: "Put back" }));
    await expect(page.getByTestId("change")).toHaveText([/Put back the offsets/, /Moved group.*Put back \d/]);
    expect(await offsets()).toBe("7 9");
  });
  journey.time();
  await journey.step("both commands do the same, and a later move is not overwritten", async () => {
    await cluster.shell(move);
    expect(await offsets()).toBe("3 5");
    await journey.press(page.getByRole("button", { name: /^Put back: Put back/ }));
    await expect(journey.dialog).toContainText("The group has moved since: in refunds-0 it has offset 3");
    await expect(journey.dialog.getByRole("button", { name: "Put back" })).toBeDisabled();
    await cluster.shell(back);
    expect(await offsets()).toBe("7 9");
  });
});

test("the page says what `ottla why` says, and its offers work", async ({ cluster, journey, page }) => {
  await cluster.createTopic("ledger", 1, { "retention.ms": 4 * 86_400_000 });
  // At this age, the sentence counts hours.
  const producer = cluster.spawn([
    "produce",
    "ledger",
    "--json",
    "--transactional-id",
    "importer",
    "--transaction-timeout",
    "10m",
    "--timestamp",
    "84h30m",
  ]);
  producer.stdin.write(messages(3).map(jsonLine).join(""));
  await cluster.ottla(["consume", "ledger", "--count", "3", "--isolation-level", "read_uncommitted"]);
  await cluster.commit("bookkeeping", "ledger", 0);
  await journey.open("groups/bookkeeping");
  await journey.step("lengthen the retention", async () => {
    await expect(journey.sentence).toContainText("can be deleted unread");
    await page.getByRole("button", { name: "Keep messages longer" }).click();
    await expect(journey.dialog).toContainText("retention.ms=691200000");
    await journey.dialog.getByRole("button", { name: /^Change/ }).click();
    await expect(journey.sentence).toContainText("Nobody reads topic ledger.");
  });
  await journey.step("compare", async () => {
    const report = JSON.parse(await cluster.ottla(["why", "bookkeeping", "--watch", "0s", "--output", "json"]));
    expect(report.summary).toBe(
      "Group bookkeeping is up to 3 records and 3 days 12 h behind. Nobody reads topic ledger.",
    );
    await expect(journey.sentence).toHaveText(report.summary);
    await expect(page.getByRole("list", { name: "Findings" })).toContainText(report.findings[1].what);
  });
  await journey.step("abort the open transaction", async () => {
    await page.getByRole("button", { name: "Abort the transaction" }).click();
    await expect(journey.dialog).toContainText("The producer of importer is fenced.");
    await journey.dialog.getByRole("button", { name: "Abort the transaction" }).click();
    await expect(page.getByRole("button", { name: "Abort the transaction" })).toHaveCount(0);
    expect(await cluster.ottla(["transactions", "describe", "importer"])).not.toContain("Ongoing");
  });
  producer.kill("SIGKILL");
});

test("offsets beyond 2^53 are exact, also through a deletion and the journal", async ({ start, journey, page }) => {
  const cluster = await start.cluster();
  await cluster.createTopic("ancient");
  // A partition begins at the offset in the name of its first segment.
  cluster.killNode(0);
  const found = readdirSync(cluster.state, { recursive: true, encoding: "utf8" }).find((path) =>
    path.endsWith("/ancient-0"),
  );
  const folder = join(cluster.state, found ?? "missing");
  for (const file of readdirSync(folder).filter((name) => name.startsWith("0"))) rmSync(join(folder, file));
  writeFileSync(join(folder, "00009007199254740993.log"), "");
  cluster.reviveNodes();
  await expect(() => cluster.produce("ancient", messages(6))).toPass();
  await cluster.commit("archive", "ancient", 0);
  const server = await start.server([cluster]);
  journey.allow(/status of 404/);
  await journey.open("groups/archive", server);
  await journey.step("move to an exact offset", async () => {
    await expect(page.getByRole("table", { name: "Partitions" })).toContainText("90071992547409939007199254740999");
    await page.getByRole("button", { name: "Move offsets" }).click();
    await journey.dialog.getByText("Offset", { exact: true }).click();
    await journey.dialog.getByRole("textbox", { name: "Offset" }).fill("9007199254740995");
    await expect(journey.dialog.getByRole("row").last()).toHaveText(
      "ancient-0900719925474099390071992547409952 skipped",
    );
    await journey.dialog.getByRole("button", { name: "Move offsets" }).click();
    await expect(journey.dialog).toHaveCount(0);
    expect(await committed(cluster, "archive")).toBe("9007199254740995");
  });
  await journey.step("delete the group", async () => {
    await page.getByRole("button", { name: "Delete group" }).click();
    await journey.dialog.getByRole("textbox").fill("archive");
    await journey.dialog.getByRole("button", { name: "Delete group" }).click();
    await expect(journey.sentence).toHaveText("No group reads from this cluster yet.");
  });
  await journey.step("another console puts it back", async () => {
    await journey.open("changes", await start.server([cluster]));
    await page.getByRole("button", { name: "Put back: Deleted group archive." }).click();
    await journey.dialog.getByRole("button", { name: "Put back" }).click();
    await expect(journey.dialog).toHaveCount(0);
    expect(await committed(cluster, "archive")).toBe("9007199254740995");
  });
});

test("the groups of a registry and of Connect have no delay to worry about", async ({ start, journey, page }) => {
  const cluster = await start.cluster({ registry: true });
  await cluster.createTopic("quiet");
  await cluster.commit("billing", "quiet", 0);
  start.own(await Worker.start(cluster, "quiet"));
  await journey.open("groups", await start.server([cluster]));
  await expect(page.getByRole("row", { name: "Reads no topics" })).toHaveCount(2);
  await expect(journey.sentence).toHaveText("Group billing keeps up.");
  await journey.step("open the workers' group", async () => {
    await page.getByRole("link", { name: /^worker-/ }).click();
    await expect(journey.sentence).toContainText("only coordinates its members");
  });
});
