// Opens a screen for a picture of it.

import type { Page } from "@playwright/test";

/** The time in which the controller and the console notice a dead node. */
export const NOTICE_MS = 15_000;

/** A page is taken as it is after this time, so that one that hangs is pictured too. */
const LOADING_MS_MAX = 15_000;

export async function visit(page: Page, url: string) {
  await page.goto(url);
  const isShown = () => document.querySelector("h1") && !document.querySelector("[aria-busy=true], [role=progressbar]");
  await page.waitForFunction(isShown, null, { timeout: LOADING_MS_MAX }).catch(() => {});
  await page.waitForTimeout(400);
}
