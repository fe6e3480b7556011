// The runs of `cargo xtask console pictures` and `cargo xtask console sample`. They check nothing.

import { defineConfig } from "@playwright/test";
import journeys from "../../playwright.config";

export default defineConfig(journeys, { testDir: ".", testMatch: ["pictures.ts", "sample.ts"], timeout: 0 });
