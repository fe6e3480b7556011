// A visitor's way through the console, and the guards that watch every page of it.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { type BrowserContext, expect, type Locator, type Page, test } from "@playwright/test";
import type axe from "axe-core";
import { report } from "./figures";
import type { Server } from "./server";

const WCAG_22_AA = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];

/** Every page that is loaded has to parse it, so it is the minified one. */
const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** More presses of Tab than any page needs to reach one of its controls. */
const TABS_MAX = 120;

export class Journey {
  readonly page: Page;
  /** The clicks so far, in all tabs. Choosing from a `<select>` counts as one. */
  clicks = 0;
  private clicksMax = Number.POSITIVE_INFINITY;
  /** The controls that were activated with a key. */
  private presses = 0;
  private pressesMax = Number.POSITIVE_INFINITY;
  private figure?: string;
  private readonly complaints: string[] = [];
  private readonly allowed: RegExp[] = [];
  private readonly origins = new Set<string>();
  private readonly shared: () => Promise<Server>;

  constructor(page: Page, shared: () => Promise<Server>) {
    this.page = page;
    this.shared = shared;
  }

  /** Watches all pages of a context for console errors, exceptions, CSP violations, other hosts and clicks. */
  async guard(context: BrowserContext) {
    const complain = (text: string) => this.complaints.push(text);
    context.on(
      "console",
      (message) => message.type() === "error" && complain(`console: ${message.text()} ${message.location().url}`),
    );
    context.on("weberror", (error) => complain(`exception: ${error.error().stack}`));
    context.on("dialog", (dialog) => complain(`a script opened a dialog: ${dialog.message()}`) && dialog.dismiss());
    context.on(
      "request",
      (request) => this.origins.has(new URL(request.url()).origin) || complain(`another host: ${request.url()}`),
    );
    await context.exposeFunction("journeyClick", () => this.clicks++);
    await context.exposeFunction("journeyComplain", complain);
    await context.addInitScript(() => {
      const report = window as unknown as { journeyClick(): void; journeyComplain(text: string): void };
      addEventListener("pointerdown", () => report.journeyClick(), { capture: true });
      // Playwright chooses an option without the pointer.
      const isChosen = ({ isTrusted, target }: Event) => !isTrusted && target instanceof HTMLSelectElement;
      addEventListener("change", (event) => isChosen(event) && report.journeyClick(), { capture: true });
      addEventListener("securitypolicyviolation", ({ violatedDirective, blockedURI }) =>
        report.journeyComplain(`content security policy: ${violatedDirective} ${blockedURI}`),
      );
    });
  }

  /** Fails the journey if it takes more clicks. */
  limitClicks(count: number) {
    this.clicksMax = count;
  }

  /** Fails the journey if it uses the pointer, or activates more controls. Reach them with `tabTo` or `press`. */
  keyboardOnly(pressesMax = Number.POSITIVE_INFINITY) {
    this.limitClicks(0);
    this.pressesMax = pressesMax;
  }

  /**
   * Adds the time of the following steps to a figure, or to none. Checking a page after a step does not count.
   * `cargo xtask bench` runs the journeys whose titles end with `@timed`, and compares their figures with the limits.
   */
  time(figure?: string) {
    this.figure = figure;
  }

  /** Accepts console errors that the journey provokes. The browser logs each failed request, as `/status of 403/`. */
  allow(...patterns: RegExp[]) {
    this.allowed.push(...patterns);
  }

  /** Accepts requests to another server of the test, such as an identity provider. */
  allowOrigin(url: string) {
    this.origins.add(new URL(url).origin);
  }

  /** Opens `topics/orders` of a server's first cluster, or a whole path such as `/login`, as a step. */
  async open(path: string, server?: Pick<Server, "url" | "cluster">) {
    const { url, cluster } = server ?? (await this.shared());
    this.allowOrigin(url);
    await this.step(`open ${path}`, async () => {
      await this.page.goto(path.startsWith("/") ? url + path : `${url}/c/${cluster}/${path}`);
      await this.page.locator("h1").first().waitFor({ state: "attached" });
      await expect(this.page.locator(".loading")).toHaveCount(0);
    });
  }

  /** Ends the browser's sessions. It leaves the page first, whose own way to the login would abort the next navigation. */
  async dropCookies() {
    await this.page.goto("about:blank");
    await this.page.context().clearCookies();
  }

  /** The sentence that opens the page. */
  get sentence(): Locator {
    return this.page.getByTestId("sentence");
  }

  /** The open dialog. */
  get dialog(): Locator {
    return this.page.getByRole("dialog");
  }

  /** The confirmation of the last action. */
  get announcement(): Locator {
    return this.page.getByTestId("announcement");
  }

  /** Runs a step, which should end by expecting its result. Then axe checks the page, and the guards are read. */
  async step<T>(name: string, body: () => Promise<T>): Promise<T> {
    return test.step(name, async () => {
      const began = performance.now();
      const result = await body();
      if (this.figure) report({ [this.figure]: performance.now() - began });
      expect(await violations(this.page), "accessibility").toEqual([]);
      expect(await cutFigures(this.page), "figures that have lost digits or their unit").toEqual([]);
      this.check();
      return result;
    });
  }

  /** Presses Tab until a control has the focus, which proves that the keyboard reaches it. */
  async tabTo(control: Locator, key: "Tab" | "Shift+Tab" = "Tab") {
    await expect(control).toBeEnabled();
    for (let presses = 0; presses < TABS_MAX; presses++) {
      if (await control.evaluate((element) => element === document.activeElement)) return;
      await this.page.keyboard.press(key);
    }
    throw new Error(`Tab does not reach ${control}`);
  }

  /** Reaches a button or a link with Tab, and presses Enter or another key. */
  async press(control: Locator, key = "Enter") {
    await this.tabTo(control);
    await this.page.keyboard.press(key);
    this.presses++;
  }

  /** Reaches a field with Tab, and replaces its content at once, so that a slow machine previews no half-typed value. */
  async type(field: Locator, text: string) {
    await this.press(field, "ControlOrMeta+a");
    await this.page.keyboard.insertText(text);
  }

  /** Fails if a guard has seen something. */
  check() {
    expect(
      this.complaints.filter((text) => !this.allowed.some((pattern) => pattern.test(text))),
      "guards",
    ).toEqual([]);
    expect(this.clicks, "clicks").toBeLessThanOrEqual(this.clicksMax);
    expect(this.presses, "presses").toBeLessThanOrEqual(this.pressesMax);
  }
}

/** Returns the figures that are wider than their cells. */
function cutFigures(page: Page): Promise<string[]> {
  return page
    .locator("td[data-align=end]")
    .evaluateAll((cells) =>
      cells.filter((cell) => cell.clientWidth < cell.scrollWidth).map((cell) => cell.textContent ?? ""),
    );
}

/** Returns the page's violations of WCAG 2.2 AA. Evaluating axe's source needs no exception in the page's CSP. */
export async function violations(page: Page): Promise<string[]> {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(`${AXE};undefined`);
  return page.evaluate(async (values) => {
    // Preloading would fetch the stylesheet again for a rule that is not run.
    const options = { runOnly: { type: "tag", values }, resultTypes: ["violations"], preload: false } as axe.RunOptions;
    const { violations } = await (window as unknown as { axe: typeof axe }).axe.run(options);
    return violations.flatMap(({ id, nodes }) =>
      nodes.map((node) => `${id}: ${node.html.slice(0, 200)}\n${node.failureSummary}`),
    );
  }, WCAG_22_AA);
}
