// The journeys. `cargo xtask console test` builds the programs and runs them.

import { defineConfig } from "@playwright/test";
import { chromium, TARGET } from "./tests/rig/programs";

export default defineConfig({
  testDir: "tests",
  testMatch: "*.spec.ts",
  outputDir: `${TARGET}/console/results`,
  // One worker, so that all journeys share one cluster and one browser.
  workers: 1,
  forbidOnly: true,
  reporter: "list",
  // These only end a test that hangs. The machine may be busy with other tests.
  timeout: 240_000,
  expect: { timeout: 45_000 },
  use: {
    actionTimeout: 45_000,
    viewport: { width: 1440, height: 900 },
    locale: "en-GB",
    timezoneId: "Europe/Prague",
    permissions: ["clipboard-read", "clipboard-write"],
    // Without transitions, axe and the pictures never see a color on its way.
    contextOptions: { reducedMotion: "reduce" },
    screenshot: "only-on-failure",
    launchOptions: { executablePath: chromium(), args: ["--font-render-hinting=none"] },
  },
});
