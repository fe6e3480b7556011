// Measures the page of the console at OTTLA_BENCH_URL.
//
// Times are taken inside the page, so that they include none of Playwright's own polling.

import { type Browser, expect, type Page, test } from "@playwright/test";
import { report } from "../rig/figures";

const BASE = process.env.OTTLA_BENCH_URL ?? "";

/** Returns the median time from the start of the navigation to the sentence, each time with an empty cache. */
async function firstSentence(browser: Browser): Promise<number> {
  const times: number[] = [];
  for (let round = 0; round < 5; round++) {
    const page = await browser.newPage();
    await page.addInitScript(() => {
      new MutationObserver((_, observer) => {
        if (!document.querySelector("[data-testid=sentence]")) return;
        observer.disconnect();
        requestAnimationFrame(() => performance.mark("sentence"));
      }).observe(document, { childList: true, subtree: true });
    });
    await page.goto(`${BASE}/today`);
    const mark = await page.waitForFunction(() => performance.getEntriesByName("sentence")[0]?.startTime);
    times.push((await mark.jsonValue()) ?? Number.NaN);
    await page.context().close();
  }
  return times.sort((a, b) => a - b)[2] ?? Number.NaN;
}

/** Opens a table, sorts it, scrolls through it and jumps to its end. Returns the slowest step and the longest frame. */
function exercise(page: Page, address: string) {
  return page.evaluate(async (address) => {
    const figures = { step: 0, frame: 0 };
    let last = await new Promise(requestAnimationFrame);
    const frame = async () => {
      const now = await new Promise(requestAnimationFrame);
      [figures.frame, last] = [Math.max(figures.frame, now - last), now];
    };
    const table = () => document.querySelector<HTMLElement>("table[aria-rowcount][aria-busy=false]");
    const step = async (act: () => void, isDone: () => unknown) => {
      const began = performance.now();
      act();
      do {
        await frame();
        if (began + 30_000 < performance.now()) throw new Error(`${address} does not get past ${act}`);
      } while (!isDone());
      figures.step = Math.max(figures.step, performance.now() - began);
    };
    const before = table();
    await step(
      () => {
        history.pushState(null, "", address);
        dispatchEvent(new PopStateEvent("popstate"));
      },
      () => table() !== before && table()?.querySelector("tbody [aria-rowindex]"),
    );
    for (const button of table()?.querySelectorAll<HTMLElement>("th button") ?? []) {
      const earlier = location.search;
      await step(
        () => button.click(),
        () => location.search !== earlier && table(),
      );
    }
    for (let frames = 0; frames < 240; frames++) {
      scrollBy(0, 120);
      await frame();
    }
    await step(
      () => scrollTo(0, document.documentElement.scrollHeight),
      () => table()?.querySelector(`[aria-rowindex="${table()?.ariaRowCount}"]`),
    );
    scrollTo(0, 0);
    await step(() => {}, table);
    return figures;
  }, address);
}

test("small", async ({ browser, page }) => {
  const sentence = await firstSentence(browser);
  const began = performance.now();
  await page.goto(`${BASE}/messages?q=haystack+needle`);
  const hit = page.locator("tbody tr", { hasText: "needle" });
  // A search stops at its limits of time and bytes, and offers to go on.
  const onward = page.getByRole("button", { name: /go on/i });
  while (!(await hit.isVisible())) {
    await hit.or(onward).first().waitFor({ timeout: 600_000 });
    if (!(await hit.isVisible())) await onward.click();
  }
  report({ sentence, search: (performance.now() - began) / 1000 });
});

test("large", async ({ browser, page }) => {
  const largeSentence = await firstSentence(browser);
  await page.goto(`${BASE}/today`);
  await expect(page.getByTestId("sentence")).toBeVisible();
  const all = [];
  for (const path of ["topics", "groups", "topics/wide?tab=partitions"]) {
    all.push(await exercise(page, `${BASE}/${path}`));
    console.log(path, all.at(-1));
  }
  const [step, frame] = [Math.max(...all.map(({ step }) => step)), Math.max(...all.map(({ frame }) => frame))];
  report({ largeSentence, step, frame });
});
