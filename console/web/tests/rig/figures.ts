// Hands figures to `cargo xtask bench`, which names a file for them. In any other run they are dropped.

import { appendFileSync } from "node:fs";

const FILE = process.env.OTTLA_BENCH_FIGURES;

/** True in a benchmark, for which a journey may prepare more than a test has time for. */
export const IS_MEASURED = Boolean(FILE);

/** Adds values to figures. The module `console` of `tests/performance` has their names and goals. */
export function report(figures: Record<string, number>) {
  if (FILE) appendFileSync(FILE, `${JSON.stringify(figures)}\n`);
}
