// Finds and runs the programs under test.

import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { createServer } from "node:net";
import { delimiter, join, resolve } from "node:path";

export const WEB = resolve(import.meta.dirname, "../..");
export const TARGET = resolve(WEB, "../..", process.env.CARGO_TARGET_DIR ?? "target");
export const OTTLA = process.env.OTTLA_TEST_CLI ?? join(TARGET, "debug/ottla");
export const OTTLA_CONSOLE = process.env.OTTLA_TEST_CONSOLE ?? join(TARGET, "debug/ottla-console");

// The contexts of the developer must not apply to any `ottla` that a test starts.
process.env.XDG_CONFIG_HOME = join(TARGET, "tmp/config");
process.env.OTTLA_CONTEXT = "";

/** Returns the path of the system's Chromium. Playwright's own browsers are never downloaded. */
export function chromium(): string {
  const name = "chromium-headless-shell";
  const candidates = (process.env.PATH ?? "").split(delimiter).map((folder) => join(folder, name));
  const found = candidates.find((path) => existsSync(path));
  if (!found) throw new Error(`${name} is not on the PATH; \`cargo xtask console test\` installs it`);
  return found;
}

/** Runs a program to its end and returns its standard output. A failure shows the command and all that it wrote. */
export function run(program: string, args: readonly string[], input: string | Buffer = ""): Promise<string> {
  return new Promise((done, fail) => {
    const child = spawn(program, args);
    const [output, errors]: [Buffer[], Buffer[]] = [[], []];
    child.stdout.on("data", (chunk) => output.push(chunk));
    child.stderr.on("data", (chunk) => errors.push(chunk));
    // A program that fails early closes its input, and its own message says more than the broken pipe.
    child.stdin.on("error", () => {}).end(input);
    child.on("error", fail).on("close", (status) => {
      if (status === 0) done(Buffer.concat(output).toString());
      else
        fail(new Error(`${program} ${args.join(" ")} failed (${status}):\n${Buffer.concat([...output, ...errors])}`));
    });
  });
}

/**
 * Ports lie below the ephemeral range, so that no connection takes one during a restart. They also lie below those of
 * `tests/harness` and of `ottla up`, which other suites use at the same time. Further brokers of a cluster
 * follow in steps of 100.
 */
const PORTS = { first: 11_000, count: 1000 };
let nextPort = process.pid * 7919;

/** Returns an unused port of 127.0.0.1. */
export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < PORTS.count; attempt++) {
    nextPort += 307;
    const port = PORTS.first + (nextPort % PORTS.count);
    const isFree = await new Promise((done) => {
      const server = createServer().on("error", () => done(false));
      server.listen(port, "127.0.0.1", () => server.close(() => done(true)));
    });
    if (isFree) return port;
  }
  throw new Error("no port is free");
}
