// The shell and the parts: budgets, narrow windows, the keys that work everywhere, and the rig's own guards.

import type { Page } from "@playwright/test";
import { SCREENS } from "../src/shell/screens";
import { expect, test } from "./rig";
import { Journey, violations } from "./rig/journey";

/** Bytes on the wire, which the server compresses with gzip, for the first page with a cold cache. */
const BUDGETS = { js: 150_000, css: 12_000, woff2: 80_000 };

/** Changes the answers of a route, to show a state that a small cluster cannot reach. */
async function alter(page: Page, path: string, change: (answer: Record<string, unknown>) => object) {
  await page.route(`**/api/clusters/shop/${path}`, async (route) => {
    const lines = (await (await route.fetch()).text()).trim().split("\n");
    await route.fulfill({ body: lines.map((line) => `${JSON.stringify(change(JSON.parse(line)))}\n`).join("") });
  });
}

test("the first load stays within its budgets", async ({ journey, page }) => {
  await journey.open("today");
  await expect(journey.sentence).toBeVisible();
  const files = await page.evaluate(async () => {
    await document.fonts.ready;
    const entries = performance.getEntriesByType("resource") as PerformanceResourceTiming[];
    return entries.map(({ name, encodedBodySize }) => ({ name, bytes: encodedBodySize }));
  });
  for (const [extension, budget] of Object.entries(BUDGETS)) {
    const bytes = files.reduce((sum, { name, bytes }) => sum + (name.endsWith(`.${extension}`) ? bytes : 0), 0);
    console.log(`first load: ${bytes} of ${budget} bytes of ${extension}`);
    expect(bytes, extension).toBeGreaterThan(0);
    expect(bytes, extension).toBeLessThanOrEqual(budget);
  }
});

test("no screen scrolls sideways at 320 px or at 200% zoom", async ({ cluster, journey, page }) => {
  const long = `shell.${"a-very-long-name-".repeat(8)}`;
  await cluster.createTopic(long, 2);
  await cluster.produce(long, [{ key: "k".repeat(200), value: "v".repeat(2000) }]);
  await cluster.commit(long, long, 0);
  await journey.open("topics");
  await expect(page.getByRole("link", { name: long }).first()).toBeVisible();
  await page.emulateMedia({ colorScheme: "dark" });
  const paths = [...SCREENS.map(({ id }) => id), `topics/${long}`, `groups/${long}`, `messages?q=${long}`];
  for (const path of paths) {
    await page.setViewportSize({ width: 320, height: 640 });
    await journey.open(path);
    // A window of 1440 px is 720 px wide at 200% zoom. One pixel more is the narrowest page beside the navigation.
    for (const width of [320, 720, 721]) {
      await page.setViewportSize({ width, height: 640 });
      const overflow = () => page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      await expect.poll(overflow, { message: `${path} at ${width} px` }).toBeLessThanOrEqual(0);
    }
  }
});

test("the parts are accessible in both themes, and keep their shapes in forced colors", async ({
  cluster,
  journey,
  page,
}) => {
  await cluster.createTopic("shell-parts");
  await cluster.produce("shell-parts", [{ key: "k", value: "v" }], ["--timestamp", "1m"]);
  const refusals = { delete: { reason: "You lack the right Delete.", remedy: "Ask for it." } };
  await alter(page, "topics/shell-parts", (topic) => ({ ...topic, messages: "9223372036854775807", refusals }));
  await journey.open("topics/shell-parts");
  await journey.step("numbers are exact, and times name their zone", async () => {
    await expect(page.getByText("9223372036854775807")).toBeVisible();
    await expect(page.getByTestId("as-of")).toContainText(/\d\d:\d\d\sUTC/);
    await page.emulateMedia({ colorScheme: "dark" });
  });
  const opener = page.getByRole("button", { name: "Delete topic" });
  await journey.step("a forbidden button says why", async () => {
    await journey.press(opener);
    await expect(page.getByRole("note")).toContainText("You lack the right Delete");
  });
  await page.unrouteAll({ behavior: "wait" });
  await journey.open("topics/shell-parts");
  await journey.step("a dialog takes the focus", async () => {
    await opener.press("Enter");
    await expect(page.getByLabel("Type shell-parts to confirm")).toBeFocused();
  });
  await page.keyboard.press("Escape");
  await expect(opener).toBeFocused();

  await page.emulateMedia({ forcedColors: "active", colorScheme: "light" });
  const background = await page.locator("html").evaluate((html) => getComputedStyle(html).backgroundColor);
  await page.getByRole("button", { name: "Delete messages" }).click();
  await expect(page.locator(".choice label:has(:checked)").first()).toHaveCSS("outline-style", "solid");
  const finding = {
    kind: "no-leader",
    severity: "act-now",
    what: "Lost.",
    why: "",
    remedy: "",
    facts: [],
    moreFacts: 0,
  };
  await alter(page, "today", (today) => ({ ...today, advice: { ...Object(today.advice), findings: [finding] } }));
  await page.goto(new URL("../today", page.url()).href);
  const alarm = page.locator(".mark[data-state=act-now]").first();
  await expect(alarm.locator("path")).not.toHaveCSS("fill", background);
  await expect(alarm).not.toHaveCSS("border-top-color", "rgba(0, 0, 0, 0)");
  await alter(page, "messages/search", (step) => ({ ...step, state: "running", share: 0.42 }));
  await page.goto(new URL("messages?q=shell-parts", page.url()).href);
  await expect(page.locator(".progress > span")).not.toHaveCSS("background-color", background);
});

test("the keyboard goes anywhere, also to a name that a URL cannot hold as it is", async ({
  cluster,
  journey,
  page,
}) => {
  const group = "shell/50%25 <b>?#";
  await cluster.createTopic("shell-keys");
  await cluster.commit(group, "shell-keys", 0);
  journey.keyboardOnly();
  await journey.open(`groups?filter=${encodeURIComponent(group)}`);
  await expect(page.getByRole("link", { name: group })).toBeVisible();
  await journey.step("the first key skips the navigation", async () => {
    await page.keyboard.press("Tab");
    await expect(page.getByRole("link", { name: "Skip to the content" })).toBeFocused();
    await page.keyboard.press("Enter");
    await expect(page.getByRole("main")).toBeFocused();
  });
  await journey.step("Ctrl-K finds the group", async () => {
    await page.keyboard.press("Control+k");
    await page.keyboard.type("shell/5");
    await expect(page.getByRole("option")).toHaveText([`${group}Group`]);
  });
  await journey.step("its address survives a reload", async () => {
    await page.keyboard.press("Enter");
    await expect(page.getByRole("heading", { level: 1 })).toHaveText(group);
    await page.reload();
    await expect(page.getByRole("row", { name: "shell-keys" }).first()).toBeVisible();
  });
  await journey.step("the zone applies at once", async () => {
    await expect(page.getByTestId("as-of")).toContainText("UTC");
    await journey.press(page.getByRole("button", { name: "Display" }));
    await page.keyboard.press("ArrowRight");
    await expect(page.getByTestId("as-of")).toContainText(/CES?T/);
  });
  await journey.step("a slash leads to the search", async () => {
    await page.keyboard.press("Escape");
    await expect(journey.dialog).toHaveCount(0);
    await page.keyboard.press("/");
    await expect(page.locator("[data-search] input")).toBeFocused();
  });
});

test("the guards notice what they are there for", async ({ context, page, server }) => {
  const journey = new Journey(page, async () => server);
  await journey.guard(context);
  await journey.open("today");
  journey.keyboardOnly();
  await journey.sentence.click();
  await expect.poll(() => journey.clicks).toBe(1);
  expect(() => journey.check()).toThrow(/clicks/);
  await page.evaluate(() =>
    document.querySelector("main")?.append(Object.assign(new Image(), { src: "http://localhost:1/" })),
  );
  await expect(async () => expect(() => journey.check()).toThrow(/content security policy: img-src/)).toPass();
  expect((await violations(page)).join()).toContain("image-alt");
});
