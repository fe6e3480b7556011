// The journeys of the search line and of the form that sends a message: both understand their input, or refuse it.

import type { Page } from "@playwright/test";
import { expect, test } from "./rig";

const rows = (page: Page) => page.getByRole("table", { name: "Messages" }).locator("tbody tr");
const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const numbered = (count: number, word: string) => Array.from({ length: count }, (_, n) => ({ value: `${word} ${n}` }));

async function search(page: Page, text: string) {
  await page.getByRole("combobox", { name: "Search messages" }).fill(text);
  await page.keyboard.press("Enter");
}

test.describe("in Kolkata", () => {
  test.use({ timezoneId: "Asia/Kolkata" });

  test("times and offsets are typed back as the page prints them", async ({ cluster, journey, page }) => {
    await cluster.createTopic("typed-back");
    await cluster.produce("typed-back", numbered(1204, "old"), ["--timestamp", "3h"]);
    await cluster.produce("typed-back", [{ value: "wanted" }], ["--timestamp", "1m"]);
    for (const zone of ["utc", "local"]) {
      await page.addInitScript((zone) => localStorage.setItem("ottla.preferences", JSON.stringify({ zone })), zone);
      await journey.open("messages?q=typed-back+wanted");
      const time = rows(page).locator(".time");
      const [shown, full] = [await time.innerText(), `${await time.getAttribute("title")}`];
      const others = zone === "utc" ? [shown.replace(/\sUTC/, ""), "30m", "2h ago", "offset:1\u202f204"] : [];
      for (const terms of [shown, full, shown.replace(/\.\d+/, ""), ...others]) {
        await search(page, `typed-back ${terms}`);
        await expect(journey.sentence, terms).toHaveText("1 message in this part of typed-back.");
        await expect(rows(page)).toHaveText([/wanted/]);
      }
    }
    journey.allow(/status of 400/);
    await search(page, "typed-back 2 months ago");
    await expect(page.getByRole("alert")).toContainText("time must be a time");
  });
});

test("following shows a whole burst, also after a search by time or offset", async ({ cluster, journey, page }) => {
  await cluster.createTopic("follow-on");
  await cluster.produce("follow-on", [{ value: "first" }], ["--timestamp", "2h"]);
  for (const [round, terms] of ["offset:0", "until:1h"].entries()) {
    await journey.open(`messages?q=follow-on+${terms}`);
    await button(page, "Follow live").click();
    await expect(journey.sentence).toHaveText("Following follow-on.");
    await cluster.produce("follow-on", numbered(80, "new"));
    await expect(rows(page)).toHaveCount(81 + 80 * round);
  }
});

test("a chosen format is shown, and a tombstone fails no filter", async ({ cluster, journey, page }) => {
  await cluster.createTopic("as-text");
  await cluster.produce("as-text", [{ value: { total: 5 } }, { key: "gone", value: null }]);
  await journey.open("messages?q=as-text+where+value.total+>+1&as=text");
  await journey.step("as text", async () => {
    await expect(journey.sentence).toHaveText("No match, but 1 message could not be checked.");
    await expect(page.getByText("a text has no fields")).toBeVisible();
  });
  await journey.step("as detected", async () => {
    await page.getByRole("link", { name: "Detect their formats" }).click();
    await expect(journey.sentence).toHaveText("1 message matches in as-text.");
    await expect(page.getByText("could not be checked")).toHaveCount(0);
  });
});

test("a topic's schema is used unless the form says otherwise", async ({ cluster, journey, page }) => {
  await cluster.createTopic("send-avro");
  await page.request.post(`${cluster.registryUrl}/subjects/send-avro-value/versions`, { data: { schema: '"long"' } });
  journey.allow(/status of 400/);
  await journey.open("messages?q=send-avro&send=1");
  await journey.step("send", async () => {
    await journey.dialog.getByRole("textbox", { name: "Value", exact: true }).fill("64");
    await expect(journey.dialog).toContainText("The value fits schema");
    await page.getByLabel("Value format").selectOption("text");
    await expect(journey.dialog).toContainText("The value ignores the schema of subject send-avro-value");
    await page.getByLabel("Value format").selectOption("");
    await expect(journey.dialog).toContainText("The value fits schema");
    await button(page, "Send").click();
    await expect(rows(page)).toHaveCount(1);
  });
  const [{ value }] = (await cluster.consume("send-avro")) as [{ value: { base64: string } }];
  expect(Buffer.from(value.base64, "base64").toString("hex")).toMatch(/^00.{8}8001$/);
});

test("empty keys and values are sent, and a compacted topic needs a key", async ({ cluster, journey, page }) => {
  await cluster.createTopic("send-empty", 1, { "cleanup.policy": "compact" });
  await cluster.produce("send-empty", [{ key: "", value: "a" }]);
  await journey.open("messages?q=send-empty&open=0:0");
  await journey.step("one like a message with an empty key", async () => {
    await button(page, "Send one like this").click();
    await expect(journey.dialog).toContainText("The key is empty.");
    await button(page, "Send").click();
    await expect(rows(page)).toHaveCount(2);
  });
  await journey.step("no key, and an empty value", async () => {
    await button(page, "Send a message").click();
    await expect(journey.dialog).toContainText("Topic send-empty is compacted, so each message needs a key.");
    await journey.dialog.getByRole("textbox", { name: "Key", exact: true }).fill("k");
    await expect(journey.dialog).toContainText("The value is empty.");
    await button(page, "Send").click();
    await expect(rows(page)).toHaveCount(3);
  });
  expect((await cluster.consume("send-empty")).slice(1)).toMatchObject([
    { key: "", value: "a" },
    { key: "k", value: "" },
  ]);
});
