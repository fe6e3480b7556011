// Writes the screenshots of the manual to docs/images, from the sample shop.

import { resolve } from "node:path";
import { test } from "../rig";
import { WEB } from "../rig/programs";
import { Sample } from "../rig/sample";
import { NOTICE_MS, visit } from "./visit";

/** The time for which the console observes the shop first, so that its charts have a history. */
const HISTORY_MS = 90_000;

// A small window keeps the text readable in a page of the manual, and the files small.
test.use({ viewport: { width: 1200, height: 750 }, colorScheme: "light" });

test("screenshots", async ({ page, start }) => {
  const sample = start.own(await Sample.start());
  const { url } = await start.server([sample.cluster]);
  const take = async (name: string, path: string) => {
    await visit(page, `${url}/c/shop/${path}`);
    await page.screenshot({ path: resolve(WEB, `../../docs/images/console-${name}.png`) });
  };
  await visit(page, `${url}/c/shop/today`);
  await page.waitForTimeout(HISTORY_MS);
  await take("topics", "topics");
  await take("group", "groups/billing");
  await take("messages", "messages?q=orders+partition:0&open=0:3");

  await sample.trouble();
  await page.waitForTimeout(NOTICE_MS);
  await take("today", "today");
});
