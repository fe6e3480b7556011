// The page reads durations as the programs do. This needs no browser.

import { readFileSync } from "node:fs";
import { expect, test } from "@playwright/test";
import { toMilliseconds } from "../src/screens/topics/duration";

test("durations are read as in the table of the crate ottla-text", () => {
  const table = readFileSync(new URL("../../../lib/core/text/tests/durations.txt", import.meta.url), "utf8");
  const cases = table.split("\n").filter((line) => line.includes(" => "));
  const read = cases.map((line) => {
    const [typed = ""] = line.split(" => ");
    return `${typed} => ${toMilliseconds(typed) ?? "unchanged"}`;
  });
  expect(read).toEqual(cases);
  expect(cases.length).toBeGreaterThan(20);
});
