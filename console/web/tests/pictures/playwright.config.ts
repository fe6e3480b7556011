// The runs of `cargo xtask console pictures`, `screenshots` and `sample`. They check nothing.

import { defineConfig } from "@playwright/test";
import journeys from "../../playwright.config";

const testMatch = ["pictures.ts", "screenshots.ts", "sample.ts"];

export default defineConfig(journeys, { testDir: ".", testMatch, timeout: 0 });
