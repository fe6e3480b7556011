// The browser's part of `cargo xtask bench --scenario console`, which starts the servers.

import { defineConfig } from "@playwright/test";
import journeys from "../../playwright.config";

export default defineConfig(journeys, { testDir: ".", testMatch: "measure.ts", timeout: 900_000 });
