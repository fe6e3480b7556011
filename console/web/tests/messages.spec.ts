// The journeys of Messages: finding, following, opening, masking, exporting and sending.

import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import type { Page } from "@playwright/test";
import { type Cluster, expect, IS_MEASURED, type Message, type Server, test } from "./rig";

const rows = (page: Page) => page.getByRole("table", { name: "Messages" }).locator("tbody tr");
const line = (page: Page) => page.getByRole("combobox", { name: "Search messages" });
const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const opened = (page: Page) => page.getByRole("region", { name: "The open message" });
const many = (count: number, message: (n: number) => Message) => Array.from({ length: count }, (_, n) => message(n));

async function search(page: Page, text: string) {
  await line(page).fill(text);
  await line(page).press("Enter");
}

/** Fills a topic with 50,000 messages of 1 KiB. Only the oldest has the word `needle`. */
async function haystack(cluster: Cluster) {
  await cluster.createTopic("haystack", 3);
  await cluster.produce("haystack", [{ key: "first", value: { word: "needle" } }], ["--timestamp", "1h"]);
  const lines = Array.from({ length: 49_999 }, (_, n) => `${n}|{"n":${n},"hay":"${"straw ".repeat(167)}"}\n`);
  await cluster.ottla(["produce", "haystack", "-K", "|"], lines.join(""));
}

/** Returns the number of connections that the console has to a cluster. */
function connections(server: Server, cluster: Cluster): number {
  const link = (fd: string) => {
    try {
      return readlinkSync(`/proc/${server.pid}/fd/${fd}`);
    } catch {
      return "";
    }
  };
  const own = new Set(readdirSync(`/proc/${server.pid}/fd`).map(link));
  const port = Number(cluster.bootstrap.split(":")[1]).toString(16).toUpperCase().padStart(4, "0");
  const sockets = readFileSync("/proc/net/tcp", "utf8")
    .split("\n")
    .map((row) => row.trim().split(/\s+/));
  return sockets.filter((row) => row[2]?.endsWith(`:${port}`) && own.has(`socket:[${row[9]}]`)).length;
}

test("one key is found and opened by keyboard, and its numbers are exact @timed", async ({
  cluster,
  journey,
  page,
}) => {
  // With the default retention, the broker's next cleanup would delete these old messages.
  await cluster.createTopic("find-key", 4, { "retention.ms": -1 });
  await cluster.produce("find-key", [{ key: "4711", value: "too old" }], ["--timestamp", "2026-03-01T12:00:00"]);
  const value = (n: number) => `{"n":${n},"id":9223372036854775807,"price":1.10}`;
  const messages = many(IS_MEASURED ? 1_000_000 : 5000, (n) => ({
    key: `${n}`,
    value: value(n),
    headers: { source: "web" },
  }));
  await cluster.produce("find-key", messages, ["--timestamp", "2026-03-01T14:05:30"]);
  journey.keyboardOnly();
  journey.time("key");
  await journey.open("messages");
  await journey.step("search", async () => {
    await page.keyboard.press("/");
    await expect(line(page)).toBeFocused();
    await page.keyboard.type("find-key 2026-03-01T14:05:30Z key:4711\n");
    await expect(journey.sentence).toHaveText("1 message matches in this part of find-key.");
    await expect(rows(page)).toHaveCount(1);
  });
  journey.time();
  await journey.step("open it, also by its address", async () => {
    await journey.press(rows(page).getByRole("link"));
    await expect(opened(page)).toContainText("source web");
    await page.reload();
    await expect(opened(page).locator("pre").first()).toHaveText(
      '{\n  "n": 4711,\n  "id": 9223372036854775807,\n  "price": 1.10\n}',
    );
    await expect(page.getByRole("table", { name: "Neighbours" }).locator("tbody tr")).toHaveCount(5);
  });
  await journey.step("an empty time leads to the messages before it", async () => {
    await search(page, "find-key 2026-03-01T13:00:00Z key:4711");
    await expect(journey.sentence).toHaveText("There are no messages in this part of find-key.");
    await journey.press(page.getByRole("link", { name: "Look before this time" }));
    await expect(rows(page)).toHaveText([/too old/]);
  });
});

test("a search shows progress, stops when the visitor leaves, and never calls an early end nothing @timed", async ({
  start,
  journey,
  page,
}) => {
  const cluster = await start.cluster();
  const [server] = await Promise.all([start.server([cluster]), haystack(cluster)]);
  const quota = (...change: string[]) => cluster.ottla(["quotas", "alter", "--client", "ottla-console", ...change]);
  await journey.open("messages?q=haystack+needle+limit:20MiB", server);
  await journey.step("a limit stops it, and it goes on to the end", async () => {
    await expect(journey.sentence).toHaveText("The search stopped early, at its limit of 20 MiB.");
    await expect(page.getByText(/^No match in the [\d\s]+ messages read so far, \d+ % of the search/)).toBeVisible();
    await expect(async () => {
      if (await button(page, "Go on").isVisible()) await button(page, "Go on").click();
      await expect(journey.sentence).toHaveText("1 message matches in haystack.", { timeout: 200 });
    }).toPass({ intervals: [100] });
    await expect(page.getByText(/^The search read everything: 50\s000 messages/)).toBeVisible();
    await expect(rows(page).locator("mark")).toHaveText("needle");
  });
  const idle = connections(server, cluster);
  await journey.step("under a quota it runs for minutes, and other requests are answered meanwhile", async () => {
    await quota("--add-config", "consumer_byte_rate=100000");
    await search(page, "haystack needle limit:600s");
    await expect(journey.sentence).toHaveText("Searching haystack.");
    await expect(page.getByRole("progressbar")).toBeVisible();
    await expect.poll(() => connections(server, cluster)).toBeGreaterThan(idle);
    expect((await page.request.get(`${server.url}/api/clusters/shop/topics`)).ok()).toBe(true);
  });
  await journey.step("stopping it is no result either", async () => {
    await button(page, "Stop").click();
    await expect(journey.sentence).toHaveText("You stopped the search early.");
    await expect.poll(() => connections(server, cluster)).toBeLessThanOrEqual(idle);
    await button(page, "Go on").click();
    await expect.poll(() => connections(server, cluster)).toBeGreaterThan(idle);
  });
  journey.time("leave");
  await journey.step("leaving closes its connections", async () => {
    await page.getByRole("link", { name: "Today", exact: true }).click();
    await expect.poll(() => connections(server, cluster), { intervals: [10] }).toBeLessThanOrEqual(idle);
  });
});

test("100 messages are sent to another topic with equal bytes @timed", async ({ cluster, journey, page }) => {
  await Promise.all([cluster.createTopic("copy-from", 3), cluster.createTopic("copy-to", 2)]);
  const value = (n: number) => (n % 10 ? Buffer.from([0xff, n, 0, 0x80 + n]) : null);
  const messages = many(100, (n) => ({ key: `k${n}`, value: value(n), headers: { n: `${n}` } }));
  await cluster.produce("copy-from", messages);
  journey.keyboardOnly(4);
  journey.time("send");
  await journey.open("messages?q=copy-from");
  await journey.step("select and preview", async () => {
    await expect(journey.sentence).toHaveText("100 messages in copy-from.");
    await journey.press(page.getByRole("checkbox", { name: "Select all" }), "Space");
    await journey.tabTo(button(page, "Send to"), "Shift+Tab");
    await journey.press(button(page, "Send to"));
    await page.keyboard.type("copy-to");
    await expect(journey.dialog).toContainText("10 of them have no value");
  });
  const command = await journey.dialog.locator("pre").innerText();
  await journey.step("send", async () => {
    await journey.press(button(page, "Send 100 messages"));
    await expect(journey.announcement).toContainText("Sent 100 messages from topic copy-from to topic copy-to.");
  });
  const read = async (topic: string) =>
    (await cluster.consume(topic)).sort((a, b) => (`${a.key}` < `${b.key}` ? -1 : 1));
  const [originals, copies] = [await read("copy-from"), await read("copy-to")];
  expect(copies.map(({ key, value, headers }) => ({ key, value, headers }))).toEqual(
    originals.map(({ key, value, headers, partition, offset }) => {
      const origin = { key: "ottla.copied-from", value: `copy-from/${partition}/${offset}` };
      return { key, value, headers: [...(headers as object[]), origin] };
    }),
  );
  await cluster.shell(command);
  expect(await cluster.consume("copy-to")).toHaveLength(200);
});

test("one like an Avro message is checked while it is typed, and appears in the live tail", async ({
  cluster,
  journey,
  page,
}) => {
  await cluster.createTopic("avro-like");
  const fields = [
    { name: "id", type: "long" },
    { name: "city", type: "string" },
  ];
  const registered = await page.request.post(`${cluster.registryUrl}/subjects/avro-like-value/versions`, {
    data: { schema: JSON.stringify({ type: "record", name: "Like", fields }) },
  });
  const framed = async (data: string) =>
    Buffer.from(`00${(await registered.json()).id.toString(16).padStart(8, "0")}${data}`, "hex");
  await cluster.produce("avro-like", [{ key: "a", value: await framed("ce49044f73") }]);
  journey.keyboardOnly();
  journey.allow(/status of 400/);
  await journey.open("messages?q=avro-like+where+value.id+>+4000&live=1&open=0:0");
  const value = journey.dialog.getByRole("textbox", { name: "Value", exact: true });
  await journey.step("a mistake is named", async () => {
    await expect(rows(page)).toHaveText([/{"id":4711,"city":"Os"}/]);
    await journey.press(button(page, "Send one like this"));
    await expect(value).toHaveValue('{\n  "id": 4711,\n  "city": "Os"\n}');
    await value.fill('{"id": 1, "city": 5}');
    await expect(journey.dialog).toContainText("city: must be of type string; got 5.");
    await expect(button(page, "Send")).toBeDisabled();
  });
  await journey.step("send", async () => {
    await value.fill('{"id": 9007199254740993, "city": "é"}');
    await expect(journey.dialog).toContainText("The value fits schema");
    await journey.press(button(page, "Send"));
    await expect(rows(page)).toHaveText([/9007199254740993/, /4711/]);
    await expect(opened(page).getByRole("heading")).toHaveText("Partition 0, offset 1");
  });
  const base64 = (await framed("828080808080802004c3a9")).toString("base64");
  expect((await cluster.consume("avro-like"))[1]).toMatchObject({ key: "a", value: { base64 } });
  await journey.step("a flood does not grow the page", async () => {
    await search(page, "avro-like");
    await expect(rows(page)).toHaveCount(2);
    for (let round = 0; round < 5; round++) {
      await cluster.produce(
        "avro-like",
        many(500, (n) => ({ value: `flood ${round} ${n}` })),
      );
      await expect(rows(page).first()).toContainText(`flood ${round} 499`);
    }
    await expect(rows(page)).toHaveCount(200);
    await expect(page.getByText(/were passed over/)).toBeVisible();
  });
});

test("hostile messages stay text, also in an export", async ({ cluster, journey, page }) => {
  await cluster.createTopic("hostile-messages");
  const markup = `<img src=//evil.example/x onerror=alert(1)></pre><script>alert(2)</script>`;
  await cluster.produce("hostile-messages", [
    { key: "=cmd|' /c calc'!A1", value: `${"[".repeat(100_000)}` },
    { key: "\u202egnp.exe", value: Buffer.from("0000ffffff41", "hex") },
    { key: markup, value: `{"__proto__":"${markup}"}`, headers: { [markup]: markup } },
  ]);
  await journey.open("messages?q=hostile-messages&open=0:2");
  await journey.step("markup", async () => {
    await expect(rows(page)).toHaveCount(3);
    await expect(opened(page).locator("pre").first()).toHaveText(`{\n  "__proto__": "${markup}"\n}`);
    await expect(page.locator("main img, main script")).toHaveCount(0);
  });
  await journey.step("a search admits what it could not decode", async () => {
    await search(page, "hostile-messages absent");
    await expect(journey.sentence).toHaveText("No match, but 1 message could not be checked.");
  });
  await journey.step("a long value is cut", async () => {
    await search(page, "hostile-messages");
    await expect(rows(page)).toHaveCount(3);
    await rows(page).last().getByRole("link").click();
    await button(page, "Show all").click();
    await expect.poll(async () => (await opened(page).locator("pre").first().textContent())?.length).toBe(100_000);
  });
  await journey.step("export", async () => {
    await button(page, "Export").click();
    await page.getByRole("radio", { name: "CSV" }).check();
    const start = journey.dialog.getByRole("button", { name: "Download" });
    const json = { tried: "Could not export.", answer: "A transaction is still open.", remedy: "Try again." };
    journey.allow(/status of 409/);
    await page.route(/messages\/export/, (route) => route.fulfill({ status: 409, json }), { times: 1 });
    await start.click();
    await expect(journey.dialog.getByRole("alert")).toContainText(json.answer);
    const [download] = await Promise.all([page.waitForEvent("download"), start.click()]);
    const cells = readFileSync(await download.path(), "utf8").split("\r\n");
    expect(cells).toHaveLength(5);
    expect(cells[1]).toContain(`,"'=cmd|`);
  });
});

test("a masked value cannot be seen, found, exported or copied", async ({ cluster, start, journey, page }) => {
  await Promise.all([cluster.createTopic("masked-cards"), cluster.createTopic("unmasked-cards")]);
  const secret = "5105105105105100";
  await cluster.produce("masked-cards", [
    { key: "a", value: { name: "Ada", card: { number: secret } }, headers: { authorization: secret } },
    { key: "b", value: `{"card":{"number":"${secret}"` },
  ]);
  const mask = { "mask.cards.topics": "masked-*", "mask.cards.fields": "card.number,@header.authorization" };
  const server = await start.server([cluster], { ...mask, "mask.cards.method": "last-four" });
  await journey.open("messages?q=masked-cards+Ada&open=0:0&as=hex", server);
  await journey.step("seen", async () => {
    await expect(opened(page)).toContainText('"number": "••••5100"');
    await expect(rows(page)).toHaveCount(1);
  });
  for (const terms of [secret, `header:authorization=${secret}`, "where value.card.number.startsWith('5')"]) {
    await journey.step(terms, async () => {
      await search(page, `masked-cards ${terms}`);
      await expect(journey.sentence).toHaveText(/^No m/);
    });
  }
  await journey.step("copied", async () => {
    await search(page, "masked-cards");
    await page.getByRole("checkbox", { name: "Select all" }).click();
    await button(page, "Send to").click();
    await page.keyboard.type("unmasked-cards");
    await expect(journey.dialog).toContainText("has masks that unmasked-cards lacks");
  });
  const api = `${server.url}/api/clusters/shop/messages`;
  const place = (offset: number) => `topic=masked-cards&partition=0&offset=${offset}`;
  const paths = [0, 1].flatMap((n) => [`one?${place(n)}&whole=1&format=text`, `bytes?${place(n)}&part=value`]);
  const answers = [...paths, "export?q=masked-cards&as=jsonl", "export?q=masked-cards&as=csv"].map(async (path) => {
    const response = await fetch(`${api}/${path}`);
    return `${response.status} ${await response.text()}`;
  });
  const texts = await Promise.all(answers);
  expect(texts.map((text) => text.slice(0, 3))).toEqual(["200", "403", "200", "403", "200", "200"]);
  expect([...texts, server.log].join()).not.toMatch(/510510|35 31 30 35/);
});

test("several topics are followed, each under its own masks", async ({ cluster, start, journey, page }) => {
  await Promise.all([cluster.createTopic("both-open"), cluster.createTopic("both-masked")]);
  await cluster.produce("both-open", [{ value: { pin: "public" } }], ["--timestamp", "1m"]);
  await cluster.produce("both-masked", [{ value: { pin: "canary", name: "Ada" } }]);
  const server = await start.server([cluster], { "mask.pins.topics": "both-masked", "mask.pins.fields": "pin" });
  await journey.open("messages", server);
  await journey.step("follow", async () => {
    await search(page, "both-open, both-masked");
    await expect(journey.sentence).toHaveText("Following both-open, both-masked.");
    await expect(rows(page)).toHaveText([/both-masked.*Ada/, /both-open.*public/]);
  });
  await journey.step("go on after a pause", async () => {
    await button(page, "Pause").click();
    await cluster.produce("both-open", [{ value: "later" }]);
    await button(page, "Go on").click();
    await expect(rows(page)).toHaveText([/later/, /Ada/, /public/]);
  });
  await journey.step("open a message of the second topic", async () => {
    await rows(page).nth(1).getByRole("link").click();
    await expect(opened(page)).toContainText('"name": "Ada"');
    expect(await page.content()).not.toContain("canary");
  });
});
